"""What an administrator or a package does to a database on DRBD. These are further faults of tests/guests/database."""

import shutil
from typing import Callable

from data_faults import PUT_ASIDE, Faults
from guests import wait_for
from mirrored import CLIENT, NODES, Cluster, expect
from servers import DATA, POSTGRESQL_VERSION

# These are the promised times, with an allowance for emulation.
MINUTE = 80
TWO_MINUTES = 140
SETTINGS = f"/etc/postgresql/{POSTGRESQL_VERSION}/main"
PROPAGATE = "ha_propagate /etc/postgresql"
DPKG = "DEBIAN_FRONTEND=noninteractive dpkg -i"


def install_old_release(cluster: Cluster) -> None:
    """The tutorial's commands then find the old packages, and ours are in the directory `new`."""
    work = cluster.guests.work
    for tree in ("nodes", "third"):
        home = work / tree / "root"
        (home / "new").mkdir()
        for package in list(home.glob("*.deb")):
            package.rename(home / "new" / package.name)
        for package in (work / "old-packages").glob("*.deb"):
            shutil.copy(package, home)


class Mistakes(Faults):
    def move(self) -> None:
        """A move that fails must not lose rows either."""
        def moves() -> bool:
            result = self.guests.run(self.owner, "hb_standby")
            if result.returncode != 0:
                self.cluster.report(f"  hb_standby has failed: {result.stdout.strip()}")
            self.cluster.await_rows()
            self.cluster.check_rows()
            return result.returncode == 0

        wait_for("the move", moves, timeout=TWO_MINUTES)

    def cut_power(self) -> None:
        with self.off(self.owner):
            self.cluster.await_drbd(self.standby, "ro:Primary")
            self.cluster.await_rows()
            self.cluster.check_rows()

    def starts_outside_systemd(self) -> bool:
        result = self.guests.run(self.standby, self.cluster.server.stray_start)
        self.cluster.report(f"  the stray start on node{self.standby} has exited with status {result.returncode}")
        return result.returncode == 0

    def start_second_copy(self) -> None:
        # The cluster may stop the server before it is ready.
        expect(any(self.starts_outside_systemd() for _ in range(3)), "the hidden copy does not start")

    def after_failed_start(self, action: Callable[[], None]) -> None:
        self.make_owner(2)
        with self.without_local_client(1):
            has_started = self.starts_outside_systemd()
            action()
        expect(not has_started, "a server can be started on the standby")
        self.expect_service_on(1)

    def after_stray_start(self, action: Callable[[], None]) -> None:
        with self.without_local_client(1):
            self.start_second_copy()
            action()
        self.expect_service_on(1)

    def failed_start_before_a_move(self) -> None:
        self.after_failed_start(self.move)

    def failed_start_before_a_power_failure(self) -> None:
        self.after_failed_start(self.cut_power)

    def stray_start_before_a_move(self) -> None:
        with self.with_originals():
            self.after_stray_start(self.move)

    def stray_start_before_a_power_failure(self) -> None:
        with self.with_originals():
            self.after_stray_start(self.cut_power)

    def stray_start_alone(self) -> None:
        with self.with_originals(), self.without_local_client(1), self.keeping_connections():
            self.start_second_copy()
            search = f"pgrep -x {self.cluster.server.process}"
            wait_for("the stop of the second copy", lambda: self.guests.run(1, search).returncode == 1, timeout=MINUTE)

    def expect_no_status(self, words: str) -> None:
        def has_ended() -> bool:
            return all(words not in self.guests.run(node, "cl_status status", 60).stdout for node in NODES)

        wait_for(f'the end of "{words}"', has_ended, timeout=MINUTE)

    def upgrade_heartbeat(self) -> None:
        """Follows hb_upgrade(7) for a version that needs a full stop."""
        self.guests.check(CLIENT, f"{DPKG} new/heartbeat-witness_*.deb && systemctl restart hb_witness")
        for node in (self.standby, self.owner):
            self.cluster.report(f"  upgrading node{node}")
            self.guests.check(node, f"systemctl stop heartbeat && {DPKG} new/heartbeat-core_*.deb")
        for node in (self.owner, self.standby):
            self.guests.check(node, "systemctl start heartbeat")
        self.cluster.await_recovery()
        self.find_owner()

    def old_site_is_upgraded(self) -> None:
        self.upgrade_heartbeat()
        for action in (self.move, self.cut_power):
            self.make_owner(2)
            self.after_stray_start(action)
            self.cluster.await_recovery()
            self.find_owner()
        directory = self.cluster.server.directory
        with self.keeping_connections():
            for node in (self.owner, self.standby):
                for observer in NODES:
                    self.expect_status(observer, PUT_ASIDE, TWO_MINUTES)
                original = f"{directory}.original/{POSTGRESQL_VERSION}/main"
                print(self.guests.check(node, f"{PUT_ASIDE} && test -f {original}/PG_VERSION"))
            self.expect_no_status(PUT_ASIDE)
        self.failed_start_before_a_move()

    def expect_refusal(self, node: int, command: str, file: str) -> None:
        result = self.guests.run(node, command)
        self.cluster.await_rows()
        self.cluster.check_rows()
        expect(result.returncode == 1 and file in result.stdout, f"{command}: status {result.returncode}: {result.stdout}")
        expect(self.cluster.owner() == self.owner, "the service has moved")

    def access_rules_differ(self) -> None:
        file = f"{SETTINGS}/pg_hba.conf"
        with self.keeping_connections():
            self.guests.check(self.standby, f"sed -i '/^host app /d' {file}")
            for node in NODES:
                self.expect_status(node, file, TWO_MINUTES)
            self.expect_refusal(self.owner, "hb_standby", file)
            self.expect_refusal(self.standby, "hb_takeover", file)
            self.guests.check(self.owner, PROPAGATE)
            self.expect_no_status(file)
        self.move()

    def relocate(self, source: str, target: str) -> str:
        """Stops the database and copies it. Returns the commands that start the copy."""
        stop = f"hb_maintenance pause postgresql && pg_ctlcluster {POSTGRESQL_VERSION} main stop"
        self.guests.check(self.owner, f"{stop} && rm -rf {target} && cp -a {source} {target} && sync")
        return f"pg_conftool set data_directory {target} && hb_maintenance resume postgresql"

    def return_data_from(self, source: str) -> None:
        self.guests.check(self.owner, f"{self.relocate(source, DATA)} && {PROPAGATE} && rm -r {source}")
        self.expect_service_on(self.owner)

    def data_directory_differs(self) -> None:
        restored = f"/var/lib/postgresql/{POSTGRESQL_VERSION}/restored"
        self.expect_refusal(self.owner, f"{self.relocate(DATA, restored)} && hb_standby", f"{SETTINGS}/postgresql.conf")
        self.guests.check(self.owner, PROPAGATE)
        self.move()
        self.find_owner()
        self.return_data_from(restored)

    def data_directory_is_outside(self) -> None:
        outside, problem = "/srv/outside", "is not on the mirror"
        self.guests.check(self.owner, f"{self.relocate(DATA, outside)} && {PROPAGATE}")
        for node in NODES:
            self.expect_status(node, problem, TWO_MINUTES)
        self.return_data_from(outside)
        self.expect_no_status(problem)

    def packages_are_reinstalled(self) -> None:
        server = self.cluster.server
        files = " ".join(f"/var/cache/apt/archives/{package}_*.deb" for package in server.packages)
        with self.without_local_client(self.standby):
            with self.keeping_connections():
                self.guests.check(self.standby, f"{DPKG} {files}")
            # MariaDB's package creates a new database in the empty directory.
            has_files = bool(self.guests.check(self.standby, f"ls -A {server.directory}"))
            self.move()
        self.expect_service_on(self.standby)
        if has_files:
            self.expect_status(self.standby, PUT_ASIDE, TWO_MINUTES)
            self.guests.check(self.standby, PUT_ASIDE)

    def setup_is_undone(self) -> None:
        """Follows hb_setup(8). No other fault can follow."""
        directory = self.cluster.server.directory
        for node in (self.standby, self.owner):
            self.guests.check(node, "systemctl disable --now heartbeat")
        self.guests.check(self.owner, f"""set -e; drbdadm primary r0; mount /dev/drbd0 /mnt
            find {directory} -mindepth 1 -delete; cp -a /mnt/. {directory}; umount /mnt""")
        for node in (self.owner, self.standby):
            self.guests.check(node, "drbdadm down r0 && blkdiscard -f -z /dev/vdb && rm /etc/drbd.d/r0.res")
        self.guests.check(self.owner, f"systemctl enable --now {self.cluster.server.unit}")
        for node in NODES:
            self.guests.check(node, "apt purge heartbeat-core")
        self.guests.shut_down(self.owner)
        self.guests.boot(self.owner)
        self.guests.check(self.owner, "ip address add 192.168.1.100/24 dev eth0")
        self.cluster.await_rows()
        self.is_clustered = False
