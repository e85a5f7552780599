"""Runs jobs from one queue, longest first.

Tests that run clusters have timeouts, and mostly wait. They start whenever both the measured CPU load and the load expected from
times.txt leave room. Tests that only compute run at the lowest priority and use the remaining CPU time.
"""

import contextlib
import math
import os
import re
import shlex
import signal
import subprocess
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from jobs import Job
from verdicts import Result

CPUS = {f"cpu{number}" for number in os.sched_getaffinity(0)}
CORES = len(CPUS)
# Limits on the timed jobs that run at once: their number, and their load in cores.
MAX_TIMED = min(6 * CORES, 16)
MAX_LOAD = 0.85 * CORES
# The load is measured over this many seconds.
LOAD_WINDOW = 1.0


def busy_seconds() -> float:
    """The CPU time used on our cores since boot, except for the user time of processes with a low priority."""
    rows = (line.split() for line in Path("/proc/stat").read_text().splitlines())
    user, system, irq, softirq = 1, 3, 6, 7
    ticks = sum(int(row[column]) for row in rows if row[0] in CPUS for column in (user, system, irq, softirq))
    return ticks / os.sysconf("SC_CLK_TCK")


class LoadMeter:
    """Measures the recent load. times.txt understates it, because a job that waited for the CPU seems long and light."""

    def __init__(self) -> None:
        self.samples = deque([(time.monotonic(), busy_seconds())])

    def cores(self) -> float:
        now, busy = time.monotonic(), busy_seconds()
        self.samples.append((now, busy))
        while now - self.samples[1][0] >= LOAD_WINDOW:
            self.samples.popleft()
        then, busy_then = self.samples[0]
        return (busy - busy_then) / max(now - then, LOAD_WINDOW)


def fits(job: Job, running: list[Job], measured_load: float) -> bool:
    lane = [other for other in running if other.timed == job.timed]
    if not job.timed:
        # One job more than there are cores, because some of these also wait.
        return len(lane) <= CORES
    expected_load = job.load + sum(other.load for other in lane)
    return not lane or (len(lane) < MAX_TIMED and max(expected_load, measured_load) <= MAX_LOAD)


def rank(job: Job) -> tuple[bool, float]:
    """The position of a job in the queue."""
    # A heavy job fits only into a nearly empty queue, so it either starts first or runs alone at the end. The virtual machines
    # do run at the end, when the jobs that only compute have finished.
    heavy = job.timed and job.suite != "vm" and job.load > MAX_LOAD / 3
    # Jobs that only compute wait for the CPU, so their wall time says little about their length.
    return not heavy, -job.expected[0 if job.timed else 1]


def log_name(job: Job) -> str:
    return re.sub(r"[^\w.=]+", "-", job.title) + ".log"


def kill_session(session: int) -> None:
    for entry in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if os.getsid(int(entry.name)) == session:
                os.kill(int(entry.name), signal.SIGKILL)


class Interrupted(Exception):
    """A signal arrived, and the running jobs have been stopped."""

    def __init__(self, number: int) -> None:
        self.exit_status = 128 + number


@dataclass
class Running:
    job: Job
    process: subprocess.Popen[bytes]
    started: float


class Queue:
    """Writes the output of each job to a file in `logs`, and calls `finished` as soon as the job has exited."""

    def __init__(self, logs: Path, finished: Callable[[Result], None]) -> None:
        self.logs = logs
        self.finished = finished
        self.running: dict[int, Running] = {}
        self.meter = LoadMeter()
        self.signal = 0

    def catch_signals(self) -> None:
        # The handler only sets a flag. An exception could arrive between the start of a process and its registration.
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda received, _: setattr(self, "signal", received))

    def run(self, jobs: list[Job]) -> list[Result]:
        waiting = sorted(jobs, key=rank)
        results = []
        try:
            while waiting or self.running:
                if self.signal:
                    raise Interrupted(self.signal)
                self.start_jobs(waiting)
                if result := self.collect():
                    results.append(result)
                    self.finished(result)
                else:
                    time.sleep(0.1)
        finally:
            self.stop_jobs()
        return results

    def stop_jobs(self) -> None:
        # timeout forwards the signal to its process group, and kills the group if it does not exit.
        for running in self.running.values():
            running.process.terminate()
        for pid, running in self.running.items():
            running.process.wait()
            # A job's own use of timeout creates further process groups.
            kill_session(pid)
        self.running.clear()

    def start_jobs(self, waiting: list[Job]) -> None:
        load = self.meter.cores()
        # The lightest job of each lane that did not fit. Trying the heavier ones too would keep a tenth of a core busy.
        refused = {True: math.inf, False: math.inf}
        for job in list(waiting):
            if job.load >= refused[job.timed]:
                continue
            if not fits(job, [running.job for running in self.running.values()], load):
                refused[job.timed] = job.load
                continue
            waiting.remove(job)
            self.start(job)
            if job.timed:
                # Creating a lab is the busiest part of a test, so the starts are spread out.
                return

    def start(self, job: Job) -> None:
        priority = [] if job.timed else ["nice", "-n", "19"]
        command = ["timeout", "-k", "10", str(job.timeout), *priority, *job.command]
        with (self.logs / log_name(job)).open("w") as log:
            print("$", shlex.join(job.command), file=log, flush=True)
            # With autogroup scheduling, the kernel divides CPU time among sessions, and a process's nice value counts only
            # within its session. In a shared session, browsers and emulators would stall the other tests for seconds.
            process = subprocess.Popen(command, cwd=job.directory, stdout=log, stderr=subprocess.STDOUT, start_new_session=True)
        if not job.timed:
            with contextlib.suppress(OSError):
                Path(f"/proc/{process.pid}/autogroup").write_text("19")
        self.running[process.pid] = Running(job, process, time.monotonic())

    def collect(self) -> Result | None:
        for pid, running in self.running.items():
            exited, status, usage = os.wait4(pid, os.WNOHANG)
            if exited:
                del self.running[pid]
                running.process.returncode = os.waitstatus_to_exitcode(status)
                _command, _, output = (self.logs / log_name(running.job)).read_text(errors="replace").partition("\n")
                wall, cpu = time.monotonic() - running.started, usage.ru_utime + usage.ru_stime
                return Result(running.job, running.process.returncode, output, wall, cpu)
        return None
