"""The faults of tests/guests/database. Each begins with a healthy cluster, and ends when its cause has been removed."""

import random
import time
from contextlib import contextmanager, nullcontext
from typing import Callable, Iterator

from guests import TIMEOUT, wait_for
from mirrored import CLIENT, IN_SYNC, NODES, Cluster, expect

HEARTBEAT_PORT = 694
DRBD_PORT = 7788
# Longer than a takeover, so that one has time to go wrong.
LASTING = 35
DISCONNECTED = "cs:(?:WFConnection|StandAlone)"
PUT_ASIDE = "hb_setup --put-aside"


class Faults:
    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.cluster = cluster
        self.guests = cluster.guests
        self.random = random.Random(seed)
        self.owner = 1
        self.standby = 2
        self.is_clustered = True

    def find_owner(self) -> None:
        self.owner = self.cluster.owner()
        self.standby = 3 - self.owner

    def make_owner(self, node: int) -> None:
        if self.owner != node:
            self.inject("planned_move")
            self.find_owner()

    def inject(self, name: str) -> None:
        self.find_owner()
        time.sleep(self.random.uniform(0, 3))
        self.cluster.report(f"{name}; the owner is node{self.owner}")
        fault = getattr(type(self), name)
        with self.keeping_connections() if fault in HARMLESS else nullcontext():
            fault(self)
            if self.is_clustered:
                self.cluster.await_recovery()
        self.cluster.report(f"  recovered, with all {self.cluster.check_rows()} acknowledged rows")

    @contextmanager
    def keeping_connections(self) -> Iterator[None]:
        clients = (self.owner, CLIENT) if self.cluster.server.is_here else (CLIENT,)
        sessions = {guest: self.cluster.watch(guest, r"ack (\w+-\d+)-\d+;") for guest in clients}
        for guest in sessions:
            self.cluster.await_rows(guest)
        yield
        for guest, seen in sessions.items():
            self.cluster.await_rows(guest)
            expect(len(set(seen())) == 1, f"the client on guest {guest} has lost its connection")

    def expect_service_on(self, node: int) -> None:
        start = time.monotonic()
        self.cluster.await_service_on(node)
        self.cluster.report(f"  node{node} is serving after {time.monotonic() - start:.0f} s")
        self.cluster.check_rows()

    def expect_no_promotion(self, node: int) -> None:
        promotions = self.cluster.watch(node, "ro:Primary")
        time.sleep(LASTING)
        expect(not promotions(), f"node{node} was promoted")

    @contextmanager
    def off(self, node: int) -> Iterator[None]:
        self.guests.switch_off(node)
        yield
        self.guests.boot(node)

    @contextmanager
    def blocking(self, port: int) -> Iterator[None]:
        self.guests.blocked_ports.add(port)
        yield
        self.guests.blocked_ports.remove(port)

    @contextmanager
    def isolating(self, node: int) -> Iterator[None]:
        self.guests.isolated.add(node)
        yield
        self.guests.isolated.remove(node)

    def owner_loses_power(self) -> None:
        with self.off(self.owner):
            self.expect_service_on(self.standby)

    def standby_loses_power(self) -> None:
        with self.off(self.standby):
            self.expect_service_on(self.owner)

    def both_lose_power(self) -> None:
        first, second = self.random.sample(NODES, 2)
        self.guests.switch_off(first)
        time.sleep(self.random.uniform(0, 2))
        self.guests.switch_off(second)
        for node in self.random.sample(NODES, 2):
            self.guests.boot(node)

    def owner_is_isolated(self) -> None:
        with self.isolating(self.owner):
            self.expect_service_on(self.standby)

    def standby_is_isolated(self) -> None:
        with self.isolating(self.standby):
            self.expect_no_promotion(self.standby)
            self.expect_service_on(self.owner)

    def replication_is_cut(self) -> None:
        with self.blocking(DRBD_PORT):
            self.cluster.await_drbd(self.owner, DISCONNECTED)
            self.expect_service_on(self.owner)

    def heartbeats_are_cut(self) -> None:
        with self.blocking(HEARTBEAT_PORT):
            time.sleep(LASTING)
            self.cluster.await_rows()

    def witness_is_lost(self) -> None:
        self.guests.check(CLIENT, "systemctl kill --signal=STOP hb_witness")
        self.expect_no_promotion(self.standby)
        self.expect_service_on(self.owner)
        self.guests.check(CLIENT, "systemctl kill --signal=KILL hb_witness; systemctl restart hb_witness")

    def planned_move(self) -> None:
        # The daemon surveys DRBD a moment after the kernel has finished synchronizing.
        wait_for("the move", lambda: self.guests.run(self.owner, "hb_standby").returncode == 0)
        self.expect_service_on(self.standby)

    def move_with_a_bind_mount(self) -> None:
        boot_id = "cat /proc/sys/kernel/random/boot_id"
        before = self.guests.check(self.owner, boot_id)
        self.guests.check(self.owner, f"mount --bind {self.cluster.server.directory} /mnt")
        result = self.guests.run(self.owner, "hb_standby 2>&1")
        expect(result.returncode == 1 and "mounted at /mnt" in result.stdout, result.stdout)
        self.expect_service_on(self.owner)
        expect(self.guests.check(self.owner, boot_id) == before, "the owner was reset")
        self.guests.check(self.owner, "umount /mnt")
        self.planned_move()

    def move_with_a_long_checkpoint(self) -> None:
        boot_id = "cat /proc/sys/kernel/random/boot_id"
        before = self.guests.check(self.owner, boot_id)
        # By default, Debian's script gives up on the checkpoint after 60 s.
        self.guests.check(self.owner, """echo "pg_ctl_options = '-t 280'" | tee /etc/postgresql/*/main/pg_ctl.conf""")
        resume = "systemd-run --on-active=150 --timer-property=AccuracySec=1 /bin/kill -CONT $pid"
        self.guests.check(self.owner, f"pid=$(pgrep -f 'postgres.*[c]heckpointer') && kill -STOP $pid && {resume}")
        start = time.monotonic()
        result = self.guests.run(self.owner, "hb_standby --timeout 280 2>&1", 300)
        expect(result.returncode == 0 and time.monotonic() - start > 140, result.stdout)
        self.expect_service_on(self.standby)
        expect(self.guests.check(self.owner, boot_id) == before, "the owner was reset")

    def reboot(self, node: int) -> None:
        """The other node's writes must not have to wait for DRBD's timeout."""
        timeouts = "dmesg | grep 'PingAck did not arrive'"
        before = self.guests.run(3 - node, timeouts).stdout
        self.guests.shut_down(node)
        self.expect_service_on(3 - node)
        self.guests.boot(node)
        expect(self.guests.run(3 - node, timeouts).stdout == before, f"node{node} has not left the mirror")

    def owner_reboots(self) -> None:
        self.reboot(self.owner)

    def standby_reboots(self) -> None:
        self.reboot(self.standby)

    @contextmanager
    def without_local_client(self, node: int) -> Iterator[None]:
        """It would commit its rows to any server on its node."""
        self.guests.check(node, "systemctl stop observer@writer")
        yield
        self.guests.check(node, "systemctl start observer@writer")

    @contextmanager
    def with_originals(self) -> Iterator[None]:
        """Copies the original database, which only node1 has, back beneath the mount point, and makes node1 the standby."""
        self.make_owner(2)
        directory = self.cluster.server.directory
        self.guests.check(1, f"""set -e; if mountpoint -q {directory}; then exit 1; fi
            find {directory} -mindepth 1 -delete; cp -a {directory}.original/. {directory}""")
        yield
        self.guests.check(1, PUT_ASIDE)

    def original_is_started_before_a_move(self) -> None:
        """A package upgrade does this."""
        with self.with_originals():
            with self.without_local_client(1):
                self.guests.check(1, f"systemctl start --no-block {self.cluster.server.unit}")
                self.guests.check(2, "hb_standby")
            self.expect_service_on(1)

    def disk_fails(self, node: int) -> None:
        self.guests.machine("break-disk", node).check_returncode()
        self.cluster.await_drbd(node, "ds:Diskless")
        self.cluster.await_rows()
        self.guests.shut_down(node)
        self.expect_service_on(3 - node)
        self.replace_disk(node)

    def replace_disk(self, node: int) -> None:
        self.cluster.blank_disk(node)
        self.guests.boot(node)
        self.cluster.run_setup(self.random.choice(NODES))

    def disk_of_owner_fails(self) -> None:
        self.disk_fails(self.owner)

    def disk_of_standby_fails(self) -> None:
        self.disk_fails(self.standby)

    @contextmanager
    def throttling(self, node: int, bytes_per_second: int = 1) -> Iterator[None]:
        self.guests.machine("throttle", node, bytes_per_second).check_returncode()
        yield
        self.guests.machine("throttle", node, 0).check_returncode()

    def expect_status(self, node: int, words: str, timeout: float = TIMEOUT) -> None:
        start = time.monotonic()
        wait_for(f'"{words}"', lambda: words in self.guests.run(node, "cl_status status", 60).stdout, pause=1, timeout=timeout)
        self.cluster.report(f'  node{node} reports "{words}" after {time.monotonic() - start:.0f} s')

    def expect_report_of_a_hang(self) -> None:
        self.expect_status(self.standby, f"NOT WORKING on node{self.owner}: {self.cluster.server.directory}: the disk vdb")

    def clear_failures(self) -> None:
        for node in NODES:
            wait_for(f"heartbeat on node{node}", lambda: self.guests.run(node, "hb_monitor --clear").returncode == 0)

    def disk_of_owner_hangs(self) -> None:
        with self.throttling(self.owner):
            self.expect_report_of_a_hang()
            self.expect_service_on(self.standby)
        self.clear_failures()

    def disk_hangs_and(self, incident: str) -> None:
        with self.throttling(self.owner):
            time.sleep(10)
            self.guests.run(self.owner, f"({incident}) >/dev/null 2>&1 &")
            self.expect_report_of_a_hang()
            self.expect_service_on(self.standby)
        self.clear_failures()

    def disk_hangs_in_a_move(self) -> None:
        self.disk_hangs_and("hb_standby all")

    def disk_hangs_before_a_crash(self) -> None:
        self.disk_hangs_and("kill -KILL $(systemctl show -P MainPID 'postgresql@*')")

    def disk_of_owner_stalls(self) -> None:
        with self.throttling(self.owner):
            time.sleep(30)
        self.expect_no_promotion(self.standby)

    def disk_of_standby_hangs(self) -> None:
        with self.throttling(self.standby):
            self.expect_status(self.owner, "DRBD is waiting for the peer's disk")
            self.expect_status(self.owner, f"could not run on node{self.standby}: not ready: the disk vdb")
            self.expect_service_on(self.owner)

    def only_current_disk_hangs(self) -> None:
        with self.blocking(DRBD_PORT):
            self.cluster.await_drbd(self.owner, DISCONNECTED)
            self.expect_service_on(self.owner)
            with self.throttling(self.owner):
                self.expect_report_of_a_hang()
                self.expect_no_promotion(self.standby)
            self.expect_service_on(self.owner)

    def fill_disk(self) -> None:
        directory = self.cluster.server.directory
        fill = f"fallocate -l $(df -B 1 --output=avail {directory} | tail -n 1) {directory}/ballast"
        switch = "runuser -u postgres -- psql -c 'insert into numbers select random()' -c 'select pg_switch_wal()' app"
        self.guests.run(self.owner, f"{fill}; cd /; for _ in $(seq 9); do {switch} || break; done")
        self.expect_status(self.owner, f"{directory} is full")
        # PostgreSQL may have recovered from its panic, but it cannot start without any space.
        self.guests.run(self.owner, f"cd {directory}; cat /dev/zero >>ballast; kill -9 $(head -n 1 */main/postmaster.pid)")
        self.expect_status(self.standby, f"{directory} is full")

    def disk_is_full(self) -> None:
        directory = self.cluster.server.directory
        promotions = self.cluster.watch(self.standby, "ro:Primary")
        self.fill_disk()
        time.sleep(2 * LASTING)
        self.guests.check(self.owner, f"rm {directory}/ballast")
        self.expect_service_on(self.owner)
        expect(not promotions(), "the service has moved")

    def writes_are_refused(self) -> None:
        self.guests.check(self.owner, f"mount -o remount,abort {self.cluster.server.directory}")
        self.expect_service_on(self.standby)
        self.clear_failures()

    def owner_is_overloaded(self) -> None:
        file = f"{self.cluster.server.directory}/ballast$n"
        work = f"dd if=/dev/zero of={file} bs=1M count=8 conv=fsync; dd if=/dev/zero of=/ballast$n bs=1M count=64 conv=fsync"
        hogs = f"for n in 1 2 3 4; do (while :; do {work}; done) & done; for n in $(seq 16); do yes >/dev/null & done; wait"
        # In a slice of their own, the processes could take only half of the CPU.
        command = f"cat >/run/hogs <<'END'\n{hogs}\nEND\nsystemd-run --unit hogs -p CPUWeight=1000 bash /run/hogs"
        with self.throttling(self.owner, 1 << 20):
            self.guests.check(self.owner, command)
            time.sleep(600)
            self.guests.check(self.owner, f"cat /proc/loadavg; systemctl stop hogs; rm {file[:-2]}*")
        log = self.guests.check(self.owner, "journalctl --no-pager -u heartbeat --since -15min")
        self.cluster.report(f"  {log.count('is overloaded')} checks have timed out")
        self.expect_service_on(self.owner)

    def owner_dies_after_a_cut(self) -> None:
        """Only an old disk remains."""
        with self.blocking(DRBD_PORT):
            self.cluster.await_drbd(self.owner, DISCONNECTED)
            self.expect_service_on(self.owner)
            self.guests.switch_off(self.owner)
        promotions = self.cluster.watch(self.standby, "ro:Primary")
        time.sleep(2 * LASTING)
        if promotions():
            self.expect_service_on(self.standby)
        self.guests.boot(self.owner)

    def begin_resynchronization(self) -> None:
        ballast = f"{self.cluster.server.directory}/ballast"
        with self.blocking(DRBD_PORT):
            self.cluster.await_drbd(self.owner, DISCONNECTED)
            self.guests.check(self.owner, f"dd if=/dev/zero of={ballast} bs=1M count=64 conv=fsync && rm {ballast}")
        self.cluster.await_drbd(self.owner, "cs:SyncSource")

    def source_dies_during_resynchronization(self) -> None:
        self.begin_resynchronization()
        with self.off(self.owner):
            self.cluster.report(f"  node{self.standby} has {self.cluster.await_drbd(self.standby, DISCONNECTED)}")
            self.expect_no_promotion(self.standby)

    def disk_of_source_fails_after_resynchronization(self) -> None:
        """In most runs, the owner's daemon never sees both disks up to date, because it checks them only every 2 seconds."""
        self.begin_resynchronization()
        self.cluster.await_drbd(self.owner, IN_SYNC)
        self.guests.machine("break-disk", self.owner).check_returncode()
        self.cluster.await_drbd(self.owner, "ds:Diskless/UpToDate")
        time.sleep(10)
        self.cluster.await_rows()
        self.guests.switch_off(self.owner)
        self.expect_service_on(self.standby)
        self.replace_disk(self.owner)

    def target_dies_during_resynchronization(self) -> None:
        self.begin_resynchronization()
        self.standby_loses_power()

    def source_is_isolated_during_resynchronization(self) -> None:
        self.begin_resynchronization()
        with self.isolating(self.owner):
            self.expect_no_promotion(self.standby)


