"""The page shows the same states, restarts and outages as the commands do."""

import json
import subprocess
import time

from lab import Browser, Gui, end, enter, until
from story import Story, configure, crm, settled
from test_configure import Editing
from test_ways import tunnel

SERVICE = """#!/bin/sh
for verb; do :; done
name=${0##*/}
while [ -e "/run/hold-$verb" ]; do sleep 0.1; done
test -e "/run/no-$verb" && exit 1
case $verb in
start) touch "/run/$name.runs" ;;
stop) rm -f "/run/$name.runs" ;;
status) if [ -e "/run/$name.runs" ]; then echo running; else echo stopped; exit 3; fi ;;
esac
"""


class States(Story):
    def install(self, *names):
        for path in (self.lab.root / node / "ha.d/resource.d" / name for node in self.lab.nodes for name in names):
            path.write_text(SERVICE)
            path.chmod(0o755)

    def shell(self, script, node="node1"):
        self.lab.run(node, "sh", "-c", script)

    def expect(self, state, headline, words):
        """`words` are those of cl_status."""
        def agrees():
            shown = self.browser.js("return document.querySelector('tbody tr')?.dataset.state")
            return (shown, self.state()) == (state, state) and headline in self.browser.text("h1")
        until(lambda: f"{state}: {self.state()}, {self.browser.text('main')}", agrees, 60)
        until(lambda: f"{words} in {self.lab.status()['problems']}",
              lambda: words in self.lab.run("node1", "cl_status", "status", check=False))
        self.assertNotEqual(self.browser.text("tbody tr").strip(), self.browser.text("tbody .name"))


class Groups(States):
    @classmethod
    def setUpClass(cls):
        cls.begin("states", haresources="node1 10.77.0.100 db\n", scripts=["db"], patient=True)

    def state(self):
        return self.lab.status()["groups"][0]["state"]

    def test_each_state_of_a_group(self):
        self.install("db")
        self.expect("running", "db is running.", "ALL IS WELL")
        self.shell("touch /run/hold-start", "node2")
        self.shell("touch /run/hold-stop; hb_standby >/dev/null 2>&1 &")
        self.expect("stopping", "db is stopping.", "node1 (stopping)")
        self.shell("rm /run/hold-stop")
        self.expect("starting", "db is starting.", "NOT AVAILABLE: it is still starting on node2")
        self.expect("starting", "db is starting.", "node2 (starting)")
        self.assertNotIn("Try again…", self.browser.texts("main button"))
        self.shell("rm /run/hold-start", "node2")
        self.expect("running", "db is running.", "ALL IS WELL")
        self.shell("hb_msg hb_repair group=10.77.0.100 postponed=1 info=silent", "node2")
        self.expect("failing", "db is not working.", "NOT WORKING on node2")
        self.shell("touch /run/no-start")
        self.shell("touch /run/no-start; hb_msg hb_repair group=10.77.0.100 restarts=0", "node2")
        self.expect("down", "db is down.", "NOT RUNNING on any node")
        self.shell("rm /run/no-start", "node2")
        self.shell("rm /run/no-start; hb_takeover 10.77.0.100; hb_monitor --clear")
        self.shell("hb_monitor --clear", "node2")
        self.expect("running", "db is running.", "ALL IS WELL")
        self.shell("touch /run/no-stop; hb_msg hb_repair group=10.77.0.100 restarts=0")
        self.expect("blocked", "db is stuck.", "is stuck on node1")
        self.shell("rm /run/no-stop")
        self.expect("running", "db is running.", "is running on node2")


