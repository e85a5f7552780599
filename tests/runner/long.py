"""Runs the long forms for `tests/run long`, and records each piece that passes so that a later run can resume."""

import argparse
import os
import sys
from dataclasses import replace
from pathlib import Path

import report
from forms import Form, Test, all_forms
from jobs import Job, Program, read_programs
from scheduler import Interrupted, Queue, log_name
from verdicts import Result

# Some tests cannot be divided, and pieces that only compute wait for the CPU.
PIECE_TIMEOUT = 7200
PIECE_SECONDS = 300.0
# Variables with these prefixes select the cases of a test. An inherited one would change what a recorded piece has covered.
TEST_VARIABLES = ("SIM_", "HA_TEST_", "CRM_")


def needs(forms: list[Form]) -> list[str]:
    """What must be prepared for these forms. "tests" stands for the Rust test programs."""
    has_tests = any(isinstance(piece, Test) for form in forms for piece in form.pieces)
    return sorted({need for form in forms for need in form.needs} | ({"tests"} if has_tests else set()))


def job_of(piece: Test | Job, programs: dict[str, Program]) -> Job:
    if isinstance(piece, Job):
        return replace(piece, expected=(PIECE_SECONDS, PIECE_SECONDS), timeout=PIECE_TIMEOUT)
    program = programs[piece.program]
    variables = [f"{name}={value}" for name, value in piece.variables.items()]
    selection = ["--include-ignored", "--exact", piece.name] if piece.name else ["--test-threads=1"]
    command = ("env", *variables, program.path, "--nocapture", *selection)
    name = " ".join([piece.name, *variables]).strip()
    return Job(program.suite, name, command, program.directory, (PIECE_SECONDS, piece.load * PIECE_SECONDS), PIECE_TIMEOUT)


def verdict(result: Result) -> str:
    return "passed" if result.clean else "SKIPPED" if result.ok else "FAILED"


class Records:
    """The log of each piece, and the wall and CPU time of each piece that has passed, for one state of the source."""

    def __init__(self, directory: Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.directory = directory
        # The pieces that did not pass in this run.
        self.failures: dict[Job, Result] = {}

    def log(self, job: Job) -> Path:
        return self.directory / log_name(job)

    def passed(self, job: Job) -> tuple[float, float] | None:
        try:
            wall, cpu = self.log(job).with_suffix(".passed").read_text().split()
            return float(wall), float(cpu)
        except (FileNotFoundError, ValueError):
            return None

    def add(self, result: Result) -> None:
        print(report.progress_line(result, verdict(result)), flush=True)
        if result.clean:
            self.log(result.job).with_suffix(".passed").write_text(f"{result.wall:.1f} {result.cpu:.1f}\n")
        else:
            self.failures[result.job] = result
            print(*(result.skips if result.ok else report.excerpt(result)[:10]), sep="\n", flush=True)


def row(form: Form, jobs: list[Job], records: Records) -> list[str]:
    passed = [record for job in jobs if (record := records.passed(job))]
    # A piece that failed matters more than one that was skipped.
    bad = sorted((records.failures[job] for job in jobs if job in records.failures), key=lambda result: result.ok)
    times = passed + [(result.wall, result.cpu) for result in bad]
    outcome = verdict(bad[0]) if bad else "passed" if len(passed) == len(jobs) else "unfinished"
    wall, cpu = (f"{sum(pair[column] for pair in times):.0f}" for column in (0, 1))
    log = str(records.log(bad[0].job)) if bad else ""
    return [form.name, form.description, f"{len(passed)}/{len(jobs)}", outcome, wall, cpu, log]


def table(rows: list[list[str]], alignments: str) -> str:
    widths = [max(map(len, column)) for column in zip(*rows)]
    lines = ("  ".join(f"{cell:{side}{width}}" for cell, side, width in zip(cells, alignments, widths)) for cells in rows)
    return "\n".join(line.rstrip() for line in lines)


def run(forms: list[Form], programs: dict[str, Program], directory: Path) -> int:
    plan = [(form, [job_of(piece, programs) for piece in form.pieces]) for form in forms]
    pieces = [job for _, jobs in plan for job in jobs]
    records = Records(directory)
    remaining = [job for job in pieces if not records.passed(job)]
    print(f"pieces to run: {len(remaining)} of {len(pieces)}; logs: {directory}", flush=True)
    queue = Queue(directory, records.add)
    queue.catch_signals()
    try:
        queue.run(remaining)
        status = 0 if all(map(records.passed, pieces)) else 1
    except Interrupted as interrupt:
        status = interrupt.exit_status
    heading = ["name", "covers", "pieces", "result", "wall s", "CPU s", "log of the first failing piece"]
    print("\n" + table([heading, *(row(form, jobs, records) for form, jobs in plan)], "<<><>><"))
    return status


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument("--list", action="store_true", help="print the names and descriptions")
    action.add_argument("--needs", action="store_true", help="print what must be prepared")
    action.add_argument("--run", nargs=2, type=Path, metavar=("ARTIFACTS", "RECORDS"))
    parser.add_argument("names", nargs="*")
    options = parser.parse_args()
    forms = all_forms()
    for name in options.names:
        if name not in (form.name for form in forms):
            print(f'tests/run: unknown long form "{name}" (tests/run long --list shows the names)', file=sys.stderr)
            return 2
    forms = [form for form in forms if form.name in options.names or not options.names]
    if options.list:
        rows = [[form.name, str(len(form.pieces)), form.description] for form in forms]
        print(table([["name", "pieces", "covers"], *rows], "<><"))
        return 0
    if options.needs:
        print(*needs(forms))
        return 0
    for variable in list(os.environ):
        if variable.startswith(TEST_VARIABLES):
            del os.environ[variable]
    artifacts, records = options.run
    return run(forms, read_programs(artifacts), records)


if __name__ == "__main__":
    sys.exit(main())
