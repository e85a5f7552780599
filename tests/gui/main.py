"""Runs the tests, and reports failures and a summary in the format of Rust's tests, which tests/run parses."""

import re
import signal
import sys
import traceback
import unittest
from pathlib import Path

from lab import TimedOut


def name_of(test):
    """A pattern for -k that selects the test. A failure in a fixture is attributed to its class or module."""
    name = getattr(test, "test_case", test).id()
    fixture = re.fullmatch(r"\w+ \((.*)\)", name)
    return fixture[1] if fixture else name


def panic(name, error):
    frames = traceback.extract_tb(error.__traceback__)
    own = [frame for frame in frames if Path(frame.filename).name.startswith("test_")] or frames
    place = f"{own[-1].filename}:{own[-1].lineno}:1" if own else "unknown:0:0"
    message = error if isinstance(error, TimedOut) else f"{type(error).__name__}: {error}"
    return f"thread '{name}' panicked at {place}:\n{message}"


class Result(unittest.TextTestResult):
    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        # A test may fail several times, in subtests and during cleanup.
        self.panics = {}

    def record(self, test, err):
        name, error = name_of(test), err[1]
        # A timeout in a `finally` clause must not hide the failure that it replaced.
        while error:
            self.panics.setdefault(name, []).append(panic(name, error))
            error = error.__context__

    def addError(self, test, err):
        self.record(test, err)
        super().addError(test, err)

    def addFailure(self, test, err):
        self.record(test, err)
        super().addFailure(test, err)

    def addSubTest(self, test, subtest, err):
        if err:
            self.record(test, err)
        super().addSubTest(test, subtest, err)


class Runner(unittest.TextTestRunner):
    resultclass = Result


if __name__ == "__main__":
    # The exit handlers then remove the labs.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    argv = [sys.argv[0], "discover", "-v", "-s", ".", *sys.argv[1:]]
    result = unittest.main(module=None, argv=argv, testRunner=Runner, exit=False).result
    for name in result.panics:
        print(f"test {name} ... FAILED")
    for name, panics in result.panics.items():
        print(f"\n---- {name} stdout ----", *panics, sep="\n")
    failed = len(result.panics)
    word = "FAILED" if failed else "ok"
    passed = max(result.testsRun - failed, 0)
    print(f"test result: {word}. {passed} passed; {failed} failed; {len(result.skipped)} ignored;")
    sys.exit(1 if failed else 0)
