"""The order of records within a key, for ``--ordered``.

Only a record's first occurrence counts, since an application that runs again repeats earlier records after later ones.
Records without a key have no order.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from everyfault.application.model.entries import Entry
from everyfault.application.model.input_index import InputIndex
from everyfault.application.model.output import quote_text, shorten
from everyfault.cases.errors import BaselineFailedError


def check_order_is_comparable(*topics: tuple[Sequence[Entry], Sequence[Entry]]) -> None:
    """Raise `BaselineFailedError` unless the two runs without faults define an order that can be checked.

    Each argument is a pair: the records of one topic in the first run, and those in the second run.
    """
    for first, second in topics:
        _check_same_order(first, second)
    if all(len(sequence) == 1 for first, _ in topics for (sequence,) in _list_sequences(first).values()):
        raise BaselineFailedError(
            "--ordered: no key repeats in the output with another compared value, so there is no order to judge; "
            "--keys or --key-separator makes the keys of the input repeat"
        )


def _check_same_order(first: Sequence[Entry], second: Sequence[Entry]) -> None:
    sequences_by_key = _list_sequences(first)
    for sequences in (*sequences_by_key.values(), *_list_sequences(second).values()):
        if len(sequences) > 1:
            raise BaselineFailedError(
                f"--ordered: without any fault, the key of {shorten(sequences[0][0])} is in several partitions, "
                "between which records have no order"
            )
    if sequences_by_key.keys() != _list_sequences(second).keys():
        raise BaselineFailedError("--ordered: without any fault, two runs had different keys")
    if change := next(describe_order_changes(second, first), None):
        raise BaselineFailedError(f"--ordered: without any fault, two runs differ in order: in the second, {change}")


def describe_order_changes(actual: Sequence[Entry], expected: Sequence[Entry]) -> Iterator[str]:
    """Yield a phrase for each key whose order differs, among the records that both outputs have."""
    actual_sequences = _list_sequences(actual)
    for key, (expected_sequence,) in _list_sequences(expected).items():
        if change := _find_change(actual_sequences.get(key, []), expected_sequence):
            yield change


def split_by_id(entries: Sequence[Entry], index: InputIndex) -> list[Entry]:
    """Return a record for each id in these records, so that the order can be compared even if the batches differ."""
    return [entry._replace(text=quote_text(mention.id)) for entry in entries for mention in index.list_mentions(entry)]


def _find_change(sequences: list[list[str]], expected: list[str]) -> str | None:
    """Describe the first record of one key that a consumer can get too early, or return ``None`` if the order is kept.

    ``sequences`` has the key's records in each partition. A consumer may read those partitions in any order.
    """
    common = {text for sequence in sequences for text in sequence}.intersection(expected)
    expected = [text for text in expected if text in common]
    for sequence in sequences:
        actual = [text for text in sequence if text in common]
        for text, expected_text in zip(actual, expected, strict=False):
            if text != expected_text:
                relation = "is before" if expected_text in sequence else "is in another partition than"
                return f"{shorten(text)} {relation} {shorten(expected_text)}"
    return None


def _list_sequences(entries: Iterable[Entry]) -> dict[bytes, list[list[str]]]:
    """Return, for each key, a list of record texts for each partition that has the key. Repetitions are left out."""
    texts_by_place = defaultdict(list)
    for entry in entries:
        if entry.key is not None:
            texts_by_place[entry.key, entry.partition].append(entry.text)
    sequences = defaultdict(list)
    for (key, _), texts in texts_by_place.items():
        sequences[key].append(list(dict.fromkeys(texts)))
    return sequences
