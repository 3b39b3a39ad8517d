"""Puts the risk ``unconfirmed-loss`` into words."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.explain.inputs import MAX_NAMED_CASES, MAX_NAMED_INPUTS, describe_record
from everyfault.application.model.output import format_examples, quote_text, shorten
from everyfault.application.verdict.rulebook import rules
from everyfault.application.verdict.rulebook.stops import has_stopped_alive
from everyfault.cases.risks import RiskCode
from kafkaproto.common.wording import format_count, format_list

if TYPE_CHECKING:
    from everyfault.application.explain.covered_records import Sighting
    from everyfault.application.verdict.accounting.missing_records import Reason

_Sightings = Sequence["Sighting"]


class _Occasion(NamedTuple):
    rule: Reason
    has_second_instance: bool
    has_copies: bool
    has_stopped: bool


def describe_unconfirmed_losses(sightings: _Sightings) -> Iterator[str]:
    """Yield the clauses of the message of the risk ``unconfirmed-loss``.

    Runs that lack records under the same circumstances, such as with a second instance, share one group of clauses.
    """
    groups = defaultdict(list)
    for sighting in sightings:
        assert sighting.rule.risk is RiskCode.UNCONFIRMED_LOSS
        is_beside_instance = sighting.rule is rules.WRONG_CONTROL and sighting.ledger.second_instance is not None
        ledger = sighting.ledger
        has_stopped = sighting.rule is rules.WRONG_CONTROL and has_stopped_alive(ledger)
        groups[_Occasion(sighting.rule, is_beside_instance, bool(ledger.originals), has_stopped)].append(sighting)
    for occasion, group in groups.items():
        names = format_list(list(dict.fromkeys(sighting.case_name for sighting in group)), MAX_NAMED_CASES)
        if occasion.rule is rules.OTHER_FORM:
            example = shorten(group[0].records[0].substitute or "")
            yield f"at {names}, the usual record is absent for {_list_losses(group)}"
            yield f"other records have the same ids, such as {example}"
            if word := group[0].records[0].other_word:
                yield f"that record differs in the word {shorten(quote_text(word))}"
            yield "check that those are neither error messages nor repetitions"
            yield "--compare-pattern selects the text that must not change, and --compare id accepts any text"
        elif occasion.has_second_instance:
            yield f"in one run with a second instance, the output lacks {_list_losses(group)}"
            yield f"check the commits at a rebalance, and try {names} again"
        elif occasion.has_stopped:
            yield f"in the control run of {names}, the service has stopped without any fault"
            yield f"it stayed alive while further input arrived, and left {_list_losses(group)}"
            yield "check that it keeps polling after it was idle, and raise --timeout if it only pauses"
        elif occasion.has_copies:
            yield f"at {names}, the output lacks {_list_losses(group)}"
            yield "that is no wrong case, since copies of the input are also missing if they arrive in small portions"
            yield "check whether the service or --output-command has a deliberate limit"
        else:
            yield f"at {names}, the output lacks {_list_losses(group)}"
            yield "that is no wrong case, since the output also differs without any fault if the input arrives in parts"
            yield "input arrives in parts in production too, so check that this difference is intended"


def _list_losses(sightings: _Sightings) -> str:
    inputs = {origin.identity: origin for sighting in sightings for origin in sighting.inputs}
    if inputs:
        names = format_list(list(map(describe_record, inputs.values())), MAX_NAMED_INPUTS)
        return f"{format_count(len(inputs), 'input')}: {names}"
    texts = max((sighting.count_texts() for sighting in sightings), key=lambda counts: counts.total())
    return f"{format_count(texts.total(), 'record')}: {format_examples(texts)}"
