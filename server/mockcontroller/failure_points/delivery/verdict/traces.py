"""Follows the inputs of one run into its outputs."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from mockcontroller.failure_points.delivery.model.links import InputIndex, Link

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Entry, Input

Route = tuple[str, frozenset[str]]
"""The topic of an input, and the outputs that have a record of it."""


class Traces:
    """The route of each input that can be traced."""

    def __init__(
        self,
        links: Mapping[str, Link | None],
        call_links: Mapping[str, Link],
        inputs: Sequence[Input],
        outputs: Mapping[str, Sequence[Entry]],
    ) -> None:
        self.indexes = {source: InputIndex(link, inputs, call_links.get(source)) for source, link in links.items()}
        found: dict[str, set[Input]] = {}
        has_unlinked_output = False
        for source, entries in outputs.items():
            index = self.indexes[source]
            marks = list(map(index.find_marks, entries))
            found[source] = set(index.list_inputs(set[str]().union(*marks)))
            has_unlinked_output |= not all(marks)

        marked = {record for index in self.indexes.values() for record in index.marked}
        # The output of a join may repeat only one of its topics.
        linked_topics = {record.topic for records in found.values() for record in records}
        self.routes: dict[Input, Route] = {
            record: (record.topic, frozenset(source for source, records in found.items() if record in records))
            for record in inputs
            if record.topic in linked_topics and (record in marked or not has_unlinked_output)
        }

    def has_output(self, record: Input) -> bool:
        """Whether any output can be traced to an input."""
        _, sources = self.routes.get(record, (record.topic, frozenset()))
        return bool(sources)

    def list_without_output(self, usual_routes: Collection[Route]) -> list[Input]:
        """Return the inputs that have no output, or only some of the outputs that other inputs of their topic have."""
        return [
            record
            for record, (topic, sources) in self.routes.items()
            if not sources or any(topic == usual_topic and sources < usual for usual_topic, usual in usual_routes)
        ]
