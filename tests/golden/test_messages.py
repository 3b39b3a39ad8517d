"""Tests the bytes and JSON of every message version against Kafka 4.4.0 (K1, `corpus/messages.jsonl.gz`)."""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import cache

import pytest

import kafkaproto
from kafkaproto.schema import bundled_index
from tests.golden.corpora import (
    Row,
    canonicalize,
    format_failures,
    format_row,
    get_unknown_tags,
    load_rows,
    set_unknown_tags,
)

STYLES = {"cover": 1762, "unknown-tags": 890, "default": 744, "full": 744, "extreme": 744, "sparse": 744, "mixed": 744}


@cache
def group_rows_by_schema() -> dict[str, list[Row]]:
    grouped: dict[str, list[Row]] = defaultdict(list)
    for row in load_rows("messages"):
        grouped[row["schema"]].append(row)
    return grouped


def test_corpus_covers_every_message_version_in_every_style() -> None:
    assert Counter(row["style"] for row in load_rows("messages")) == STYLES
    assert sum("unknown_tags" in row for row in load_rows("messages")) == STYLES["unknown-tags"]
    bundled = kafkaproto.SchemaSet.bundled()
    pairs = {(name, version) for name in bundled.names for version in bundled.schema(name).valid_versions}
    assert len(pairs) == 744
    for style in ("default", "full", "extreme", "sparse", "mixed"):
        assert {(row["schema"], row["version"]) for row in load_rows("messages") if row["style"] == style} == pairs


@pytest.mark.parametrize("name", bundled_index.MESSAGES)
def test_bytes_and_json_match_kafka(name: str) -> None:
    message_rows = group_rows_by_schema().get(name, [])
    failures = []
    for row in message_rows:
        failures += find_differences(row)
    assert not failures, format_failures(failures)


def test_corpus_has_rows_for_exactly_the_messages_with_versions() -> None:
    bundled = kafkaproto.SchemaSet.bundled()
    versioned_names = {name for name in bundled_index.MESSAGES if bundled.schema(name).valid_versions}
    assert group_rows_by_schema().keys() == versioned_names


def find_differences(row: Row) -> list[str]:
    """Describe each way in which the codec differs from a recorded row."""
    name = row["schema"]
    version = row["version"]
    data = bytes.fromhex(row["hex"])
    tags = row.get("unknown_tags", {})
    try:
        message = kafkaproto.decode(name, version, data)
        from_json = kafkaproto.from_json(name, version, row["value"])
        set_unknown_tags(from_json, tags)
        _, consumed = kafkaproto.decode_prefix(name, version, b"\x00" + data + b"\x00", offset=1)
        comparisons = {
            "class": (type(message).__name__, name),
            "bytes": (kafkaproto.encode(message, version).hex(), row["hex"]),
            "JSON": (canonicalize(kafkaproto.to_json(message, version)), canonicalize(row["value"])),
            "unknown tags": (get_unknown_tags(message), tags),
            "message from JSON": (canonicalize(kafkaproto.to_json(from_json, version)), canonicalize(row["value"])),
            "bytes from JSON": (kafkaproto.encode(from_json, version).hex(), row["hex"]),
            "prefix": (consumed, len(data)),
            "facts": (collect_facts(row), {key: row[key] for key in ("type", "api_key", "flexible") if key in row}),
        }
        if "header_version" in row:
            comparisons["header version"] = get_header_version(row), row["header_version"]
    except kafkaproto.KafkaProtoError as error:
        return [f"{error!r}: {error}\n  {format_row(row)}"]
    return [
        f"{aspect}: {actual!s:.600} is not {expected!s:.600}\n  {format_row(row)}"
        for aspect, (actual, expected) in comparisons.items()
        if actual != expected
    ]


def collect_facts(row: Row) -> Row:
    schema = kafkaproto.SchemaSet.bundled().schema(row["schema"])
    facts = {"type": schema.kind.value, "flexible": row["version"] in schema.flexible_versions}
    if schema.api_key is not None:
        facts["api_key"] = schema.api_key
    return facts


def get_header_version(row: Row) -> int:
    bundled = kafkaproto.SchemaSet.bundled()
    if row["type"] == "request":
        return bundled.request_header_version(row["api_key"], row["version"])
    return bundled.response_header_version(row["api_key"], row["version"])