class Resources(States):
    @classmethod
    def setUpClass(cls):
        cls.begin("crm-states", crm=True, patient=True, scripts=["db"])

    def state(self):
        return crm(self.lab)["resources"][0]["state"]

    def test_each_state_of_a_group(self):
        self.install("db")
        self.shell("touch /run/hold-start")
        configure(self.lab, """property stonith-enabled=false
            primitive vip IPaddr2 params ip=10.77.0.100 cidr_netmask=24
            primitive db heartbeat:db op start timeout=90s op stop timeout=90s on-fail=block
            group web vip db
            location here web 100: node1
            """, "replace")
        self.expect("starting", "web is starting.", "db is still starting on node1")
        self.shell("rm /run/hold-start")
        self.expect("running", "web is running.", "node1")
        self.shell("touch /run/hold-stop; crm resource stop db")
        self.expect("stopping", "web is stopping.", "node1")
        self.shell("rm /run/hold-stop")
        self.expect("partly_stopped", "web is partly stopped.", "node1")
        self.assertIn("partly stopped", self.browser.text("tbody td"))
        self.shell("crm resource stop vip")
        self.expect("stopped", "All services are stopped.", "vip")
        for node in self.lab.nodes:
            self.shell("touch /run/no-start", node)
        self.shell("crm resource start vip; crm resource start db")
        self.expect("partly_down", "web is only partly running.", "db is NOT RUNNING")
        self.shell("rm /run/no-start; crm resource cleanup db")
        self.expect("running", "web is running.", "node1")
        self.shell("crm resource unmanage web")
        self.catch_up()
        self.assertIn("unmanaged", self.browser.ask("api/plan", {"do": "stop", "resource": "web"})[1]["refused"])
        self.shell("crm resource manage web; touch /run/no-stop; crm resource stop db")
        self.expect("blocked", "web is stuck.", "db is stuck on node1")
        self.shell("rm /run/no-stop; crm resource cleanup db")


class Addresses(Editing):
    @classmethod
    def setUpClass(cls):
        cls.begin("typo", crm=True, patient=True)
        configure(cls.lab, "property stonith-enabled=false\nprimitive vip IPaddr2 params ip=10.77.0.1O5 cidr_netmask=24\n")
        settled(cls.lab)

    def test_a_mistyped_address_is_refused_and_its_correction_starts_the_resource(self):
        text = self.choose("vip")
        self.refused(text.replace("1O5", "1O6"), "is not an IP address")
        self.paste(text.replace("1O5", "105"))
        self.preview()
        self.browser.sees("vip starts on", "dialog")
        self.apply()
        self.assertEqual(len(settled(self.lab)["vip"]), 1)


class Restarts(Story):
    @classmethod
    def setUpClass(cls):
        lines = "node1 Filesystem::a::/a nfs backupd 10.77.0.100\nnode2 Filesystem::b::/b nfs 10.77.0.101\n"
        cls.lab = cls.new_lab("restarts", haresources=lines, scripts=["nfs", "backupd"], patient=True, start=False)
        for node in cls.lab.nodes:
            script = cls.lab.root / node / "ha.d/resource.d/Filesystem"
            script.unlink(missing_ok=True)
            script.write_text(SERVICE.replace("${0##*/}", "$1"))
            script.chmod(0o755)
            cls.lab.do("start", node)
        cls.gui = Gui(cls.lab)
        cls.addClassCleanup(cls.gui.end)
        cls.browser = Browser(cls.gui.network())
        cls.addClassCleanup(cls.browser.end)

    def test_the_preview_of_a_move_names_the_restarts_of_the_dry_run(self):
        self.visit()
        self.browser.headline("Both services are running.")
        self.lab.run("node1", "hb_takeover", "Filesystem::b::/b")
        [move] = json.loads(self.lab.run("node1", "hb_standby", "Filesystem::b::/b", "--dry-run", "--json"))
        self.assertEqual(move["restarts"], ["nfs", "backupd"])
        self.sheet("Actions for nfs", "Move to node2")
        self.browser.sees("nfs and backupd would restart.", "dialog")


