"""Finds the inputs whose ids have reached an output in records with other words than without faults.

The whole text of a record cannot be compared if the output varies, or if the input had a bad record. Its words still
can, and they tell ``"status": "failed"`` from ``"status": "invoiced"``.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING

from everyfault.application.model.binary_texts import find_sized_texts
from everyfault.application.model.fragments import is_binary_column
from everyfault.application.model.input_log import quotes_bad_record
from everyfault.application.verdict.accounting.differences import Comparison
from everyfault.application.verdict.accounting.missing_records import MissingRecord

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry
    from everyfault.application.model.input_index import InputIndex
    from everyfault.application.verdict.accounting.acknowledgements import Account
    from everyfault.application.verdict.accounting.traces import Traces
    from everyfault.application.verdict.reference.fault_free_runs import FaultFreeRuns

_ESCAPE = re.compile(r"\\+(?:x..|u....|.)")
_TOKEN = re.compile(r"[^\W_]{2,}")
_PRINTABLE_RUN = re.compile(rb"[ -~]{8,}")
_INNER_WORD = re.compile(rb'\w+(?=[ "])')
"""Matches a word that ends inside a phrase or a JSON text, and so includes no byte of the next binary field."""

_Scope = tuple[str, ...] | None
"""Where the words for an id are: in the whole item of a record with exactly these ids, or else in the id's element."""


class _Wording:
    """The words that the records of one output have for each id, in one run."""

    def __init__(
        self, entries: Sequence[Entry], index: InputIndex, *, is_binary: bool, bad_keys: Collection[bytes] = ()
    ) -> None:
        self.examples: dict[str, str] = {}
        """For each id, the text of the first record that has it."""
        self.words: dict[str, dict[_Scope, set[str]]] = defaultdict(dict)
        self.constant_words: dict[str, set[str]] = {}
        """For each id, the words that all of its records have."""
        self.has_batches = False
        for entry in entries:
            mentions = index.list_mentions(entry)
            batch_ids = entry.batch_ids or tuple(sorted(mention.id for mention in mentions))
            batch_size = len(set(batch_ids))
            self.has_batches |= batch_size > 1
            texts = {text for mention in mentions for text in (mention.text, mention.element)}
            if is_binary:
                words = dict.fromkeys(texts, _collect_binary_words(entry))
                id_counts = Counter(dict.fromkeys(texts, batch_size))
            else:
                words = {text: _collect_words(text) for text in texts}
                id_counts = Counter(element for _, element in {(each.id, each.element) for each in mentions})
            for mention in mentions:
                self.examples.setdefault(mention.id, entry.text)
                scopes = self.words[mention.id]
                own_words = words[mention.element]
                self.constant_words[mention.id] = self.constant_words.get(mention.id, own_words) & own_words
                # What surrounds an element depends on the other inputs in its batch, which may include a bad record.
                if not (bad_keys and mention.element != mention.text and quotes_bad_record(entry, bad_keys)):
                    scopes.setdefault(batch_ids, set()).update(words[mention.text])
                if id_counts[mention.element] == 1:
                    scopes.setdefault(None, set()).update(own_words)

    def collect_words(self, text: str) -> set[str]:
        """Return all words that the records have for an id."""
        return set[str]().union(*self.words[text].values())

    def collect_differences(self, other: _Wording) -> set[str]:
        """Return the words that only one of two runs has for some id, in a scope that both runs have."""
        return {
            word
            for text, scopes in self.words.items()
            for scope in scopes.keys() & other.words[text].keys()
            for word in scopes[scope] ^ other.words[text][scope]
        }


def add_reworded_records(
    source: str, comparison: Comparison, account: Account, baseline: FaultFreeRuns, traces: Traces, *, varies: bool
) -> Comparison:
    """Return the comparison of an output with a missing record for each input whose records have other words."""
    first_number = max((record.number + 1 for record in comparison.missing), default=0)
    missing_ids = {text for record in comparison.missing for text in record.ids}
    rewordings = _find_rewordings(source, account, baseline, traces, varies=varies)
    records = [record for record in rewordings if missing_ids.isdisjoint(record.ids)]
    numbered = [record._replace(number=number) for number, record in enumerate(records, first_number)]
    return comparison._replace(missing=[*comparison.missing, *numbered])


def _find_rewordings(
    source: str, account: Account, baseline: FaultFreeRuns, traces: Traces, *, varies: bool
) -> Iterator[MissingRecord]:
    index = traces.indexes[source]
    bad_keys = account.ledger.input_log.bad_keys
    if not index.has_link or baseline.settings.compares_ids or not (varies or bad_keys):
        return
    is_binary = is_binary_column([entry.value for entry in baseline.first.outputs[source] if entry.value])
    first = _Wording(baseline.first.outputs[source], index, is_binary=is_binary)
    second = _Wording(baseline.second.outputs[source], index, is_binary=is_binary)
    actual = _Wording(account.outputs[source], index, is_binary=is_binary, bad_keys=bad_keys)
    # A random word, such as the name of a worker, is the same in both runs for some ids by chance.
    random_words = first.collect_differences(second)
    for text, example in actual.examples.items():
        if text not in first.examples:
            continue
        scopes = first.words[text].keys() & second.words[text].keys() & actual.words[text].keys()
        usual_words = {word for scope in scopes for word in first.words[text][scope]}
        other_words = usual_words - random_words - actual.collect_words(text)
        # A new word may be random in an output that varies, and may come from the bad record in a batch.
        if not other_words and not varies and not first.has_batches:
            other_words = actual.constant_words[text] - first.collect_words(text)
        if other_words:
            ids = frozenset([text])
            record = MissingRecord(source, first.examples[text], 0, ids, index.list_inputs(ids))
            yield record._replace(substitute=example, other_word=min(other_words))


def _collect_words(text: str) -> set[str]:
    """Return the alphabetic words of a compared text. The unit in ``12ms`` is no word, and nor is an escaped byte."""
    return set(filter(str.isalpha, _TOKEN.findall(_ESCAPE.sub(" ", text))))


def _collect_binary_words(entry: Entry) -> set[str]:
    """Return the words in the compared strings of a binary record, whose other bytes may be letters by chance."""
    value = entry.value or b""
    texts = {sized.text for sized in find_sized_texts(value).values()}
    texts.update(word.decode() for run in _PRINTABLE_RUN.findall(value) for word in _INNER_WORD.findall(run))
    return {word for text in texts for word in _collect_words(text) if word in entry.text}
