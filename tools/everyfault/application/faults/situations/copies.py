"""The base class of the situations in which a service gets copies of its input, and their two control runs."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, ClassVar, Self

import trio

from everyfault.application.faults.situations.backlog_time import estimate_seconds
from everyfault.application.faults.situations.copy_writer import CopyWriter
from everyfault.application.faults.situations.situation import Situation, count_topic_records
from everyfault.application.model.arrival import Arrival
from everyfault.application.model.sources import name_outputs
from everyfault.application.run.receipts import Receipts
from everyfault.application.run.staging import Progress
from everyfault.application.subject.backlog_layout import BacklogLayout
from everyfault.application.subject.input_copies import CopyError, check_inputs
from everyfault.cases.points import INPUT_API, BaselineRequest, Point

if TYPE_CHECKING:
    from everyfault.application.faults.delivery_fault import FaultCoverage
    from everyfault.application.model.copies import Copy, TracedOutput
    from everyfault.application.model.entries import Input
    from everyfault.application.model.fragments import FragmentPath
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.verdict.comparison.compared_runs import Baseline

DEFAULT_RECORDS = 1500
"""The default number of copies. This exceeds the common limits of a poll (500 records) and of a queue (1,000)."""
_MAX_DEFAULT_S = 180.0
_IDLE_S = 1.0
"""An extra wait after the service's quiet time, so that each consumer waits in a Fetch when the copies arrive."""
_PORTION_SIZE = 20


class Copies(Situation):
    """A situation in which the service processes its whole input, and then gets copies of that input with new ids.

    ``words["records"]`` is the greatest number of copies. A subclass must define `_choose` and `_deliver`.

    A service may pass the copies on to systems that the runner cannot see. So the user must allow such a case, with
    ``--invent-records`` or by its name.
    """

    plan = Arrival(has_copies=True, must_catch_up=True)
    is_sampled = False

    usual_count: ClassVar[int] = DEFAULT_RECORDS
    """The number of copies that a slow service gets by default, from which the time of the case is estimated."""

    @property
    def record_count(self) -> int:
        """The greatest number of copies that the service gets."""
        return int(self.words["records"])

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        assert run.reference is not None
        portions = self._choose(run)
        records = [copy.record for portion in portions for copy in portion]
        receipts = Receipts(run.traced_outputs, [*run.reference.inputs, *records], run.state.earlier_offsets)
        await run.state.staging.wait_for(Progress.DONE)
        with run.state.keep_waiting():
            await trio.sleep(_IDLE_S)
            await receipts.read_outputs(run)
        run.state.follow_copies(receipts)
        await self._deliver(CopyWriter(run, receipts), portions, nursery)

    def _choose(self, run: RunContext) -> Sequence[Sequence[Copy]]:
        """Return the copies that the service may get, in portions whose meaning `_deliver` defines."""
        raise NotImplementedError

    async def _deliver(self, writer: CopyWriter, portions: Sequence[Sequence[Copy]], nursery: trio.Nursery) -> None:
        """Carry out the steps of the situation, once the service has processed its usual input."""
        raise NotImplementedError

    def _build_layout(self, run: RunContext, *, has_spares: bool = True) -> BacklogLayout:
        assert run.reference is not None
        inputs = _list_work(run.reference, run.work_topics)
        topics = {record.topic for record in inputs}
        counts = {topic: len(run.client.get_topic(run.workspace.expand(topic)).partitions) for topic in topics}
        id_paths = _list_id_paths(run.traced_outputs)
        settings = run.application.settings
        return BacklogLayout(inputs, id_paths, self.record_count, counts, settings, has_spares=has_spares)

    @classmethod
    def inject_at(cls, fault: str, request: BaselineRequest) -> Iterator[Self]:
        yield cls(fault, request.point, {"records": DEFAULT_RECORDS})

    @classmethod
    def find_point(cls, baseline: Baseline) -> Point:
        return Point(INPUT_API, count_topic_records(baseline) + 1)

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        return super().find_obstacle(baseline) or cls._find_copy_obstacle(baseline, DEFAULT_RECORDS)

    @classmethod
    def _find_copy_obstacle(cls, baseline: Baseline, count: int) -> str | None:
        if not baseline.traced_outputs:
            return "no id of --input certainly reaches an output"
        inputs = _list_work(baseline.first.ledger, baseline.work_topics)
        try:
            check_inputs(inputs, _list_id_paths(baseline.traced_outputs), count)
        except CopyError as error:
            return cls._describe_copy_error(error)
        return None

    @classmethod
    def _describe_copy_error(cls, error: CopyError) -> str:
        return str(error)

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        is_default = baseline.settings.invent_records and not cls._describe_long_time(baseline)
        return super().list_required_cases(baseline) if is_default else []

    @classmethod
    def is_withheld(cls, baseline: Baseline) -> bool:
        settings = baseline.settings
        return settings.service and not settings.invent_records and cls.find_obstacle(baseline) is None

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        remedy = super().describe_untried(baseline)
        long_time = cls._describe_long_time(baseline)
        return f"{long_time}; {remedy} tries it" if long_time and remedy == f"--faults {cls.name}" else remedy

    @classmethod
    def _describe_long_time(cls, baseline: Baseline) -> str | None:
        """Return a clause on the time of the case if it is too slow for a default case, or else ``None``."""
        seconds = estimate_seconds(baseline, cls.usual_count)
        return f"it would take about {math.ceil(seconds / 60)} minutes" if seconds > _MAX_DEFAULT_S else None

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterator[str]:
        if coverage.faults:
            yield f"in {cls.trigger}, anything but the arrival of each id"

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        names = name_outputs(baseline.list_untraced_outputs())
        if not names or not ledger.originals:
            return None
        return f"{self.trigger} in {names}, which no id of --input certainly reaches"


