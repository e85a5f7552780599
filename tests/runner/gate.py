"""The parts of `tests/run release`. Each part names the harm that it prevents. Most pieces come from the long forms."""

import tomllib

from forms import Form, Test, all_forms, database, on_debian_13, package_trees, schedules
from jobs import ROOT, spin_job

SEEDS_PER_SIMULATOR = 2000
SEEDS_PER_VERSION = 1_000_000
# The three models hold, and each of them can reach the takeover whose safety it proves.
SPIN_VARIANTS = ["holds", "holds -DADDRESSES", "holds -DCHANGE -DNODES=3", "holds -DDATA",
                 "fails -DSHOW_TAKEOVER", "fails -DADDRESSES -DSHOW_TAKEOVER", "fails -DCHANGE -DSHOW_CHANGE",
                 "fails -DDATA -DSHOW_TAKEOVER"]


def first_seed(version: str) -> int:
    """Each version has seeds that no earlier run has used. They stay the same if the gate is repeated after a fix."""
    major, minor, patch = map(int, version.split("."))
    return ((major * 1000 + minor) * 1000 + patch) * SEEDS_PER_VERSION


def current_version() -> str:
    return str(tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"])


def unused_seeds(program: str, test: str) -> list[Test]:
    first = first_seed(current_version())
    return schedules(program, test, range(first, first + SEEDS_PER_SIMULATOR, 500))


def joined(name: str, description: str, *forms: Form) -> Form:
    pieces = [piece for form in forms for piece in form.pieces]
    return Form(name, description, pieces, tuple(need for form in forms for need in form.needs))


def gate_parts() -> list[Form]:
    long = {form.name: form for form in all_forms()}

    def sample(name: str, count: int) -> Form:
        return Form(name, "", long[name].pieces[:count], long[name].needs)

    return [
        Form("seeds", "a service that runs twice, without its storage, or not at all",
             unused_seeds("sim", "judge::selected_seeds") + unused_seeds("controller", "selected_seeds")),
        joined("ordinary", "an ordinary incident, or a pair of them, that is not survived", long["ordinary"]),
        Form("spin", "two owners or lost rows despite a witness", list(map(spin_job, SPIN_VARIANTS)), ("spin",)),
        joined("upgrades", "an outage in a rolling upgrade, or a stored file that cannot be read",
               long["upgrades"], Form("", "", [database("from-0.4.0")], long["database"].needs)),
        joined("heartbeat-3", "an outage beside heartbeat 3.0.6, or one that it would not have had",
               long["interop"], sample("families", 1), sample("sites", 2)),
        joined("pacemaker", "a reaction that differs from Pacemaker's", sample("pacemaker", 1), sample("pacemaker-shutdowns", 1)),
        joined("keepalived", "a state that differs from keepalived's, or a failed migration",
               sample("keepalived", 1), sample("keepalived-packages", 1)),
        Form("packages", "a package that cannot be installed, upgraded or started",
             [*package_trees(), on_debian_13(package_trees()[0])], long["packages"].needs),
        joined("setup", "a README whose hb_setup command fails", long["setup"]),
        Form("rows", "a committed row that is lost on real DRBD", [database("faults", "1", "10")], long["database"].needs),
    ]
