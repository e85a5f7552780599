"""Guests that `machine` runs, and the Ethernet switch between them."""

import queue
import socket
import subprocess
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import Callable

HERE = Path(__file__).parent
# A guest's address is this prefix followed by its number.
ADDRESS_PREFIX = "192.168.1.1"
TIMEOUT = 600
QUEUED_FRAMES = 1000
POWER_FAILURE = "echo o >/proc/sysrq-trigger"


class Failure(Exception):
    pass


def wait_for(what: str, condition: Callable[[], bool], pause: float = 2, timeout: float = TIMEOUT) -> None:
    deadline = time.monotonic() + timeout
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting for {what}")
        time.sleep(pause)


def feed_cable(frames: queue.Queue[bytes], cable: Path) -> None:
    """Each guest has its own thread and socket, so a guest that is booting does not delay the frames of the others."""
    port = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    while True:
        with suppress(OSError):  # The guest is off.
            port.sendto(frames.get(), str(cable))


def ports_of(frame: bytes) -> set[int]:
    """The ports of a TCP or UDP packet in IPv4 without options."""
    if frame[12:15] != b"\x08\x00\x45" or frame[23] not in (socket.IPPROTO_TCP, socket.IPPROTO_UDP):
        return set()
    return {int.from_bytes(frame[34:36], "big"), int.from_bytes(frame[36:38], "big")}


def forward_frames(switch: socket.socket, work: Path, is_cut: threading.Event, isolated: set[int], blocked: set[int]) -> None:
    """An Ethernet switch. The last byte of a guest's MAC address is its number."""
    ports: dict[int, queue.Queue[bytes]] = {number: queue.Queue(QUEUED_FRAMES) for number in (1, 2, 3)}
    for number, frames in ports.items():
        threading.Thread(target=feed_cable, args=(frames, work / f"cable{number}"), daemon=True).start()
    while True:
        frame = switch.recv(65536)
        if is_cut.is_set() or frame[11] in isolated or (blocked and blocked & ports_of(frame)):
            continue
        is_multicast = frame[0] & 1
        for number in (ports.keys() - {frame[11]} if is_multicast else ports.keys() & {frame[5]}) - isolated:
            with suppress(queue.Full):
                ports[number].put_nowait(frame)


class Guests:
    def __init__(self, work: Path) -> None:
        self.work = work
        self.running: set[int] = set()
        self.is_cut = threading.Event()
        self.isolated: set[int] = set()
        self.blocked_ports: set[int] = set()
        switch = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        switch.bind(str(work / "switch"))
        faults = (self.is_cut, self.isolated, self.blocked_ports)
        threading.Thread(target=forward_frames, args=(switch, work, *faults), daemon=True).start()

    def machine(self, *words: object, script: str = "") -> subprocess.CompletedProcess[str]:
        command = [str(word) for word in (HERE / "machine", self.work, *words)]
        return subprocess.run(command, input=script, errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, number: int, script: str, timeout: int = TIMEOUT) -> subprocess.CompletedProcess[str]:
        return self.machine("run", number, timeout, script=f"export HOME=/root; cd\n{script}\n")

    def check(self, number: int, script: str) -> str:
        result = self.run(number, script)
        if result.returncode != 0:
            raise Failure(f"guest {number}: {script}: exit status {result.returncode}\n{result.stdout}")
        return result.stdout

    def boot(self, number: int) -> None:
        self.machine("start", number).check_returncode()
        self.running.add(number)
        wait_for(f"guest {number} to boot", lambda: self.run(number, "systemctl is-active multi-user.target").returncode == 0)

    def is_off(self, number: int) -> bool:
        with socket.socket(socket.AF_UNIX) as monitor:
            return monitor.connect_ex(str(self.work / f"monitor{number}")) != 0

    def wait_until_off(self, number: int) -> None:
        wait_for(f"node{number} to lose power", lambda: self.is_off(number))
        self.running.remove(number)

    def switch_off(self, number: int) -> None:
        self.machine("off", number).check_returncode()
        self.running.remove(number)

    def shut_down(self, number: int) -> None:
        self.check(number, "(sleep 1; systemctl poweroff) >/dev/null 2>&1 &")
        self.wait_until_off(number)

    def fail_power(self, number: int) -> None:
        self.check(number, f"(sleep 1; {POWER_FAILURE}) >/dev/null 2>&1 &")
        self.wait_until_off(number)

    def diagnose(self, extra: str) -> None:
        for number in sorted(self.running):
            script = f"cl_status status; {extra}; journalctl --no-pager -n 40 -u heartbeat; journalctl --no-pager -n 25"
            print(f"--- guest {number}\n{self.run(number, script, 60).stdout}")
