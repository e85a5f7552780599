"""A lab with hb_gui on node1, and Debian's Chromium in the same network namespace."""

import atexit
import ctypes
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from selenium import webdriver
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

PROGRAMS = Path(os.environ.get("HA_TEST_PROGRAMS", Path(__file__).parents[2] / "target/release")).resolve()
CLONE_NEWNET = 0x40000000
HOME = os.open("/proc/self/ns/net", os.O_RDONLY)
# The labs that are up.
LABS = []


class TimedOut(AssertionError):
    """A wait expired and nothing else went wrong. tests/run retries such a test once."""

    def __init__(self, what):
        super().__init__(f"TIMED OUT: {what}")


def until(what, condition, seconds=30):
    """Polls until `condition` returns a true value, and returns it. If `what` is a function, it is called on timeout."""
    start = time.monotonic()
    end = start + seconds
    while True:
        found = condition()
        if found:
            return found
        if time.monotonic() > end:
            message = f"not within {seconds} s: {what() if callable(what) else what}"
            shared = [address for lab in LABS for address in lab.shared_addresses()]
            if shared:
                raise AssertionError(f"two nodes have {shared}; {message}")
            crashes = [line for lab in LABS for line in lab.crashes()]
            if crashes:
                raise AssertionError(f"a program crashed: {crashes}; {message}")
            raise TimedOut(message)
        time.sleep(min(max((time.monotonic() - start) / 8, 0.05), 0.25))


def enter(network):
    if ctypes.CDLL(None, use_errno=True).setns(network, CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "setns")


def network(process):
    """The network namespace of the node on which `Lab.spawn` started the process."""
    children = Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
    return os.open(f"/proc/{(children or [process.pid])[-1]}/ns/net", os.O_RDONLY)


def end(process):
    process.terminate()
    process.wait(20)


class Lab:
    """An hb_lab cluster. `haresources` replaces the default line, and the scripts that it names always succeed. `patient`
    prevents false failovers on a busy machine, for tests in which no node dies."""

    def __init__(self, name, nodes=2, crm=False, haresources=None, scripts=(), patient=False, start=True, options=()):
        self.name = f"gui-{name}-{os.getpid()}"
        self.nodes = [f"node{n + 1}" for n in range(nodes)]
        atexit.register(self.down)
        self.hb_lab("up", "-n", str(nodes), *(["--crm"] if crm else []), *options, self.name)
        LABS.append(self)
        self.root = Path("/run/hb_lab") / self.name
        for node in self.nodes:
            directory = self.root / node / "ha.d"
            if patient:
                times = (directory / "ha.cf").read_text().replace("deadtime 500ms", "deadtime 5").replace("warntime 300ms", "warntime 3")
                times = times.replace("keepalive 100ms", "keepalive 500ms")
                (directory / "ha.cf").write_text(times)
            if haresources:
                (directory / "haresources").write_text(haresources)
            for script in scripts:
                self.script(node, script)
        for node in self.nodes if start else []:
            self.hb_lab("start", "-l", self.name, node)

    def script(self, node, name, fails=False):
        """A service whose state is a file. `fails` makes its start fail. The start blocks while /run/hold exists."""
        path = self.root / node / "ha.d/resource.d" / name
        path.parent.mkdir(exist_ok=True)
        mark = f"/run/{name}.runs"
        start = "echo 'no disk' >&2; exit 1" if fails else f"while [ -e /run/hold ]; do sleep 0.1; done; touch {mark}"
        path.write_text(f'#!/bin/sh\nfor verb; do :; done\ncase $verb in\nstart) {start} ;;\nstop) rm -f {mark} ;;\n'
                        f'status) if [ -e {mark} ]; then echo running; else echo stopped; exit 3; fi ;;\nesac\n')
        path.chmod(0o755)

    def hb_lab(self, *words, check=True):
        done = subprocess.run([PROGRAMS / "hb_lab", *words], capture_output=True, text=True, timeout=120)
        if check and done.returncode != 0:
            raise AssertionError(f"hb_lab {' '.join(words)}: {done.stdout[-300:]}{done.stderr[-300:]}")
        return done.stdout

    def do(self, verb, *words):
        return self.hb_lab(verb, "-l", self.name, *words)

    def run(self, node, *words, check=True):
        return self.hb_lab("exec", "-l", self.name, node, "--", *map(str, words), check=check)

    def spawn(self, node, *words, **more):
        return subprocess.Popen([PROGRAMS / "hb_lab", "exec", "-l", self.name, node, "--", *words], text=True, **more)

    def processes(self, node, program):
        """The PIDs, as seen on the node, of the processes that run this program."""
        found = self.run(node, "sh", "-c", "for p in /proc/[0-9]*; do echo ${p#/proc/} $(readlink $p/exe); done")
        return [line.split()[0] for line in found.splitlines() if line.endswith(f"/{program}")]

    def status(self, node="node1"):
        """Also works for a node that is not answering yet."""
        return json.loads(self.run(node, "cl_status", "status", "--json", check=False) or '{"groups": []}')

    def owners(self, node="node1"):
        return {g["key"]: g["owners"] for g in self.status(node)["groups"]}

    def shared_addresses(self):
        """The addresses that are on more than one node. A node without power has none."""
        listings = [self.run(node, "ip", "-o", "address", "show", "scope", "global", check=False) for node in self.nodes]
        found = [address for text in listings for address in set(re.findall(r" inet6? ([^/ ]+)", text))]
        return sorted({address for address in found if found.count(address) > 1})

    def crashes(self):
        """The log lines that report a crash; see tests/common/wait.rs."""
        logs = [file.read_text(errors="replace") for file in self.root.glob("*/log/*") if file.is_file()]
        return re.findall(r".*(?:panicked at|has overflowed its stack|signal:? (?:4|6|7|11)\b).*", "\n".join(logs))

    def down(self):
        if self in LABS:
            LABS.remove(self)
        self.hb_lab("down", self.name, check=False)


