"""The two runs without faults, as the reference for the runs with faults."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from mockcontroller.failure_points.cases.broker_apis import READ_APIS
from mockcontroller.failure_points.delivery.model.ledger import LINES, Entry, Ledger
from mockcontroller.failure_points.delivery.model.output import OutputDifference
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
from mockcontroller.failure_points.delivery.verdict.last_values import (
    compare_last_values,
    have_equal_last_values,
    list_last_values,
)
from mockcontroller.failure_points.delivery.verdict.output_choice import choose_outputs

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.settings import DeliverySettings


class Baseline:
    """The accounts of both runs, and the settings that say what another run must have in common with them."""

    def __init__(self, first: Ledger, second: Ledger, settings: DeliverySettings) -> None:
        self.settings = settings
        self.varying_topics: list[str] = []
        """The topics that would be judged, if the runs agreed on them."""
        self.outputs = first.outputs
        if self.outputs.is_undecided:
            self.outputs, self.varying_topics = choose_outputs(Account(first), Account(second), settings)
        self.ledgers = (replace(first, outputs=self.outputs), replace(second, outputs=self.outputs))
        self.first, self.second = map(Account, self.ledgers)
        self.has_output_topic = bool(self.outputs.topics)
        self.apis = first.apis | second.apis
        self.reads_input = bool(self.apis & READ_APIS)

    @property
    def record_count(self) -> int:
        """The number of compared records and lines."""
        return sum(
            len(list_last_values(entries) if self._compares_last(source) else entries)
            for source, entries in self.first.outputs.items()
        )

    def compare(self, account: Account) -> dict[str, OutputDifference]:
        """Return how each output of a run differs from that of the first."""
        return {
            source: self._compare(source, account.outputs[source], expected, account.ledger)
            for source, expected in self.first.outputs.items()
        }

    def differs_only_in_earlier_values(self, account: Account) -> bool:
        """Whether ``--compare last`` would find no difference in a run that differs."""
        sources = [source for source, difference in self.compare(account).items() if any(difference)]
        pairs = [(self.first.outputs[source], account.outputs[source]) for source in sources]
        return bool(pairs) and all(have_equal_last_values(*pair) for pair in pairs)

    def _compares_last(self, source: str) -> bool:
        return self.settings.has_keyed_lines if source == LINES else self.settings.compares_last

    def _compare(
        self, source: str, actual: Sequence[Entry], expected: Sequence[Entry], ledger: Ledger
    ) -> OutputDifference:
        if self._compares_last(source):
            return compare_last_values(actual, expected, has_refetched=ledger.has_refetched)
        return OutputDifference.of(actual, expected)
