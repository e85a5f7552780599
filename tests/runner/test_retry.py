"""Runs small test programs through the real queue, and checks which tests are retried and what is reported."""

import contextlib
import io
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path

import main
import report
from jobs import ROOT, Job
from scheduler import Queue

FAKE = str(ROOT / "tests/runner/fake-libtest")


class RetryTest(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def job(self, *tests: str) -> Job:
        # The jobs of a timed suite are not starved on a busy machine.
        return Job("lab", tests[0], (FAKE, *tests), self.directory, select=(FAKE, "--exact"))

    def check(self, jobs: list[Job], total: str, retried: list[str], failed: bool = False, no_skips: bool = False) -> None:
        queue = Queue(self.directory, report.print_progress)
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.results, self.flaky, passed = main.run(jobs, [], queue, self.directory / "kept", failed, no_skips)
        self.output = output.getvalue()
        self.assertEqual(self.output.splitlines()[-1], total)
        self.assertEqual(passed, total.endswith(" 0 failed"))
        runs = (self.directory / "runs").read_text().split()
        # Retries come after all first runs.
        self.assertCountEqual(runs[len(set(runs)):], retried)

    def test_a_run_without_timeouts_reports_no_flaky_test(self) -> None:
        self.check([self.job("a_pass"), self.job("b_catch", "c_skip")], "3 passed, 0 failed", [])
        self.assertEqual(self.flaky, [])

    def test_the_summary_shows_what_the_passing_jobs_have_judged(self) -> None:
        jobs = [self.job("c_judge"), self.job("a_judge", "b_judge"), self.job("d_judge", "e_violate")]
        self.check(jobs, "4 passed, 1 failed", [])
        shown = [line for line in report.summary(self.results, [], []) if "JUDGED" in line]
        self.assertEqual(shown, [f"JUDGED: {name}_judge: progress: 95 of 100 schedules" for name in "abc"])

    def test_a_test_that_times_out_once_is_flaky(self) -> None:
        jobs = [self.job("a_timeout_pass"), self.job("b_pass")]
        self.check(jobs, "2 passed, 0 failed", ["a_timeout_pass"])
        log = self.directory / "kept/lab-a_timeout_pass.log"
        self.assertEqual(self.flaky[-1], f"FLAKY: lab a_timeout_pass (first run: {log})")
        self.assertIn("TIMED OUT: node2", log.read_text())
        self.assertIn("TIMED OUT: node2", "\n".join(self.flaky))
        # --update-times records these results.
        self.assertCountEqual([result.job for result in self.results], jobs)

    def test_only_the_tests_that_timed_out_are_retried(self) -> None:
        flaky = ["b_timeout_pass", "c_timeout_pass", "d_timeout_pass"]
        self.check([self.job("a_catch", *flaky)], "4 passed, 0 failed", flaky)
        self.assertEqual(sum(line.startswith("FLAKY: ") for line in self.flaky), 3)

    def test_four_timeouts_fail_without_a_retry(self) -> None:
        jobs = [self.job("a_timeout_pass", "b_timeout_pass"), self.job("c_timeout_pass", "d_timeout_pass")]
        self.check(jobs, "0 passed, 4 failed", [])
        self.assertEqual(self.output.count("not retried because more than 3"), 4)

    def test_a_second_timeout_fails_and_ends_the_retries(self) -> None:
        self.check([self.job("a_timeout", "b_timeout_pass")], "0 passed, 2 failed", ["a_timeout"])
        self.assertEqual(self.flaky, [])

    def test_a_retry_that_is_skipped_fails(self) -> None:
        self.check([self.job("a_timeout_skip")], "0 passed, 1 failed", ["a_timeout_skip"])

    def test_a_retry_that_runs_no_test_fails(self) -> None:
        self.check([self.job("a_timeout_vanish")], "0 passed, 1 failed", ["a_timeout_vanish"])

    def test_a_violation_is_not_retried(self) -> None:
        self.check([self.job("a_violate_pass")], "0 passed, 1 failed", [])

    def test_a_test_with_a_timeout_and_a_violation_is_not_retried(self) -> None:
        self.check([self.job("a_both_pass")], "0 passed, 1 failed", [])

    def test_nothing_is_retried_after_a_violation(self) -> None:
        self.check([self.job("a_timeout_pass", "b_violate_pass"), self.job("c_timeout_pass")], "0 passed, 3 failed", [])
        self.assertEqual(self.output.count("not retried because the run has failed anyway"), 2)

    def test_nothing_is_retried_after_an_earlier_stage_has_failed(self) -> None:
        self.check([self.job("a_timeout_pass")], "0 passed, 1 failed", [], failed=True)

    def test_nothing_is_retried_after_a_forbidden_skip(self) -> None:
        self.check([self.job("a_timeout_pass", "b_skip")], "1 passed, 1 failed", [], no_skips=True)

    def test_a_job_that_crashes_or_hangs_or_runs_no_test_fails(self) -> None:
        jobs = [self.job("a_timeout_pass", "b_crash_pass"), replace(self.job("c_hang_pass"), timeout=1), self.job("d_vanish")]
        self.check(jobs, "0 passed, 3 failed", [])
        for remark in ("killed by signal 9", "killed after 1 s", "ran no tests"):
            self.assertIn(remark, self.output)
