"""Stock services, each on its own mirror, must raise no alarm while they are used, backed up and have their logs rotated."""

import time

from guests import wait_for
from mirrored import CLIENT, NODES, Cluster, background, expect
from page import Command
from servers import MARIADB, NFS

DISKS = ("extra", "extra-b", "extra-c", "extra-d")
# The unit and its directory. The addresses begin with 192.168.1.101.
SERVICES = [("nfs-server", "/srv/nfs"), ("mariadb", "/var/lib/mysql"), ("redis-server", "/var/lib/redis"), ("smbd", "/srv/smb")]
SHARE = "printf '%s\\n' [share] 'path = /srv/smb' 'guest ok = yes' 'read only = no' >>/etc/samba/smb.conf"
OPEN_REDIS = "sed -i 's/^bind .*/bind */; s/^protected-mode yes/protected-mode no/' /etc/redis/redis.conf"
REDIS = "redis-cli -h 192.168.1.103"
# Each prints its name after every write, and keeps its connection.
CLIENTS = {
    "nfs": "while pause 5; do date >>/mnt/numbers && sync /mnt/numbers && echo 'nfs write;'; done",
    "mariadb": """while pause 5; do echo "insert into numbers values (uuid()); select 'mariadb write;';"; done |
        mariadb -Nn -u app -psecret -D app -h 192.168.1.102""",
    "redis": f"{REDIS} -r -1 -i 5 incr counter | sed -u 's/^[0-9][0-9]*$/redis write;/'",
    "samba": """while pause 5; do echo 'put /etc/passwd copy'; done | smbclient -N //192.168.1.104/share 2>&1 |
        sed -u 's/.*putting file.*/samba write;/'""",
}
CHORES = """set -e; rm -rf /srv/backup; install -d -o postgres /srv/backup; cd /srv/backup
    runuser -u postgres -- pg_dump -f app.sql app
    runuser -u postgres -- pg_basebackup -D base -c fast -F tar
    mariadb-dump --single-transaction --all-databases >mariadb.sql
    redis-cli bgsave schedule; redis-cli --rdb redis.rdb
    tar -cf files.tar --warning=no-file-changed /srv/nfs /srv/smb || [ $? = 1 ]
    logrotate -f /etc/logrotate.conf"""
CHORES_EVERY = 600


class Soak:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.guests = cluster.guests
        self.steps = [command for command in cluster.page if command.step.startswith((*NFS.steps, *MARIADB.steps))]

    def prepare_guests(self) -> None:
        install = "apt install --no-install-recommends"
        self.cluster.additions += [command for command in self.steps if command.text.startswith("apt ")]
        self.cluster.additions += [
            Command("", "both", f"{install} redis-server samba && {SHARE} && {OPEN_REDIS} && install -d -o nobody /srv/smb"),
            Command("", "client", f"{install} mariadb-client redis-tools smbclient"),
        ]
        for node in NODES:
            for name in DISKS:
                self.cluster.blank_disk(node, name)

    def add_services(self) -> None:
        preparation = [command for command in self.steps if command.host != "client"]
        self.cluster.follow([command for command in preparation if not command.text.startswith("hb_setup")])
        self.guests.check(1, f"{NFS.create} && {MARIADB.create}")
        for number, (unit, directory) in enumerate(SERVICES, 1):
            self.cluster.report(f"adding {unit}")
            disk = f"--disk /dev/vd{'bcdef'[number]} --mount {directory}"
            self.guests.check(1, f"hb_setup node1 node2 --vip 192.168.1.10{number} --witness witness {disk} --service {unit}")
        self.guests.check(CLIENT, "mount -t nfs4 192.168.1.101:/ /mnt")
        for name, script in CLIENTS.items():
            self.guests.check(CLIENT, background(name, script))

    def alarms(self) -> list[str]:
        results = [self.guests.run(node, "cl_status check") for node in NODES]
        return [result.stdout.strip() for result in results if result.returncode != 0]

    def run(self, minutes: int) -> None:
        self.add_services()
        wait_for("the end of the set-up", lambda: not self.alarms())
        alarms: list[str] = []
        end = time.monotonic() + minutes * 60
        while time.monotonic() < end:
            writes = {name: self.cluster.watch(CLIENT, f"{name} write;") for name in CLIENTS}
            next_round = min(end, time.monotonic() + CHORES_EVERY)
            self.guests.check(1, f"cat >/run/chores <<'END'\n{CHORES}\nEND\nsystemd-run --unit chores bash /run/chores")
            # An alarm lasts until the next inspection, which is 45 seconds later.
            while time.monotonic() < next_round or self.guests.run(1, "systemctl is-active chores").returncode == 0:
                alarms += self.alarms()
                time.sleep(15)
            self.guests.check(1, "! systemctl is-failed chores")
            counts = {name: len(seen()) for name, seen in writes.items()}
            self.cluster.report(f"{self.cluster.check_rows()} rows; writes in this round: {counts}; alarms: {sorted(set(alarms))}")
            expect(all(counts.values()), "a client is not being served")
        expect(not alarms, "there were alarms")
        self.guests.check(1, "hb_standby")
        self.cluster.await_rows()
        self.cluster.check_rows()
