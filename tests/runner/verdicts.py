"""Decides from a job's exit status and output whether it passed, and whether its failures were only timeouts."""

import re
from dataclasses import dataclass

from jobs import Job

# The panic message of a wait that expired begins with this text.
TIMEOUT_MARKER = "TIMED OUT: "
# The exit statuses with which unittest and libtest report failed tests. Any other status is a crash or a timeout of the job.
TESTS_FAILED = (1, 101)
# The exit status of timeout(1) when the time has expired.
EXPIRED = 124

RESULT_LINE = re.compile(r"^test result: \w+\. (\d+) passed; (\d+) failed(?:; (\d+) ignored)?", re.MULTILINE)
BLOCK_HEADER = re.compile(r"^---- (.+) stdout ----$", re.MULTILINE)
PANIC = "panicked at"
TIMEOUT = re.compile(rf"^thread '.*'(?: \(\d+\))? {PANIC} .+:\d+:\d+:\n{TIMEOUT_MARKER}", re.MULTILINE)


@dataclass(frozen=True)
class Result:
    job: Job
    status: int
    output: str
    wall: float
    cpu: float

    @property
    def skips(self) -> list[str]:
        return re.findall(r"SKIPPED: .*", self.output)

    @property
    def judged(self) -> list[str]:
        """The lines in which a simulator reports in how many schedules a check could have failed."""
        return re.findall(r"^JUDGED: .*", self.output, re.MULTILINE)

    @property
    def reported(self) -> tuple[int, int, int]:
        """The numbers of passed, failed and ignored tests that the job itself reports."""
        if self.job.evidence:
            return int(self.status == 0 and self.job.evidence in self.output), 0, 0
        lines = RESULT_LINE.findall(self.output)
        passed, failed, ignored = (sum(int(line[column] or 0) for line in lines) for column in range(3))
        return passed, failed, ignored

    @property
    def ok(self) -> bool:
        passed, failed, _ = self.reported
        return self.status == 0 and not failed and bool(passed or self.skips)

    @property
    def clean(self) -> bool:
        """Whether the job passed and skipped nothing."""
        return self.ok and not self.skips

    @property
    def counts(self) -> tuple[int, int]:
        """The numbers of passed and failed tests. A job that failed without a result line counts as one failure."""
        passed, failed, _ = self.reported
        return passed, max(failed, int(not self.ok))

    @property
    def remark(self) -> str:
        """The reason for a failure that the output does not explain."""
        if self.status == EXPIRED:
            return f"killed after {self.job.timeout} s"
        if self.status < 0:
            return f"killed by signal {-self.status}"
        return "ran no tests" if self.status == 0 and not any(self.reported[:2]) and not self.ok else ""


def failed_tests(output: str) -> set[str]:
    # The output of a child process can split a test's progress line, so libtest's closing list is read too.
    progress = re.findall(r"^test (\S+) \.\.\. FAILED$", output, re.MULTILINE)
    closing = re.findall(r"^failures:\n((?:    \S+\n)+)\ntest result: ", output, re.MULTILINE)
    return {*progress, *"".join(closing).split()}


def only_timed_out(block: str) -> bool:
    return 0 < len(TIMEOUT.findall(block)) == block.count(PANIC)


def timeouts(result: Result) -> dict[str, str]:
    """The failed tests that only timed out, with their output. It is empty if any failure of the job cannot be attributed."""
    if result.status not in TESTS_FAILED or not result.job.select or len(RESULT_LINE.findall(result.output)) != 1:
        return {}
    failed = failed_tests(result.output)
    preamble, *parts = BLOCK_HEADER.split(result.output)
    blocks = list(zip(parts[::2], parts[1::2]))
    # The blocks of the tests that passed come first, and may contain panics that were caught.
    while blocks and blocks[0][0] not in failed:
        blocks.pop(0)
    # Any further header would be part of a failure message, and would hide the panics that follow it.
    if PANIC in preamble or len(failed) != result.reported[1] or sorted(name for name, _ in blocks) != sorted(failed):
        return {}
    return {name: block for name, block in blocks if only_timed_out(block)}


def panics(output: str) -> list[str]:
    """The first lines of each panic."""
    return re.findall(rf"^.*{PANIC} .*(?:\n(?!.*{PANIC} ).*){{0,3}}", output, re.MULTILINE)
