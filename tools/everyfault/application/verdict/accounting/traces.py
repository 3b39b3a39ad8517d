"""Follows the inputs of one run into its outputs."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from everyfault.application.model.input_index import InputIndex, Readings

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry, Input
    from everyfault.application.model.links import Link

Route = tuple[str, frozenset[str]]
"""The topic of an input, and the outputs that have a record of that input."""


class Traces:
    """Shows which outputs each input of one run has reached.

    ``indexes`` has an `InputIndex` for each output that uses only certain links, and a verdict depends on those alone.
    ``likely_indexes`` also uses the uncertain links. So does ``routes``, which has the `Route` of each input that can
    be traced. The uncertain links let a report name an input that probably lacks its output.

    ``known`` has the mentions in the baseline's records, for each output.
    """

    def __init__(
        self,
        links: Mapping[str, Link | None],
        call_links: Mapping[str, Link],
        inputs: Sequence[Input],
        outputs: Mapping[str, Sequence[Entry]],
        known: Mapping[str, Readings] | None = None,
    ) -> None:
        self.indexes: dict[str, InputIndex] = {}
        self.likely_indexes: dict[str, InputIndex] = {}
        for source, link in links.items():
            call_link = call_links.get(source)
            certain_link, certain_call_link = keep_if_certain(link), keep_if_certain(call_link)
            index = InputIndex(certain_link, inputs, certain_call_link, (known or {}).get(source))
            is_certain = (certain_link, certain_call_link) == (link, call_link)
            self.indexes[source] = index
            self.likely_indexes[source] = index if is_certain else InputIndex(link, inputs, call_link)
        self.routes = self._find_routes(inputs, outputs)

    def has_output(self, record: Input) -> bool:
        """Return whether any output can be traced to an input."""
        _, sources = self.routes.get(record, (record.topic, frozenset()))
        return bool(sources)

    def list_without_output(self, usual_routes: Collection[Route]) -> list[Input]:
        """Return the inputs that reached no output, or only some of the outputs that they could have reached.

        ``usual_routes`` shows which outputs the inputs of each topic reach in the baseline.
        """
        return [
            record
            for record, (topic, sources) in self.routes.items()
            if not sources or any(topic == usual_topic and sources < usual for usual_topic, usual in usual_routes)
        ]

    def _find_routes(self, inputs: Sequence[Input], outputs: Mapping[str, Sequence[Entry]]) -> dict[Input, Route]:
        found: dict[str, set[Input]] = {}
        has_record_without_id = False
        for source, entries in outputs.items():
            index = self.likely_indexes[source]
            found[source] = set(index.find_origins(*entries))
            has_record_without_id |= not all(map(index.list_mentions, entries))

        inputs_with_id = {record for index in self.likely_indexes.values() for record in index.ids}
        # The output of a join may repeat the ids of only one of its input topics.
        linked_topics = {record.topic for records in found.values() for record in records}
        return {
            record: (record.topic, frozenset(source for source, records in found.items() if record in records))
            for record in inputs
            if record.topic in linked_topics and (record in inputs_with_id or not has_record_without_id)
        }


def keep_if_certain(link: Link | None) -> Link | None:
    """Return a link if it is certain, and otherwise none."""
    return link if link is not None and link.is_certain else None