class Gui:
    """Starts hb_gui on a node, as a user would from a terminal."""

    def __init__(self, lab, *options, node="node1", user=None, port=5560, env=()):
        words = [PROGRAMS / "hb_gui", "--port", str(port), *options]
        if user:
            words = ["setpriv", f"--reuid={user}", "--regid=haclient", "--clear-groups", self.reachable(lab), *words[1:]]
        self.process = lab.spawn(node, "env", *env, *words, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.link = self.process.stdout.readline() if "--token-file" in options else self.next_link()

    def reachable(self, lab):
        """The build directory may be accessible only to root."""
        lab.run("node1", "sh", "-c", 'mkdir -p /run/programs && mount --bind "$0" /run/programs', PROGRAMS)
        return "/run/programs/hb_gui"

    def next_link(self):
        for line in self.process.stdout:
            found = re.search(r"http://\S+", line)
            if found:
                return found[0]
        raise AssertionError("hb_gui ended without a link")

    def new_link(self):
        self.process.stdin.write("\n")
        self.process.stdin.flush()
        return self.next_link()

    def network(self):
        return network(self.process)

    def end(self):
        self.process.stdin.close()
        end(self.process)
        self.process.stdout.close()


class Browser:
    """Chromium in a node's network namespace. Any error that the page logs fails the test."""

    def __init__(self, network, *options, size=(1440, 900)):
        self.network = network
        enter(network)
        self.directory = tempfile.mkdtemp(prefix="hb-gui-test-")
        chosen = webdriver.ChromeOptions()
        for option in ["--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", "--no-first-run",
                       "--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-proxy-server",
                       "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 10.77.0.1",
                       f"--user-data-dir={self.directory}", f"--window-size={size[0]},{size[1]}", *options]:
            chosen.add_argument(option)
        # Disable the start page, because Chromium would wait for a name server and a lab has none.
        chosen.add_experimental_option("prefs", {"session.restore_on_startup": 4, "session.startup_urls": ["about:blank"]})
        chosen.binary_location = "/usr/bin/chromium"
        chosen.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        self.driver = webdriver.Chrome(service=Service("/usr/bin/chromedriver"), options=chosen)
        self.driver.set_page_load_timeout(30)

    def open(self, link):
        self.driver.get("about:blank")
        self.driver.get(link)

    def all(self, selector):
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def texts(self, selector):
        """Reads in one step, because the page may change between two."""
        return self.driver.execute_script(
            "return [...document.querySelectorAll(arguments[0])].map((e) => e.innerText.trim())", selector)

    def text(self, selector="body"):
        return " ".join(self.texts(selector))

    def sees(self, words, selector="body", seconds=15):
        return until(lambda: f"{words!r} in {selector}: {self.text(selector)!r}", lambda: words in self.text(selector), seconds)

    def headline(self, words, seconds=15):
        self.sees(words, "h1", seconds)

    def click(self, selector, words=""):
        script = ("const e = [...document.querySelectorAll(arguments[0])].find((e) => !e.disabled && "
                  "(e.innerText + (e.ariaLabel || '')).includes(arguments[1])); if (e) e.click(); return !!e")
        until(lambda: f"{words!r} to click in {selector}: {self.texts(selector)}",
              lambda: self.driver.execute_script(script, selector, words))

    def js(self, script, *values):
        return self.driver.execute_script(script, *values)

    def devtools(self, command, **values):
        return self.driver.execute_cdp_cmd(command, values)

    def ask(self, path, body):
        """Sends a request as the page does, with the page's token."""
        status, text = self.js("return ask(...arguments).then(async (a) => [a.status, await a.text()])", path, body)
        return status, json.loads(text) if text.startswith("{") else text

    def press(self, *keys):
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def focus(self):
        """The name of the focused control, or the tag of any other focused element."""
        return self.js("const e = document.activeElement; "
                       "return e.tabIndex < 0 ? e.tagName : e.ariaLabel || (e.labels?.[0] || e).innerText")

    def reach(self, words, key=Keys.TAB):
        """Presses a key until the focus is on the control whose name begins with these words."""
        way = []
        while not (name := self.focus()).startswith(words):
            way.append(name)
            assert len(way) < 200, f"the keyboard does not reach {words!r}: {way[-30:]}"
            self.press(key)

    def use(self, words):
        self.reach(words)
        self.press(Keys.ENTER)

    def errors(self):
        logs = [e for e in self.driver.get_log("browser") if e["level"] == "SEVERE"]
        return [e["message"] for e in logs if "Failed to load resource" not in e["message"]]

    def picture(self, name):
        directory = os.environ.get("HA_TEST_PICTURES")
        if directory:
            self.driver.save_screenshot(f"{directory}/{name}.png")

    def end(self):
        self.driver.quit()
        shutil.rmtree(self.directory, ignore_errors=True)
        enter(HOME)
