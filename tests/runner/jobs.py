"""Defines a job, which is one process that runs tests, and finds the jobs of the test programs."""

import json
import subprocess
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TIMES = ROOT / "tests/runner/times.txt"

# Suites with timeouts. All other suites run at the lowest priority, and may get almost no CPU time for minutes.
TIMED = {"agents", "drbd", "gui", "install", "interop", "ipaddr", "lab", "lab_tool", "lrmd", "pacemaker", "units", "vm", "vrrp"}
# Suites in which each test is a job. The tests of other suites are short, or share a fixture, and run as one job.
SPLIT = {"agents", "controller", "interop", "lab", "lab_tool", "lrmd", "membership", "pacemaker", "sim", "units", "vrrp"}
VM_LOAD = 1.5
# Wall and CPU seconds assumed for a job that is not in times.txt. Jobs below both are omitted from that file.
DEFAULT_TIMES = (5.0, 0.6)
JOB_TIMEOUT = 1800
# The variants of the spin model that take only seconds. They show that the model compiles, and that its assertions can fail.
CHEAP_VARIANTS = ["fails -DSHOW_TAKEOVER", "fails -DOWN_PROMISE_IGNORED", "holds -DCHANGE",
                  "fails -DCHANGE -DPARTIES_EXPIRE", "fails -DDATA -DCONSISTENT_PROMOTED"]


@dataclass(frozen=True)
class Job:
    suite: str
    name: str
    command: tuple[str, ...]
    directory: Path = ROOT
    expected: tuple[float, float] = DEFAULT_TIMES
    timeout: int = JOB_TIMEOUT
    # The command that runs one of the job's tests, without the test's name. A job that has none is never retried.
    select: tuple[str, ...] = ()
    # For a script that prints no result line: text that it prints only if it did its work. The script counts as one test.
    evidence: str = ""

    @property
    def title(self) -> str:
        return f"{self.suite} {self.name}".strip()

    @cached_property
    def timed(self) -> bool:
        return self.suite in TIMED

    @cached_property
    def load(self) -> float:
        # Emulated machines use CPU time for as long as they run, so other tests must not slow them down.
        if self.suite == "vm":
            return VM_LOAD
        wall, cpu = self.expected
        return cpu / max(wall, 1.0)


@dataclass(frozen=True)
class Program:
    """A Rust test program. Those with unit tests are in the suite "unit", and have the name of their crate."""

    suite: str
    name: str
    path: str
    directory: Path

    def tests(self, *options: str) -> set[str]:
        lines = subprocess.check_output([self.path, "--list", *options], text=True).splitlines()
        return {line.removesuffix(": test") for line in lines if line.endswith(": test")}


def read_programs(artifacts: Path) -> dict[str, Program]:
    """The test programs in the output of `cargo test --no-run --message-format json`, by the name of their cargo target."""
    programs = {}
    for line in artifacts.read_text().splitlines():
        message = json.loads(line)
        # --lib also builds the test program of the root library, which has no tests.
        if not message.get("executable") or not message["profile"]["test"] or not message["target"]["test"]:
            continue
        target = message["target"]
        suite, name = ("unit", target["name"]) if target["kind"] == ["lib"] else (target["name"], "")
        programs[target["name"]] = Program(suite, name, message["executable"], Path(message["manifest_path"]).parent)
    return programs


def rust_jobs(programs: list[Program]) -> tuple[list[Job], list[str]]:
    """The jobs of these programs, and the ignored tests for which there is no job."""
    jobs, ignored = [], []
    for program in programs:
        suite, directory = program.suite, program.directory
        select = (program.path, "--show-output", "--exact")
        if suite in SPLIT:
            omitted = program.tests("--ignored")
            ignored += [f"{suite} {test}" for test in omitted]
            jobs += [Job(suite, test, (*select, test), directory, select=select) for test in sorted(program.tests() - omitted)]
        else:
            # A child that one test forks holds the files of the other threads open until it calls exec.
            threads = 2 if suite in TIMED else 1
            command = (program.path, "--show-output", f"--test-threads={threads}")
            jobs.append(Job(suite, program.name, command, directory, select=select))
    return jobs, ignored


def spin_job(variant: str) -> Job:
    return Job("spin", variant, ("tests/witness/model", variant), evidence=" states ")


def script_jobs(artifacts: Path) -> list[Job]:
    """Jobs that are not Rust test programs."""
    jobs = [
        Job("doc", "", ("cargo", "test", "--release", "--workspace", "--doc", "--", "--show-output")),
        Job("runner", "", ("python3", "-B", "tests/runner/selftest.py")),
        Job("long-forms", "", ("python3", "-B", "tests/runner/check_forms.py", str(artifacts)), evidence="are consistent"),
        Job("tool-faults", "", ("tests/tool_faults/run",)),
        *map(spin_job, CHEAP_VARIANTS),
    ]
    for file in sorted(ROOT.glob("tests/gui/test_*.py")):
        command = ("tests/gui/run", "-p", file.name)
        jobs.append(Job("gui", file.stem, command, select=(*command, "-k")))
    return jobs


def read_times() -> dict[str, tuple[float, float]]:
    rows = (line.split(maxsplit=2) for line in TIMES.read_text().splitlines() if not line.startswith("#"))
    return {title: (float(wall), float(cpu)) for wall, cpu, title in rows}


def write_times(times: dict[str, tuple[float, float]]) -> None:
    lines = ["# Wall and CPU seconds of the slower test jobs, for scheduling only. Written by tests/run --update-times."]
    for title, (wall, cpu) in sorted(times.items()):
        if wall > DEFAULT_TIMES[0] or cpu > DEFAULT_TIMES[1]:
            lines.append(f"{wall:.0f} {cpu:.1f} {title}")
    TIMES.write_text("\n".join(lines) + "\n")
