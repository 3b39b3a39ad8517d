"""Reads the ids of inputs in output records, by the links that the runs without faults have shown."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from mockcontroller.failure_points.delivery.model.batches import split_batch
from mockcontroller.failure_points.delivery.model.fragments import (
    VALUE,
    collect_plain_words,
    decode_text,
    iter_fragments,
    list_fragments,
)
from mockcontroller.failure_points.delivery.model.ledger import Entry, Input
from mockcontroller.failure_points.delivery.model.links import ANYWHERE, Link, may_occur_by_chance
from mockcontroller.failure_points.delivery.model.sources import ACCEPTED_CALLS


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


class InputIndex:
    """Looks up the inputs of one run by their ids, and finds those ids in the records of one output.

    ``link`` says where the id is in an input record and in an output record. The lines that ``--input-command`` prints
    have another form than records, and so have their own ``call_link``. An index with neither link finds no input.
    """

    def __init__(self, link: Link | None, inputs: Sequence[Input], call_link: Link | None = None) -> None:
        links = list(filter(None, (link, call_link)))
        self.has_link = bool(links)
        self.ids: dict[Input, list[str]] = {}
        """The ids of each input. An input that has no fragment at the link's path is left out."""
        self._paths = list(dict.fromkeys(each.output_path for each in links))
        self._names_others = any(each.names_others for each in links)
        self._word_sets = [each.words for each in links]
        self._inputs_by_id: dict[str, list[Input]] = defaultdict(list)
        self._mentions: dict[object, list[Mention]] = {}
        for record in inputs:
            own_link = call_link if record.topic == ACCEPTED_CALLS else link
            for text in () if own_link is None else dict.fromkeys(list_fragments(record.entry, own_link.input_path)):
                self._inputs_by_id[text].append(record)
                self.ids.setdefault(record, []).append(text)

    def list_mentions(self, output: Entry) -> list[Mention]:
        """Return each occurrence of an id in an output record. A batch has several."""
        if not self.has_link:
            return []
        content = (output.text, output.content)
        if content not in self._mentions:
            self._mentions[content] = self._read_mentions(output)
        return self._mentions[content]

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
        return all(any(word in words for words in self._word_sets) for word in record_words)

    def _read_mentions(self, output: Entry) -> list[Mention]:
        ids = self._read_ids(output)
        items = split_batch(decode_text(output.value or b""), set(ids), self._read_ids_of_item)
        mentions = [
            Mention(text, item.text, item.element, position, output.key)
            for item in items
            for position, text in enumerate(item.ids)
        ]
        if mentions and {mention.id for mention in mentions}.issuperset(ids):
            return mentions
        return [Mention(text, output.text, output.text, position) for position, text in enumerate(ids)]

    def _read_ids_of_item(self, value: str) -> list[str]:
        return self._read_ids(Entry("", value=value.encode("utf-8", "surrogateescape")))

    def _read_ids(self, output: Entry) -> list[str]:
        """Return the ids at the link's path in an output record, or all ids in the record if it has more elsewhere.

        An application that splits or merges batches may send the ids in another form, and so at another path. But an
        error message names an id too. So if a record has words that the baseline lacks, only the ids at the link's path
        count.
        """
        texts = [text for path in self._paths if path != ANYWHERE for text in list_fragments(output, path)]
        linked_ids = [text for text in texts if text in self._inputs_by_id]
        if linked_ids and self._names_others:
            return linked_ids
        ids = self._read_ids_anywhere(output)
        has_further_ids = set(ids) > set(linked_ids)
        return ids if has_further_ids and (ANYWHERE in self._paths or self.has_usual_words(output)) else linked_ids

    def _read_ids_anywhere(self, output: Entry) -> list[str]:
        fragments = [fragment for fragment in iter_fragments(output) if fragment[1] in self._inputs_by_id]
        fragments = [(path, text) for path, text in fragments if not may_occur_by_chance(text)]
        # Prefer the ids in the value. The key of a batch is often the id of its first item, which depends on how the
        # inputs are grouped.
        return [text for path, text in fragments if path[:1] == VALUE] or [text for _, text in fragments]
