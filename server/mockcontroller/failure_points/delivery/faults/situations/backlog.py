"""The situation in which an idle service gets many copies of its input at once, and its two control runs."""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Self

import trio

from kafkaproto.kraft.controller_rules.options import OptionError
from mockcontroller.failure_points.cases.broker_apis import READ_APIS
from mockcontroller.failure_points.cases.points import INPUT_API, BaselineRequest, Point
from mockcontroller.failure_points.delivery.faults.mock_triggers import hold_requests
from mockcontroller.failure_points.delivery.faults.situations.backlog_time import estimate_seconds
from mockcontroller.failure_points.delivery.faults.situations.situation import (
    Situation,
    count_topic_records,
    wait_until,
)
from mockcontroller.failure_points.delivery.model.arrival import Arrival
from mockcontroller.failure_points.delivery.model.sources import name_outputs
from mockcontroller.failure_points.delivery.run.receipts import Receipts
from mockcontroller.failure_points.delivery.run.run_context import list_application_requests
from mockcontroller.failure_points.delivery.run.staging import Progress
from mockcontroller.failure_points.delivery.subject.backlog_layout import BacklogLayout
from mockcontroller.failure_points.delivery.subject.input_copies import CopyError, check_inputs
from mockcontroller.failure_points.process.placeholders import WORK_DIR

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.faults.delivery_fault import FaultCoverage
    from mockcontroller.failure_points.delivery.model.copies import Copy, TracedOutput
    from mockcontroller.failure_points.delivery.model.fragments import FragmentPath
    from mockcontroller.failure_points.delivery.model.ledger import Input, Ledger
    from mockcontroller.failure_points.delivery.run.run_context import RunContext
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline

DEFAULT_RECORDS = 1500
"""The default size of a backlog. This exceeds the common limits of a poll (500 records) and of a queue (1,000)."""
MAX_RECORDS = 50_000
_MAX_DEFAULT_S = 180.0
_IDLE_S = 1.0
"""An extra wait after the service's quiet time, so that each consumer waits in a Fetch when the backlog arrives."""
_MAX_FETCH_WAIT_S = 11.0
"""How long a Fetch may delay the backlog. By the defaults of common clients, a Fetch waits for up to 10 s."""
_PORTION_SIZE = 20
_RECEIPT_INTERVAL_S = 0.2
_FORM = re.compile(r"backlog(?:\s+records=(?P<count>\S*))?")


class _Copies(Situation):
    """A situation in which the service processes its whole input, and then gets copies of that input with new ids.

    ``words["records"]`` is the number of copies in the backlog.
    """

    plan = Arrival(has_copies=True)

    @property
    def record_count(self) -> int:
        """The number of copies in the backlog."""
        return int(self.words["records"])

    async def play(self, run: RunContext, nursery: trio.Nursery) -> None:
        assert run.reference is not None
        inputs = _list_work(run.reference, run.work_topics)
        topics = {record.topic for record in inputs}
        counts = {topic: len(run.client.get_topic(run.workspace.expand(topic)).partitions) for topic in topics}
        id_paths = _list_id_paths(run.traced_outputs)
        copies = self._select(BacklogLayout(inputs, id_paths, self.record_count, counts, run.application.settings))
        receipts = Receipts(run.traced_outputs, [*run.reference.inputs, *(copy.record for copy in copies)])
        await run.state.staging.wait_for(Progress.DONE)
        with run.state.keep_waiting():
            await trio.sleep(_IDLE_S)
            await receipts.read_outputs(run)
        run.state.follow_copies(receipts)
        await self._write(run, copies, receipts)

    def _select(self, layout: BacklogLayout) -> Sequence[Copy]:
        return list(layout.choose_copies().values())

    async def _write(self, run: RunContext, copies: Sequence[Copy], receipts: Receipts) -> None:
        self.announce(run, f"writes {len(copies):,} copies of the input at once")
        await run.write_copies(copies)


class Backlog(_Copies):
    """Writes more records at once than one poll returns.

    This situation finds a queue that overflows, and a service that pauses at a limit and never resumes.
    """

    name = "backlog"
    usage = "'backlog [records=N]'"
    trigger = "a backlog"
    is_sampled = False
    order = 99

    @classmethod
    def recognizes(cls, fault: str) -> bool:
        return _FORM.fullmatch(fault) is not None

    @classmethod
    def list_forms(cls) -> list[str]:
        return [cls.name, f"{cls.name} records=N"]

    @classmethod
    def check_parameters(cls, fault: str) -> None:
        _read_count(fault)

    @classmethod
    def inject_at(cls, fault: str, request: BaselineRequest) -> Iterator[Self]:
        yield cls(fault, request.point, {"records": _read_count(fault)})

    def describe(self) -> str:
        return f"it gets {self.record_count:,} further records at once"

    async def _write(self, run: RunContext, copies: Sequence[Copy], receipts: Receipts) -> None:
        """Write the copies while no Fetch is at a broker, since such a Fetch would return only the first batch."""
        fetches = [request for request in list_application_requests(run.mock) if request.api in READ_APIS]
        completions = [request.completion for request in fetches if request.completion]
        with run.state.keep_waiting(), hold_requests(run, lambda request: request.api in READ_APIS, discards=False):
            await wait_until(lambda: all(each.duration is not None for each in completions), _MAX_FETCH_WAIT_S)
            await super()._write(run, copies, receipts)

    @classmethod
    def find_point(cls, baseline: Baseline) -> Point:
        return Point(INPUT_API, count_topic_records(baseline) + 1)

    @classmethod
    def find_obstacle(cls, baseline: Baseline) -> str | None:
        return _find_obstacle(baseline, DEFAULT_RECORDS)

    def find_own_obstacle(self, baseline: Baseline) -> str | None:
        return _find_obstacle(baseline, self.record_count)

    @classmethod
    def list_required_cases(cls, baseline: Baseline) -> Sequence[str]:
        return [] if _find_objection(baseline) else super().list_required_cases(baseline)

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        remedy = super().describe_untried(baseline)
        objection = _find_objection(baseline)
        return f"{objection}; {remedy} tries it" if objection and remedy == f"--faults {cls.name}" else remedy

    @classmethod
    def list_limits(cls, coverage: FaultCoverage) -> Iterator[str]:
        if coverage.faults:
            yield "in a backlog, anything but the arrival of each id"

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        names = name_outputs(baseline.list_untraced_outputs())
        if not names or not ledger.originals:
            return None
        return f"a backlog in {names}, which no id of --input certainly reaches"

    def explain_stall(self) -> str | None:
        return (
            "it stops at a limit of pending records or at a full queue, and never goes on; lower that count for each "
            "record that leaves, also for a dropped one, and resume the paused partitions; if the service needs longer "
            "for one poll, raise --timeout"
        )


