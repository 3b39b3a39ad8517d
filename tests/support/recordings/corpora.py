"""Loads the corpora recorded from Kafka 4.4.0, and helps to compare messages with their rows.

A corpus is a compressed JSON Lines file, and a *row* is one of its lines: a recorded case with Kafka's result.
"""

from __future__ import annotations

import base64
import gzip
import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from typing import Any

import pytest

from kafkaproto import KafkaProtoError, Message, Struct, UnknownTag
from kafkaproto.schema.model import ArrayType, StructSpec, StructType
from tests.support.paths import GOLDEN

Row = dict[str, Any]
Tags = Mapping[str, list[dict[str, Any]]]

CORPUS_DIRECTORY = GOLDEN / "corpus"
ROW_COUNTS = {"messages": 6372, "mutated": 5829, "ignorable": 449, "frames": 731}
MAX_SHOWN_FAILURES = 5
_MAX_SHOWN_CHARACTERS = 1500


@cache
def load_rows(name: str) -> list[Row]:
    """Load a corpus, and check its number of rows."""
    with gzip.open(CORPUS_DIRECTORY / f"{name}.jsonl.gz", "rt", encoding="utf-8") as lines:
        corpus = [json.loads(line) for line in lines]
    assert len(corpus) == ROW_COUNTS[name], f"{name}.jsonl.gz has {len(corpus)} rows, not {ROW_COUNTS[name]}"
    return corpus


def canonicalize(value: object) -> str:
    """Serialize JSON for comparison: key order is ignored, while 1, 1.0 and true stay distinct."""
    return json.dumps(value, sort_keys=True)


def format_row(row: Row) -> str:
    """Format a row for a failure message."""
    text = json.dumps(row, ensure_ascii=True)
    if len(text) < _MAX_SHOWN_CHARACTERS:
        return text
    return f"{text[:_MAX_SHOWN_CHARACTERS]}… ({len(text)} characters)"


def format_failures(failures: list[str]) -> str:
    """Format a failure message with the number of differing rows and the first few of them."""
    return "\n".join([f"{len(failures)} rows differ:", *failures[:MAX_SHOWN_FAILURES]])


def check_rows(rows: Iterable[Row], check_row: Callable[[Row], None]) -> None:
    """Check every row, and report the rows that fail together."""
    failures = []
    for row in rows:
        try:
            check_row(row)
        except (AssertionError, pytest.fail.Exception, KafkaProtoError) as error:
            failures.append(f"{error!r:.{_MAX_SHOWN_CHARACTERS}}\n  {format_row(row)}")
    assert not failures, format_failures(failures)


def walk_structs(message: Message) -> Iterator[tuple[str, Struct]]:
    """Yield the message and every struct in it, each with its JSON pointer."""
    yield from _walk_struct(message, message.schema().root, message, "")


def _walk_struct(message: Message, spec: StructSpec, struct: Struct, pointer: str) -> Iterator[tuple[str, Struct]]:
    yield pointer, struct
    for field in spec.fields:
        element = field.type.element if isinstance(field.type, ArrayType) else field.type
        if not isinstance(element, StructType):
            continue
        field_pointer = f"{pointer}/{field.json_name}"
        value = getattr(struct, field.attribute)
        inner_spec = message.schema().struct(element.name)
        if isinstance(value, Struct):
            yield from _walk_struct(message, inner_spec, value, field_pointer)
        elif isinstance(value, list):
            for index, item in enumerate(value):
                yield from _walk_struct(message, inner_spec, item, f"{field_pointer}/{index}")


def get_unknown_tags(message: Message) -> Tags:
    """Return the message's unknown tagged fields by JSON pointer, in the form that corpus rows use."""
    tags = {}
    for pointer, struct in walk_structs(message):
        for field in struct.unknown_tagged_fields:
            entry = {"tag": field.tag, "data": base64.b64encode(field.data).decode("ascii")}
            tags.setdefault(pointer, []).append(entry)
    return tags


def set_unknown_tags(message: Message, tags: Tags) -> None:
    """Put a row's unknown tagged fields into a message."""
    by_pointer = dict(walk_structs(message)) if tags else {}
    for pointer, entries in tags.items():
        by_pointer[pointer].unknown_tagged_fields = tuple(
            UnknownTag(entry["tag"], base64.b64decode(entry["data"])) for entry in entries
        )
