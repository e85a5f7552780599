"""A cluster with a service on DRBD, observed from the outside.

The clients write their acknowledgements to a serial port, so that these survive a power failure of their machine. Each node
writes the kernel's state of DRBD there too, because a command that is sent to a machine may be lost in its reset.
"""

import re
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

from guests import Failure, Guests, wait_for
from page import GUESTS, Command, execute, make_image
from servers import Server

NODES = (1, 2)
CLIENT = 3
DISK_BYTES = 256 << 20
# Each client must commit this many rows to show that the service works.
ROWS = 10
IN_SYNC = r"cs:Connected \S+ ds:UpToDate/UpToDate"

# Under emulation, every process is expensive, and a login session or a reload of systemd takes many seconds.
PAUSE = "exec 4<> <(:); pause() { ! read -r -t $1 <&4; }"
PREPARE_TREE = """sed -i /pam_systemd/d /etc/pam.d/*
cd /etc/systemd; mkdir -p system-generators
for name in cryptsetup debug getty gpt-auto hibernate-resume integritysetup rc-local run system-update veritysetup; do
    ln -s /dev/null system-generators/systemd-$name-generator
done
printf '%s\\n' [Unit] ConditionPathExists=/root/%i [Service] 'ExecStart=/bin/sh -c "bash /root/%i >/dev/ttyS1"' \\
    KillSignal=SIGKILL [Install] WantedBy=multi-user.target >system/observer@.service
systemctl enable observer@reporter observer@writer
systemctl mask getty@tty1 getty-static modprobe@ kmod-static-nodes dev-hugepages.mount dev-mqueue.mount \\
    sys-fs-fuse-connections.mount sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount systemd-logind \\
    systemd-update-utmp systemd-update-utmp-runlevel systemd-sysusers systemd-random-seed systemd-pstore
mkdir system/systemd-udev-trigger.service.d
printf '%s\\n' [Service] ExecStart= 'ExecStart=udevadm trigger -c add -s block -s net -s virtio -s virtio-ports' \\
    >system/systemd-udev-trigger.service.d/few.conf"""
REPORTER = """while pause 0.3; do
    [ -e /proc/drbd ] || continue
    while read -r minor cs ro ds _; do [ "$minor" != 0: ] || echo "drbd $cs $ro $ds;"; done </proc/drbd
done"""
# A client notices within about 15 seconds that its server has gone.
TCP = "sysctl -q net.ipv4.tcp_keepalive_time=5 net.ipv4.tcp_keepalive_intvl=2 net.ipv4.tcp_keepalive_probes=5"


class LostRows(Failure):
    pass


def expect(condition: object, what: str) -> None:
    if not condition:
        raise Failure(what)


def background(name: str, script: str) -> str:
    """Returns the commands that run a script from now on, also after a boot."""
    return f"cat >/root/{name} <<'END'\n{PAUSE}\n{script}\nEND\nsync /root/{name} /root; systemctl start observer@{name}"


