"""Configuration editing: the form and the text stay in sync, and the applied change matches the preview."""

import re
from pathlib import Path

from lab import Keys, until
from story import GROUPS, LONG, SCRIPTS, Story, configure, settled

SERVICES = """
property stonith-enabled=false
rsc_defaults resource-stickiness=1
primitive vip IPaddr2 params ip=10.77.0.100 cidr_netmask=24 op monitor interval=5s
primitive mail ocf:pacemaker:Dummy params state=/run/mail.state passwd=geheim
primitive page ocf:pacemaker:Dummy params state=/run/page.state
primitive log ocf:pacemaker:Dummy params state=/run/log.state
"""
ODD = """<img src=x onerror=alert(1)> "a" 'b' $HOME \\ بريد """ + "x" * 200
# These agents may contact their cloud's servers even for metadata, so no test runs them.
CLOUD = re.compile(rb"169\.254\.169|100\.100\.100|\b(aws|azure|gcp|gcloud|google|aliyun|openstack|powervs)", re.I)


class Editing(Story):
    def setUp(self):
        self.visit("Configure")
        self.followed()

    def followed(self):
        """Returns the text once the form and the text agree."""
        until("form and text", lambda: self.browser.all(".object:not([aria-busy])"))
        return self.value("text")

    def value(self, name):
        return self.browser.js("return document.getElementById(arguments[0]).value", name)

    def choose(self, name):
        self.browser.click(f".objects [data-key='{name}'] button")
        return self.followed()

    def fill(self, label, text):
        """Tab selects a field's contents, so typing replaces them. Lists time out on slow typing, so their value is set
        directly."""
        self.browser.reach(label)
        if self.browser.all("select:focus"):
            self.browser.js("const e = document.activeElement; e.value = arguments[0]; e.dispatchEvent(new Event('change'))", text)
        else:
            self.browser.press(text)
        return self.followed()

    def paste(self, text):
        self.browser.js("const e = document.getElementById('text'); e.focus(); e.select()")
        self.browser.devtools("Input.insertText", text=text)
        self.followed()

    def preview(self):
        self.followed()
        self.browser.use("Check and preview")
        return self.moves()

    def refused(self, text, words):
        self.paste(text)
        self.browser.use("Check and preview")
        self.browser.sees(words, "dialog .note.bad")
        self.assertTrue(self.browser.all("dialog .main:disabled"))
        self.browser.press(Keys.ESCAPE)

    def apply(self):
        command = self.confirm()
        until("nothing left to apply", lambda: len(self.browser.all(".object > .row button:disabled")) == 2)
        self.followed()
        return command


