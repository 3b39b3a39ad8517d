"""The base class of the situations."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, ClassVar

import trio

from everyfault.application.faults.delivery_fault import DeliveryFault
from everyfault.application.kafka.direct_client import POLL_S
from everyfault.application.model.arrival import PART_COUNT, Arrival
from everyfault.application.run.run_context import RunContext
from everyfault.application.run.staging import Progress
from everyfault.cases.points import INPUT_API, BaselineRequest, Point

if TYPE_CHECKING:
    from everyfault.application.verdict.comparison.compared_runs import Baseline


class NotMetError(Exception):
    """Raised if the situation cannot be brought about in this run. The message says why."""


class _Steps:
    """The trigger of a situation. Removing the trigger cancels the situation's remaining steps."""

    def __init__(self, run: RunContext, hits: int) -> None:
        self.hits = hits
        self.failure: str | None = None
        self.scope = trio.CancelScope()
        self._staging = run.state.staging
        self._staging.is_active = True

    def remove(self) -> None:
        self.scope.cancel()
        self._staging.is_active = False


class Situation(DeliveryFault):
    """A case in which the input of a service arrives in parts, and something happens between the parts.

    A subclass must define `plan` and `play`. Any input that `play` has not written is written when `play` ends.
    """

    default_apis = only_apis = (INPUT_API,)
    needs_service = True
    is_named_if_omitted = False
    disturbs_request = False

    plan: ClassVar[Arrival]
    order: ClassVar[int | None] = None
    """The priority of the situation among a service's default cases, as in ``Rank``.

    With ``None``, the case does not count against the service's limit on cases.
    """
    is_met_at_start: ClassVar[bool] = False
    """Whether the initial input alone creates the situation, so the case counts even if the service gets no further."""

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        """Carry out the steps of the situation. Raises `NotMetError` if the situation cannot be brought about."""
        raise NotImplementedError

    @classmethod
    def find_point(cls, baseline: Baseline) -> Point:
        """Return the default point of the situation, which is the number of the input record before which it occurs."""
        return Point(INPUT_API, count_topic_records(baseline) // 2 + 1)

    @classmethod
    def list_own_points(cls, baseline: Baseline) -> Iterator[BaselineRequest]:
        if baseline.settings.service:
            yield BaselineRequest(cls.find_point(baseline), refusal=None)

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        if not baseline.settings.service or cls.find_obstacle(baseline):
            return []
        return [f"{cls.name}@{cls.find_point(baseline)}"]

    @classmethod
    def rank_required_cases(cls, baseline: Baseline) -> list[tuple[int, str]]:
        return [] if cls.order is None else [(cls.order, name) for name in cls.list_required_cases(baseline)]

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        ledger = baseline.first.ledger
        sizes = count_partition_records(baseline)
        topics = {topic for topic, _ in sizes}
        if not topics:
            return "it has no input topic"
        if not topics.issubset(ledger.input_log.fed_topics):
            return "--setup writes the input" if ledger.has_setup else "the input is not from --input alone"
        return "no partition has two records of --input" if max(sizes.values()) < 2 else None

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        obstacle = cls.find_obstacle(baseline) if baseline.settings.service or not baseline.reads_input else None
        return obstacle or super().describe_untried(baseline)

    @property
    def arrival(self) -> Arrival:
        return self.plan._replace(nth=self.point.nth)

    @property
    def reaches_application(self) -> bool:
        return True

    def announce(self, run: RunContext, action: str) -> None:
        """Add the situation's decisive step to the timeline, marked as the fault."""
        run.state.record_intervention(f"{action}  <- {self.fault}", is_fault=True)

    def arm(self, run: RunContext, nursery: trio.Nursery) -> _Steps:
        steps = _Steps(run, hits=int(self.is_met_at_start))
        nursery.start_soon(self._take_steps, run, nursery, steps)
        return steps

    async def _take_steps(self, run: RunContext, nursery: trio.Nursery, steps: _Steps) -> None:
        with steps.scope:
            try:
                await self.play(run, nursery)
            except NotMetError as error:
                steps.failure = str(error)
            steps.hits = 1
            await write_parts(run, PART_COUNT)
            steps.remove()


def count_partition_records(baseline: Baseline) -> Counter[tuple[str, int]]:
    """Return the number of input records in each partition that has any, without those of lookup tables."""
    records = baseline.first.ledger.input_records
    return Counter((topic, entry.partition) for topic, entry in records if topic in baseline.work_topics)


def count_topic_records(baseline: Baseline) -> int:
    """Return the number of records in the largest input topic."""
    sizes = Counter(topic for topic, _ in count_partition_records(baseline).elements())
    return max(sizes.values(), default=0)


async def write_parts(run: RunContext, part_count: int) -> None:
    """Write the input until its first ``part_count`` parts are in the topics, and add a line to the timeline."""
    if run.feed.part_count < part_count:
        run.state.record_intervention("writes the rest of the input" if part_count == PART_COUNT else "writes input")
        await run.write_input(part_count)


async def process_parts(run: RunContext, part_count: int) -> None:
    """Write the input until its first ``part_count`` parts are in the topics, and wait until the service is done."""
    await write_parts(run, part_count)
    await run.state.staging.wait_for(Progress.DONE)


async def wait_until(condition: Callable[[], object], seconds: float) -> None:
    """Return once the condition is true, or at the latest after ``seconds``."""
    with trio.move_on_after(seconds):
        while not condition():  # noqa: ASYNC110 - no single event tells that
            await trio.sleep(POLL_S)
