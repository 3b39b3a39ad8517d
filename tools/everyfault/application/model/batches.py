"""Splits an output record that holds the results of several inputs (a *batch*) into one item for each input.

A fault changes which inputs share a batch, so whole batches cannot be compared between runs. An *item* is the record as
it would be with only one of those inputs. The items of a correct application are therefore the same in each run.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import NamedTuple, TypeVar

from everyfault.application.model.fragments import iter_tokens, parse_json
from everyfault.application.model.links import may_occur_by_chance

_Piece = TypeVar("_Piece")


class Item(NamedTuple):
    """What a batch would contain if only one of its inputs were in it."""

    ids: list[str]
    text: str
    """The element together with whatever the batch has around its elements, such as the header line of a CSV text."""
    element: str
    """The line, or the innermost element of a JSON array, that contains the input's id."""


def split_batch(value: str, ids: Collection[str], read_ids: Callable[[str], list[str]]) -> list[Item]:
    """Return the items of a value that has a JSON array or several lines. Any other value is not split.

    ``ids`` are the input ids that the whole record contains. ``read_ids`` returns the input ids in a piece of the
    value.
    """
    if "[" not in value and "\n" not in value:
        return []
    document = parse_json(value)
    if document is None:
        return _split_lines(value, read_ids)
    dump = partial(json.dumps, sort_keys=True)
    texts = [(dump(item), dump(element or item)) for item, element in _iter_json_items(document, ids)]
    return [Item(read_ids(text), text, element) for text, element in texts]


def _split_lines(value: str, read_ids: Callable[[str], list[str]]) -> list[Item]:
    lines = [(read_ids(line), line) for line in value.splitlines()]
    return [Item(ids, "\n".join([*frame, line]), line) for ids, line, frame in frame_pieces(lines)]


def frame_pieces(pieces: Sequence[tuple[list[str], _Piece]]) -> list[tuple[list[str], _Piece, list[_Piece]]]:
    """Return the pieces of a batch that have ids, each with its ids and its *frame*. ``pieces`` has the ids of each.

    The frame consists of pieces without an id: the nearest ones before the piece, such as a header or an action line,
    and those at the end of the batch.
    """
    framed = []
    nearest: list[_Piece] = []
    pending: list[_Piece] = []
    for ids, piece in pieces:
        if ids:
            nearest, pending = pending or nearest, []
            framed.append((ids, piece, nearest))
        else:
            pending.append(piece)
    return [(ids, piece, [*before, *pending]) for ids, piece, before in framed]


def _iter_json_items(node: object, ids: Collection[str]) -> Iterator[tuple[object, object]]:
    """Yield a copy of a JSON node for each array element that has an id, leaving out the other elements with ids.

    Each copy is paired with the element that it keeps, or with ``None`` if the node has its ids outside any array.
    """
    if isinstance(node, list):
        others = [child for child in node if not _has_id(child, ids)]
        for child in node:
            if _has_id(child, ids):
                yield from (([*others, item], element or child) for item, element in _iter_json_items(child, ids))
        return
    names = [name for name, child in node.items() if _has_id(child, ids)] if isinstance(node, dict) else []
    if isinstance(node, dict):
        # The number of the batch's elements may equal a small id.
        names = [name for name in names if not may_occur_by_chance(str(node[name]))]
    if isinstance(node, dict) and len(names) == 1:
        yield from (({**node, names[0]: item}, element) for item, element in _iter_json_items(node[names[0]], ids))
    else:
        yield node, None


def _has_id(node: object, ids: Collection[str]) -> bool:
    return any(token in ids for token in iter_tokens(node))
