#!/usr/bin/env python3
"""Runs `hb_lab drill` on each site in tests/bench/sites, one at a time, and prints the table of matrix.md.

PROGRAMS is the directory that contains hb_lab (default: target/release).
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = Path(os.environ.get("PROGRAMS", ROOT / "target/release")).resolve()
SITES = {
    "no witness": "-c unprotected",
    "witness": "-c witness",
    "witness, two links": "-c two-links",
    "three nodes": "-c three-nodes",
    "crm, witness": "-c crm --cib crm/cib.xml",
    "hb_vrrp": "--vrrp -c vrrp/node1.conf -c vrrp/node2.conf",
}
# The title of each row, and the kind, the node's role and the link of its fault.
FAULTS = {
    "the owner loses power": ("power", "owner", None),
    "a standby loses power": ("power", "standby", None),
    "the owner is isolated": ("isolation", "owner", None),
    "a standby is isolated": ("isolation", "standby", None),
    "the owner loses only its peers": ("partition", "owner", None),
    "the owner loses only the clients' network": ("link", "owner", "eth0"),
    "the owner loses only the second link": ("link", "owner", "eth1"),
    "the clients' switch reboots": ("switch", None, "eth0"),
    "the owner pauses": ("pause", "owner", None),
    "the owner's daemons are killed": ("kill", "owner", None),
    "nginx crashes": ("crash", "owner", None),
    "the witness loses power": ("witness", None, None),
    "a planned move": ("move", "owner", None),
}
BAD_ROW = 3


def drill(arguments: str) -> Any:
    command = [str(PROGRAMS / "hb_lab"), "drill", "--json", *arguments.split()]
    result = subprocess.run(command, cwd=ROOT / "tests/bench/sites", stdout=subprocess.PIPE, check=False)
    if result.returncode not in (0, BAD_ROW):
        sys.exit(f"matrix.py: hb_lab drill {arguments} failed")
    return json.loads(result.stdout)


def cell(report: Any, fault: tuple[str, str | None, str | None]) -> str:
    """Describes the worst of the rows for this fault."""
    roles = {None: None, report["owner"]: "owner"}
    rows = [row for row in report["rows"] if (row["kind"], roles.get(row["node"], "standby"), row["link"]) == fault]
    if not rows:
        return "-"
    row = max(rows, key=lambda row: (not row["good"], row["downtime_ms"]))
    seconds = round((row["downtime_ms"] - row["fault_ms"]) / 1000, 1)
    words = []
    if row["still_down"]:
        words.append("stays down")
    elif seconds > 0:
        words.append(f"{'+' if row['fault_ms'] else ''}{seconds} s")
    if row["twice"]:
        words.append("runs twice")
    if row["reset"]:
        words.append("reset")
    text = ", ".join(words) or "no effect"
    return text if row["good"] else f"**{text}**"


def cpu_times() -> tuple[int, int]:
    """The busy and the total time of this machine."""
    ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]
    return sum(ticks) - ticks[3] - ticks[4], sum(ticks)


def main() -> None:
    before = cpu_times()
    reports = [drill(arguments) for arguments in SITES.values()]
    after = cpu_times()
    print(f"| Fault | {' | '.join(SITES)} |")
    print("|---" * (len(SITES) + 1) + "|")
    for title, fault in FAULTS.items():
        print(f"| {title} | {' | '.join(cell(report, fault) for report in reports)} |")
    print(f"\nThe {os.cpu_count()} cores were {100 * (after[0] - before[0]) / (after[1] - before[1]):.0f} % busy.")


if __name__ == "__main__":
    main()