class OneCopyEach(_Copies):
    """A control run in which the service gets just one copy of each input record.

    The case ``backlog`` counts only if the service processes these copies correctly.
    """

    name = "one-copy-each"
    plan = Arrival(has_copies=True, may_reject_copies=True)

    def _select(self, layout: BacklogLayout) -> Sequence[Copy]:
        # The longest ids differ most from any ids that the service may know.
        return layout.last_round


class InPortions(_Copies):
    """A control run in which the copies of a backlog arrive in small portions, and not all at once.

    This control is run if records are missing after a backlog, to show whether the size of the backlog was the cause.
    """

    name = "in-portions"

    def _select(self, layout: BacklogLayout) -> Sequence[Copy]:
        """Return the copies in an order that puts two copies of the same original into one portion.

        In a real backlog, one poll returns many copies of an original, and a service may rightly keep only the latest
        of them. The control must provoke that behaviour too.
        """
        size = _PORTION_SIZE // 2
        copies = layout.choose_copies()
        numbers = sorted(copies, key=lambda number: (number.round_index // 2, number.original_index // size))
        return [copies[number] for number in numbers]

    async def _write(self, run: RunContext, copies: Sequence[Copy], receipts: Receipts) -> None:
        allowed_count = receipts.missing_count
        for start in range(0, len(copies), _PORTION_SIZE):
            await run.write_copies(copies[start : start + _PORTION_SIZE])
            # Each portion that never reaches the output costs a long wait, and a single missing portion already decides
            # the control. So the runner stops waiting after the first.
            if allowed_count < _PORTION_SIZE or receipts.holds_output:
                await _wait_for_portion(run, receipts, allowed_count)
                allowed_count = max(allowed_count, receipts.missing_count)


async def _wait_for_portion(run: RunContext, receipts: Receipts, allowed_count: int) -> None:
    """Wait until at most ``allowed_count`` ids are missing from the output, or the service is done without them."""

    async def wait_until_done() -> None:
        await run.state.staging.wait_for(Progress.DONE)
        nursery.cancel_scope.cancel()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(wait_until_done)
        while receipts.missing_count > allowed_count:
            await trio.sleep(_RECEIPT_INTERVAL_S)
            await receipts.read_outputs(run)
        nursery.cancel_scope.cancel()


def _read_count(fault: str) -> int:
    """Return the size of the backlog in an entry of ``--faults``. Raises `OptionError`."""
    match = _FORM.fullmatch(fault)
    assert match is not None
    text = str(DEFAULT_RECORDS) if match["count"] is None else match["count"]
    if not re.fullmatch("[0-9]{1,9}", text) or not 1 <= int(text) <= MAX_RECORDS:
        raise OptionError(f"--faults {fault}: records: expected a number from 1 to {MAX_RECORDS}")
    return int(text)


def _list_work(ledger: Ledger, work_topics: Collection[str]) -> list[Input]:
    """Return the input records of a run that get copies. A lookup table gets none."""
    return [record for record in ledger.input_records if record.topic in work_topics]


def _list_id_paths(outputs: Mapping[str, TracedOutput]) -> list[FragmentPath]:
    return list(dict.fromkeys(output.link.input_path for output in outputs.values()))


def _find_obstacle(baseline: Baseline, count: int) -> str | None:
    if obstacle := Situation.find_obstacle(baseline):
        return obstacle
    if not baseline.traced_outputs:
        return "no id of --input certainly reaches an output"
    inputs = _list_work(baseline.first.ledger, baseline.work_topics)
    try:
        check_inputs(inputs, _list_id_paths(baseline.traced_outputs), count)
    except CopyError as error:
        return f"{error}; --faults 'backlog records=N' makes fewer" if error.is_about_count else str(error)
    return None


def _find_objection(baseline: Baseline) -> str | None:
    """Return a clause on why ``backlog`` is not a default case for this service, or ``None`` if nothing objects.

    The user can still request the case with ``--faults``.
    """
    if baseline.judges_any_line:
        return "only its printed lines are judged, so it may store invented records anywhere"
    if baseline.outputs.has_command and not (baseline.settings.dependency or baseline.outputs.is_in_work_dir):
        return (
            f"it stores invented records, and without --dependency or {WORK_DIR} in both commands nothing shows that "
            "the store is a throwaway one"
        )
    seconds = estimate_seconds(baseline, DEFAULT_RECORDS)
    return f"it would take about {math.ceil(seconds / 60)} minutes" if seconds > _MAX_DEFAULT_S else None
