"""Parses a line of ``--input-format jsonl``."""

from __future__ import annotations

import base64
import json
from collections.abc import Iterator
from typing import NamedTuple

from everyfault.application.model.output import shorten
from kafkaproto.records import Header


class RecordContent(NamedTuple):
    """The key, the value and the headers that one line of the input file specifies."""

    key: bytes | None
    value: bytes | None
    headers: tuple[Header, ...] = ()


def parse_record(line: str) -> RecordContent:
    """Return the record that a JSON line specifies. Raises `ValueError` with a message that names the invalid field."""
    try:
        fields = json.loads(line, object_pairs_hook=_build_object)
    except json.JSONDecodeError as error:
        raise ValueError(f"invalid JSON at column {error.colno}") from None
    except RecursionError:
        raise ValueError("the JSON is nested too deeply") from None
    # A forgotten value must not become a tombstone.
    if not isinstance(fields, dict) or "value" not in fields:
        raise ValueError('expected an object with "value", and optionally "key" and "headers"')
    for name in fields:
        if name not in RecordContent._fields:
            raise ValueError(f"unknown field {_quote(name)}; expected key, value or headers")
    return RecordContent(
        key=_parse_data(fields.get("key"), "key"),
        value=_parse_data(fields["value"], "value"),
        headers=tuple(_parse_headers(fields.get("headers"))),
    )


def _build_object(pairs: list[tuple[str, object]]) -> dict[str, object]:
    fields = {}
    for name, content in pairs:
        if name in fields:
            raise ValueError(f"the field {_quote(name)} occurs twice")
        fields[name] = content
    return fields


def _parse_headers(headers: object) -> Iterator[Header]:
    if headers is None:
        return
    pairs = list(headers.items()) if isinstance(headers, dict) else headers
    for pair in pairs if isinstance(pairs, list) else [pairs]:
        match pair:
            case [str(name), data]:
                yield Header(name, _parse_data(data, f"header {_quote(name)}"))
            case _:
                raise ValueError("headers: expected an object, or a list of [name, value] pairs")


def _parse_data(data: object, field: str) -> bytes | None:
    match data:
        case None:
            return None
        case str(text):
            return text.encode()
        case {"base64": str(encoded), **others} if not others:
            try:
                return base64.b64decode(encoded, validate=True)
            except ValueError:
                raise ValueError(f"{field}: invalid Base64") from None
    raise ValueError(f'{field}: expected a string, {{"base64": STRING}} or null; write other JSON as a string')


def _quote(name: str) -> str:
    return shorten(repr(name))