class Crm(Editing):
    @classmethod
    def setUpClass(cls):
        cls.begin("conf", crm=True, patient=True)
        configure(cls.lab, SERVICES)
        settled(cls.lab)

    def show(self, *names):
        return self.lab.run("node1", "crm", "configure", "show", *names)

    def test_form_and_text_follow_each_other_and_are_applied_as_shown(self):
        old = self.choose("vip")
        self.browser.sees("more parameters")
        text = self.fill("IPv4 or IPv6 address", "10.77.0.111")
        self.assertEqual(text, old.replace(".100", ".111"))
        self.look("configure")
        self.paste(text.replace(" cidr_netmask=24", " nic=eth0"))
        self.assertEqual([self.value(f"instance_attributes:{name}") for name in ("nic", "cidr_netmask")], ["eth0", ""])
        self.assertEqual(self.preview(), [])
        [node] = settled(self.lab)["vip"]
        self.assertEqual(self.browser.texts(".plan ol li"), [f"vip stops on {node}", f"vip starts on {node}"])
        self.look("configure-preview")
        self.assertEqual(self.show("vip"), old)
        command = self.apply()
        until("the new address", lambda: "10.77.0.111" in self.lab.run(node, "ip", "address"))
        new = self.show("vip")
        self.assertEqual(new, text.replace(" cidr_netmask=24", " nic=eth0"))
        configure(self.lab, old)
        self.lab.run("node1", "sh", "-c", command)
        self.assertEqual(self.show("vip"), new)
        settled(self.lab)

    def test_new_objects_of_each_kind_are_made_with_forms_alone(self):
        for kind, name, steps, want in [
            ("primitive", "db", [("Search agents", "dumm"), ("Agent", "ocf:pacemaker:Dummy")], "ocf:pacemaker:Dummy \\\n\top monitor interval=10s timeout=20s"),
            ("group", "web", [("Add log", Keys.ENTER), ("Add page", Keys.ENTER), ("Move up: page", Keys.ENTER)], "page log"),
            ("location", "home", [("Service", "db"), ("Node", "node2")], "db 100: node2"),
            ("colocation", "near", [("Service", "web"), ("Other service", "db")], "inf: web db"),
            ("order", "first", [("Service", "web"), ("Other service", "db")], "Mandatory: db web"),
            ("clone", "dbs", [("Cloned resource", "db")], "db"),
        ][:None if LONG else 3]:
            self.choose(f"new {kind}")
            for label, keys in [("Name", name), *steps]:
                self.fill(label, keys)
            if kind == "primitive":
                until("the agent's monitor is in the form", lambda: "op monitor" in self.followed())
            if kind in ("group", "colocation"):
                self.look(f"new-{kind}")
            moves = self.preview()
            self.apply()
            self.assertEqual(self.show(name), f"{kind} {name} {want}\n")
            self.browser.headline(name)
            now = settled(self.lab)
            for move in moves:
                self.assertEqual(move.split(" → ")[1], ", ".join(now[move.split()[0]]), move)

    def test_an_object_is_deleted_after_a_preview(self):
        configure(self.lab, "location spare mail 1: node2")
        self.setUp()
        self.choose("spare")
        self.browser.use("Delete")
        self.moves()
        self.look("delete")
        self.confirm()
        self.assertNotIn("spare", self.show())

    def test_a_setting_is_changed_and_not_taken_away_in_silence(self):
        text = self.choose("cib-bootstrap-options")
        self.refused(text.replace("stonith-enabled=false", "batch-limit=9"), "stonith-enabled cannot be removed")
        self.choose("rsc-options")
        self.fill("resource-stickiness", "2")
        self.preview()
        self.apply()
        self.assertIn("resource-stickiness=2", self.show("rsc-options"))
        self.browser.sees("property, not applied", ".objects")

    def test_errors_are_named_and_nothing_is_applied(self):
        before = self.show()
        self.choose("new primitive")
        self.refused('primitive x Dummy \\\n params a="1', "line 2, column 11")
        self.browser.sees("unterminated quote", "#error")
        self.refused("primitive x IPaddr2", "required parameter")
        self.refused("primitive x ocf:heartbeat:Nothing", "got no meta-data")
        self.browser.sees("got no meta-data", ".object .note")
        self.refused("primitive vip Dummy", "primitive vip already exists")
        self.refused("primitive x ocf:pacemaker:Dummy params passwd=******", "passwd")
        self.assertEqual(self.show(), before)

    def test_a_password_is_never_sent_and_stays_and_odd_values_stay_text(self):
        self.choose("mail")
        self.browser.sees("more parameters")
        self.browser.click("summary", "more parameters")
        self.browser.reach("Fake attribute")
        self.browser.devtools("Input.insertText", text=ODD)
        self.preview()
        self.look("odd")
        seen = self.browser.js("return JSON.stringify([editor.all, view.sheet.plan])")
        seen += self.apply() + self.lab.run("node1", "cat", "/var/log/ha-log")
        self.assertNotIn("geheim", seen)
        self.assertIn("passwd=geheim", self.show("mail"))
        self.assertEqual(self.lab.run("node1", "crm_resource", "-r", "mail", "-g", "fake"), ODD + "\n")
        self.assertEqual((self.value("instance_attributes:fake"), self.browser.all("img")), (ODD, []))
        settled(self.lab)

    def test_after_a_concurrent_change_both_versions_are_shown(self):
        self.paste(self.choose("log").rstrip() + " fake=mine")
        self.preview()
        self.lab.run("node1", "crm", "-w", "resource", "param", "log", "set", "fake", "theirs")
        self.catch_up()
        self.browser.sees("another user has changed log", "dialog")
        self.assertEqual([text.split("fake=")[1] for text in self.browser.texts("dialog .command")], ["theirs", "mine"])
        self.look("both")
        self.browser.use("Preview your version")
        self.moves()
        self.apply()
        self.assertIn("fake=mine", self.show("log"))

    def test_every_agent_has_a_form_whose_text_gives_the_same_form(self):
        parameter = '<parameter name="p{}"><shortdesc>&lt;img src=x></shortdesc><content type="string" default="&quot;>&lt;img>"/></parameter>'
        many = f'<resource-agent name="odd"><parameters>{"".join(map(parameter.format, range(200)))}</parameters></resource-agent>'
        for name, says in (("fence_odd", many), ("fence_mute", "")):
            path = Path(self.lab.run("node1", "printenv", "HA_FENCEDIR").strip()) / name
            path.parent.mkdir(exist_ok=True)
            path.write_text(f"#!/bin/sh\necho '{says}'\n")
            path.chmod(0o755)
        self.setUp()
        self.choose("new primitive")
        script = (Path(__file__).parent / "agent.js").read_text()
        fields = {}
        agents = [name for name in self.browser.js("return editor.all.agents")
                  if name.startswith("ocf:") and not CLOUD.search(Path("/usr/lib/ocf/resource.d", *name.split(":")[1:]).read_bytes())]
        for name in ["stonith:fence_odd", "stonith:fence_mute", "ocf:heartbeat:IPaddr2", *agents[::1 if LONG else 30]]:
            first, second = self.browser.js(script + "return thereAndBack(...arguments)", name, ODD[:55])
            self.assertEqual(first, second, name)
            self.assertEqual((first["trouble"], first["images"]), (None, 0), name)
            fields[name] = len(first["values"])
        self.assertEqual((fields["stonith:fence_odd"], fields["stonith:fence_mute"]), (200, 0))
        self.assertGreater(fields["ocf:heartbeat:IPaddr2"], 10)
        print(f"{len(fields)} agents, {sum(fields.values())} fields", end=" ", flush=True)


