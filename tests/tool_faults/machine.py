"""Runs a script with a fault injected into one of its tools."""

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TREE = Path(os.environ.get("HA_TEST_TREE", ROOT))
WORK = Path("/run/faults")
# This directory comes first in the PATH that the init scripts set.
SHIMS = Path("/usr/local/sbin")
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
# Real seconds. Only a defect makes a wait this long.
PATIENCE = 180


@dataclass(frozen=True)
class Fault:
    tool: str
    # "hang", "silent" (exit status 0 without output or effect), "warning" (on standard error), or an exit status.
    mode: str
    # The number of the call that fails, or 0 for every call.
    call: int


@dataclass(frozen=True)
class Outcome:
    # None if the script would have hung until its timeout.
    status: int | None
    output: str
    calls: list[str]


def shell(command: str) -> str:
    done = subprocess.run(["sh", "-ec", command], env={"PATH": PATH}, capture_output=True, text=True)
    assert done.returncode == 0, done
    return done.stdout.strip()


def wait_until(condition: Callable[[], bool]) -> bool:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.01)
    return True


def add_tool(name: str, program: Path) -> None:
    for link, target in ((WORK / "real" / name, program), (SHIMS / name, WORK / "shim")):
        link.unlink(missing_ok=True)
        link.symlink_to(target)


def prepare() -> None:
    shell(f"mount -t tmpfs run /run; mount -t tmpfs shims {SHIMS}; mkdir -p {WORK}/real; ip link set lo up")
    shutil.copy(Path(__file__).with_name("shim"), WORK)
    for directory in {Path(name).resolve() for name in PATH.split(":")}:
        for program in directory.iterdir():
            add_tool(program.name, program)
    (WORK / "uptime").write_text("100000.00 0.00\n")
    shell(f"mount --bind {WORK}/uptime /proc/uptime")


def processes() -> dict[int, tuple[str, int]]:
    """The name and the parent of each process that is not a zombie."""
    found = {}
    for file in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            name, _, rest = file.read_text().partition("(")[2].rpartition(") ")
            if rest[0] != "Z":
                found[int(file.parent.name)] = (name, int(rest.split()[1]))
    return found


def send(pid: int, number: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, number)


def expire(hung: int, script: int) -> bool:
    """Kills a hung tool now if timeout(1) would do that later. Returns False if nothing would end the script's wait."""
    table, pid = processes(), hung
    while pid in table and pid != script:
        name, parent = table[pid]
        if name == "timeout" and pid != hung:
            send(hung, signal.SIGKILL)
            return True
        pid = parent
    return pid != script


def run(command: list[str], variables: dict[str, str], fault: Fault | None = None) -> Outcome:
    for name in ("calls", "count", "hung"):
        (WORK / name).write_text("")
    environment = {"PATH": f"{SHIMS}:{PATH}", "HA_DIR": str(TREE / "ha.d"), "HA_LIBDIR": str(ROOT / "target/release"),
                   "HA_TIMEOUT_MS": "60000", **variables}
    if fault:
        environment |= {"FAULT_TOOL": fault.tool, "FAULT_MODE": fault.mode, "FAULT_CALL": str(fault.call)}
    with (WORK / "output").open("w") as output:
        script = subprocess.Popen(["/bin/sh", *command], env=environment,
                                  stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
    hung: list[int] = []

    def is_over() -> bool:
        for pid in map(int, (WORK / "hung").read_text().split()[len(hung):]):
            hung.append(pid)
            if not expire(pid, script.pid):
                return True
        return script.poll() is not None

    assert wait_until(is_over), f"{command} did not end with {fault}"
    status = script.poll()
    if status is None:
        send(-script.pid, signal.SIGKILL)
        script.wait()
    for pid in hung:
        send(pid, signal.SIGKILL)
    return Outcome(status, (WORK / "output").read_text(), (WORK / "calls").read_text().split())
