"""Turns a request to ``--output-http`` into records. The key of each is the method and the target."""

from __future__ import annotations

import json
import zlib
from contextlib import suppress

from kafkaproto.records import Record

_GZIP_OR_ZLIB = 32 + zlib.MAX_WBITS


def split_request(key: bytes, body: bytes, *, is_compressed: bool) -> list[Record]:
    """Return a record for the body, or for each item of a batch in JSON, since a fault regroups the batches."""
    if is_compressed:
        # A gzip header has the time. Any other encoding is compared as it is.
        with suppress(zlib.error):
            body = zlib.decompress(body, _GZIP_OR_ZLIB)
    try:
        items = [item for document in _parse_documents(body) for item in _list_items(document)]
        values = [json.dumps(item, ensure_ascii=False, sort_keys=True).encode() for item in items]
    except (ValueError, RecursionError):
        values = []
    return [Record(value, key=key) for value in values or [body]]


def _parse_documents(body: bytes) -> list[object]:
    try:
        return [json.loads(body)]
    except ValueError:
        return [json.loads(line) for line in body.splitlines() if line.strip()]


def _list_items(document: object) -> list[object]:
    """Split an array, or an object around its only array of objects. Each item keeps the other fields."""
    if isinstance(document, list):
        return document
    if isinstance(document, dict):
        arrays = {name: field for name, field in document.items() if isinstance(field, list) and field}
        match [name for name, array in arrays.items() if len(document) == 1 or isinstance(array[0], dict)]:
            case [name]:
                return [{**document, name: [item]} for item in arrays[name]]
    return [document]
