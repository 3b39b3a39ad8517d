"""Tests the bytes and JSON of every message version against Kafka 4.4.0 (K1 in docs/dev/requirements.md).

Each row of ``corpus/messages.jsonl.gz`` has a message's JSON in ``value`` and its bytes in ``hex``. Its ``style`` says
how the field values were chosen.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import cache

import pytest

import kafkaproto
from kafkaproto.schema import bundled_index
from tests.support.recordings.corpora import (
    Row,
    canonicalize,
    check_rows,
    get_unknown_tags,
    load_rows,
    set_unknown_tags,
)

BUNDLED = kafkaproto.SchemaSet.bundled()
MESSAGE_VERSION_COUNT = 744
"""The number of versions of all messages in Kafka 4.4.0."""
STYLES_OF_EVERY_VERSION = ("default", "full", "extreme", "sparse", "mixed")
ROW_COUNTS_BY_STYLE = {
    "cover": 1762,
    "unknown-tags": 890,
    **dict.fromkeys(STYLES_OF_EVERY_VERSION, MESSAGE_VERSION_COUNT),
}


@cache
def group_rows_by_schema() -> dict[str, list[Row]]:
    grouped: dict[str, list[Row]] = defaultdict(list)
    for row in load_rows("messages"):
        grouped[row["schema"]].append(row)
    return grouped


def check_decoded_message(row: Row) -> None:
    message = kafkaproto.decode(row["schema"], row["version"], bytes.fromhex(row["hex"]))
    assert type(message).__name__ == row["schema"]
    assert get_unknown_tags(message) == row.get("unknown_tags", {})
    check_bytes_and_json(message, row)


def check_message_from_json(row: Row) -> None:
    message = kafkaproto.from_json(row["schema"], row["version"], row["value"])
    set_unknown_tags(message, row.get("unknown_tags", {}))
    check_bytes_and_json(message, row)


def check_bytes_and_json(message: kafkaproto.Message, row: Row) -> None:
    assert kafkaproto.encode(message, row["version"]).hex() == row["hex"]
    assert canonicalize(kafkaproto.to_json(message, row["version"])) == canonicalize(row["value"])


def check_surrounding_bytes_are_not_consumed(row: Row) -> None:
    data = bytes.fromhex(row["hex"])
    padding = b"\x00"
    _, consumed = kafkaproto.decode_prefix(row["schema"], row["version"], padding + data + padding, offset=len(padding))
    assert consumed == len(data)


def check_schema(row: Row) -> None:
    schema = BUNDLED.schema(row["schema"])
    is_flexible = row["version"] in schema.flexible_versions
    assert is_flexible == row["flexible"]
    assert schema.kind.value == row["type"]
    assert schema.api_key == row.get("api_key")
    if "header_version" in row:
        assert get_header_version(row) == row["header_version"]


def get_header_version(row: Row) -> int:
    if row["type"] == "request":
        return BUNDLED.request_header_version(row["api_key"], row["version"])
    return BUNDLED.response_header_version(row["api_key"], row["version"])


@pytest.mark.parametrize("name", bundled_index.MESSAGES)
def test_bytes_and_json_match_kafka(name: str) -> None:
    rows = group_rows_by_schema().get(name, [])
    check_rows(rows, check_schema)
    check_rows(rows, check_decoded_message)
    check_rows(rows, check_message_from_json)
    check_rows(rows, check_surrounding_bytes_are_not_consumed)


def test_corpus_has_all_rows_of_each_style() -> None:
    assert Counter(row["style"] for row in load_rows("messages")) == ROW_COUNTS_BY_STYLE
    assert sum("unknown_tags" in row for row in load_rows("messages")) == ROW_COUNTS_BY_STYLE["unknown-tags"]


def test_corpus_covers_exactly_the_message_versions() -> None:
    defined = {(name, version) for name in BUNDLED.names for version in BUNDLED.schema(name).valid_versions}
    for style in STYLES_OF_EVERY_VERSION:
        recorded = {(row["schema"], row["version"]) for row in load_rows("messages") if row["style"] == style}
        assert recorded == defined, "record the corpus with the newest release"
    versioned_names = {name for name in bundled_index.MESSAGES if BUNDLED.schema(name).valid_versions}
    assert group_rows_by_schema().keys() == versioned_names
