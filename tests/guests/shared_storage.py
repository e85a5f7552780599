"""Runs the commands of hb_storage(7) in two guests, and then further faults. Started by tests/guests/shared-storage."""

import base64
import gzip
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

import recorder
from guests import POWER_FAILURE, Failure, Guests, wait_for
from page import GUESTS, Command, execute, make_image, parse

SHARED_DISK_BYTES = 1 << 30
IMAGE = "/srv/vm/vm1.img"
EVACUATION = "crm -w node standby node2"
# Records the arguments of each call of sbd.
TRACE_SBD = r"""mv /usr/sbin/sbd /usr/libexec/ &&
    printf '#!/bin/sh\necho "$@" >>/run/sbd.calls\nexec /usr/libexec/sbd "$@"\n' >/usr/sbin/sbd && chmod 755 /usr/sbin/sbd"""
# The virtual machine must complete this many writes after each step.
WRITES = 10


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Failure(f"{what}: {found!r}, expected {wanted!r}")


class Cluster:
    def __init__(self, guests: Guests) -> None:
        self.guests = guests
        self.start = time.monotonic()
        self.serials = {number: guests.work / f"serial{number}" for number in (1, 2)}
        # Where the virtual machine must be running, and how often it must have booted.
        self.host, self.boots = 2, 1

    def report(self, text: str) -> None:
        print(f"[{time.monotonic() - self.start:4.0f} s] {text}")

    def writes_on_host(self) -> int:
        expect("hosts that went off", [number for number in self.guests.running if self.guests.is_off(number)], [])
        return len(recorder.acknowledged([self.serials[self.host]]))

    def check_machine(self) -> None:
        target = self.writes_on_host() + WRITES
        wait_for(f"writes on node{self.host}", lambda: self.writes_on_host() >= target)
        writes = recorder.acknowledged(list(self.serials.values()))
        disk = self.guests.check(self.host, f"dd if={IMAGE} bs=1M iflag=direct status=none | gzip -1 | base64")
        expect("boots", recorder.judge(writes, gzip.decompress(base64.b64decode(disk))), self.boots)
        self.report(f"  boot {self.boots} is running on node{self.host}, and has all {len(writes)} acknowledged writes")

    def fencings_by(self, number: int) -> int:
        return self.guests.check(number, "cat /run/sbd.calls").split().count("message")

    @contextmanager
    def losing(self, number: int, fencings: int = 1) -> Iterator[None]:
        """The body must make this host go off. The other one must fence it once, and carry on."""
        self.check_machine()
        survivor = 3 - number
        before = self.fencings_by(survivor)
        # This leaves the host with a lock, which the survivor gets only after the recovery.
        self.guests.check(number, "date >>/srv/vm/locked && sync /srv/vm/locked")
        yield
        self.guests.running.discard(number)
        wait_for("a host to go off", lambda: self.guests.is_off(number) or self.guests.is_off(survivor))
        self.boots += bool(fencings) and self.host == number
        self.host = survivor
        self.guests.check(survivor, "cat /srv/vm/locked")
        self.check_machine()
        self.guests.check(survivor, "crm_resource --wait")
        expect(f"fencings by node{survivor}", self.fencings_by(survivor) - before, fencings)

    def run_on(self, number: int, command: Command) -> None:
        if number not in self.guests.running:
            self.guests.boot(number)
        if command.text == POWER_FAILURE:
            with self.losing(number):
                self.guests.fail_power(number)
            return
        if command.text == EVACUATION:
            self.check_machine()
            self.host = 1
        execute(self.guests, number, command)

    def follow(self, commands: list[Command]) -> None:
        with ThreadPoolExecutor() as pool:
            for command in commands:
                self.report(f"{command.host}# {command.text.splitlines()[0]}")
                list(pool.map(lambda number: self.run_on(number, command), GUESTS[command.host]))

    def bring_back(self) -> None:
        self.follow([Command("", "both", "findmnt -no TARGET /srv/vm", ["/srv/vm"]), Command("", "node1", "crm_resource --wait")])

    def inject_faults(self) -> None:
        guests = self.guests
        self.report("cutting the network while the machine is on the host that must lose")
        with self.losing(2):
            guests.is_cut.set()
        guests.is_cut.clear()
        self.bring_back()
        self.report("cutting only corosync's connection while the machine is on the host that must win")
        with self.losing(2):
            guests.check(2, "iptables -A INPUT -p udp --dport 5405 -j DROP && iptables -A OUTPUT -p udp --dport 5405 -j DROP")
        self.bring_back()
        self.report("shutting down the machine's host")
        with self.losing(1, fencings=0):
            guests.check(1, "(sleep 1; systemctl poweroff) >/dev/null 2>&1 &")
        self.bring_back()
        self.report("killing dlm_controld on the machine's host")
        with self.losing(2):
            guests.check(2, "kill -9 $(cat /run/dlm_controld/dlm_controld.pid)")


def with_gfs2(page: str) -> str:
    """Makes the changes that the page describes."""
    mkfs = re.findall(r"\.Ql (mkfs\.gfs2 .*)", page)[0]
    page = re.sub(r"mkfs\.ocfs2 .*", f"echo y | {mkfs}", page)
    return page.replace("ocfs2-tools", "gfs2-utils").replace("fstype=ocfs2", "fstype=gfs2")


def main() -> int:
    kind, page, work = sys.argv[1], Path(sys.argv[2]).read_text(), Path(sys.argv[3])
    commands = parse(with_gfs2(page) if kind == "gfs2" else page)
    installation = [command for command in commands if command.step == commands[0].step]
    recorder.create(work / "nodes/root", IMAGE, "/dev/ttyS1")
    with open(work / "shared", "wb") as disk:
        disk.truncate(SHARED_DISK_BYTES)
    cluster = Cluster(Guests(work))
    try:
        make_image(work / "nodes", "storage", [*installation, Command("", "both", TRACE_SBD)])
        with ThreadPoolExecutor() as pool:
            list(pool.map(cluster.guests.boot, (1, 2)))
        cluster.follow(commands[len(installation):])
        expect("boots after the page's migration and failover", cluster.boots, 2)
        expect("the file system", cluster.guests.check(1, f"findmnt -no FSTYPE -T {IMAGE}").strip(), kind)
        # These faults do not depend on the file system.
        if kind == "ocfs2":
            cluster.inject_faults()
    except (Failure, recorder.Violation) as failure:
        print(f"FAILED: {failure}")
        cluster.guests.diagnose("crm_mon -1rf; dlm_tool status; dlm_tool ls")
        return 1
    print(f"passed: {len(commands)} commands; the virtual machine never ran twice, and no acknowledged write was lost")
    return 0


if __name__ == "__main__":
    sys.exit(main())
