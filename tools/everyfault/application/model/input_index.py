"""Reads the ids of inputs in output records, by the links that the runs without faults have shown."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from everyfault.application.model.batches import split_batch
from everyfault.application.model.entries import Entry, Input
from everyfault.application.model.fragments import (
    VALUE,
    collect_plain_words,
    decode_text,
    iter_fragments,
    list_fragments,
)
from everyfault.application.model.http_records import name_route
from everyfault.application.model.links import ANYWHERE, Link, may_occur_by_chance
from everyfault.application.model.sources import ACCEPTED_CALLS


class Mention(NamedTuple):
    """One occurrence of an input's id in an output record.

    The fields other than ``id`` are the *context*. The context distinguishes several output records of the same input,
    such as the debit and the credit of one transfer.
    """

    id: str
    text: str = ""
    """The compared text of the record. If the record is a batch, this is only the item of this input."""
    element: str = ""
    """The same as ``text``, but without whatever a batch has around its elements, such as a header line."""
    position: int = 0
    """The number of ids that come before this id in ``text``."""
    batch_key: bytes | None = None


Readings = Mapping[object, list[Mention]]
"""The mentions of some output records, by the content of each record."""


class InputIndex:
    """Looks up the inputs of one run by their ids, and finds those ids in the records of one output.

    ``link`` says where the id is in an input record and in an output record. The lines that ``--input-command`` prints
    have another form than records, and so have their own ``call_link``. An index with neither link finds no input.

    ``known`` has the mentions of the baseline's records, from `read_records`. Those records are not read again, since a
    number in one of them could equal the id of a generated input, which the baseline has never seen.
    """

    def __init__(
        self, link: Link | None, inputs: Sequence[Input], call_link: Link | None = None, known: Readings | None = None
    ) -> None:
        self._links = list(filter(None, (link, call_link)))
        self.has_link = bool(self._links)
        self.ids: dict[Input, list[str]] = {}
        """The ids of each input. An input that has no fragment at the link's path is left out."""
        self._paths = list(dict.fromkeys(each.output_path for each in self._links))
        self._inputs_by_id: dict[str, list[Input]] = defaultdict(list)
        self._mentions = dict(known or {})
        for record in inputs:
            own_link = call_link if record.topic == ACCEPTED_CALLS else link
            for text in () if own_link is None else dict.fromkeys(list_fragments(record.entry, own_link.input_path)):
                self._inputs_by_id[text].append(record)
                self.ids.setdefault(record, []).append(text)

    def list_mentions(self, output: Entry) -> list[Mention]:
        """Return each occurrence of an id in an output record. A batch has several."""
        if not self.has_link:
            return []
        content = _identify(output)
        if content not in self._mentions:
            self._mentions[content] = self._read_mentions(output)
        return self._mentions[content]

    def read_records(self, outputs: Iterable[Entry]) -> Readings:
        """Return the mentions of these output records, in the form that another index takes as ``known``."""
        return {_identify(output): self.list_mentions(output) for output in outputs}

    def find_ids(self, *outputs: Entry) -> frozenset[str]:
        """Return the ids that these output records have."""
        return frozenset(mention.id for output in outputs for mention in self.list_mentions(output))

    def list_inputs(self, ids: Iterable[str]) -> tuple[Input, ...]:
        """Return the inputs with these ids. Several inputs can share an id, as equal inputs do."""
        return tuple(dict.fromkeys(record for text in sorted(ids) for record in self._inputs_by_id.get(text, ())))

    def find_origins(self, *outputs: Entry) -> tuple[Input, ...]:
        """Return the inputs whose ids these output records have."""
        return self.list_inputs(self.find_ids(*outputs))

    def has_usual_words(self, output: Entry) -> bool:
        """Return whether each plain word in a record's value also occurs in the baseline's inputs or in its output."""
        record_words = collect_plain_words(decode_text(output.value or b""))
        return all(any(word in link.words for link in self._links) for word in record_words)

    def _read_mentions(self, output: Entry) -> list[Mention]:
        ids = self._read_ids(output)
        value = decode_text(output.value or b"")
        own_ids = set(ids)
        items = split_batch(value, own_ids, lambda text: list(filter(own_ids.__contains__, self._read_ids_of(text))))
        mentions = [
            Mention(text, item.text, item.element, position, output.key)
            for item in items
            for position, text in enumerate(item.ids)
        ]
        if {mention.id for mention in mentions} != own_ids:
            element = value if output.batch_ids else output.text
            mentions = [Mention(text, output.text, element, position) for position, text in enumerate(ids)]
        if not output.batch_ids:
            return mentions
        if len(mentions) == 1:
            # The text of an item also has the header or the action line that belongs to it.
            mentions = [mentions[0]._replace(text=output.text)]
        # An item of an HTTP request means something else with another method or path.
        route = name_route(output.key or b"")
        return [mention._replace(element=f"{route} {mention.element}") for mention in mentions]

    def _read_ids_of(self, value: str) -> list[str]:
        return self._read_ids(Entry("", value=value.encode("utf-8", "surrogateescape")))

    def _read_ids(self, output: Entry) -> list[str]:
        """Return the ids at the link's path in an output record, since a number elsewhere may equal an id by chance.

        An application that splits or merges batches may send the ids in another form, so such a record is searched as a
        whole. But an error message names an id too, so that search is left out if the record has unusual words.
        """
        texts = [text for path in self._paths if path != ANYWHERE for text in list_fragments(output, path)]
        linked_ids = [text for text in texts if text in self._inputs_by_id]
        if ANYWHERE not in self._paths and linked_ids and not self._may_be_merger(output):
            return linked_ids
        ids = self._read_ids_anywhere(output)
        has_further_ids = set(ids) > set(linked_ids)
        return ids if has_further_ids and (ANYWHERE in self._paths or self.has_usual_words(output)) else linked_ids

    def _may_be_merger(self, output: Entry) -> bool:
        """Return whether a record is larger than any in the baseline, although the link's path holds only one id."""
        if any(link.names_others or "[]" in link.output_path for link in self._links):
            return False
        return len(list(iter_fragments(output))) > max(link.max_fragment_count for link in self._links)

    def _read_ids_anywhere(self, output: Entry) -> list[str]:
        fragments = [fragment for fragment in iter_fragments(output) if fragment[1] in self._inputs_by_id]
        fragments = [(path, text) for path, text in fragments if not may_occur_by_chance(text)]
        # Prefer the ids in the value. The key of a batch is often the id of its first item, which depends on how the
        # inputs are grouped.
        return [text for path, text in fragments if path[:1] == VALUE] or [text for _, text in fragments]


def _identify(output: Entry) -> object:
    return output.text, output.content, bool(output.batch_ids)