class Cluster:
    def __init__(self, work: Path, server: Server, page: list[Command]) -> None:
        self.guests = Guests(work)
        self.server = server
        self.page = page
        self.steps = [command for command in page if command.step.startswith(("1.", *server.steps))]
        self.setup = next(command for command in self.steps if command.text.startswith("hb_setup"))
        self.start = time.monotonic()
        # A scenario's own installation commands, which follow those of the page.
        self.additions: list[Command] = []
        # The acknowledged rows that the restoration of a backup was meant to remove.
        self.discarded: set[str] = set()
        self.disk_bytes = DISK_BYTES

    def report(self, text: str) -> None:
        print(f"[{time.monotonic() - self.start:4.0f} s] {text}")

    def blank_disk(self, node: int, name: str = "data") -> None:
        with open(self.guests.work / f"{name}{node}", "wb") as disk:
            disk.truncate(self.disk_bytes)

    def last_writes(self) -> list[int]:
        return [(self.guests.work / f"data{node}").stat().st_mtime_ns for node in NODES]

    def install(self) -> None:
        """Runs the apt commands, and boots the guests."""
        work = self.guests.work
        apt = [command for command in self.steps if command.text.startswith("apt ")]
        apt.append(Command("", "client", f"apt install --no-install-recommends {self.server.client_package}"))
        apt += self.additions
        last = Command("", "both", PREPARE_TREE)
        make_image(work / "third", "kernel", [*(command for command in apt if GUESTS[command.host] == [CLIENT]), last])
        (work / "disk").rename(work / "disk3")
        make_image(work / "nodes", "kernel", [*(command for command in apt if command.host == "both"), last])
        for node in NODES:
            self.blank_disk(node)
        for number in (*NODES, CLIENT):
            (work / f"serial{number}").touch()
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.guests.boot, (*NODES, CLIENT)))

    def follow(self, commands: list[Command]) -> None:
        for command in commands:
            if not command.text.startswith("apt "):
                self.report(f"{command.host}# {command.text.splitlines()[0]}")
                for number in GUESTS[command.host]:
                    execute(self.guests, number, command)

    def prepare_service(self) -> list[Command]:
        """Follows the page up to hb_setup, and returns the remaining commands."""
        position = self.steps.index(self.setup)
        self.follow(self.steps[:position])
        self.guests.check(1, self.server.create)
        return self.steps[position:]

    def run_setup(self, node: int, options: str = "") -> str:
        return self.guests.check(node, f"{self.setup.text} {options}")

    def observe_node(self, node: int) -> None:
        self.guests.check(node, background("reporter", REPORTER))
        if self.server.is_here:
            loop = f"while pause 1; do {self.server.is_here} || continue; session=node{node}-$(date +%s%N)"
            self.guests.check(node, background("writer", f"host=127.0.0.1\n{loop}\n{self.server.write}\ndone"))

    def start_clients(self) -> None:
        loop = "while pause 1; do session=client-$(date +%s%N)"
        self.guests.check(CLIENT, background("writer", f"{TCP}\nhost=192.168.1.100\n{loop}\n{self.server.write}\ndone"))
        for node in NODES:
            self.observe_node(node)

    def serial(self, number: int, start: int = 0) -> str:
        with open(self.guests.work / f"serial{number}", "rb") as port:
            port.seek(start)
            return port.read().decode("latin-1")

    def watch(self, number: int, pattern: str) -> Callable[[], list[str]]:
        """Returns a function that finds the pattern in what the guest has written since this call."""
        start = (self.guests.work / f"serial{number}").stat().st_size
        return lambda: re.findall(pattern, self.serial(number, start))

    def await_drbd(self, node: int, pattern: str) -> str:
        states = self.watch(node, rf"drbd ([^;]*{pattern}[^;]*);")
        wait_for(f"{pattern} on node{node}", lambda: bool(states()), pause=0.1)
        return states()[-1]

    def owner(self) -> int:
        state = self.await_drbd(1, r"ro:(?:Primary/Secondary|Secondary/Primary)")
        return 1 if "ro:Primary" in state else 2

    def await_rows(self, number: int = CLIENT, word: str = "ack") -> None:
        rows = self.watch(number, rf"{word} \S+;")
        wait_for(f"rows from guest {number}", lambda: len(rows()) >= ROWS, pause=0.5)

    def await_service_on(self, node: int) -> None:
        self.await_drbd(node, "ro:Primary")
        self.await_rows()
        if self.server.is_here:
            self.await_rows(node)

    def await_recovery(self) -> None:
        """The service and the replication work, and the next fault will be a single one."""
        for node in NODES:
            self.await_drbd(node, IN_SYNC)
        self.await_service_on(self.owner())
        for node in NODES:
            wait_for(f"the protection of node{node}", lambda: self.is_protected(node))

    def is_protected(self, node: int) -> bool:
        status = self.guests.run(node, "cl_status check; cl_status status", 60).stdout
        return status.startswith(("OK", "WARNING")) and "takeover after" in status

    def acknowledged(self, word: str = "ack") -> set[str]:
        written = "".join(self.serial(number) for number in (*NODES, CLIENT))
        expect("client error;" not in written, "the client got an error")
        # An acknowledgement can be garbled on the serial port, but it is implied by the next one.
        last_rows = dict(re.findall(rf"{word} (\w+-\d+)-(\d+);", written))
        return {f"{session}-{n}" for session, last in last_rows.items() for n in range(1, int(last) + 1)}

    def check_rows(self) -> int:
        """Returns the number of acknowledged rows."""
        acknowledged = self.acknowledged() - self.discarded
        missing = acknowledged - set(self.guests.check(CLIENT, self.server.read).split())
        if missing:
            raise LostRows(f"{len(missing)} of {len(acknowledged)} acknowledged rows are missing, such as {min(missing)}")
        return len(acknowledged)
