"""Compares the records of an output by the ids of their inputs, so that their grouping into batches does not matter.

A *mention* is one occurrence of an id in an output record, and its *context* is the text around the id. Each mention in
the baseline is a *need*, which the judged run must *meet* with a mention of its own. A need is *open* until it is met.
An input can have several distinct needs, such as a debit and a credit. A repeated debit must not make up for a lost
credit, so a mention that the baseline has too meets only the identical need.

Grouping the inputs differently can change the text around an id, so a mention with a new context may meet any open need
of its id. If only the text around the elements of a batch is new, the mention meets only a need with the same element.
All repetitions of a mention stand for the same need, again so that a repetition cannot hide a loss. If the baseline has
a record with exactly the same ids, no regrouping explains the new text, and the record is unexpected. The exception is
a new text around the usual elements, unless both runs without faults have this batch, which shows a stable text.

The id may be outside the compared text, as in a header. A record without an id then counts as the baseline's record
with the same text, since the user has chosen to compare nothing else.
"""

from __future__ import annotations

import enum
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cache
from itertools import filterfalse
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.model.fragments import iter_fragments
from everyfault.application.model.input_index import InputIndex, Mention
from everyfault.application.model.output import mask_numbers, quote_text
from everyfault.application.verdict.accounting.differences import Change, Comparison
from everyfault.application.verdict.accounting.missing_records import MissingRecord

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry


class IdTerms(NamedTuple):
    """The settings for comparing an output with the baseline by the ids of the inputs."""

    ignores_texts: bool = False
    """Whether only the number of occurrences of each id is compared, and not the text around the id."""
    original_ids: Mapping[str, str] | None = None
    """A mapping from the id of each generated copy to the id of the input that was copied."""
    optional_ids: Collection[str] = ()
    """The ids that are allowed in the output although the baseline's output lacks them."""
    allows_any_words: bool = False
    """Whether a regrouped record counts as delivered even if it has words that the baseline lacks.

    Otherwise such a record is suspected to be an error message.
    """
    second: Sequence[Entry] | None = None
    """The records of the second run without faults, if they may be grouped differently than the expected ones."""


class _Use(enum.Enum):
    """The effect of an occurrence of an id whose surrounding text the baseline lacks.

    The occurrence either meets a need (an occurrence that the baseline has), repeats a need that is already met, or
    matches no need and is surplus.
    """

    MEETS_NEED = enum.auto()
    REPEATS = enum.auto()
    SURPLUS = enum.auto()


def compare_ids(
    source: str, actual: Sequence[Entry], expected: Sequence[Entry], index: InputIndex, terms: IdTerms
) -> Comparison:
    """Compare the records of an output that contain an input's id. `select_without_id` returns the other records."""
    ignored = set(select_without_id(actual, expected, index))
    entries = [entry for entry in actual if entry not in ignored]
    if terms.ignores_texts:
        # A tombstone deletes its key, so it is no other form of a record with a value.
        has_tombstones = not all(entry.value for entry in expected)
        entries = [entry for entry in entries if index.list_mentions(entry) and (entry.value or has_tombstones)]
    return _IdComparison(source, index, expected, terms).compare(entries)


def select_without_id(entries: Sequence[Entry], expected: Sequence[Entry], index: InputIndex) -> list[Entry]:
    """Return the records that contain no id, and so must be compared by their texts.

    A record is left out if its text occurs in ``expected`` only in records with an id. `compare_ids` counts such a
    record as one of those.
    """
    texts = {entry.text for entry in expected if index.list_mentions(entry)}
    texts.difference_update(entry.text for entry in expected if not index.list_mentions(entry))
    return [entry for entry in entries if not index.list_mentions(entry) and entry.text not in texts]


def collect_elements(entries: Sequence[Entry], index: InputIndex) -> dict[str, set[str]]:
    """Return, for each id that is in a batch of these records, the elements of the batches that have this id."""
    elements = defaultdict(set)
    for entry in entries:
        for mention in index.list_mentions(entry):
            if mention.element != mention.text:
                elements[mention.id].add(mention.element)
    return elements


