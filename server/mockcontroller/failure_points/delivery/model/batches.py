"""Splits a record that holds several inputs into its items.

A fault changes which inputs share a batch. An item is the record as it would be with only one of those inputs, so the
items of a correct application are the same in each run.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterator
from typing import NamedTuple

from mockcontroller.failure_points.delivery.model.parts import iter_tokens, parse_json


class Item(NamedTuple):
    """One element of a batch. ``text`` includes whatever the batch has around its elements, such as a header."""

    ids: list[str]
    text: str


def split_batch(value: str, ids: Collection[str], read_ids: Callable[[str], list[str]]) -> list[Item]:
    """Return the items of a JSON array or of a text with several lines, and none for any other value.

    ``ids`` are those of the whole record, and ``read_ids`` returns those of a part of its value.
    """
    if "[" not in value and "\n" not in value:
        return []
    document = parse_json(value)
    if document is None:
        return _split_lines(value, read_ids)
    texts = [json.dumps(item, sort_keys=True) for item in _iter_json_items(document, ids)]
    return [Item(read_ids(text), text) for text in texts]


def _split_lines(value: str, read_ids: Callable[[str], list[str]]) -> list[Item]:
    lines = [Item(read_ids(line), line) for line in value.splitlines()]
    header = "\n".join(line.text for line in lines if not line.ids)
    return [Item(line.ids, f"{header}\n{line.text}") for line in lines if line.ids]


def _iter_json_items(node: object, ids: Collection[str]) -> Iterator[object]:
    """Yield a copy of a node for each array element that has an id, without the other such elements."""
    if isinstance(node, list):
        others = [child for child in node if not _has_id(child, ids)]
        for child in node:
            if _has_id(child, ids):
                yield from ([*others, item] for item in _iter_json_items(child, ids))
        return
    names = [name for name, child in node.items() if _has_id(child, ids)] if isinstance(node, dict) else []
    if isinstance(node, dict) and len(names) == 1:
        yield from ({**node, names[0]: item} for item in _iter_json_items(node[names[0]], ids))
    else:
        yield node


def _has_id(node: object, ids: Collection[str]) -> bool:
    return any(token in ids for token in iter_tokens(node))
