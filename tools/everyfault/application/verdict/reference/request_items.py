"""Turns the pieces of the requests to ``--output-http`` into items, where the link of that output is certain.

An *item* is a piece with the id of an input. Any other piece of the same request, such as a CSV header or the action
line of a bulk request, belongs to the items. So that piece is neither missing if the items go to a dead letter topic,
nor repeated if the items are sent in further requests.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import TYPE_CHECKING

from everyfault.application.model.batches import frame_pieces
from everyfault.application.model.fragments import decode_text, parse_json

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry
    from everyfault.application.model.input_index import InputIndex

    _Pieces = Sequence[tuple[list[str], Entry]]

_DOCUMENT_ACTIONS = ("index", "create", "update")
"""The actions in a bulk request of Elasticsearch or OpenSearch that are followed by a document."""


def join_items(pieces: Sequence[Entry], index: InputIndex, pattern: str | None) -> Iterator[Entry]:
    """Yield the items of all requests. A request without any id keeps its pieces.

    The text of an item also has the other pieces that belong to the item, unless ``--compare-pattern`` omits them.
    """
    for _, group in groupby(pieces, key=lambda piece: piece.offset):
        request = [([mention.id for mention in index.list_mentions(piece)], piece) for piece in group]
        batch_ids = tuple(sorted(text for ids, _ in request for text in ids))
        if not batch_ids:
            yield from (piece for _, piece in request)
        for _, item, frame in frame_pieces(_join_bulk_actions(request)):
            texts = [piece.text for piece in frame if re.search(pattern or "", decode_text(piece.value or b""))]
            yield item._replace(text=" with ".join([item.text, *texts]), batch_ids=batch_ids)


def _join_bulk_actions(request: _Pieces) -> _Pieces:
    """Return the pieces of a request, in which each action line with an id is one piece with its document.

    That piece has the fields of both lines, so the id stays at the link's path, and the document is compared too.
    """
    joined = []
    pieces = iter(request)
    for ids, piece in pieces:
        action = _parse_object(piece)
        if not ids or len(action) != 1 or action.keys().isdisjoint(_DOCUMENT_ACTIONS):
            joined.append((ids, piece))
            continue
        _, document = next(pieces, (ids, piece))
        value = json.dumps(_parse_object(document) | action).encode()
        joined.append((ids, piece._replace(text=f"{document.text} with {piece.text}", value=value)))
    return joined


def _parse_object(piece: Entry) -> dict[str, object]:
    content = parse_json(decode_text(piece.value or b""))
    return content if isinstance(content, dict) else {}
