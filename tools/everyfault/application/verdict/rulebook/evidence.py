"""The facts about one run on which the rules for missing records rely."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from everyfault.application.verdict.accounting.differences import Comparison
from everyfault.application.verdict.accounting.missing_records import MissingRecord, count_missing
from everyfault.application.verdict.rulebook.dead_letters import DeadLetters, LetterClaims
from everyfault.application.verdict.rulebook.passes import Passes
from everyfault.application.verdict.rulebook.skips import Skips
from everyfault.application.verdict.rulebook.stops import find_stop_risk

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.comparison.compared_runs import ComparedRun
    from everyfault.cases.points import Case


class Evidence:
    """The facts about one run that the rules use to explain missing records.

    ``comparisons`` has the comparison with the baseline for each judged output.
    """

    def __init__(
        self,
        run: ComparedRun,
        comparisons: Mapping[str, Comparison],
        case: Case = (),
        *,
        has_wrong_control: bool = False,
    ) -> None:
        self.run = run
        self.ledger: Ledger = run.ledger
        self.baseline = run.baseline
        self.comparisons = comparisons
        self.case = case
        self.has_wrong_control = has_wrong_control
        """Whether the *control* has differed from the baseline too.

        The control is a run that gets the input in the same parts as this run, without any fault.
        """
        self.stop_risk = find_stop_risk(run.ledger, run.baseline)
        self.skips: Skips = Skips(run)
        self.passes: Passes = Passes(run)
        # A topic that gets dead letters without faults too may be among the judged outputs.
        grown_outputs = [
            source
            for source, comparison in comparisons.items()
            if comparison.unexpected or (run.baseline.ignores_texts(source) and run.find_new_ids(source))
        ]
        topics = [*run.ledger.other_topics, *(topic for topic in grown_outputs if topic in run.ledger.outputs.topics)]
        self.dead_letters = DeadLetters(run.account, run.baseline, topics if comparisons else ())
        self.claims = LetterClaims(run, self.dead_letters)

    @cached_property
    def failed_calls(self) -> set[Input]:
        """The incoming calls that the service did not accept, and that have no record in any output."""
        return {call for call in self.run.unaccepted_calls if not self.run.traces.has_output(call)}

    @cached_property
    def expired_inputs(self) -> set[Input]:
        """The inputs that retention has removed before the application could finish them."""
        ledger = self.ledger
        expired = {record for record in self.run.work if record.place in ledger.input_log.expired}
        if "DeleteRecords" not in ledger.apis:
            expired.update(record for record in self.run.removed_inputs if not ledger.is_fetched(record))
        return expired

    @cached_property
    def waiting_inputs(self) -> set[Input]:
        """The uncommitted inputs that may rightly be left to a later process.

        Inputs may wait because the service has stopped at a bad record or an expired offset, or because they do not
        fill a batch. If more inputs are uncommitted than an incomplete batch explains, the set is empty, and a rerun
        must deliver them.
        """
        uncommitted = self.baseline.list_uncommitted(self.ledger)
        if self.stop_risk is not None:
            return set(uncommitted)
        if self.ledger.waits_for_batches:
            return set(filter(self.ledger.is_fetched, uncommitted))
        return set(uncommitted) if len(uncommitted) <= self.baseline.max_waiting_count else set()

    @cached_property
    def incomplete_inputs(self) -> set[Input]:
        """The inputs that certainly lack a record in a judged output, or that the application has not finished."""
        missing = [record for comparison in self.comparisons.values() for record in comparison.missing]
        lacking = {origin for record in missing if record.ids for origin in record.origins}
        skipped = {record for record in self.run.work if record.place in self.ledger.input_log.skipped}
        return lacking | skipped | self.failed_calls | self.expired_inputs | self.waiting_inputs

    @cached_property
    def is_unfinished(self) -> bool:
        """Whether the last process has failed, hung or stopped, so that a later one might still deliver records."""
        earlier = self.ledger.before_rerun
        # An application that had finished may well fail or wait when it runs again with nothing to do.
        had_finished = earlier is not None and earlier.result.exit == 0 and not earlier.has_unread_records
        return self.stop_risk is not None or (self.ledger.result.exit != 0 and not had_finished)

    def list_likely_owners(self, records: Sequence[MissingRecord]) -> list[Input]:
        """Return the inputs that can explain all these missing records of one output, or an empty list if too few can.

        We do not know for certain which inputs these records came from. So they may belong to any input that has a dead
        letter, has expired, or rightly stays uncommitted. Each such input explains at most as many records as an
        average input has in that output.
        """
        source = records[0].source
        usually_waiting = {record.identity for record in self.baseline.waiting_inputs}
        owners = [
            record
            for record in self._list_possible_owners(records)
            if record.identity not in usually_waiting and self._is_elsewhere(record, source)
        ]
        return owners if count_missing(records).total() <= self.baseline.estimate_outputs(source, len(owners)) else []

    def _list_possible_owners(self, records: Sequence[MissingRecord]) -> list[Input]:
        """Return the inputs that these missing records of one output may have come from.

        These are the inputs whose ids the records have. If any of the records has no id, the result also includes each
        input whose id appears in that output neither in the baseline nor in this run.
        """
        source = records[0].source
        index = self.run.traces.indexes[source]
        named = {origin for record in records if record.ids for origin in record.origins}
        if all(record.ids for record in records):
            return [record for record in self.run.work if record in named]
        entries = [*self.baseline.first.list_entries(source), *self.run.account.list_entries(source)]
        excluded = set(index.find_origins(*entries)) - named
        return [record for record in self.run.work if record not in excluded]

    def _is_elsewhere(self, record: Input, source: str) -> bool:
        # A failed incoming call explains no record here, since each output of a call has the id of that call.
        is_unprocessed = record in self.expired_inputs or record in self.waiting_inputs
        return is_unprocessed or self.claims.find_for_input(record, source) is not None