# The random schedules consist of these. The other faults are for PostgreSQL, and run only when they are named.
KINDS: dict[str, Callable[[Faults], None]] = {
    fault.__name__: fault
    for fault in (
        Faults.owner_loses_power,
        Faults.standby_loses_power,
        Faults.both_lose_power,
        Faults.owner_is_isolated,
        Faults.standby_is_isolated,
        Faults.replication_is_cut,
        Faults.heartbeats_are_cut,
        Faults.witness_is_lost,
        Faults.planned_move,
        Faults.owner_reboots,
        Faults.standby_reboots,
        Faults.original_is_started_before_a_move,
        Faults.disk_of_owner_fails,
        Faults.disk_of_standby_fails,
        Faults.owner_dies_after_a_cut,
        Faults.source_dies_during_resynchronization,
        Faults.target_dies_during_resynchronization,
        Faults.source_is_isolated_during_resynchronization,
    )
}
# The service must keep running.
HARMLESS = (
    Faults.standby_reboots,
    Faults.standby_loses_power,
    Faults.standby_is_isolated,
    Faults.replication_is_cut,
    Faults.witness_is_lost,
    Faults.disk_of_standby_fails,
    Faults.target_dies_during_resynchronization,
    Faults.disk_of_owner_stalls,
    Faults.disk_of_standby_hangs,
    Faults.only_current_disk_hangs,
    Faults.owner_is_overloaded,
)


def schedule(seed: int, count: int) -> list[str]:
    """Every kind occurs once before any is repeated. The final move lets the check read the other disk too."""
    generator = random.Random(seed)
    names: list[str] = []
    while len(names) < count:
        names += generator.sample(list(KINDS), len(KINDS))
    return [*names[:count - 1], "planned_move"]
