"""The procedures of hb_database(7), run from the page's text while the clients commit rows."""

import shutil
import subprocess
from contextlib import contextmanager
from typing import Iterator

from data_faults import Faults
from mirrored import CLIENT, NODES, Cluster, LostRows, background, expect
from page import GUESTS, Command, execute
from servers import NFS

GROWTH = 128 << 20
# The libraries are installed before the guests boot, and the package lists are short, because emulation is slow.
NEW_REPOSITORY = """echo 'deb [trusted=yes] file:/srv/packages ./' >/etc/apt/sources.list && apt-get update &&
    apt-get install --no-install-recommends $(ls /srv/packages/*.deb | grep -v /postgresql)"""


class Procedures(Faults):
    def __init__(self, cluster: Cluster, page: list[Command], names: list[str]) -> None:
        super().__init__(cluster, 0)
        self.page = page
        self.names = names
        self.adds_service = any(name.startswith("add_service") for name in names)
        self.nfs_steps = [command for command in cluster.page if command.step.startswith(NFS.steps)]

    def prepare_guests(self) -> None:
        if self.adds_service:
            self.cluster.additions += [command for command in self.nfs_steps if command.text.startswith("apt ")]
            for node in NODES:
                self.cluster.blank_disk(node, "extra")
        if "upgrade" in self.names:
            repository = self.guests.work / "nodes/srv/packages"
            repository.mkdir()
            for package in (self.guests.work / "new-postgresql").glob("*.deb"):
                shutil.copy(package, repository / package.name.replace("%3a", "."))
            index = subprocess.check_output(["dpkg-scanpackages", "."], cwd=repository, stderr=subprocess.DEVNULL)
            (repository / "Packages").write_bytes(index)
            self.cluster.additions.append(Command("", "both", NEW_REPOSITORY))

    def run(self) -> None:
        first_rows = [command for command in self.cluster.page if command.step.startswith("4.") and command.host == "client"]
        self.cluster.follow(first_rows[:-1])
        for name in self.names:
            self.find_owner()
            self.make_owner(2 if name == "add_service_on_standby" else 1)
            self.inject(name)
            self.inject("owner_loses_power")
            if name.startswith("add_service"):
                self.check_second_service()

    def commands(self, step: str) -> list[Command]:
        commands = [command for command in self.page if command.step.startswith(step)]
        expect(commands, f'the page has no procedure "{step}"')
        return commands

    def follow(self, commands: list[Command]) -> None:
        for command in commands:
            self.cluster.report(f"  {command.host}# {command.text.splitlines()[0]}")
            for number in GUESTS[command.host]:
                execute(self.guests, number, command)

    def follow_until(self, commands: list[Command], words: str) -> list[Command]:
        """Returns the remaining commands, the first of which contains the words."""
        position = [words in command.text for command in commands].index(True)
        self.follow(commands[:position])
        return commands[position:]

    @contextmanager
    def growing(self) -> Iterator[None]:
        size = f"df -B 1 --output=size {self.cluster.server.directory} | tail -n 1"
        before = int(self.guests.check(self.owner, size))
        self.cluster.disk_bytes += GROWTH
        for node in NODES:
            self.guests.machine("resize", node, self.cluster.disk_bytes).check_returncode()
        yield
        expect(int(self.guests.check(self.owner, size)) > before + 0.8 * GROWTH, "the file system has not grown")

    def grow(self) -> None:
        with self.keeping_connections(), self.growing():
            self.follow(self.commands("Growing the disk"))

    def grow_when_full(self) -> None:
        self.fill_disk()
        with self.growing():
            self.follow(self.commands("Growing a full disk"))
        self.expect_service_on(self.owner)
        self.guests.check(self.owner, f"rm {self.cluster.server.directory}/ballast")

    def restore(self) -> None:
        """Only the rows between the start of the backup and the stop of the database may disappear."""
        cluster = self.cluster
        in_backup = cluster.acknowledged()
        with self.keeping_connections():
            self.follow(self.commands("Taking a backup"))
        before = cluster.acknowledged()
        cluster.await_rows()
        # The first of these may have been committed during the backup.
        after_backup = cluster.acknowledged() - before
        remaining = self.follow_until(self.commands("Restoring"), "resume")
        cluster.discarded |= cluster.acknowledged() - in_backup
        self.follow(remaining)
        self.expect_service_on(self.owner)
        expect(after_backup - set(self.guests.check(CLIENT, cluster.server.read).split()), "the backup is not in use")

    def upgrade(self) -> None:
        self.follow(self.commands("Upgrading"))

    def add_service(self) -> None:
        preparation = [command for command in self.nfs_steps if command.host != "client"]
        with self.keeping_connections():
            self.cluster.follow([command for command in preparation if not command.text.startswith("hb_setup")])
            self.guests.check(1, NFS.create)
            self.follow(self.commands("Adding"))
            self.guests.check(CLIENT, background("files", "session=client-0\n" + NFS.write.replace("ack ", "stored ")))
            self.check_second_service()

    def add_service_on_standby(self) -> None:
        """node2 has the database, and node1 has the new service's files."""
        self.add_service()

    def check_second_service(self) -> None:
        self.guests.check(1, "drbdctl wait r1")
        self.cluster.await_rows(word="stored")
        missing = self.cluster.acknowledged("stored") - set(self.guests.check(CLIENT, NFS.read).split())
        if missing:
            raise LostRows(f"{len(missing)} acknowledged lines are missing from the second service")
