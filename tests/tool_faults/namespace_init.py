"""Runs the tests in the namespaces that `run` has created, and prints a result line like that of libtest."""

import os
import signal
import sys
import unittest

import machine

if __name__ == "__main__":
    if os.getpid() != 1:
        sys.exit("use tests/tool_faults/run, which creates the namespaces")
    # As the init process, this one reaps the daemons. Its exit ends every process in the namespace.
    child = os.fork()
    if child:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
        while (ended := os.wait())[0] != child:
            pass
        sys.exit(int(ended[1] != 0))
    machine.prepare()
    result = unittest.main(module=None, argv=[sys.argv[0], "discover", "-v", "-s", ".", *sys.argv[1:]], exit=False).result
    for test, reason in result.skipped:
        print(f"SKIPPED: {test.id()}: {reason}")
    # A test may fail in several subtests.
    failed = len({str(getattr(test, "test_case", test)) for test, _ in result.failures + result.errors})
    passed = result.testsRun - failed - len(result.skipped)
    print(f"test result: {'FAILED' if failed else 'ok'}. {passed} passed; {failed} failed")
    sys.exit(1 if failed else 0)
