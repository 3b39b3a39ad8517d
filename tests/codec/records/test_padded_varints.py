"""A varint may have more bytes than its value needs. Kafka reads that, so each fast path must too."""

from __future__ import annotations

import itertools
from collections.abc import Mapping

import pytest

from kafkaproto.records import BatchError, Header, Record, decode_batch, encode_batch, record_decoder
from tests.support.codec.record_samples import RECORDS_AT, replace_count

FIELDS = ("length", "timestamp", "offset", "key", "value", "headers", "header key", "header value")
HEADERS = [(), (Header("k", None),), (Header("", b""),), (Header("k", b"v"), Header("k" * 70, b"v" * 70))]
RUN_LENGTH = 70
"""Enough for a run of equal records, and for offset deltas of two bytes."""


def encode_varint(value: int, width: int) -> bytes:
    """Encode a value in at least this many bytes."""
    zigzag = (value << 1) ^ (value >> 63)
    groups = []
    while zigzag or len(groups) < width:
        groups.append(zigzag & 0x7F)
        zigzag >>= 7
    return bytes([*(group | 0x80 for group in groups[:-1]), groups[-1]])


def encode_record(record: Record, widths: Mapping[str, int]) -> bytes:
    def encode_number(field: str, value: int) -> bytes:
        return encode_varint(value, widths.get(field, 1))

    def encode_bytes(field: str, value: bytes | None) -> bytes:
        return encode_number(field, -1) if value is None else encode_number(field, len(value)) + value

    body = b"\0" + encode_number("timestamp", record.timestamp) + encode_number("offset", record.offset)
    body += encode_bytes("key", record.key) + encode_bytes("value", record.value)
    body += encode_number("headers", len(record.headers))
    for header in record.headers:
        body += encode_bytes("header key", header.key.encode()) + encode_bytes("header value", header.value)
    return encode_bytes("length", body)


def build_batch(body: bytes, count: int) -> bytes:
    header = encode_batch([Record(b"", offset=0, timestamp=0)])[:RECORDS_AT]
    return replace_count(header + body, count)


def read_in_both_back_ends(body: bytes, count: int) -> list[Record]:
    records = decode_batch(build_batch(body, count)).records()
    in_python = record_decoder.read_records(body, start=0, index=0, count=count, base_offset=0, base_timestamp=0)
    assert in_python == (records, len(body))
    return records


def test_padded_length_of_the_last_header_key_is_read() -> None:
    body = bytes.fromhex("14 00 00 00 01 01 02 8200 6b 01")

    [record] = read_in_both_back_ends(body, count=1)

    assert record.headers == (Header("k", None),)


@pytest.mark.parametrize("width", [2, 3, 5])
@pytest.mark.parametrize("fields", [*((field,) for field in FIELDS), FIELDS], ids=", ".join)
def test_padding_changes_no_record(fields: tuple[str, ...], width: int) -> None:
    widths = dict.fromkeys(fields, width)
    for headers, content, count in itertools.product(HEADERS, [None, b"", b"x"], [1, RUN_LENGTH]):
        records = [
            Record(content, key=content, headers=headers, offset=offset, timestamp=offset % 3)
            for offset in range(count)
        ]
        body = b"".join(encode_record(record, widths) for record in records)

        assert read_in_both_back_ends(body, count) == records


@pytest.mark.parametrize("field", FIELDS)
def test_damage_after_a_padded_record_is_located(field: str) -> None:
    padded = encode_record(Record(None, headers=(Header("k", None),), offset=0, timestamp=0), {field: 2})
    truncated = encode_record(Record(b"value", offset=1, timestamp=0), {})[:-1]

    with pytest.raises(BatchError) as caught:
        decode_batch(build_batch(padded + truncated, count=2)).records()

    assert caught.value.path == "records[1].length"
