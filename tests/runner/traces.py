"""Compares what the simulated daemons do in the working tree with what they did at a commit.

A trace covers the time and order of every packet, script, fencing request, lease renewal, lookout request and saved state. It
omits log messages, the status, messages to clients, and the I/O code. The commit is built with its own simulator, so a change
to tests/sim can also cause differences.

Exits with status 0 if all traces are identical, 1 if some differ, and 2 on an error.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RECORDS = ROOT / "target/traces"
# Random schedules and edits; see tests/sim/traces.rs.
DEFAULT_COUNT = 1300
CASES_PER_PROCESS = 65
# The number of differing cases that are shown, and the number of events before each difference.
SHOWN_CASES = 5
CONTEXT = 8


class Failure(Exception):
    pass


@dataclass(frozen=True)
class Case:
    number: int
    hash: str
    verdict: str
    name: str

    @staticmethod
    def parse(line: str) -> "Case":
        number, digest, verdict, name = line.split(maxsplit=3)
        return Case(int(number), digest, verdict, name)


@dataclass(frozen=True)
class Event:
    # The hash of the run up to and including this event.
    hash: str
    text: str


def output(command: Sequence[str | Path], directory: Path = ROOT) -> bytes:
    done = subprocess.run(command, cwd=directory, stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))} exited with status {done.returncode}")
    return done.stdout


def build(source: Path, target: Path, copy: Path) -> None:
    """Builds the simulator, and copies it so that a later build cannot replace it during a comparison."""
    cargo = "cargo test --release --workspace --test sim --no-run --message-format json-render-diagnostics".split()
    messages = map(json.loads, output([*cargo, "--target-dir", target], source).splitlines())
    [program] = [m["executable"] for m in messages if m.get("executable") and m["target"]["name"] == "sim"]
    copy.parent.mkdir(parents=True, exist_ok=True)
    Path(shutil.copy(program, copy.with_suffix(".new"))).replace(copy)


def simulator_at(commit: str) -> Path:
    program, source = RECORDS / commit / "sim", RECORDS / "source"
    if program.exists():
        return program
    if not output(["git", "ls-tree", commit, "tests/sim/traces.rs"]):
        raise Failure(f"commit {commit[:8]} cannot record traces: it has no tests/sim/traces.rs")
    shutil.rmtree(source, ignore_errors=True)
    source.mkdir(parents=True)
    # With the commit's own modification times, cargo could take the previous build for current.
    subprocess.run(["tar", "--extract", "--touch"], cwd=source, input=output(["git", "archive", commit]), check=True)
    build(source, RECORDS / "build", program)
    return program


def run_tool(program: Path, tool: str, prefix: str, cases: range) -> list[str]:
    """Runs a tool of tests/sim/traces.rs, and returns the rest of each line that begins with the prefix."""
    variables = {**os.environ, "SIM_FIRST": str(cases.start), "SIM_COUNT": str(len(cases))}
    command = [str(program), "--ignored", "--nocapture", "--exact", f"traces::{tool}"]
    done = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(f"{program} failed in one of the cases {cases.start} to {cases.stop - 1}:\n{done.stderr}")
    return [line.removeprefix(prefix) for line in done.stdout.split("\n") if line.startswith(prefix)]


def record(program: Path, count: int) -> list[Case]:
    """The first cases of a simulator. They are kept in a file next to it, and only the missing ones are run."""
    file = program.with_name("hashes")
    lines = file.read_text().splitlines() if file.exists() else []
    pieces = [range(first, min(first + CASES_PER_PROCESS, count)) for first in range(len(lines), count, CASES_PER_PROCESS)]
    pool = ThreadPoolExecutor(len(os.sched_getaffinity(0)))
    try:
        for piece, found in zip(pieces, pool.map(lambda cases: run_tool(program, "hashes", "HASH ", cases), pieces)):
            if len(found) != len(piece):
                raise Failure(f"{program} printed {len(found)} hashes for {len(piece)} cases")
            lines += found
            file.with_suffix(".new").write_text("".join(f"{line}\n" for line in lines))
            file.with_suffix(".new").replace(file)
    finally:
        pool.shutdown(cancel_futures=True)
    return [Case.parse(line) for line in lines[:count]]


def events(program: Path, case: Case) -> list[Event]:
    lines = run_tool(program, "events", "EVENT ", range(case.number, case.number + 1))
    return [Event(*line.split(" ", maxsplit=1)) for line in lines]


def first_difference(old: Sequence[Event], new: Sequence[Event]) -> list[str]:
    """The first event in which two traces differ, in the style of a unified diff."""
    same = sum(1 for _ in takewhile(lambda pair: pair[0].hash == pair[1].hash, zip(old, new)))
    lines = [f"  {event.text}" for event in old[max(0, same - CONTEXT):same]]
    if same == len(old) == len(new):
        return ["  (the events are identical)"]
    for sign, trace in (("-", old), ("+", new)):
        lines.append(f"{sign} {trace[same].text if same < len(trace) else '(end of the trace)'}")
    return lines


def failing(cases: Iterable[Case]) -> int:
    return sum(case.verdict != "passes" for case in cases)


def compare(revision: str, count: int) -> bool:
    commit = output(["git", "rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}"]).decode().strip()
    theirs, ours = simulator_at(commit), RECORDS / "working-tree/sim"
    shutil.rmtree(ours.parent, ignore_errors=True)
    build(ROOT, ROOT / "target", ours)
    print(f"recording {count} traces at {commit[:8]}", flush=True)
    before = record(theirs, count)
    print(f"recording {count} traces in the working tree", flush=True)
    after = record(ours, count)
    differing = [(old, new) for old, new in zip(before, after) if old != new]
    for old, new in differing[:SHOWN_CASES]:
        print(f'\ncase {old.number}, "{old.name}": {old.verdict} at {commit[:8]} (-), {new.verdict} in the working tree (+)')
        print(*first_difference(events(theirs, old), events(ours, new)), sep="\n")
    print(f"\n{len(differing)} of {count} traces differ from those at {commit[:8]}")
    if failing(before + after):
        print(f"cases that violate an invariant: {failing(before)} at {commit[:8]}, {failing(after)} in the working tree")
    return not differing


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/run traces", description=__doc__)
    parser.add_argument("commit", metavar="COMMIT", nargs="?", default="HEAD", help="the commit to compare with (default: HEAD)")
    parser.add_argument("count", metavar="COUNT", nargs="?", type=int, default=DEFAULT_COUNT,
                        help=f"the number of schedules (default: {DEFAULT_COUNT})")
    options = parser.parse_args()
    if options.count < 1:
        parser.error("COUNT must be at least 1")
    try:
        return 0 if compare(options.commit, options.count) else 1
    except Failure as failure:
        print(f"tests/run traces: {failure}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
