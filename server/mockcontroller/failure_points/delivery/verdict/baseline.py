"""The two runs without faults, as the reference for the runs with faults."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from mockcontroller.failure_points.cases.broker_apis import READ_APIS
from mockcontroller.failure_points.delivery.model.ledger import LINES, Entry, Input, Ledger
from mockcontroller.failure_points.delivery.model.links import Link, find_link
from mockcontroller.failure_points.delivery.model.output import OutputDifference
from mockcontroller.failure_points.delivery.verdict.acknowledgements import Account
from mockcontroller.failure_points.delivery.verdict.last_values import (
    compare_last_values,
    have_equal_last_values,
    list_last_values,
)
from mockcontroller.failure_points.delivery.verdict.output_choice import choose_outputs
from mockcontroller.failure_points.delivery.verdict.traces import Route, Traces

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

    @cached_property
    def links(self) -> dict[str, Link | None]:
        """The link of each output and other written topic. A last value results from many inputs, so it has none.

        The outputs are those of one run and the inputs those of the other, since a mark must be the same in each run.
        """
        inputs = self.second.ledger.inputs
        return {
            source: None if self._compares_last(source) else find_link(inputs, self.first.list_entries(source))
            for source in [*self.outputs.sources, *self.first.ledger.other_topics]
        }

    @cached_property
    def traces(self) -> Traces:
        """Those of the first run."""
        return Traces(self.links, self.first.ledger.inputs, self.first.outputs)

    @cached_property
    def routes(self) -> set[Route]:
        """The different routes of its inputs."""
        return set(self.traces.routes.values())

    @cached_property
    def inputs_without_output(self) -> set[Input]:
        """Its traceable inputs that lack an output."""
        return set(self.traces.list_without_output(self.routes))

    @cached_property
    def waiting_inputs(self) -> set[Input]:
        """The inputs that it leaves to a later process, as when they do not fill a batch.

        An offset shows that only if the application commits any, and keeps its group.
        """
        first, second = self.ledgers
        if set(first.groups).isdisjoint(second.groups) or not any(first.committed.values()):
            return set()
        are_links_certain = all(self.traces.indexes[source].is_certain for source in self.outputs.sources)
        if self.inputs_without_output and not are_links_certain:
            # A match by chance may have named the wrong ones.
            return set(first.uncommitted_inputs)
        delivered = self.traces.routes.keys() - self.inputs_without_output
        return set(first.uncommitted_inputs) - delivered

    def estimate_outputs(self, source: str, input_count: int) -> int:
        """Return the most records that so many inputs can have in an output, if each other input has one too."""
        processed_count = len(self.first.ledger.inputs) - len(self.waiting_inputs)
        surplus = max(len(self.first.list_entries(source)) - processed_count, 0)
        return input_count + surplus if input_count else 0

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
