"""Groups the missing records of a run by the rule that covers them, for use in the report.

A rule of the `rulebook` *covers* a missing record if it gives a reason why the record does not make the case wrong.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from everyfault.application.verdict.accounting.missing_records import MissingRecord, count_missing
from kafkaproto.common.wording import format_names

if TYPE_CHECKING:
    from everyfault.application.model.entries import Input
    from everyfault.application.model.ledger import Ledger
    from everyfault.application.verdict.accounting.missing_records import Reason
    from everyfault.application.verdict.outcome.judge import Verdict


class Sighting(NamedTuple):
    """The missing records of one run that one rule covers, which means that they do not make the case wrong."""

    case_name: str
    rule: Reason
    records: Sequence[MissingRecord]
    ledger: Ledger

    @property
    def inputs(self) -> list[Input]:
        """The inputs from which the missing records result. An input that no link identifies is left out."""
        return list(dict.fromkeys(origin for record in self.records for origin in record.origins))

    def count_texts(self) -> Counter[str]:
        """Return the compared text of each missing record, with the number of times that this text is missing."""
        return Counter(self.ledger.outputs.label(*place) for place in count_missing(self.records).elements())


def list_sightings(case_name: str, verdict: Verdict) -> Iterator[Sighting]:
    """Yield a `Sighting` for each rule that has covered at least one missing record of the run."""
    fates = verdict.findings.fates
    for rule in fates.list_rules():
        yield Sighting(case_name, rule, fates.select_covered(rule), verdict.account.ledger)


def cite_rules(rules: Iterable[Reason]) -> str:
    """Return the names of the rules in parentheses, to append to a sentence. Without rules, return an empty string."""
    names = list(dict.fromkeys(rule.name for rule in rules))
    return f" ({format_names('rule', names)})" if names else ""