def _copy_need(need: Mention, copy_id: str) -> Mention:
    return need._replace(id=copy_id, element=need.element.replace(need.id, copy_id))


class _IdComparison:
    """Matches the ids in one output against the *needs*: the occurrences of ids that the output has in the baseline.

    The comparison changes the object's state, so `compare` can be invoked only once.
    """

    def __init__(self, source: str, index: InputIndex, expected: Sequence[Entry], terms: IdTerms) -> None:
        self._source = source
        self._index = index
        self._terms = terms
        self._mask = cache(mask_numbers)
        self._original_ids = terms.original_ids or {}
        self._usual_mentions: dict[tuple[tuple[str, ...], str], list[Mention]] = {}
        self._needs_by_text: dict[str, list[list[Mention]]] = defaultdict(list)
        self._usual_by_ids: dict[tuple[str, ...], Entry] = {}
        self._usual_by_need: dict[Mention, Entry] = {}
        self._needs_by_id: dict[str, list[Mention]] = defaultdict(list)
        self._records: list[tuple[str, list[Mention]]] = []
        """The text and the needs of each expected record."""
        self._open: Counter[Mention] = Counter()
        self._stand_ins: dict[Mention, Mention] = {}
        """For each mention whose context the baseline lacks, the baseline's mention (need) that it counts as."""
        self._stood_for: set[Mention] = set()
        self._substitutes: dict[Mention, str] = {}
        """For each need that is met only doubtfully, as by a possible error message, the text of that record."""
        self._guessed_texts: dict[str, str] = {}
        """For each id whose several needs cannot be told apart, the text of the first regrouped record that met one."""
        self._duplicated: Counter[str] = Counter()
        self._unexpected: Counter[str] = Counter()
        self._changes: list[Change] = []
        self._uncompared: list[str] = []
        self._needs_value = all(entry.value for entry in expected)
        """Whether each record of the baseline has a value.

        If so, a tombstone cannot count as another form of such a record, since a tombstone deletes its key.
        """
        self._expect(expected)
        second = expected if terms.second is None else terms.second
        self._stable_batches = set(map(self._find_batch_ids, expected)) & set(map(self._find_batch_ids, second))

    def compare(self, actual: Sequence[Entry]) -> Comparison:
        """Return how these records differ from the expected ones."""
        entries = [entry for entry in actual if self._index.list_mentions(entry)]
        # The mentions that the baseline has too meet their own needs first, so that a new mention takes only a need
        # that remains open.
        remainders = [(entry, *self._meet_usual_needs(entry)) for entry in entries]
        for entry in filterfalse(self._index.list_mentions, actual):
            self._add_record_without_id(entry)
        for entry, new_mentions, is_repeated in remainders:
            if new_mentions:
                self._add_new_record(entry, new_mentions, is_repeated=is_repeated)
            elif is_repeated:
                self._duplicated[entry.text] += 1
        return Comparison(
            list(self._list_missing()),
            self._duplicated,
            self._unexpected,
            self._changes,
            is_regrouped=any((self._list_ids(entry), entry.text) not in self._usual_mentions for entry in entries),
            uncompared=self._uncompared,
        )

    def _expect(self, expected: Sequence[Entry]) -> None:
        copy_ids = defaultdict(list)
        for copy_id, original_id in self._original_ids.items():
            copy_ids[original_id].append(copy_id)
        for entry in filter(self._index.list_mentions, expected):
            ids = self._list_ids(entry)
            needs = self._usual_mentions.setdefault((ids, entry.text), self._list_mentions(entry))
            self._usual_by_ids.setdefault(ids, entry)
            self._needs_by_text[entry.text].append(needs)
            self._add_needs(entry, entry.text, needs)
            for original_id in dict.fromkeys(ids):
                for copy_id in copy_ids[original_id]:
                    copied_needs = [_copy_need(need, copy_id) for need in needs if need.id == original_id]
                    self._add_needs(entry, f"{quote_text(copy_id)} as in {entry.text}", copied_needs)

    def _add_needs(self, usual: Entry, text: str, needs: list[Mention]) -> None:
        self._records.append((text, needs))
        self._open.update(needs)
        for need in needs:
            if need not in self._usual_by_need:
                self._usual_by_need[need] = usual
                self._needs_by_id[need.id].append(need)

    def _list_ids(self, entry: Entry) -> tuple[str, ...]:
        return tuple(sorted(mention.id for mention in self._index.list_mentions(entry)))

    def _find_batch_ids(self, entry: Entry) -> tuple[str, ...]:
        return entry.batch_ids or tuple(sorted(self._index.find_ids(entry)))

    def _list_mentions(self, entry: Entry) -> list[Mention]:
        mentions = self._index.list_mentions(entry)
        return [Mention(mention.id) for mention in mentions] if self._terms.ignores_texts else mentions

    def _meet(self, need: Mention) -> bool:
        """Mark one occurrence of a need as met, and return whether any occurrence was still unmet."""
        is_open = self._open[need] > 0
        self._open[need] -= is_open
        return is_open

    def _meet_usual_needs(self, entry: Entry) -> tuple[list[Mention], bool]:
        """Meet the needs for which a record has exactly the same mention as the baseline.

        Return the record's other mentions, which are new, and whether the record repeats a need that was already met.
        """
        # The items of a batch may vary outside the compared text, such as a timestamp that --compare-pattern leaves
        # out. So a record with the baseline's ids and text gets the baseline's mentions.
        mentions = self._usual_mentions.get((self._list_ids(entry), entry.text)) or self._list_mentions(entry)
        were_open = [self._meet(mention) for mention in mentions if mention in self._usual_by_need]
        new_mentions = [mention for mention in mentions if mention not in self._usual_by_need]
        return [] if self._terms.ignores_texts else new_mentions, not all(were_open)

    def _add_record_without_id(self, entry: Entry) -> None:
        open_records = (needs for needs in self._needs_by_text[entry.text] if all(self._open[need] for need in needs))
        if needs := next(open_records, None):
            self._open.subtract(needs)
        else:
            self._duplicated[entry.text] += 1

    def _stand_in(self, mention: Mention, entry: Entry, *, is_change: bool) -> _Use:
        """Count a mention whose context the baseline lacks as an unmet need of the same id, and return the effect."""
        if mention not in self._stand_ins:
            needs = [need for need in self._list_matching_needs(mention) if self._open[need]]
            if not needs or (self._needs_value and not entry.value):
                return _Use.SURPLUS
            self._stand_ins[mention] = self._choose_similar(needs, entry) if is_change else needs[0]
            self._stood_for.add(self._stand_ins[mention])
        return _Use.MEETS_NEED if self._meet(self._stand_ins[mention]) else _Use.REPEATS

    def _list_matching_needs(self, mention: Mention) -> list[Mention]:
        """Return the needs that have the same id and batch element as a mention, or else all needs with that id."""
        needs = self._needs_by_id.get(mention.id, [])
        return [need for need in needs if need.element == mention.element] or needs

    def _choose_similar(self, needs: Sequence[Mention], entry: Entry) -> Mention:
        """Return the need whose baseline record differs from ``entry`` only in numbers, or else the first need."""
        return max(needs, key=lambda need: self._mask(self._usual_by_need[need].text) == self._mask(entry.text))

    def _add_new_record(self, entry: Entry, mentions: Sequence[Mention], *, is_repeated: bool) -> None:
        usual = self._find_counterpart(entry, mentions)
        uses = [(mention, self._stand_in(mention, entry, is_change=usual is not None)) for mention in mentions]
        met_needs = [self._stand_ins[mention] for mention, use in uses if use is _Use.MEETS_NEED]
        surplus_ids = {mention.id for mention, use in uses if use is _Use.SURPLUS}.difference(self._terms.optional_ids)
        if usual is not None and (met_needs or surplus_ids):
            self._unexpected[entry.text] += 1
            usual = self._usual_by_need[met_needs[0]] if met_needs else usual
            self._changes.append(Change(usual, entry, has_id=True, is_replacement=not surplus_ids))
            return
        if not surplus_ids <= self._needs_by_id.keys():
            self._unexpected[entry.text] += 1
        elif is_repeated or surplus_ids or any(use is _Use.REPEATS for _, use in uses):
            self._duplicated[entry.text] += 1
        # The baseline never has the record of a generated input, so the report need not list each one as uncompared.
        met_needs = [need for need in met_needs if need.id not in self._original_ids]
        if met_needs or surplus_ids.difference(self._original_ids):
            self._uncompared.append(entry.text)
        if met_needs and not self._terms.allows_any_words and not self._index.has_usual_words(entry):
            self._substitutes.update(dict.fromkeys(met_needs, entry.text))
        for mention, use in uses:
            if use is _Use.MEETS_NEED and mention.id not in self._original_ids and self._may_repeat(mention, entry):
                self._substitutes[self._stand_ins[mention]] = entry.text

    def _find_counterpart(self, entry: Entry, mentions: Sequence[Mention]) -> Entry | None:
        """Return the baseline's record from which a record must not differ, or ``None`` if it may be regrouped."""
        has_usual_elements = all(
            any(need.element == mention.element for need in self._needs_by_id.get(mention.id, ()))
            for mention in mentions
        )
        if has_usual_elements and self._find_batch_ids(entry) not in self._stable_batches:
            return None
        return self._usual_by_ids.get(self._list_ids(entry))

    def _may_repeat(self, mention: Mention, entry: Entry) -> bool:
        """Return whether a mention in a regrouped record may only repeat what another record has delivered for that id.

        The doubt arises if the id has several needs, such as a debit and a credit, and the mention does not show which
        of them it meets.
        """
        needs = self._list_matching_needs(mention)
        if len(needs) < 2:
            return False
        has_met_usual_need = any(not self._open[need] and need not in self._stood_for for need in needs)
        return has_met_usual_need or self._guessed_texts.setdefault(mention.id, entry.text) != entry.text

    def _list_missing(self) -> Iterator[MissingRecord]:
        for number, (text, needs) in enumerate(self._records):
            missing_ids = frozenset([need.id for need in needs if self._meet(need)])
            for ids in self._group_ids(missing_ids):
                yield MissingRecord(self._source, text, number, ids, self._index.list_inputs(ids))
            substitutes = {need.id: self._substitutes[need] for need in needs if need in self._substitutes}
            for ids in self._group_ids(frozenset(substitutes) - missing_ids):
                origins = self._index.list_inputs(ids)
                yield MissingRecord(self._source, text, number, ids, origins, substitute=substitutes[min(ids)])

    def _group_ids(self, ids: frozenset[str]) -> list[frozenset[str]]:
        """Group the missing ids of one record: each id by itself if the record is a batch, and otherwise all together.

        Each group becomes one `MissingRecord`. Each input of a batch needs its own dead letter. The result of a join is
        written when the last of its inputs arrives, so the dead letter of that one input can restore the record.
        """
        if len(ids) > 1 and not self._is_batch(ids):
            return [ids]
        return [frozenset([text]) for text in sorted(ids)]

    def _is_batch(self, ids: frozenset[str]) -> bool:
        origins = self._index.list_inputs(ids)
        # One input may name the others, as a refund names its payment.
        has_single_cause = any(ids <= {text for _, text in iter_fragments(record.entry)} for record in origins)
        return not has_single_cause and len({record.topic for record in origins}) == 1
