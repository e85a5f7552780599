"""Settings and commands that bypass the cluster or its mirror. These are further faults of tests/guests/database."""

import time

from mirrored import NODES, expect
from mistakes import TWO_MINUTES, Mistakes
from servers import DATA, POSTGRESQL_VERSION

DROP_INS = "/etc/systemd/system/mariadb.service.d"
BINARY_LOG = "/etc/mysql/mariadb.conf.d/91-log.cnf"


class Bypasses(Mistakes):
    def restart_after(self, commands: str) -> str:
        """Returns a script that stops the database and its socket for these commands."""
        unit = self.cluster.server.unit
        return f"hb_maintenance pause {unit} && systemctl stop '{unit}*' && {commands} && hb_maintenance resume {unit}"

    def drop_in_moves_the_data(self) -> None:
        """For MariaDB."""
        directory, outside = self.cluster.server.directory, "/srv/big"
        setting = f"printf '[Service]\\nEnvironment=MYSQLD_OPTS=--datadir={outside}\\n' >{DROP_INS}/override.conf"
        relocate = f"cp -a {directory} {outside} && mkdir -p {DROP_INS} && {setting} && systemctl daemon-reload"
        self.guests.check(self.owner, self.restart_after(relocate))
        self.expect_service_on(self.owner)
        self.expect_refusal(self.owner, "hb_standby", "mariadb")
        self.expect_status(self.standby, f"mariadb keeps data in {outside}", TWO_MINUTES)
        self.expect_status(self.standby, DROP_INS)
        restore = f"cp -a {outside}/. {directory} && rm -r {outside} {DROP_INS}/override.conf && systemctl daemon-reload"
        self.guests.check(self.owner, self.restart_after(f"{restore} && ha_propagate {DROP_INS}"))
        self.expect_no_status("is not on the mirror")
        self.move()

    def set_binary_log(self, options: str) -> None:
        for node in NODES:
            self.guests.check(node, f"printf '%s\\n' [mariadbd] {options} >{BINARY_LOG}; sync")
            self.guests.check(node, "install -d -o mysql /var/log/mysql")
        self.guests.check(self.owner, self.restart_after("true"))
        self.expect_service_on(self.owner)

    def binary_log_is_enabled(self) -> None:
        """For MariaDB. The remedies in the status lead to settings with which a power failure loses nothing."""
        self.set_binary_log("log_bin=/var/log/mysql/mysql-bin.log")
        self.expect_status(self.standby, "set log_bin to a name without a directory", TWO_MINUTES)
        self.set_binary_log("log_bin=mysql-bin")
        self.expect_status(self.standby, "set sync_binlog=1", TWO_MINUTES)
        self.set_binary_log("log_bin=mysql-bin sync_binlog=1")
        self.expect_no_status("binary log")
        self.cut_power()

    def server_is_started_outside_its_unit(self) -> None:
        """For PostgreSQL."""
        pg_ctl = f"/usr/lib/postgresql/{POSTGRESQL_VERSION}/bin/pg_ctl -D {DATA} -l /tmp/log"
        start = f"{pg_ctl} -o --config-file=/etc/postgresql/{POSTGRESQL_VERSION}/main/postgresql.conf start"
        self.guests.check(self.owner, self.restart_after(f"runuser -l postgres -c '{start}' >/dev/null"))
        self.cluster.await_rows()
        self.move()
        self.find_owner()
        self.expect_service_on(self.owner)
        expect(self.guests.run(self.standby, "pgrep -x postgres").returncode == 1, "a server is running on the standby")

    def group_is_taken_manually(self) -> None:
        with self.keeping_connections():
            self.expect_refusal(self.standby, "/usr/share/heartbeat/ResourceManager takegroup 192.168.1.100", "--force")
            self.expect_refusal(self.standby, f"/usr/share/heartbeat/mach_down node{self.owner}", "meatclient")

    def move_follows_an_edit_at_once(self) -> None:
        """For PostgreSQL."""
        file = f"/etc/postgresql/{POSTGRESQL_VERSION}/main/postgresql.conf"
        with self.keeping_connections():
            for _ in range(5):
                self.expect_refusal(self.owner, f"echo '#' >>{file} && hb_standby", file)
                self.guests.check(self.owner, "ha_propagate /etc/postgresql")
                self.expect_no_status(file)
        self.move()

    def nothing_is_bypassed_for_an_hour(self) -> None:
        """For NFS. A false alarm would last until the next inspection, which is 45 seconds later."""
        backup = f"tar -cf /srv/backup.tar {self.cluster.server.directory} || [ $? = 1 ]"
        end = time.monotonic() + 3600
        with self.keeping_connections():
            while time.monotonic() < end:
                self.guests.check(self.owner, f"logrotate -f /etc/logrotate.conf && {{ {backup}; }}")
                for _ in range(20):
                    time.sleep(20)
                    self.guests.check(self.standby, "cl_status check")
                    self.guests.check(self.owner, "cl_status check")
                self.cluster.report(f"  no alarm, and {self.cluster.check_rows()} rows")
        self.planned_move()
