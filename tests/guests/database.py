"""The scenarios of tests/guests/database."""

import re
import sys
from pathlib import Path
from typing import Callable

from bypasses import Bypasses
from data_faults import Faults, schedule
from guests import POWER_FAILURE, Failure, wait_for
from mirrored import NODES, Cluster, LostRows, expect
from mistakes import install_old_release
from page import GUESTS, parse
from procedures import Procedures
from repetition import Repetition
from servers import DATA, MARIADB, NFS, POSTGRESQL

ORDINARY_FAULTS = ["owner_loses_power", "owner_is_isolated", "planned_move"]


def follow_tutorial(cluster: Cluster) -> None:
    cluster.follow(cluster.steps)
    commands = [command for command in cluster.page if command.step.startswith(("4.", "The files"))]
    expect(POWER_FAILURE in [command.text for command in commands], "the page no longer has a failover")
    for command in commands:
        # hb_setup raises this if the emulation is slow.
        command.samples = [re.sub(r"stop_within \d+", "stop_within ...", line) for line in command.samples]
        number = GUESTS[command.host][0]
        if number not in cluster.guests.running:
            cluster.guests.boot(number)
        if command.text == POWER_FAILURE:
            cluster.guests.fail_power(number)
        else:
            cluster.follow([command])
    for node in NODES:
        report = cluster.guests.check(node, "heartbeat -t")
        expect("warning" not in report.lower(), report)


def set_up(cluster: Cluster) -> None:
    cluster.follow(cluster.prepare_service())
    cluster.start_clients()
    cluster.await_recovery()


def inject(cluster: Cluster, names: list[str], seed: int = 0) -> None:
    set_up(cluster)
    faults = Bypasses(cluster, seed)
    for name in names:
        faults.inject(name)


def inject_after_unusual_setup(cluster: Cluster, names: list[str]) -> None:
    guests = cluster.guests
    remaining = cluster.prepare_service()
    helper = "/sys/module/drbd/parameters/usermode_helper"
    guests.check(2, f"modprobe drbd && cat {helper} >helper && echo -n /bin/false >{helper}")
    pid = f"head -n 1 {DATA}/postmaster.pid"
    before = guests.check(1, pid), cluster.last_writes()
    result = guests.run(1, cluster.setup.text)
    expect(result.returncode != 0 and "fencing handler" in result.stdout, f"a broken handler was accepted: {result.stdout}")
    expect((guests.check(1, pid), cluster.last_writes()) == before, "the database was restarted, or a disk was changed")
    guests.check(2, f'echo -n "$(cat helper)" >{helper}')

    device = guests.check(1, "find -L /dev/disk/by-path -samefile /dev/vdb -name '*:*' | sort | head -n 1").strip()
    expect(device, "/dev/vdb has no name with colons")
    cluster.report(f"the disk is {device}")
    cluster.setup.text = cluster.setup.text.replace("/dev/vdb", device)
    cluster.follow(remaining)
    cluster.start_clients()
    cluster.await_recovery()
    for name in names or ["owner_loses_power"]:
        Bypasses(cluster, 0).inject(name)


def follow_procedures(cluster: Cluster, procedures: Procedures) -> None:
    set_up(cluster)
    procedures.run()


def lose_rows(cluster: Cluster) -> None:
    set_up(cluster)
    for node in NODES:
        cluster.guests.check(node, "sed -i '/fenc/d' /etc/drbd.d/r0.res && drbdadm adjust r0")
    for node in NODES:
        is_fenced = "cl_status status --json | grep '\"fenced\": *true'"
        wait_for("the new settings", lambda: cluster.guests.run(node, is_fenced).returncode == 1)
    try:
        Faults(cluster, 0).inject("owner_dies_after_a_cut")
    except LostRows as loss:
        print(f"passed: without fencing, {loss}")
        return
    raise Failure("no row was lost without fencing")


def main() -> int:
    manual, work, scenario, *arguments = sys.argv[1:]
    server = {"mariadb": MARIADB, "nfs": NFS}.get(scenario, POSTGRESQL)
    cluster = Cluster(Path(work), server, parse(Path(manual, "hb_tutorial.7").read_text()))
    procedures = Procedures(cluster, parse(Path(manual, "hb_database.7").read_text()), arguments)
    scenarios: dict[str, Callable[[], None]] = {
        "tutorial": lambda: follow_tutorial(cluster),
        "repetition": Repetition(cluster).run,
        "faults": lambda: inject(cluster, schedule(int(arguments[0]), int(arguments[1])), int(arguments[0])),
        "named": lambda: inject(cluster, arguments),
        "unusual": lambda: inject_after_unusual_setup(cluster, arguments),
        "procedures": lambda: follow_procedures(cluster, procedures),
        "from-0.4.0": lambda: inject(cluster, ["old_site_is_upgraded", *arguments]),
        "unprotected": lambda: lose_rows(cluster),
        "mariadb": lambda: inject(cluster, arguments or ORDINARY_FAULTS),
        "nfs": lambda: inject(cluster, arguments or ORDINARY_FAULTS),
    }
    if scenario not in scenarios:
        sys.exit(f"unknown scenario {scenario}")
    for name in arguments if scenario != "faults" else []:
        if not hasattr(Procedures if scenario == "procedures" else Bypasses, name):
            sys.exit(f"unknown argument {name}")
    try:
        if scenario == "procedures":
            procedures.prepare_guests()
        elif scenario == "from-0.4.0":
            install_old_release(cluster)
        cluster.install()
        scenarios[scenario]()
    except Failure as failure:
        print(f"FAILED: {failure}")
        cluster.guests.diagnose("cat /proc/drbd; dmesg | tail -n 40; tail -n 60 /var/lib/heartbeat/hb_journal")
        return 1
    if scenario != "unprotected":
        print("passed: no acknowledged row was lost")
    return 0


if __name__ == "__main__":
    sys.exit(main())
