"""Gives each input of a run its fate. A missing record is lost unless a fate here accounts for it.

What is missing follows from the comparison with a run without faults, and never from a link. A link that may match by
chance can only excuse a record, and otherwise leaves it to the rule for outputs without a link.
"""

from __future__ import annotations

import enum
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import filterfalse
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.failure_points.delivery.model.parts import iter_parts
from mockcontroller.failure_points.delivery.verdict.accepted_calls import list_unaccepted_calls
from mockcontroller.failure_points.delivery.verdict.stops import has_tolerable_stop
from mockcontroller.failure_points.delivery.verdict.traces import Traces
from mockcontroller.failure_points.delivery.verdict.value_search import ValueSearch

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Entry, Input, Ledger
    from mockcontroller.failure_points.delivery.model.links import InputIndex
    from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
    from mockcontroller.failure_points.delivery.verdict.baseline import Baseline
    from mockcontroller.failure_points.delivery.verdict.dead_letters import DeadLetter, DeadLetters


class Fate(enum.Enum):
    """What became of an input. If its outputs differ in that, the last of these counts."""

    DELIVERED = "delivered"
    NO_OUTPUT = "no-output"
    """It has no output, and the run without faults does not show that it should."""
    DEAD_LETTER = "dead-letter"
    NOT_COMMITTED = "not-committed"
    NOT_ACCEPTED = "not-accepted"
    """It is a call that has failed, and has none of its outputs."""
    EXPIRED = "expired"
    NOT_TRACEABLE = "not-traceable"
    LOST = "lost"


class MissingRecord(NamedTuple):
    """A record that an output has only without faults."""

    source: str
    text: str
    origins: tuple[Input, ...] = ()
    """The inputs that it seems to result from."""
    fate: Fate = Fate.LOST
    is_certain: bool = False
    """Whether its own input or value has that fate, and not only one that may be its own."""


class Fates(NamedTuple):
    """The fates of a run's inputs, and of its missing records."""

    inputs: Mapping[Input, Fate]
    missing: Sequence[MissingRecord]

    def select_inputs(self, *fates: Fate) -> list[Input]:
        """Return the inputs with these fates."""
        return [record for record, fate in self.inputs.items() if fate in fates]

    def select_missing(self, fate: Fate) -> list[MissingRecord]:
        """Return the missing records with this fate."""
        return [record for record in self.missing if record.fate is fate]

    def count_inputs(self) -> dict[str, int]:
        """Return the number of inputs for each fate that occurs, by its name."""
        counts = Counter(self.inputs.values())
        return {fate.value: counts[fate] for fate in Fate if counts[fate]}


def assign_fates(
    account: Account, baseline: Baseline, missing_texts: Mapping[str, Counter[str]], dead_letters: DeadLetters
) -> Fates:
    """Return the fates in a run whose outputs lack ``missing_texts``."""
    ledger = account.ledger
    removed = _list_removed_inputs(ledger, baseline)
    unaccepted = list_unaccepted_calls(ledger, baseline)
    inputs = [*ledger.inputs, *removed, *unaccepted]
    work = [record for record in inputs if record.topic in baseline.work_topics]
    traces = Traces(baseline.links, baseline.call_links, work, account.outputs)
    unprocessed = dict.fromkeys(_list_waiting_inputs(ledger, baseline), Fate.NOT_COMMITTED)
    unprocessed.update((record, Fate.EXPIRED) for record in removed if _has_expired(record, ledger))
    expired_places = ledger.situation.expired_places
    unprocessed.update(
        (record, Fate.EXPIRED) for record in work if (record.topic, *record.entry.position) in expired_places
    )
    unprocessed.update((call, Fate.NOT_ACCEPTED) for call in unaccepted if not traces.has_output(call))

    fates = {record: Fate.DELIVERED if record in traces.routes else Fate.NOT_TRACEABLE for record in inputs}
    without_output = traces.list_without_output(baseline.routes)
    fates.update((record, unprocessed.get(record, Fate.NO_OUTPUT)) for record in without_output)
    fates.update(dict.fromkeys(_select_rejected_inputs(without_output, account), Fate.DEAD_LETTER))

    missing: list[MissingRecord] = []
    for source, texts in missing_texts.items():
        if texts:
            search = _RecordSearch(source, account, baseline, dead_letters, unprocessed)
            missing += search.account_for(texts, traces.indexes[source], work)
    distinct = {(record.origins[:1], record.fate, record.is_certain): record for record in missing}.values()
    for record in sorted(distinct, key=lambda record: list(Fate).index(record.fate)):
        is_known = record.is_certain or (len(record.origins) == 1 and record.fate is Fate.LOST)
        fates.update(dict.fromkeys(record.origins, record.fate if is_known else Fate.NOT_TRACEABLE))
    return Fates(fates, _sort_by_input(missing, list(fates)))


