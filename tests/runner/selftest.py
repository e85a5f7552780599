"""Runs the tests of the runner, and prints a result line like that of libtest."""

import sys
import unittest
from pathlib import Path

if __name__ == "__main__":
    arguments = [sys.argv[0], "discover", "-s", str(Path(__file__).parent), *sys.argv[1:]]
    result = unittest.main(module=None, argv=arguments, exit=False).result
    # A test may fail in several subtests.
    failed = len({str(getattr(test, "test_case", test)) for test, _ in result.failures + result.errors})
    print(f"test result: {'FAILED' if failed else 'ok'}. {result.testsRun - failed} passed; {failed} failed")
    sys.exit(1 if failed else 0)
