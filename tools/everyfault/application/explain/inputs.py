"""Names input records in a report."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING

from everyfault.application.model.fragments import decode_text
from everyfault.application.model.output import quote_text, shorten
from everyfault.application.model.sources import ACCEPTED_CALLS
from everyfault.application.verdict.accounting.missing_records import Fate, Fates
from everyfault.application.verdict.comparison.accepted_calls import is_unaccepted
from everyfault.cases.points import Point
from everyfault.cases.risks import NamedInput
from everyfault.process.secrets import hide_secrets

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.application.model.ledger import Ledger

MAX_NAMED_CASES = 3
MAX_NAMED_INPUTS = 4
"""The maximum number of inputs that one message of the text report names."""
MAX_LISTED_INPUTS = 1000
"""The maximum number of inputs in one list of the JSON report."""


def describe_record(record: Input) -> str:
    """Return the quoted value of an input, followed in parentheses by its topic, partition, offset and key.

    For an incoming call of ``--input-command``, the parentheses say whether the service has accepted the call.
    """
    return f"{_quote(record.entry.value)} ({_describe_place(record)})"


def describe_lost_inputs(fates: Fates, ledger: Ledger) -> Iterator[str]:
    """Yield a line for each of the first lost inputs, with its position, its id and the request that committed it."""
    certain = _collect_certain_losses(fates)
    ids = {record.origin: min(record.ids) for record in fates.select_missing(Fate.LOST) if record.origin is not None}
    lost = fates.select_inputs(Fate.LOST)
    for record in lost[:MAX_NAMED_INPUTS]:
        label = "lost input" if record in certain else "probably lost input"
        if record.topic == ACCEPTED_CALLS:
            yield f"{label}: {describe_record(record)}"
        else:
            commit = ledger.find_commit(record)
            clauses = [_describe_place(record), *_describe_id(record, ids.get(record))]
            yield f"{label}: {', '.join(clauses)}, {'not committed' if commit is None else f'committed by {commit}'}"
    if len(lost) > MAX_NAMED_INPUTS:
        yield f"and {len(lost) - MAX_NAMED_INPUTS:,} more"


def _describe_id(record: Input, text: str | None) -> list[str]:
    """Return a list with a phrase that quotes the id ``text`` of an input, or an empty list if none is needed.

    The id is quoted separately because the report shortens a long record, and may cut off the id. No phrase is needed
    if the id is unknown, or is the whole key or the whole value.
    """
    fields = [decode_text(data or b"") for data in (record.entry.key, record.entry.value)]
    return [] if text is None or text in fields else [f"id {shorten(quote_text(text))}"]


def describe_lossy_commits(fates: Fates, ledger: Ledger) -> dict[Point, str]:
    """Return a description of each commit request that has moved the offset past a lost input.

    A description is a sentence without its subject, as in "commits past the lost record at orders-0 offset 7". Only the
    first `MAX_LISTED_INPUTS` lost inputs are considered.
    """
    certain = _collect_certain_losses(fates)
    lost = fates.select_inputs(Fate.LOST)
    records_by_commit = defaultdict(list)
    for record in lost[:MAX_LISTED_INPUTS]:
        if commit := ledger.find_commit(record):
            records_by_commit[commit].append(record)
    bound = "at least " if len(lost) > MAX_LISTED_INPUTS else ""
    predicates = {}
    for commit, (first, *others) in records_by_commit.items():
        noun = "the lost record" if first in certain else "a probably lost record"
        further = f", and {bound}{len(others):,} more" if others else ""
        predicates[commit] = f"commits past {noun} at {_describe_offset(first)}{further}"
    return predicates


def _collect_certain_losses(fates: Fates) -> set[Input]:
    return {record.origin for record in fates.select_missing(Fate.LOST) if record.origin is not None}


def name_input(record: Input, ledger: Ledger) -> NamedInput:
    """Return an input as the JSON report lists it: its position, its key and the request that committed it."""
    entry = record.entry
    data = entry.value if record.topic == ACCEPTED_CALLS else entry.key
    key = None if data is None else hide_secrets(data.decode("utf-8", "backslashreplace"))
    commit = ledger.find_commit(record)
    return NamedInput(record.topic, entry.partition, entry.offset, key, None if commit is None else str(commit))


def _describe_place(record: Input) -> str:
    if record.topic == ACCEPTED_CALLS:
        return "a failed call with only some of its outputs" if is_unaccepted(record) else "an accepted call"
    return f"{_describe_offset(record)}, key {_quote(record.entry.key)}"


def _describe_offset(record: Input) -> str:
    return f"{record.topic}-{record.entry.partition} offset {record.entry.offset}"


def _quote(data: bytes | None) -> str:
    return "null" if data is None else shorten(quote_text(decode_text(data)))
