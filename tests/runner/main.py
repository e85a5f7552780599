"""Runs the tests for tests/run, once they have been built."""

import argparse
import re
import shutil
import sys
import time
from dataclasses import replace
from pathlib import Path

import report
from jobs import DEFAULT_TIMES, ROOT, Job, read_programs, read_times, rust_jobs, script_jobs, write_times
from retry import retry, totals
from scheduler import Interrupted, Queue, log_name
from verdicts import Result


def run(jobs: list[Job], ignored: list[str], queue: Queue, kept_logs: Path, failed: bool, no_skips: bool
        ) -> tuple[list[Result], list[str], bool]:
    """Runs the jobs and prints the summary. Returns the first results, the lines about flaky tests, and whether all passed."""
    results = queue.run(jobs)
    timed_out = retry(results, queue, failed or (no_skips and any(result.skips for result in results)))
    print(*report.summary(results, timed_out, ignored), sep="\n")
    flaky = []
    for timeout in timed_out:
        if timeout.flaky:
            kept_logs.mkdir(parents=True, exist_ok=True)
            flaky.append((timeout, Path(shutil.copy(queue.logs / log_name(timeout.first.job), kept_logs))))
    return results, report.flaky_section(flaky), totals(results, timed_out)[1] == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("work", type=Path, help="directory with the files `artifacts` (read), `skips` (extended) and `flaky`")
    parser.add_argument("--only", default="", help="run only jobs whose 'SUITE NAME' matches this regular expression")
    parser.add_argument("--name", default="", help="run only jobs whose name contains this text")
    parser.add_argument("--failed", action="store_true", help="an earlier stage has failed, so retry nothing")
    parser.add_argument("--no-skips", action="store_true", help="a skipped test fails the run, so retry nothing after one")
    parser.add_argument("--update-times", action="store_true")
    options = parser.parse_args()
    artifacts, skips, logs = (options.work / name for name in ("artifacts", "skips", "logs"))

    def wanted(title: str) -> bool:
        return bool(re.search(options.only, title)) and options.name in title

    jobs, ignored = rust_jobs(list(read_programs(artifacts).values()))
    times = read_times()
    jobs = [replace(job, expected=times.get(job.title, DEFAULT_TIMES)) for job in jobs + script_jobs(artifacts)]
    jobs = [job for job in jobs if wanted(job.title)]
    if not jobs:
        print("no test matches", file=sys.stderr)
        return 1
    logs.mkdir()
    queue = Queue(logs, report.print_progress)
    queue.catch_signals()
    kept_logs = ROOT / "target/flaky" / time.strftime("%Y%m%d-%H%M%S")
    failed = options.failed or (options.no_skips and bool(skips.read_text()))
    try:
        results, flaky, passed = run(jobs, list(filter(wanted, ignored)), queue, kept_logs, failed, options.no_skips)
    except Interrupted as interrupt:
        return interrupt.exit_status
    with skips.open("a") as file:
        file.writelines(f"{line}\n" for result in results for line in result.skips)
    (options.work / "flaky").write_text("".join(f"{line}\n" for line in flaky))
    if options.update_times:
        # A job that failed has mostly measured a timeout, so it keeps its previous times.
        write_times({r.job.title: (r.wall, r.cpu) if r.ok else r.job.expected for r in results})
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
