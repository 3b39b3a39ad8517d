"""Compares each output of a run with the same output of the first run without faults.

Where the link is certain, the ids of the inputs decide what is missing. Any other output is compared by its texts. An
uncertain link then only suggests the inputs of the missing records, since it may match by chance.

`Baseline` is in this module because it compares the second run without faults with the first, as a `ComparedRun`.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache, cached_property
from typing import TYPE_CHECKING

from everyfault.application.model.output import OutputDifference, mask_numbers
from everyfault.application.model.sources import HTTP_OUTPUT, Outputs
from everyfault.application.verdict.accounting.differences import Change, Comparison
from everyfault.application.verdict.accounting.missing_records import MissingRecord
from everyfault.application.verdict.accounting.traces import Traces
from everyfault.application.verdict.comparison.accepted_calls import list_unaccepted_calls
from everyfault.application.verdict.comparison.id_comparison import (
    IdTerms,
    collect_elements,
    compare_ids,
    select_without_id,
)
from everyfault.application.verdict.comparison.replays import allow_for_replays
from everyfault.application.verdict.comparison.rewordings import add_reworded_records
from everyfault.application.verdict.reference.fault_free_runs import FaultFreeRuns
from everyfault.application.verdict.reference.last_values import have_equal_last_values
from everyfault.application.verdict.reference.output_choice import choose_outputs

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry, Input
    from everyfault.application.model.input_index import InputIndex
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.model.settings import DeliverySettings
    from everyfault.application.verdict.accounting.acknowledgements import Account


class Baseline(FaultFreeRuns):
    """The runs without faults, and what a comparison of the two shows: which outputs to judge, and which ones vary."""

    def __init__(self, first: Ledger, second: Ledger, settings: DeliverySettings) -> None:
        self.varying_topics: list[str] = []
        """The written topics that would be judged if both runs without faults had the same records in them."""
        outputs = first.outputs
        if outputs.is_undecided:
            agree_on = _build_agreement(first, second, settings)
            outputs, self.varying_topics = choose_outputs(first, second, settings, agree_on)
        super().__init__(first, second, settings, outputs)

    @cached_property
    def varying_outputs(self) -> list[str]:
        """The judged outputs whose two runs without faults differ in their texts, and agree in their ids.

        Such an output has a timestamp, for example, and is compared by its ids without an option.
        """
        settings = self.settings
        if settings.ordered or settings.compares_ids:
            return []
        second = ComparedRun(self.second, self)
        return [source for source in self.outputs.sources if self.is_traced(source) and second.varies(source)]

    def ignores_texts(self, source: str) -> bool:
        """Return whether a judged output is compared only by the ids of the inputs."""
        return self.settings.compares_ids or source in self.varying_outputs


def _build_agreement(first: Ledger, second: Ledger, settings: DeliverySettings) -> Callable[[str], bool]:
    """Return a function that tells whether the two runs without faults agree on a written topic.

    The runs agree if they have the same records there, or the same ids in a topic that the application does not
    read. Only such a topic can be judged.
    """
    outputs = Outputs(sorted({*first.other_topics, *second.other_topics}))
    baseline = Baseline(replace(first, outputs=outputs), replace(second, outputs=outputs), settings)
    compare_second = cache(lambda: ComparedRun(baseline.second, baseline))

    def agree_on(topic: str) -> bool:
        expected = baseline.first.outputs[topic]
        if settings.compares_last:
            return have_equal_last_values(expected, baseline.second.outputs[topic])
        # A fault changes which inputs pass through a retry topic, and with which error.
        if topic in first.fetched and topic in baseline.varying_outputs:
            return False
        if not expected or (settings.compares_ids and not baseline.is_traced(topic)):
            return False
        return not any(baseline.compare_texts(topic, baseline.second)) or compare_second().compare(topic).is_equal

    return agree_on


class ComparedRun:
    """Compares the outputs of one run with the baseline.

    ``inputs`` also includes the inputs that only the baseline has: records that were deleted from this run's input
    topics, and incoming calls that the service did not accept in this run.
    """

    def __init__(self, account: Account, baseline: Baseline) -> None:
        self.account = account
        self.ledger = account.ledger
        self.baseline = baseline
        self.removed_inputs = self._list_removed_inputs()
        self.unaccepted_calls = list_unaccepted_calls(self.ledger, baseline)
        self.inputs = [*self.ledger.inputs, *self.removed_inputs, *self.unaccepted_calls]
        self.work = [record for record in self.inputs if record.topic in baseline.work_topics]
        self.traces = Traces(baseline.links, baseline.call_links, self.work, account.outputs, baseline.readings)

    def compare(self, source: str) -> Comparison:
        """Return how one judged output of this run differs from the same output in the baseline."""
        comparison = self._compare_records(source, ignores_texts=self.baseline.ignores_texts(source))
        if source == HTTP_OUTPUT and self.baseline.settings.forwards_http and comparison.unexpected:
            actual, expected = self.account.outputs[source], self.baseline.first.outputs[source]
            comparison = allow_for_replays(comparison, actual, expected, self.traces.indexes[source])
        varies = source in self.baseline.varying_outputs
        return add_reworded_records(source, comparison, self.account, self.baseline, self.traces, varies=varies)

    def varies(self, source: str) -> bool:
        """Return whether an output has other texts than in the baseline, but has each id as often as there.

        The ids of the inputs that wait for a full batch may differ.
        """
        by_ids = self._compare_records(source, ignores_texts=True)
        waiting = set(self.baseline.list_uncommitted(self.ledger)) if self.baseline.waiting_inputs else set()
        if by_ids.duplicated or self.find_new_ids(source) or any(each.origin not in waiting for each in by_ids.missing):
            return False
        by_texts = self._compare_records(source, ignores_texts=False)
        has_other_texts = by_texts.unexpected or by_texts.duplicated or len(by_texts.missing) > len(by_ids.missing)
        return bool(has_other_texts) or self._has_other_elements(source)

    def find_new_ids(self, source: str) -> frozenset[str]:
        """Return the ids that an output has only in this run, except for those of copies and of waiting inputs."""
        index = self.traces.indexes[source]
        new_ids = index.find_ids(*self.account.outputs[source]) - index.find_ids(*self.baseline.first.outputs[source])
        terms = self.build_terms(source, ignores_texts=True)
        return new_ids.difference(terms.optional_ids, terms.original_ids or ())

    def _has_other_elements(self, source: str) -> bool:
        """Return whether the element of an input differs from the baseline, in batches that are grouped differently."""
        if self.baseline.settings.compare_pattern is not None:
            return False
        usual, actual = (
            collect_elements(account.outputs[source], self.traces.indexes[source])
            for account in (self.baseline.first, self.account)
        )
        return any(usual[text] != actual[text] for text in usual.keys() & actual.keys())

    def _compare_records(self, source: str, *, ignores_texts: bool) -> Comparison:
        index = self.traces.indexes[source]
        if not index.has_link and self.ledger.originals:
            # The runner has generated copies of the input, and no baseline shows which texts those copies cause. The
            # report lists this output as not tried.
            return Comparison([], Counter(), Counter())
        if not index.has_link:
            difference = self.baseline.compare_texts(source, self.account)
            missing = self.build_missing_records(source, difference.lost)
            return Comparison(missing, difference.duplicated, difference.unexpected)
        actual = self.account.outputs[source]
        expected = self.baseline.first.outputs[source]
        comparison = compare_ids(source, actual, expected, index, self.build_terms(source, ignores_texts=ignores_texts))
        # Skip the records without an id, such as totals: generated inputs change each total, and no baseline shows the
        # right value.
        if ignores_texts or self.ledger.originals:
            return comparison
        return self._add_records_without_id(source, comparison, index)

    def build_terms(self, source: str, *, ignores_texts: bool) -> IdTerms:
        """Return the settings with which `compare_ids` compares one output that has a certain link."""
        ids = self.traces.indexes[source].ids
        original_ids = {
            copy_id: original_id
            for copy, original in self.ledger.originals.items()
            for copy_id, original_id in zip(ids.get(copy, ()), ids.get(original, ()), strict=False)
        }
        usual_ids = self.baseline.traces.indexes[source].ids
        # An input that waits for a full batch without faults may fill one in this run.
        optional_ids = {text for record in self.baseline.waiting_inputs for text in usual_ids.get(record, ())}
        optional_ids.update(copy_id for copy_id, original_id in original_ids.items() if original_id in optional_ids)
        # A batch may include whatever the application makes of a bad record.
        allows_any_words = bool(self.ledger.input_log.bad_keys)
        second = self.baseline.second.list_entries(source)
        return IdTerms(ignores_texts, original_ids, optional_ids, allows_any_words, second)

    def build_missing_records(self, source: str, texts: Counter[str], first_number: int = 0) -> list[MissingRecord]:
        """Return a `MissingRecord` without ids for each of these texts, numbered from ``first_number``."""
        return [
            MissingRecord(source, text, number, origins=origins)
            for number, (text, origins) in enumerate(self._suggest_origins(source, texts), first_number)
        ]

    def _suggest_origins(self, source: str, texts: Counter[str]) -> Iterator[tuple[str, tuple[Input, ...]]]:
        """Yield each missing text with the inputs that it probably results from, by a link that may be uncertain.

        If several records have the same text, their ids show which of the records are missing.
        """
        if not texts:
            return
        index = self.traces.likely_indexes[source]
        expected = group_by_text(self.baseline.first.list_entries(source))
        sent = group_by_text(self.account.list_sent(source))
        stored = group_by_text(self.account.list_entries(source))
        list_inputs = cache(index.list_inputs)
        for text, count in texts.items():
            absent = Counter(map(index.find_ids, expected[text] or sent[text]))
            absent -= Counter(map(index.find_ids, stored[text]))
            absent_ids = absent.elements()
            for _ in range(count):
                yield text, list_inputs(next(absent_ids, frozenset()))

    def _add_records_without_id(self, source: str, comparison: Comparison, index: InputIndex) -> Comparison:
        """Extend an output's comparison by ids with its records that have no id, which are compared by text."""
        usual_entries = self.baseline.first.outputs[source]
        expected = select_without_id(usual_entries, usual_entries, index)
        actual = select_without_id(self.account.outputs[source], usual_entries, index)
        difference = OutputDifference.of(actual, expected)
        changes = list(_pair_changes(_select(expected, difference.lost), _select(actual, difference.unexpected)))
        missing_texts = difference.lost - Counter(change.usual.text for change in changes)
        first_number = max((record.number + 1 for record in comparison.missing), default=0)
        missing = self.build_missing_records(source, missing_texts, first_number)
        # Only a few records without an id can be totals. If there are as many as there are inputs, each may belong to
        # one input.
        if missing and len(expected) < len(self.work) and self._traces_each_input(source):
            missing = [record._replace(is_summary=True) for record in missing]
        return comparison._replace(
            missing=[*comparison.missing, *missing],
            duplicated=comparison.duplicated + difference.duplicated,
            unexpected=comparison.unexpected + difference.unexpected,
            changes=[*comparison.changes, *changes],
        )

    def _traces_each_input(self, source: str) -> bool:
        """Return whether, in the baseline, the id of every input appears in this output."""
        usual = self.baseline.first
        traced = {record.identity for record in self.traces.indexes[source].find_origins(*usual.outputs[source])}
        return all(record.identity in traced for record in self.baseline.list_work(usual.ledger))

    def _list_removed_inputs(self) -> list[Input]:
        """Return the baseline's inputs that were deleted in this run, because their offsets are below the log start."""
        logs = self.ledger.logs
        return [
            record
            for record in self.baseline.first.ledger.inputs
            if record.topic in logs
            and record.entry.offset < logs[record.topic].start_offsets.get(record.entry.partition, 0)
        ]


def group_by_text(entries: Sequence[Entry]) -> defaultdict[str, list[Entry]]:
    """Return the records for each compared text."""
    groups = defaultdict(list)
    for entry in entries:
        groups[entry.text].append(entry)
    return groups


def _select(entries: Sequence[Entry], texts: Counter[str]) -> list[Entry]:
    groups = group_by_text(entries)
    return [entry for text, count in texts.items() for entry in groups[text][:count]]


def _pair_changes(missing: Sequence[Entry], new: Sequence[Entry]) -> Iterator[Change]:
    """Pair missing records with the new records that have probably replaced them, where neither has an id.

    Records that differ only in numbers are paired first, and the remaining ones in their order.
    """
    missing_by_form = defaultdict(list)
    for entry in reversed(missing):
        missing_by_form[mask_numbers(entry.text)].append(entry)
    unpaired = []
    for entry in new:
        if candidates := missing_by_form[mask_numbers(entry.text)]:
            yield Change(candidates.pop(), entry, has_id=False, is_replacement=True)
        else:
            unpaired.append(entry)
    remaining = [entry for entries in missing_by_form.values() for entry in entries]
    for usual, entry in zip(remaining, unpaired, strict=False):
        yield Change(usual, entry, has_id=False, is_replacement=True)
