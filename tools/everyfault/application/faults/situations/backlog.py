"""The situation in which an idle service gets copies of its input in bursts, most of them in one large burst."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Self

from everyfault.application.faults.mock_triggers import hold_requests
from everyfault.application.faults.situations.copies import DEFAULT_RECORDS, Copies
from everyfault.application.faults.situations.situation import Situation, wait_until
from everyfault.application.run.run_context import list_application_requests
from everyfault.cases.broker_apis import READ_APIS
from kafkaproto.common.command_options import OptionError

if TYPE_CHECKING:
    import trio

    from everyfault.application.faults.situations.copy_writer import CopyWriter
    from everyfault.application.model.copies import Copy
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.subject.input_copies import CopyError
    from everyfault.application.verdict.comparison.compared_runs import Baseline
    from everyfault.cases.points import BaselineRequest

MAX_RECORDS = 50_000
_MAX_FETCH_WAIT_S = 11.0
"""How long a Fetch may delay the large burst. By the defaults of common clients, a Fetch waits for up to 10 s."""
_FORM = re.compile(r"backlog(?:\s+records=(?P<count>\S*))?")


class Backlog(Copies):
    """Writes more records at once than one poll returns, and then several small bursts.

    This situation finds a queue that overflows, and a service that pauses at a limit and never resumes. The small
    bursts come last, so that they also show whether the service still reads after the large one.
    """

    name = "backlog"
    usage = "'backlog [records=N]'"
    trigger = "a backlog"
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
        return f"it gets {self.record_count:,} further records, most of them at once"

    def _choose(self, run: RunContext) -> Sequence[Sequence[Copy]]:
        return self._build_layout(run).choose_bursts()

    async def _deliver(self, writer: CopyWriter, portions: Sequence[Sequence[Copy]], nursery: trio.Nursery) -> None:
        large_burst, *small_bursts = portions
        await self._write_large_burst(writer, large_burst)
        for burst in small_bursts:
            # A service that is done without some copies, such as those of an incomplete batch, costs a long wait each
            # time. So the runner stops waiting after the first.
            if not writer.excused_count:
                await writer.wait_until_stored()
            writer.run.state.record_intervention(f"writes a burst of {len(burst):,} further copies")
            await writer.write(burst)

    async def _write_large_burst(self, writer: CopyWriter, copies: Sequence[Copy]) -> None:
        """Write the copies while no Fetch is at a broker, since such a Fetch would return only the first batch."""
        run = writer.run
        fetches = [request for request in list_application_requests(run.mock) if request.api in READ_APIS]
        completions = [request.completion for request in fetches if request.completion]
        with run.state.keep_waiting(), hold_requests(run, lambda request: request.api in READ_APIS, discards=False):
            await wait_until(lambda: all(each.duration is not None for each in completions), _MAX_FETCH_WAIT_S)
            self.announce(run, f"writes {len(copies):,} copies of the input at once")
            await writer.write(copies)

    def find_own_obstacle(self, baseline: Baseline) -> str | None:
        return Situation.find_obstacle(baseline) or self._find_copy_obstacle(baseline, self.record_count)

    @classmethod
    def _describe_copy_error(cls, error: CopyError) -> str:
        return f"{error}; --faults 'backlog records=N' makes fewer" if error.is_about_count else str(error)

    def explain_stall(self) -> str | None:
        return (
            "it stops at a limit of pending records or at a full queue, and never goes on; lower that count for each "
            "record that leaves, also for a dropped one, and resume the paused partitions; if the service needs longer "
            "for one poll, raise --timeout"
        )


def _read_count(fault: str) -> int:
    """Return the size of the backlog in an entry of ``--faults``. Raises `OptionError`."""
    match = _FORM.fullmatch(fault)
    assert match is not None
    text = str(DEFAULT_RECORDS) if match["count"] is None else match["count"]
    if not re.fullmatch("[0-9]{1,9}", text) or not 1 <= int(text) <= MAX_RECORDS:
        raise OptionError(f"--faults {fault}: records: expected a number from 1 to {MAX_RECORDS}")
    return int(text)
