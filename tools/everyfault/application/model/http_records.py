"""Turns a request to ``--output-http`` into records, whose key is the request's method and target (path and query)."""

from __future__ import annotations

import json
import re

from kafkaproto.records import Record

_FIXED_SEGMENT = re.compile(r"[A-Za-z_.:-]*(?:v[0-9])?")
_COUNT_NAME = re.compile(r"(?:\w+_)?count|\w*Count|batch_size|batchSize|size|length")
_SEPARATOR = re.compile(rb"[^\w.-]")
_DOCUMENT_STARTS = (b"<", b"--")
"""How an XML or a multipart body begins. The lines of such a body are not the items of a batch."""


def name_route(key: bytes) -> str:
    """Return the method and the path of a request as one word, with a star for each id, as in ``PUT:/orders/*``."""
    path, _, _ = key.decode("ascii", "replace").replace(" ", ":").partition("?")
    return "/".join(segment if _FIXED_SEGMENT.fullmatch(segment) else "*" for segment in path.split("/"))


def split_request(key: bytes, body: bytes, number: int = 0) -> list[Record]:
    """Return one record for the body of an HTTP request, or one record for each piece if the body looks like a batch.

    A batch is split because a fault changes which items share a request. The ids of the inputs are not known yet, so a
    piece may also be a header line. Each record has the request's ``number`` as its offset, so that a verdict can join
    such a piece to the items of its request.
    """
    try:
        items = [item for document in _parse_documents(body) for item in _list_items(document)]
        values = [json.dumps(item, ensure_ascii=False, sort_keys=True).encode() for item in items]
    except (ValueError, RecursionError):
        values = _split_text(body)
    # An empty batch gives no record, but only in a POST to a collection. If the URL has an id or a query, an empty list
    # may be the new value of the resource that the URL names.
    is_collection = key.startswith(b"POST ") and b"?" not in key and "*" not in name_route(key)
    is_empty_batch = is_collection and not values and body.strip()
    return [] if is_empty_batch else [Record(value, key=key, offset=number) for value in values or [body]]


def _split_text(body: bytes) -> list[bytes]:
    is_text = "".join(body.decode("utf-8", "surrogateescape").split()).isprintable()
    if not is_text or body.lstrip().startswith(_DOCUMENT_STARTS):
        return [body]
    lines = body.strip().splitlines()
    # The lines of a batch all have the same form, unlike those of free text such as an email.
    first_separators = {tuple(_SEPARATOR.findall(line)[:1]) for line in lines}
    return lines if len(first_separators) == 1 else [body]


def _parse_documents(body: bytes) -> list[object]:
    try:
        return [json.loads(body)]
    except ValueError:
        return [json.loads(line) for line in body.splitlines() if line.strip()]


def _list_items(document: object) -> list[object]:
    """Return the items of a JSON batch: an array, or an object that contains exactly one array of objects.

    For an object, each item is a copy of the object with only one element in the array, and without any field that
    holds a count. A document that is no batch is its own only item.
    """
    if isinstance(document, list):
        return document
    if not isinstance(document, dict):
        return [document]
    names = [name for name, field in document.items() if _has_objects(field)]
    names = [name for name in names if isinstance(document[name], list)] or names
    if len(document) == 1 and not names:
        # The object's only field may be a batch of plain values, or an empty batch.
        names = [name for name, field in document.items() if isinstance(field, list)]
    if len(names) != 1:
        return [document]
    batch = document[names[0]]
    items = _list_items(batch)
    envelope = {name: field for name, field in document.items() if not _COUNT_NAME.fullmatch(name)}
    return [{**envelope, names[0]: [item] if isinstance(batch, list) else item} for item in items]


def _has_objects(field: object) -> bool:
    """Whether a field is an array of objects, or contains one."""
    if isinstance(field, dict):
        return any(map(_has_objects, field.values()))
    return isinstance(field, list) and any(isinstance(item, dict) for item in field)