class Propagation(Editing):
    """hb_gui reaches node2 through real ssh."""

    @classmethod
    def setUpClass(cls):
        lab = cls.lab = cls.new_lab("ssh", haresources="node1 10.77.0.100 mail\n", scripts=["mail", "wiki"], patient=True)
        home = lab.root / "home"
        (home / ".ssh").mkdir(parents=True, mode=0o700)
        lab.run("node1", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", home / "key")
        (home / "key.pub").rename(home / ".ssh/authorized_keys")
        lab.run("node2", "dropbearkey", "-t", "ed25519", "-f", home / "host")
        (home / ".bashrc").write_text(f"PATH={lab.run('node2', 'printenv', 'PATH')}")
        serve = 'mount --bind "$0" ~root && exec env -u SHLVL dropbear -FEes -r "$0/host" -p 10.77.0.2:22'
        cls.addClassCleanup(end, lab.spawn("node2", "unshare", "-m", "sh", "-c", serve, home, stderr=subprocess.DEVNULL))
        until("the ssh server", lambda: ":22" in lab.run("node2", "ss", "-ltn"))
        ssh = f"ssh -F none -i {home}/key -oStrictHostKeyChecking=accept-new -oUserKnownHostsFile={home}/known -oHostName=10.77.0.2"
        cls.gui = Gui(lab, env=[f"HA_SSH={ssh}"])
        cls.addClassCleanup(cls.gui.end)
        cls.browser = Browser(cls.gui.network())
        cls.addClassCleanup(cls.browser.end)

    def files(self):
        return [(self.lab.root / node / "ha.d/haresources").read_text() for node in self.lab.nodes]

    def test_a_failed_apply_leaves_the_old_file_and_can_be_repeated(self):
        old = self.followed()
        for wrong in ("10.77.0,102", "10.77.102"):
            self.paste(f"{old}node1 {wrong}\n")
            self.browser.sees("is not an IPv4 address", "#error")
        self.refused(f"{old}node1 10.77.0.1\n", "use an unassigned address")
        new = f"{old}node1 10.77.0.102 wiki\n"
        monitors = self.lab.root / "node2/ha.d/monitors"
        self.paste(new)
        self.preview()
        self.browser.sees("ha_propagate haresources", "dialog")
        # Only node2 can find this error.
        monitors.write_text("10.77.0.102 status absent\n")
        self.browser.click("dialog .main")
        self.browser.sees("has been restored", ".doing.bad", 60)
        self.assertEqual(self.files(), [old, old])
        monitors.unlink()
        self.preview()
        self.apply()
        self.assertEqual(self.files(), [new, new])
        until("wiki runs", lambda: self.lab.owners("node2").get("10.77.0.102") == ["node1"])


class PowerFailure(Story):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.new_lab("lost", haresources="node1 10.77.0.100 mail\n", scripts=["mail"], patient=True)
        cls.gui = Gui(cls.lab)
        cls.addClassCleanup(cls.gui.end)
        cls.browser = Browser(tunnel(cls))
        cls.addClassCleanup(cls.browser.end)

    def test_the_page_behind_a_tunnel_becomes_stale_and_the_survivor_has_the_gap(self):
        self.browser.open(self.gui.link)
        self.browser.headline("mail is running.")
        until("node2 knows the owner", lambda: self.lab.owners("node2") == {"10.77.0.100": ["node1"]})
        # Nothing closes the connection, as after a power failure.
        self.lab.run("client", "iptables", "-A", "INPUT", "-s", "10.77.0.1", "-j", "DROP")
        self.lab.do("off", "node1")
        lost = time.time()
        self.browser.sees("The data below is from", ".verdict", 20)
        print(f"stale after {time.time() - lost:.1f} s", end=" ", flush=True)
        outage = until("the end of the outage", lambda: [x for x in self.lab.status("node2")["outages"] if (x["until"] or 0) > lost])
        self.assertLessEqual(outage[-1]["from"], lost + 1)
        gui = Gui(self.lab, node="node2")
        self.addCleanup(gui.end)
        browser = Browser(gui.network())
        self.addCleanup(enter, self.browser.network)
        self.addCleanup(browser.end)
        browser.open(gui.link)
        browser.click("nav a", "History")
        until("the gap", lambda: browser.all(".lane span[title='no node']"))
        self.lab.do("stop", "node2")
        browser.sees("The history ends at", ".note")
