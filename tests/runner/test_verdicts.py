"""Checks which failures count as timeouts. Every doubtful case must count as a violation."""

import unittest

from jobs import Job
from verdicts import Result, timeouts

JOB = Job("lab", "", (), select=("lab",))
# The layout is that of libtest in Rust 1.95, with --show-output.
OUTPUT = """
running 2 tests
test a::slow ... FAILED
test a::good ... ok

successes:

---- a::good stdout ----

thread 'a::good' (15685) panicked at tests/lab/a.rs:20:9:
a panic that the test catches


successes:
    a::good

failures:

---- a::slow stdout ----

thread 'a::slow' (15686) panicked at tests/lab/a.rs:178:46:
TIMED OUT: node2 holds the address
LOGS
stack backtrace:
   0: __rustc::rust_begin_unwind
   1: core::panicking::panic_fmt


failures:
    a::slow

test result: FAILED. 1 passed; 1 failed; 0 ignored; 0 measured; 120 filtered out; finished in 0.31s

"""
VIOLATION = "thread '<unnamed>' panicked at tests/lab/a.rs:1:1:\ntwo writers"


def timed_out(output: str, status: int = 101) -> list[str]:
    return list(timeouts(Result(JOB, status, output, 0, 0)))


class VerdictTest(unittest.TestCase):
    def test_timeouts_are_recognized(self) -> None:
        for case, output in {
            "as printed": OUTPUT,
            "no thread ID": OUTPUT.replace(" (15686)", ""),
            "two timeouts": OUTPUT.replace("LOGS", VIOLATION.replace("two", "TIMED OUT: two")),
            "split progress line": OUTPUT.replace("... FAILED", "... a child's output\nFAILED"),
            "no closing list": OUTPUT.replace("failures:\n    a::slow\n", ""),
        }.items():
            with self.subTest(case):
                self.assertEqual(timed_out(output), ["a::slow"])

    def test_everything_else_is_a_violation(self) -> None:
        for case, output in {
            "second panic": OUTPUT.replace("LOGS", VIOLATION),
            "daemon's panic": OUTPUT.replace("LOGS", "node1 heartbeat: CRIT: panicked at src/core.rs:1:1: overflow"),
            "marker inside the message": OUTPUT.replace("TIMED OUT: ", "two writers\nTIMED OUT: "),
            "no panic": OUTPUT.replace("thread 'a::slow' (15686) panicked at", "Error:"),
            "panic outside the blocks": OUTPUT.replace("running 2 tests", VIOLATION),
            "header in a message": OUTPUT.replace("LOGS", f"---- a::good stdout ----\n{VIOLATION}"),
            "failure without a name": OUTPUT.replace("1 failed", "2 failed"),
            "failure without a block": OUTPUT.replace("1 failed", "2 failed").replace("    a::slow", "    a::slow\n    a::mute"),
            "no result line": OUTPUT.replace("test result", ""),
            "two result lines": OUTPUT + "test result: ok. 1 passed; 0 failed\n",
        }.items():
            with self.subTest(case):
                self.assertEqual(timed_out(output), [])

    def test_a_job_that_was_killed_has_no_timeouts(self) -> None:
        for status in (-6, 124, 137):
            self.assertEqual(timed_out(OUTPUT, status), [])

    def test_a_script_passes_only_with_its_evidence_and_status_0(self) -> None:
        script = Job("spin", "", (), evidence="states")
        for status, output, counts in [(0, "9 states", (1, 0)), (0, "", (0, 1)), (1, "9 states", (0, 1))]:
            self.assertEqual(Result(script, status, output, 0, 0).counts, counts)