def _sort_by_input(missing: Sequence[MissingRecord], inputs: Sequence[Input]) -> list[MissingRecord]:
    """Return the records in the order of their inputs, which a report lists below them."""
    ranks = {record: rank for rank, record in enumerate(inputs)}
    traced = [record for record in missing if record.origins]
    traced.sort(key=lambda record: ranks[record.origins[0]])
    return traced + [record for record in missing if not record.origins]


def _list_removed_inputs(ledger: Ledger, baseline: Baseline) -> list[Input]:
    """Return the inputs of the run without faults that are before the start of this run's logs."""
    return [
        record
        for record in baseline.first.ledger.inputs
        if record.topic in ledger.logs
        and record.entry.offset < ledger.logs[record.topic].start_offsets.get(record.entry.partition, 0)
    ]


def _has_expired(removed: Input, ledger: Ledger) -> bool:
    """Whether the application had no chance to read it, and has not deleted it itself."""
    return not ledger.is_fetched(removed) and "DeleteRecords" not in ledger.apis


def _list_waiting_inputs(ledger: Ledger, baseline: Baseline) -> list[Input]:
    """Return the uncommitted inputs, if they may only wait for further input, or behind a bad record.

    More of them than an incomplete batch explains must be delivered by a further run.
    """
    uncommitted = baseline.list_uncommitted(ledger)
    if has_tolerable_stop(ledger, baseline):
        return uncommitted
    if ledger.situation.waits_for_batches:
        return list(filter(ledger.is_fetched, uncommitted))
    return uncommitted if len(uncommitted) <= baseline.max_waiting_count else []


def _select_rejected_inputs(without_output: Sequence[Input], account: Account) -> Iterator[Input]:
    """Yield those that a topic beside the output contains. One with more records than that is rather an audit log."""
    for topic in account.ledger.other_topics:
        entries = account.list_entries(topic)
        if len(entries) <= len(without_output):
            search = ValueSearch(entries)
            yield from (
                record for record in without_output if any(hit.is_certain for hit in search.find(record.entry.value))
            )


class _Whereabouts(NamedTuple):
    fate: Fate
    is_certain: bool


