"""Runs the commands of hb_tutorial(7) in three guests. Started by tests/guests/tutorial."""

import argparse
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from guests import POWER_FAILURE, Failure, Guests, wait_for
from page import GUESTS, Command, execute, make_image, parse

DATA_DISK_BYTES = 48 << 20
PLANNED_MOVE = "hb_standby"
STOP_WRITER = "systemctl stop writer"
# The client must complete this many writes before the power failure, after it, and after the planned move.
WRITES = 25


def install(work: Path, commands: list[Command]) -> None:
    """Runs the apt commands, and creates the guests' disks."""
    for name, numbers in (("third", [3]), ("nodes", [1, 2])):
        make_image(work / name, "kernel", [command for command in commands if GUESTS[command.host] == numbers])
        if name == "third":
            (work / "disk").rename(work / "disk3")
    for number in (1, 2):
        with open(work / f"data{number}", "wb") as disk:
            disk.truncate(DATA_DISK_BYTES)


class Tutorial:
    def __init__(self, guests: Guests) -> None:
        self.guests = guests
        self.checkpoints: list[str] = []

    def acknowledged(self) -> list[str]:
        return self.guests.check(3, "systemctl --quiet is-active writer && touch acknowledged && cat acknowledged").split()

    def wait_for_writes(self) -> None:
        target = len(self.acknowledged()) + WRITES
        wait_for("the client's writes", lambda: len(self.acknowledged()) >= target)

    def check_server(self, number: int) -> None:
        """Checks the server's own copy of the file, independently of the client's cache."""
        acknowledged = self.acknowledged()
        stored = self.guests.check(number, "cat /srv/nfs/share/numbers").split()
        if stored[: len(acknowledged)] != acknowledged:
            raise Failure(f"node{number} has lost acknowledged writes: {sorted(set(acknowledged) - set(stored), key=int)}")
        print(f"   node{number} has all {len(acknowledged)} acknowledged writes")

    def fail_power(self, number: int) -> None:
        self.guests.fail_power(number)
        start = time.monotonic()
        before = len(self.acknowledged())
        wait_for("the client to resume", lambda: len(self.acknowledged()) > before + 1)
        print(f"   the client resumed after about {time.monotonic() - start:.0f} s")
        self.wait_for_writes()
        self.check_server(3 - number)

    def run_on(self, number: int, command: Command) -> None:
        if number not in self.guests.running:
            self.guests.boot(number)
        if command.text in (POWER_FAILURE, PLANNED_MOVE, STOP_WRITER):
            self.checkpoints.append(command.text)
            self.wait_for_writes()
            self.check_server(2 if command.text == PLANNED_MOVE else 1)
        if command.text == POWER_FAILURE:
            self.fail_power(number)
        else:
            execute(self.guests, number, command)

    def run(self, commands: list[Command]) -> None:
        start = time.monotonic()
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.guests.boot, (1, 2, 3)))
            for command in commands:
                print(f"[{time.monotonic() - start:4.0f} s] {command.host}# {command.text.splitlines()[0]}")
                list(pool.map(lambda number: self.run_on(number, command), GUESTS[command.host]))
        if self.checkpoints != [POWER_FAILURE, PLANNED_MOVE, STOP_WRITER]:
            raise Failure(f"the page no longer contains the failover test; found only {self.checkpoints}")


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--without-witness", action="store_true")
    parser.add_argument("page", type=Path)
    parser.add_argument("work", type=Path)
    options = parser.parse_args()
    commands = parse(options.page.read_text())
    if options.without_witness:
        print("SKIPPED: tests/guests/tutorial: the witness step, because of --without-witness")
        commands = [command for command in commands if "witness" not in command.step]
    guests = Guests(options.work)
    try:
        install(options.work, [command for command in commands if command.text.startswith("apt ")])
        Tutorial(guests).run([command for command in commands if not command.text.startswith("apt ")])
    except Failure as failure:
        print(f"FAILED: {failure}")
        guests.diagnose("cat /proc/drbd")
        return 1
    print(f"passed: {len(commands)} commands, and no acknowledged write was lost")
    return 0


if __name__ == "__main__":
    sys.exit(main())
