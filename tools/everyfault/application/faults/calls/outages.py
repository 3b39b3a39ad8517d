"""The faults that take a dependency down for some time."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import trio

from everyfault.application.faults.calls.call_fault import MAX_CALLS_OF_RECORD
from everyfault.application.faults.calls.interruptions import Interruption
from everyfault.application.faults.calls.stored_output import CommitWatch
from everyfault.application.model.omissions import Omission
from everyfault.application.run.run_context import Hold, RunContext
from everyfault.application.verdict.rulebook.value_search import ValueSearch
from everyfault.cases.points import BaselineRequest, Point

if TYPE_CHECKING:
    from everyfault.application.faults.delivery_fault import FaultCoverage
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.run.application_process import ApplicationProcess
    from everyfault.application.verdict.comparison.compared_runs import Baseline

_POLL_S = 0.1
_LONGER_FACTOR = 5
"""The report suggests an outage that is this many times as long."""


class _Outage(Interruption):
    async def _interrupt(self, run: RunContext, process: ApplicationProcess, seconds: float) -> None:
        self.announce(run, "resets and refuses the connections to")
        await self._require_work(run, process)
        run.endpoints[self.point.api].port.refuse()
        await self._wait_for_end(run, process, seconds)
        run.state.record_intervention("ends the outage")

    async def _wait_for_end(self, run: RunContext, process: ApplicationProcess, seconds: float) -> None:
        raise NotImplementedError


class Outage(_Outage):
    """Resets and refuses the connections to a dependency, until the delay has passed or the application exits.

    This fault finds an application that ignores an error from its dependency.
    """

    name = delayed_form = "outage"
    effect = "the dependency goes down at {request}"
    usage = "'outage [delay=SECONDS]'"
    default_delay_s = 5.0
    """The default length of the outage, which is longer than a few retries with a common backoff."""
    trigger = "a failing database or API, which makes the handler throw"

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        return super().describe_untried(baseline) if baseline.call_profiles else "--dependency or --output-http"

    async def _wait_for_end(self, run: RunContext, process: ApplicationProcess, seconds: float) -> None:
        with trio.move_on_after(seconds):
            await process.ended.wait()

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[Omission]:
        if coverage.faults:
            yield Omission("an outage at the calls of other records, or at one that looks like a pool's health check")
        for api, profile in coverage.baseline.call_profiles.items():
            if len(profile.later_record) > MAX_CALLS_OF_RECORD:
                text = f"some of a record's {len(profile.later_record)} calls"
                yield Omission.build_shown(f"{text} (--faults {cls.name}@{api}#N)")


class LongOutage(_Outage):
    """An outage of a dependency that lasts until the application gives up on a record, or at most for the delay.

    The application has given up when it exits, commits past an unstored record, or writes to a dead-letter topic. This
    fault finds code that drops the record after the last retry.
    """

    name = delayed_form = "long-outage"
    effect = "the dependency stays down from {request} on"
    usage = "'long-outage [delay=SECONDS]'"
    default_delay_s = 60.0
    trigger = "an outage that outlasts the retries"
    is_sampled = False
    runs_last = True

    @classmethod
    def list_own_points(cls, baseline: Baseline) -> Iterator[BaselineRequest]:
        for api, profile in baseline.call_profiles.items():
            if profile.work_count:
                # The last dependency call for a record usually stores the record. But the last call of the whole run
                # may come after all output is stored.
                calls = profile.later_record
                nth = calls[-1] if calls[-1] < profile.work_count else calls[0]
                yield BaselineRequest(Point(api, nth), refusal=None)

    @classmethod
    def describe_untried(cls, baseline: Baseline) -> str | None:
        return super().describe_untried(baseline) if baseline.call_profiles else None

    async def _wait_for_end(self, run: RunContext, process: ApplicationProcess, seconds: float) -> None:
        # A commit from before the outage is not a reaction to the outage, so it is ignored.
        commits = CommitWatch(run, process, known_count=run.traffic.measure_commits().committed_count)
        letters = _LetterWatch(run)
        with trio.move_on_after(seconds) as limit:
            while not process.ended.is_set():
                has_early_commit = run.hold is Hold.UNTIL_COMMIT and await commits.has_early_commit()
                if letters.has_new_letter():
                    break
                if has_early_commit:
                    run.state.record_shortened_hold()
                    break
                await trio.sleep(_POLL_S)
        if limit.cancelled_caught:
            run.state.record_backoff()

    def describe_unseen(self, ledger: Ledger, baseline: Baseline) -> str | None:
        # An application that has stalled was no longer retrying, and a warning says so.
        if not ledger.faults.may_back_off or ledger.has_stalled:
            return None
        seconds = self.words["delay"]
        option = f"--faults '{self.name} delay={_LONGER_FACTOR * seconds:g}@{self.point.api}'"
        return f"the behaviour after the last retry, which an outage of {seconds:g} s did not show ({option})"


class _LetterWatch:
    """Detects dead letters: records that carry an input's value to a topic which lacks that value in the baseline."""

    def __init__(self, run: RunContext) -> None:
        assert run.reference is not None
        self._run = run
        self._reference = run.reference
        self._known_count = len(run.traffic.sent)
        self._unusual_values: dict[str, list[bytes | None]] = {}

    def has_new_letter(self) -> bool:
        """Return whether the application has sent a dead letter since the previous check."""
        workspace = self._run.workspace
        batches = self._run.traffic.sent[self._known_count :]
        self._known_count += len(batches)
        for batch in batches:
            entries = [workspace.reader.read_record(record, batch.partition) for record in batch.list_records()]
            if any(map(ValueSearch(entries).contains, self._list_unusual_values(workspace.restore(batch.topic)))):
                return True
        return False

    def _list_unusual_values(self, topic: str) -> list[bytes | None]:
        if topic not in self._unusual_values:
            writes = [write for write in self._reference.writes if write.topic == topic]
            usual = ValueSearch([entry for write in writes for entry in write.entries])
            values = [record.entry.value for record in self._reference.inputs]
            self._unusual_values[topic] = [value for value in values if not usual.contains(value)]
        return self._unusual_values[topic]
