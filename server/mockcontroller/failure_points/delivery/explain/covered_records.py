"""The missing records that a rule covers, as a report needs them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from kafkaupgrade.text.wording import format_names
from mockcontroller.failure_points.delivery.verdict.differences import MissingRecord, count_missing

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Input, Ledger
    from mockcontroller.failure_points.delivery.verdict.judge import Verdict
    from mockcontroller.failure_points.delivery.verdict.rules import Rule


class Sighting(NamedTuple):
    """The records that one rule covers in one run."""

    case_name: str
    rule: Rule
    records: Sequence[MissingRecord]
    ledger: Ledger

    @property
    def inputs(self) -> list[Input]:
        """The inputs of those records, as far as a link shows them."""
        return list(dict.fromkeys(origin for record in self.records for origin in record.origins))

    def count_texts(self) -> Counter[str]:
        """Return how often each text is missing."""
        return Counter(self.ledger.outputs.label(*place) for place in count_missing(self.records).elements())


def list_sightings(case_name: str, verdict: Verdict) -> Iterator[Sighting]:
    """Yield a sighting for each rule that has applied in a run."""
    fates = verdict.findings.fates
    for rule in fates.list_rules():
        yield Sighting(case_name, rule, fates.select_covered(rule), verdict.account.ledger)


def cite_rules(rules: Iterable[Rule]) -> str:
    """Return a phrase to append to a sentence, with the names of the rules if there are any."""
    names = list(dict.fromkeys(rule.name for rule in rules))
    return f" ({format_names('rule', names)})" if names else ""