class Haresources(Editing):
    @classmethod
    def setUpClass(cls):
        cls.begin("file", haresources=GROUPS.replace("mail", "mail::passwd=geheim # the post"), scripts=(*SCRIPTS, "wiki"), patient=True)
        cls.browser.headline("All 3 services are running.")
        cls.file, cls.other = (cls.lab.root / node / "ha.d/haresources" for node in cls.lab.nodes)

    def hand_on(self):
        self.other.write_bytes(self.file.read_bytes())
        self.lab.run("node2", "heartbeat", "-R")

    def test_groups_are_changed_by_the_form_here_and_the_other_node_is_left_to_the_user(self):
        old = b"# f\xfcr alle\n" + self.file.read_bytes()
        self.file.write_bytes(old)
        self.file.chmod(0o640)
        self.setUp()
        for label, keys in [("Preferred node of group 2", "node1"), ("Remove group 3", Keys.ENTER), ("Add a group", Keys.ENTER),
                            ("Resources of group 3", "10.77.0.103 wiki")]:
            text = self.fill(label, keys)
        self.assertIn("node1 10.77.0.101 mail::passwd=*** # the post\n", text)
        self.look("haresources")
        self.assertEqual(self.preview(), ["backup node1 → no node", "10.77.0.103 no node → node1"])
        self.browser.sees("ssh node2 heartbeat -R", "dialog")
        self.browser.sees("Apply on node1 anyway", "dialog .main")
        self.look("haresources-preview")
        self.assertNotIn("geheim", self.apply())
        self.assertEqual(self.file.read_bytes(), old.replace(b"node2", b"node1").replace(b"102 backup", b"103 wiki"))
        self.assertEqual((self.file.with_suffix(".old").read_bytes(), self.file.stat().st_mode & 0o777), (old, 0o640))
        self.browser.use("Status")
        self.browser.sees("ssh node2 heartbeat -R", ".doing")
        self.browser.sees("waiting for node node2", ".verdict")
        self.hand_on()
        until(self.lab.owners, lambda: self.lab.owners() == {"10.77.0.100": ["node1"], "10.77.0.101": ["node2"], "10.77.0.103": ["node1"]})
        until(self.browser.text, lambda: "waiting for" not in self.browser.text(".verdict"))

    def test_errors_are_named_and_nothing_is_written(self):
        old, text = self.file.read_bytes(), self.followed()
        self.refused("node9 10.77.0.109\n" + text, "haresources:1")
        self.refused("# nothing\n", "all running groups would be stopped")
        self.refused(text.replace("10.77.0.100", "10.77.0.109"), "could run twice")
        self.refused(text.replace("=***", "=***::more"), "replace the asterisks with its password")
        self.assertEqual(self.file.read_bytes(), old)

    def test_names_with_odd_letters_are_shown_as_they_are_and_their_command_is_quoted(self):
        key = """backup::<img>"a"'b';$HOME,بريد""" + "x" * 200
        self.paste(self.followed() + f"node1 {key} website::2 10.77.0.104\n")
        self.preview()
        self.apply()
        self.hand_on()
        self.browser.use("Status")
        until("it runs", lambda: self.lab.owners("node2").get(key) == ["node1"])
        self.catch_up()
        self.assertLessEqual({key, "10.77.0.100"}, set(self.browser.texts("tbody .name")))
        self.look("names")
        self.sheet(f"Actions for {key}", "Move to node2")
        self.look("names-sheet")
        self.lab.run("node1", "sh", "-c", self.browser.text("dialog .command"))
        until("it has moved", lambda: self.lab.owners()[key] == ["node2"])
        self.assertEqual(self.browser.all("img"), [])
