"""Formats the progress and the results of a run."""

import re
from collections import defaultdict
from pathlib import Path

from retry import Timeout, totals
from verdicts import Result, panics, timeouts


def progress_line(result: Result, verdict: str) -> str:
    remark = f": {result.remark}" if result.remark else ""
    return f"{verdict:7} {result.wall:6.1f} s  {result.job.title}{remark}"


def print_progress(result: Result) -> None:
    verdict = "ok" if result.ok else "TIMEOUT" if len(timeouts(result)) == result.counts[1] else "FAILED"
    print(progress_line(result, verdict), flush=True)
    if not result.ok:
        print(result.output, flush=True)


def excerpt(result: Result) -> list[str]:
    """The lines that best explain a failure."""
    return (panics(result.output) or result.output.splitlines()[-10:]) + ([result.remark] if result.remark else [])


def ignored_tests(results: list[Result], without_job: list[str]) -> list[str]:
    ignored = [f"{r.job.title} {test}" for r in results for test in re.findall(r"test (\S+) \.\.\. ignored", r.output)]
    lines = [f"  {title}" for title in sorted(without_job + ignored)]
    return ["", "Not part of this run (long runs and tools; see tests/README.md):", *lines] if lines else []


def suite_table(results: list[Result]) -> list[str]:
    suites = defaultdict(list)
    for result in results:
        suites[result.job.suite].append(result)
    lines = ["", f"{'suite':12} {'tests':>6} {'wall s':>7} {'CPU s':>7}   (sums over the jobs, which overlap)"]
    for suite, part in sorted(suites.items(), key=lambda item: -sum(result.cpu for result in item[1])):
        wall, cpu = sum(result.wall for result in part), sum(result.cpu for result in part)
        lines.append(f"{suite:12} {sum(totals(part, [])):6} {wall:7.0f} {cpu:7.0f}")
    return lines


def judged(results: list[Result]) -> list[str]:
    """The output of a job that failed has already been printed in full."""
    lines = []
    for result in sorted(results, key=lambda result: result.job.title):
        if result.ok:
            lines += result.judged
    return ["", *lines] if lines else []


def failures(results: list[Result], timed_out: list[Timeout]) -> list[str]:
    """Repeats the failures, because often only the end of a long log is kept."""
    lines = []
    for result in results:
        if result.counts[1] > sum(timeout.first is result for timeout in timed_out):
            lines += ["", f"FAILED: {result.job.title}", *excerpt(result)]
    for timeout in timed_out:
        if isinstance(timeout.second, str):
            lines += ["", f"FAILED: {timeout.title}: timed out, and not retried because {timeout.second}"]
            lines += panics(timeout.output)
        elif not timeout.flaky:
            lines += ["", f"FAILED: {timeout.title}: timed out, and did not pass its retry", *panics(timeout.output)]
            lines += ["The retry:", *excerpt(timeout.second)]
    return lines


def summary(results: list[Result], timed_out: list[Timeout], ignored: list[str]) -> list[str]:
    total = "{} passed, {} failed".format(*totals(results, timed_out))
    return [*ignored_tests(results, ignored), *suite_table(results), *judged(results), *failures(results, timed_out), "", total]


def flaky_section(flaky: list[tuple[Timeout, Path]]) -> list[str]:
    """The end of the output. .ci/run finds it by its heading."""
    if not flaky:
        return []
    lines = ["", "Flaky tests, which timed out and then passed alone:"]
    for timeout, _ in flaky:
        lines += ["", *(panic.rstrip() for panic in panics(timeout.output))]
    return [*lines, "", *(f"FLAKY: {timeout.title} (first run: {log})" for timeout, log in flaky)]