class OneCopyEach(Copies):
    """A control run in which the service gets just one copy of each input record.

    A case with copies counts only if the service processes these copies correctly.
    """

    name = "one-copy-each"
    plan = Arrival(has_copies=True, may_reject_copies=True)

    def _choose(self, run: RunContext) -> Sequence[Sequence[Copy]]:
        # The longest ids differ most from any ids that the service may know.
        return [self._build_layout(run).last_round]

    async def _deliver(self, writer: CopyWriter, portions: Sequence[Sequence[Copy]], nursery: trio.Nursery) -> None:
        (copies,) = portions
        self.announce(writer.run, f"writes {len(copies):,} copies of the input at once")
        await writer.write(copies)


class InPortions(Copies):
    """A control run in which the copies of a case arrive in small portions, and nothing disturbs the service.

    This control is run if a case with copies goes wrong, to show whether the case's fault was the cause.
    ``words["copies"]`` has the copies that the case has written.
    """

    name = "in-portions"
    plan = Arrival(has_copies=True)

    def _choose(self, run: RunContext) -> Sequence[Sequence[Copy]]:
        return divide_into_portions(self.words["copies"])

    async def _deliver(self, writer: CopyWriter, portions: Sequence[Sequence[Copy]], nursery: trio.Nursery) -> None:
        for portion in portions:
            await writer.write(portion)
            # Each portion that never reaches the output costs a long wait, and a single missing portion already decides
            # the control. So the runner stops waiting after the first.
            if writer.excused_count < _PORTION_SIZE or writer.holds_output:
                await writer.wait_until_stored()


def divide_into_portions(copies: Sequence[Copy]) -> list[Sequence[Copy]]:
    """Return the copies in small portions, each with two copies of the same originals.

    In a real backlog, one poll returns many copies of an original, and a service may rightly keep only the latest of
    them. The control must provoke that behaviour too.
    """
    originals = sorted({copy.original for copy in copies}, key=lambda each: (each.entry.offset, each.place))
    blocks = {original: index // (_PORTION_SIZE // 2) for index, original in enumerate(originals)}
    counts: Counter[Input] = Counter()
    ranks = {}
    for copy in copies:
        ranks[copy] = (counts[copy.original] // 2, blocks[copy.original])
        counts[copy.original] += 1
    ordered = sorted(copies, key=ranks.__getitem__)
    return [ordered[start : start + _PORTION_SIZE] for start in range(0, len(ordered), _PORTION_SIZE)]


def _list_work(ledger: Ledger, work_topics: Collection[str]) -> list[Input]:
    """Return the input records of a run that get copies. A lookup table gets none."""
    return [record for record in ledger.input_records if record.topic in work_topics]


def _list_id_paths(outputs: Mapping[str, TracedOutput]) -> list[FragmentPath]:
    return list(dict.fromkeys(output.link.input_path for output in outputs.values()))
