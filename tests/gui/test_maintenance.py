"""Standbys, pauses, clean stops and split brains with haresources, and a change that reaches all nodes."""

import subprocess

from lab import end, until
from story import Story


class Maintenance(Story):
    @classmethod
    def setUpClass(cls):
        cls.begin("maintain", haresources="node1 10.77.0.100 website\nnode2 10.77.0.101 mail\n", scripts=("website", "mail"))

    def setUp(self):
        self.lab.do("start", "node2")
        until("both at home", lambda: self.lab.owners() == {"10.77.0.100": ["node1"], "10.77.0.101": ["node2"]})
        self.visit()
        self.acknowledge_until("Both services are running.")

    def act(self, button, action):
        self.sheet(button, action)
        return self.confirm()

    def test_a_standby_and_a_clean_stop(self):
        self.browser.sees("Split-brain protection: none")
        self.assertEqual(self.sheet("Actions for node2", "Keep all services off"), ["mail node2 → node1"])
        self.look("standby-sheet")
        self.assertEqual(self.confirm(), "hb_maintenance standby node2")
        self.assertEqual(self.lab.owners()["10.77.0.101"], ["node1"])
        self.browser.sees("standby", "thead")
        self.look("standby")
        self.lab.do("stop", "node2")
        self.browser.headline("but node2 is stopped.")
        self.assertNotIn("dead", self.browser.text(".verdict") + self.browser.text("thead"))
        self.look("stopped")
        self.assertEqual(self.act("Actions for node2", "Allow services"), "hb_maintenance online node2")

    def test_a_pause(self):
        self.assertEqual(self.act("Actions for mail", "Pause"), "hb_maintenance pause 10.77.0.101")
        self.browser.sees("paused", "tbody")
        self.look("paused")
        self.assertEqual(self.act("Actions for mail", "Resume"), "hb_maintenance resume 10.77.0.101")

    def test_a_split_brain_stays_until_it_is_acknowledged(self):
        self.lab.do("cut", "node1", "node2")
        for node in self.lab.nodes:
            until("an overlap", lambda: all(g["here"] == "running" and g["since_ms"] > 4000 for g in self.lab.status(node)["groups"]))
        self.lab.do("heal")
        self.browser.headline("website and mail ran on two nodes at once.")
        self.look("split-brain")
        self.visit("History")
        lanes = "return [...document.querySelectorAll('.lane')].map((lane) => lane.ariaLabel)"
        for lane, owner in zip(self.browser.js(lanes), self.lab.nodes, strict=True):
            self.assertRegex(lane, rf"{owner} from [\d:]+ to now, .*node1 and node2 from")
        self.look("split-brain-history")
        self.visit()
        self.assertEqual(self.act("Acknowledge", "The data"), "hb_maintenance acknowledge")
        self.browser.headline("Both services are running.")

    def test_with_ssh_a_change_is_applied_on_all_nodes(self):
        home = self.lab.root / "home"
        self.lab.run("node1", "sh", "-ec", """mkdir -p "$0/.ssh"; cd "$0"
            ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; cp .ssh/id_ed25519.pub .ssh/authorized_keys
            dropbearkey -t ed25519 -f host | sed -n 's/^ssh-/* &/p' >.ssh/known_hosts
            echo "PATH=$PATH" >.bashrc; sed "s|^root:.*|root:x:0:0::$0:/bin/bash|" /etc/passwd >passwd""", home)
        for node in self.lab.nodes:
            self.lab.run(node, "mount", "--bind", home / "passwd", "/etc/passwd")
        self.addCleanup(end, self.lab.spawn("node2", "env", "-uSHLVL", "dropbear", "-FEes", "-r", home / "host", stderr=subprocess.DEVNULL))
        until("the ssh server", lambda: ":22" in self.lab.run("node2", "ss", "-ltn"))
        was = self.browser.ask("api/configuration", None)[1]["objects"][0]["text"]
        request = {"do": "configure", "key": "haresources", "was": was, "text": was.replace("mail", "Delay::0 mail")}
        plan = self.browser.ask("api/plan", request)[1]
        self.assertEqual((plan["command"].splitlines()[-1], plan["afterwards"]), ("ha_propagate haresources", ""))
        before = self.commands()
        self.browser.ask("api/run", {**request, "plan": plan["digest"], "after": before[-1]["number"] if before else None})
        until(lambda: f"its end: {self.commands()}", lambda: [c for c in self.commands()[len(before):] if c["ok"]])
        self.assertIn("Delay::0", self.lab.status("node2")["groups"][1]["resources"])
        self.look("propagated")
