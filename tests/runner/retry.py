"""Runs the tests that only timed out once more, each alone."""

from dataclasses import dataclass, replace

from scheduler import Queue
from verdicts import Result, timeouts

MAX_FLAKY = 3


@dataclass(frozen=True)
class Timeout:
    """A test that only timed out in the job `first`."""

    test: str
    output: str
    first: Result
    # The result of the retry, or the reason why there was none.
    second: Result | str = "the run has failed anyway"

    @property
    def title(self) -> str:
        job = self.first.job
        return job.title if job.name == self.test else f"{job.title} {self.test}"

    @property
    def flaky(self) -> bool:
        # unittest reports a skipped test as ignored.
        return isinstance(self.second, Result) and self.second.clean and self.second.reported[2] == 0


def totals(results: list[Result], timed_out: list[Timeout]) -> tuple[int, int]:
    """The numbers of passed and failed tests. A flaky test counts once, as passed."""
    flaky = sum(timeout.flaky for timeout in timed_out)
    return sum(result.counts[0] for result in results) + flaky, sum(result.counts[1] for result in results) - flaky


def retry(results: list[Result], queue: Queue, failed_anyway: bool) -> list[Timeout]:
    """Returns every test that only timed out. They are retried only as long as the run can still pass."""
    found = [Timeout(test, output, result) for result in results for test, output in timeouts(result).items()]
    if failed_anyway or totals(results, [])[1] > len(found):
        return found
    if len(found) > MAX_FLAKY:
        return [replace(timeout, second=f"more than {MAX_FLAKY} tests timed out") for timeout in found]
    for index, timeout in enumerate(found):
        job = timeout.first.job
        [second] = queue.run([replace(job, name=f"{timeout.test} (retry)", command=(*job.select, timeout.test))])
        found[index] = replace(timeout, second=second)
        if not found[index].flaky:
            break
    return found