class _RecordSearch:
    """Looks for the missing records of one output. A dead letter restores a value only once."""

    def __init__(
        self,
        source: str,
        account: Account,
        baseline: Baseline,
        dead_letters: DeadLetters,
        unprocessed: Mapping[Input, Fate],
    ) -> None:
        self._source = source
        self._account = account
        self._baseline = baseline
        self._dead_letters = dead_letters
        self._unprocessed = unprocessed
        self._claimed_counts: Counter[bytes | None] = Counter()
        self._input_whereabouts: dict[Input, _Whereabouts | None] = {}
        self._input_values = {record.entry.value for record in account.ledger.inputs}
        self._expected = _group_by_text(baseline.first.list_entries(source))
        writes = [write for write in account.ledger.writes if write.topic == source]
        self._sent = _group_by_text([entry for write in writes for entry in write.entries])

    def account_for(self, texts: Counter[str], index: InputIndex, inputs: Sequence[Input]) -> list[MissingRecord]:
        """Return each missing record with its fate."""
        records = list(map(self._locate_record, self._list_missing(texts, index)))
        settled = [record for record in records if record.is_certain or record.fate is not Fate.LOST]
        unlinked = [record for record in records if not record.is_certain and record.fate is Fate.LOST]
        if not unlinked:
            return settled

        # Any input may be theirs, unless it has only other outputs, or accounts for another missing one.
        excluded = {record.origins[0] for record in settled if len(record.origins) == 1}
        if index.is_certain:
            stored_origins = set(index.find_origins(*self._account.list_entries(self._source)))
            entries = [entry for text in {record.text for record in unlinked} for entry in self._expected[text]]
            excluded.update(stored_origins.difference(index.find_origins(*entries)))
        usually_waiting = {record.identity for record in self._baseline.waiting_inputs}
        candidates = [record for record in inputs if record not in excluded and record.identity not in usually_waiting]
        fates = [whereabouts.fate for whereabouts in map(self._locate_input, candidates) if whereabouts]
        # Each output of a call has its id.
        fates = [fate for fate in fates if fate is not Fate.NOT_ACCEPTED]
        if len(unlinked) > self._baseline.estimate_outputs(self._source, len(fates)):
            return records
        fate = Fate.DEAD_LETTER if Fate.DEAD_LETTER in fates else fates[0]
        return [*settled, *(record._replace(fate=fate) for record in unlinked)]

    def _list_missing(self, texts: Counter[str], index: InputIndex) -> Iterator[MissingRecord]:
        """Yield the records as lost. Of several with the same text, their origins tell which are missing."""
        entries = self._account.list_entries(self._source)
        stored = _group_by_text(entries)
        stored_marks = set[str]().union(*map(index.find_marks, entries))
        list_inputs = cache(index.list_inputs)
        for text, count in texts.items():
            absent = Counter(map(index.find_marks, self._expected[text] or self._sent[text]))
            absent -= Counter(map(index.find_marks, stored[text]))
            absent_marks = absent.elements()
            for _ in range(count):
                marks = next(absent_marks, frozenset())
                origins = list_inputs(marks)
                is_certain = index.is_certain and (len(origins) == 1 or _is_batch(origins, marks, stored_marks))
                yield MissingRecord(self._source, text, origins, is_certain=is_certain)

    def _locate_record(self, record: MissingRecord) -> MissingRecord:
        """Return it with another fate, if all its inputs or its own value are somewhere else."""
        origins = record.origins if record.is_certain or len(record.origins) == 1 else ()
        found = list(filter(None, map(self._locate_input, origins)))
        if origins and len(found) == len(origins):
            fate, is_certain = min(found, key=lambda each: each.is_certain)
            # After a match by chance, that dead letter has another input than this record's.
            may_be_another = fate is Fate.DEAD_LETTER and not record.is_certain
            return record._replace(fate=fate, is_certain=is_certain and not may_be_another)
        if whereabouts := self._locate_output(record.text):
            return record._replace(fate=whereabouts.fate, is_certain=whereabouts.is_certain)
        return record._replace(origins=tuple(filterfalse(self._locate_input, origins))) if found else record

    def _locate_input(self, record: Input) -> _Whereabouts | None:
        if record not in self._input_whereabouts:
            whereabouts = None
            if letter := self._claim(record.entry.value):
                whereabouts = _Whereabouts(Fate.DEAD_LETTER, letter.is_certain)
            elif record in self._unprocessed:
                whereabouts = _Whereabouts(self._unprocessed[record], is_certain=True)
            self._input_whereabouts[record] = whereabouts
        return self._input_whereabouts[record]

    def _locate_output(self, text: str) -> _Whereabouts | None:
        # A value may vary outside its compared part, so this run's own writes are searched for too.
        for value in dict.fromkeys(entry.value for entry in [*self._expected[text], *self._sent[text]]):
            if letter := self._claim(value):
                # The dead letter may be that of another input, which equals this output.
                return _Whereabouts(Fate.DEAD_LETTER, letter.is_certain and value not in self._input_values)
        return None

    def _claim(self, value: bytes | None) -> DeadLetter | None:
        letters = [letter for letter in self._dead_letters.find(value) if letter.topic != self._source]
        position = self._claimed_counts[value]
        self._claimed_counts[value] += 1
        return letters[position] if position < len(letters) else None


def _is_batch(origins: Sequence[Input], marks: frozenset[str], stored_marks: set[str]) -> bool:
    """Whether each of these inputs depends on the one record with their marks, unlike in a join or a running list."""
    if len(origins) != len(marks) or not marks.isdisjoint(stored_marks):
        return False
    # One input may name the others, as a refund does its payment.
    has_single_cause = any(marks <= {text for _, text in iter_parts(record.entry)} for record in origins)
    return not has_single_cause and len({record.topic for record in origins}) == 1


def _group_by_text(entries: Sequence[Entry]) -> defaultdict[str, list[Entry]]:
    groups = defaultdict(list)
    for entry in entries:
        groups[entry.text].append(entry)
    return groups
