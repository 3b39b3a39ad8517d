"""Recognizes the records that went to another topic after a failed write or a bad record.

A *dead letter* must contain the value of the record that was to be written, or that of its input. A mere error message
does not count, since nobody could restore the record from it.
"""

from __future__ import annotations

import enum
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.entries import count_texts
from everyfault.application.verdict.rulebook.value_search import ValueSearch

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry, Input
    from everyfault.application.verdict.accounting.acknowledgements import Account
    from everyfault.application.verdict.accounting.missing_records import MissingRecord
    from everyfault.application.verdict.comparison.compared_runs import Baseline, ComparedRun


class LetterKind(enum.IntEnum):
    """How reliably a dead letter preserves the record that it contains. The most reliable kind comes first."""

    FINAL = enum.auto()
    PENDING = enum.auto()
    """The application reads the topic of the letter, as for a retry, and has not committed the letter."""
    DOUBTFUL = enum.auto()
    """The match may be chance. Or the application has consumed the letter, and may have dropped a retry."""


class DeadLetter(NamedTuple):
    """A record in another topic that contains the value of an input, or of an output that could not be written."""

    topic: str
    entry: Entry
    kind: LetterKind


class DeadLetters:
    """Searches for dead letters among the records that ``topics`` have in this run, and lack in the baseline."""

    def __init__(self, account: Account, baseline: Baseline, topics: Collection[str]) -> None:
        build_search = partial(ValueSearch, has_default_input=baseline.settings.input is None)
        self._gains: dict[str, ValueSearch] = {}
        self._usual: dict[str, ValueSearch] = {}
        usual = baseline.first.ledger
        self._committed = account.ledger.committed
        self._read_topics = {*account.ledger.fetched, *usual.fetched, *usual.awaited_topics}
        self._found: dict[bytes, list[DeadLetter]] = {}
        has_failure = account.ledger.has_failed_write or bool(account.ledger.input_log.bad_keys)
        for topic in topics if has_failure else ():
            entries = account.list_entries(topic)
            usual_entries = baseline.first.list_entries(topic)
            usual_contents = {entry.content for entry in usual_entries}
            gained = [entry for entry in entries if entry.content not in usual_contents]
            if gained and len(entries) > len(usual_entries):
                self._gains[topic] = build_search(gained)
                self._usual[topic] = build_search(usual_entries)
        self.topics = tuple(self._gains)
        """The topics that have gained records over the baseline, in a run with a failed write or a bad record."""

    def find(self, value: bytes | None) -> list[DeadLetter]:
        """Return the dead letters that contain a value, the best ones first."""
        if not value:
            return []
        if value not in self._found:
            self._found[value] = sorted(self._search(value), key=lambda letter: letter.kind)
        return self._found[value]

    def _search(self, value: bytes) -> Iterator[DeadLetter]:
        for topic, gains in self._gains.items():
            # A topic that has the value in the baseline too is an audit log, in which nobody looks for failures.
            if not self._usual[topic].contains(value):
                for entry, is_certain in gains.find(value):
                    yield DeadLetter(topic, entry, self._find_kind(topic, entry) if is_certain else LetterKind.DOUBTFUL)

    def _find_kind(self, topic: str, entry: Entry) -> LetterKind:
        if entry.position in self._committed.get(topic, ()):
            return LetterKind.DOUBTFUL
        return LetterKind.PENDING if topic in self._read_topics else LetterKind.FINAL


class LetterClaims:
    """Assigns dead letters to the inputs and the missing records of a run.

    Within one output, each letter accounts for a given value only once, so two equal inputs need two letters.
    """

    def __init__(self, run: ComparedRun, dead_letters: DeadLetters) -> None:
        self._run = run
        self._dead_letters = dead_letters
        self._input_values = {record.entry.value for record in run.ledger.inputs}
        self._claim_counts: Counter[object] = Counter()
        self._by_input: dict[tuple[Input, str], DeadLetter | None] = {}
        self._by_record: dict[MissingRecord, DeadLetter | None] = {}
        self._values: dict[str, dict[object, list[bytes | None]]] = {}

    def find_for_input(self, record: Input, source: str) -> DeadLetter | None:
        """Return the dead letter from which an input's records in one output can be restored, or ``None``."""
        if (record, source) not in self._by_input:
            self._by_input[record, source] = self._claim(record.entry.value, source)
        return self._by_input[record, source]

    def find_for_record(self, record: MissingRecord) -> DeadLetter | None:
        """Return the dead letter that contains a missing record's known input, or else that record's own value."""
        if not self._dead_letters.topics:
            return None
        if record not in self._by_record:
            letter = None if record.origin is None else self.find_for_input(record.origin, record.source)
            self._by_record[record] = letter or self._find_own_value(record)
        return self._by_record[record]

    def _find_own_value(self, record: MissingRecord) -> DeadLetter | None:
        if record.source not in self._values:
            self._values[record.source] = self._collect_values(record.source)
        values = self._values[record.source]
        for value in dict.fromkeys([*values[record.text], *values[record.ids]]):
            if value in self._input_values:
                # The record's value equals that of an input, so the letter may belong to that input instead.
                letter = self._claim(value, record.source)
                letter = letter and letter._replace(kind=LetterKind.DOUBTFUL)
            else:
                # The letter of a batch restores each of its inputs.
                letter = self._claim(value, record.source, record.ids)
            if letter:
                return letter
        return None

    def _collect_values(self, source: str) -> dict[object, list[bytes | None]]:
        """Return the values that the missing records of an output may have had, by compared text and by id.

        The values come from the baseline and from what this run has sent. The latter are needed because a value may
        vary between runs outside its compared text, and because this run may group the inputs into other batches.
        """
        expected = self._run.baseline.first.list_entries(source)
        usual_texts = count_texts(expected)
        values: dict[object, list[bytes | None]] = defaultdict(list)
        for entry in [*expected, *self._run.account.list_sent(source)]:
            values[entry.text].append(entry.value)
            if entry.text not in usual_texts:
                for text in self._run.traces.indexes[source].find_ids(entry):
                    values[frozenset([text])].append(entry.value)
        return values

    def _claim(self, value: bytes | None, source: str, ids: frozenset[str] = frozenset()) -> DeadLetter | None:
        letters = [letter for letter in self._dead_letters.find(value) if letter.topic != source]
        position = self._claim_counts[source, value, ids]
        self._claim_counts[source, value, ids] += 1
        return letters[position] if position < len(letters) else None
