"""Random clusters and actions. Each result must match its preview. HA_TEST_SEED selects other cases."""

import os
import random

from lab import until
from story import LONG, Story, configure, settled

SEED = int(os.environ.get("HA_TEST_SEED", random.randrange(10**6) if LONG else 740737))
COUNT = int(os.environ.get("HA_TEST_COUNT", 50 if LONG else 3))


class RandomActions:
    """`cluster` creates a cluster and returns suitable requests. `places` returns where its services are running."""

    def test_random_actions_end_as_their_plans_said(self):
        self.chance, done, moved = random.Random(SEED), 0, 0
        print(f"seed {SEED}:", end=" ", flush=True)
        self.browser.sees("Status", "nav")
        for step in range(COUNT * 10):
            text, requests = self.cluster()
            request, before = self.chance.choice(requests), self.places()
            self.catch_up()
            status, plan = self.browser.ask("api/plan", request)
            story = f"seed {SEED}, step {step}:\n{text}\n{before}\n{request}\n{plan}"
            self.assertEqual(status, 200, story)
            if plan["refused"]:
                continue
            self.assertEqual(self.browser.ask("api/run", {**request, "plan": plan["digest"], "after": done})[0], 202, story)
            done, moved = done + 1, moved + bool(plan["moves"])
            until(story, lambda: any(c["number"] == done and c["ok"] is not None for c in self.commands()), 60)
            self.afterwards(plan)
            want = {name: on for name, on in {**before, **{m["service"]: sorted(m["to"]) for m in plan["moves"]}}.items() if on}
            until(lambda: f"{story}\nbut {self.places()}", lambda: {name: on for name, on in self.places().items() if on} == want, 15)
            if done == COUNT:
                break
        self.assertEqual(done, COUNT)
        print(f"{done} clusters, something moved in {moved}", end=" ", flush=True)

    def afterwards(self, plan):
        pass


class Crm(RandomActions, Story):
    @classmethod
    def setUpClass(cls):
        cls.begin("random-crm", nodes=3, crm=True, patient=True)

    def places(self):
        return settled(self.lab)

    def cluster(self):
        pick, nodes = self.chance.choice, self.lab.nodes
        # With 0, the policy can swap the instances of a clone indefinitely, so there is no final state to compare.
        lines = ["property stonith-enabled=false", pick(["", "rsc_defaults resource-stickiness=1", "rsc_defaults resource-stickiness=200"])]
        lines += [f"node {node} attributes standby={pick(['off'] * 5 + ['on'])}" for node in nodes]
        names = []
        for n in range(pick([2, 3, 4, 5])):
            kind, role = pick(["primitive", "primitive", "group", "clone"]), pick([""] * 5 + [" meta target-role=Stopped"])
            name = f"{kind}{n}"
            members = [name + letter for letter in {"primitive": "", "group": "ab", "clone": "a"}[kind]]
            lines += [f"primitive {member} ocf:pacemaker:Dummy" for member in members]
            lines.append(f"{kind} {name} {' '.join(members) or 'ocf:pacemaker:Dummy'}{role}")
            lines.append(pick(["", f"location {pick(['l', 'cli-prefer'])}-{name} {name} {pick(['50', 'inf', '-inf'])}: {pick(nodes)}"]))
            if names:
                lines.append(pick(["", f"colocation c-{name} {pick(['inf', '-inf', '100'])}: {name} {pick(names)}",
                                   f"order o-{name} Mandatory: {pick(names)} {name}"]))
            names.append(name)
        configure(self.lab, "\n".join(lines), "replace")
        verbs = ["migrate", "migrate", "unmigrate", "stop", "start", "cleanup", "standby", "standby", "online", "restart", "leave", "leave-all"]
        texts = [f"location new {pick(names)} -inf: {pick(nodes)}", "primitive more ocf:pacemaker:Dummy"]
        return "\n".join(lines), ([{"do": verb, "resource": pick(names), "node": pick(nodes)} for verb in verbs] +
                                  [{"do": "configure", "text": text} for text in texts])


class Haresources(RandomActions, Story):
    @classmethod
    def setUpClass(cls):
        cls.begin("random", nodes=3, haresources="node1 s0\n", scripts=[f"s{n}" for n in range(11)], patient=True)

    def places(self):
        return self.lab.owners()

    def problems(self, node):
        """Earlier moves and edits may have separated groups with the same preferred node."""
        return [problem for problem in self.lab.status(node)["problems"] if "running apart" not in str(problem)]

    def write(self, text, nodes):
        for node in nodes:
            (self.lab.root / node / "ha.d/haresources").write_text(text)
            self.lab.run(node, "heartbeat", "-R")

    def cluster(self):
        pick, nodes = self.chance.choice, self.lab.nodes
        keys = [f"s{n}" for n in self.chance.sample(range(10), pick([2, 3, 4, 5]))]
        lines = [f"{pick(nodes)} {key}\n" for key in keys]
        text = "".join(lines)
        self.write(text, nodes)
        until(lambda: f"{text}{[(n, self.lab.owners(n), self.problems(n)) for n in nodes]}",
              lambda: all({k: len(on) for k, on in self.lab.owners(n).items()} == dict.fromkeys(keys, 1) and
                          not self.problems(n) for n in nodes))
        new = f"{pick(nodes)} s10\n{pick(nodes)} {keys[0]}\n" + "".join(lines[2:])
        return text, [{"do": "configure", "key": "haresources", "was": text, "text": new},
                      *({"do": verb, "resource": pick(keys)} for verb in ["give", "give", "take", "give-all", "take-all"])]

    def afterwards(self, plan):
        if plan["afterwards"]:
            self.write((self.lab.root / "node1/ha.d/haresources").read_text(), self.lab.nodes[1:])
