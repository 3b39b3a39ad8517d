"""Tests which malformed record batches are rejected, and where the error is located.

Each ``*_AT`` constant is the position of a field in a batch. Covers K3 and K5 of docs/dev/requirements.md.
"""

from __future__ import annotations

import struct

import pytest

from kafkaproto.records import (
    BatchCutShortError,
    BatchError,
    ChecksumError,
    Compression,
    Header,
    MagicError,
    Record,
    decode_batch,
    encode_batch,
)
from tests.support.codec.record_samples import (
    COUNT_AT,
    CRC_AT,
    LEADER_EPOCH_AT,
    LENGTH_AT,
    MAGIC_AT,
    RECORDS_AT,
    replace_count,
    seal,
)

MIN_BATCH_LENGTH = RECORDS_AT - LEADER_EPOCH_AT  # The part of the header that follows the length field.
VALID_BODY = b"\0\0\0\2k\2v\0"  # The default record of `build_record`, without its length.
SMALL_BATCH = encode_batch([Record(b"value", key=b"key", offset=40 + number, timestamp=1000) for number in range(3)])


def test_invalid_checksum_is_rejected_unless_verification_is_off() -> None:
    data = bytearray(SMALL_BATCH)
    data[-1] ^= 1
    with pytest.raises(ChecksumError) as caught:
        decode_batch(bytes(data))
    assert caught.value.path == "crc"
    assert caught.value.offset == CRC_AT
    assert not decode_batch(bytes(data), verify=False).is_valid


@pytest.mark.parametrize("size", [0, 1, MAGIC_AT, CRC_AT, RECORDS_AT - 1, RECORDS_AT, len(SMALL_BATCH) - 1])
def test_truncated_batch_is_rejected(size: int) -> None:
    with pytest.raises(BatchCutShortError):
        decode_batch(SMALL_BATCH[:size])


@pytest.mark.parametrize(("magic", "text"), [(0, "older than"), (1, "older than"), (3, "unknown"), (-1, "unknown")])
def test_other_message_formats_are_rejected(magic: int, text: str) -> None:
    data = SMALL_BATCH[:MAGIC_AT] + struct.pack(">b", magic) + SMALL_BATCH[CRC_AT:]
    prefix = b"12345"
    with pytest.raises(MagicError, match=f"at offset {len(prefix) + MAGIC_AT}: message format {magic} is {text}"):
        decode_batch(prefix + data, position=len(prefix))


@pytest.mark.parametrize("length", [-(2**31), -1, 0, MIN_BATCH_LENGTH - 1])
def test_length_below_the_header_size_is_rejected(length: int) -> None:
    with pytest.raises(BatchError, match="less than a header's") as caught:
        decode_batch(SMALL_BATCH[:LENGTH_AT] + struct.pack(">i", length) + SMALL_BATCH[LEADER_EPOCH_AT:])
    assert caught.value.offset == LENGTH_AT


@pytest.mark.parametrize("count", [-1, -(2**31)])
def test_negative_count_is_rejected(count: int) -> None:
    data = replace_count(SMALL_BATCH, count)
    with pytest.raises(BatchError) as caught:
        decode_batch(b"abc" + data, position=3)
    assert caught.value.path == "count"
    assert caught.value.offset == 3 + COUNT_AT


@pytest.mark.parametrize("codec", Compression)
def test_huge_count_is_rejected_before_any_record_is_read(codec: Compression) -> None:
    data = encode_batch(decode_batch(SMALL_BATCH).records(), compression=codec)
    batch = decode_batch(replace_count(data, 2**31 - 1))
    with pytest.raises(BatchError, match="2147483647 records, but there are") as caught:
        batch.records()
    assert caught.value.path == "count"
    assert caught.value.offset == COUNT_AT
    with pytest.raises(BatchError):
        next(iter(batch))


def test_count_that_is_one_too_high_is_rejected() -> None:
    overcounted = decode_batch(replace_count(SMALL_BATCH, count=4))
    records = iter(overcounted)
    with pytest.raises(BatchError) as caught:
        list(records)
    assert caught.value.path == "records[3].length"
    assert caught.value.offset == len(SMALL_BATCH)


def test_count_that_is_one_too_low_is_rejected() -> None:
    undercounted = decode_batch(replace_count(SMALL_BATCH, count=2))
    with pytest.raises(BatchError, match="left over after 2 records"):
        undercounted.records()


def build_record(timestamp_delta=b"\0", offset_delta=b"\0", key=b"\2k", value=b"\2v", headers=b"\0") -> bytes:
    """Build a short record from its encoded fields. Lengths are zigzag varints, so 2 stands for 1, and 1 for -1."""
    attributes = b"\0"
    body = attributes + timestamp_delta + offset_delta + key + value + headers
    return bytes([2 * len(body)]) + body


@pytest.mark.parametrize(
    ("record", "path", "offset", "reason"),
    [
        pytest.param(b"\x0d" + VALID_BODY, "length", 0, "-7 bytes", id="negative length"),
        pytest.param(b"\x7e" + VALID_BODY, "length", 0, "63 bytes", id="length beyond the batch"),
        pytest.param(b"\x80\x80\x80\x80\x80\x01" + VALID_BODY, "length", 0, "more than 5 bytes", id="overlong length"),
        pytest.param(b"\x80\x80\x80\x80\x10" + VALID_BODY, "length", 0, "more than 32 bits", id="length overflow"),
        pytest.param(b"\0" + VALID_BODY, "attributes", 1, "ends before", id="empty record"),
        pytest.param(
            build_record(timestamp_delta=b"\xff" * 9 + b"\x02"),
            "timestampDelta",
            2,
            "more than 64 bits",
            id="timestamp overflow",
        ),
        pytest.param(
            build_record(timestamp_delta=b"\xff" * 10 + b"\x01"),
            "timestampDelta",
            2,
            "more than 10 bytes",
            id="overlong timestamp",
        ),
        pytest.param(
            build_record(offset_delta=b"\1"), "offsetDelta", 3, "below the base offset", id="negative offset delta"
        ),
        pytest.param(build_record(key=b"\x40k"), "key", 4, "32 bytes, but only", id="key beyond the record"),
        pytest.param(build_record(value=b"\x40v"), "value", 6, "32 bytes, but only", id="value beyond the record"),
        pytest.param(build_record(headers=b"\1"), "headers", 8, "-1 headers", id="negative header count"),
        pytest.param(build_record(headers=b"\x40"), "headers", 8, "32 headers, but only", id="too many headers"),
        pytest.param(build_record(headers=b"\2\1\0"), "headers[0].key", 9, "without a key", id="null header key"),
        pytest.param(
            build_record(headers=b"\2\2h\4x"),
            "headers[0].value",
            11,
            "2 bytes, but only 1",
            id="header value beyond the record",
        ),
        pytest.param(build_record(headers=b"\0x"), "headers", 9, "1 bytes left over", id="trailing byte"),
    ],
)
def test_invalid_record_reports_path_offset_and_reason(record: bytes, path: str, offset: int, reason: str) -> None:
    """The invalid record follows a valid one. ``path`` and ``offset`` are relative to the invalid record.

    Its length, attributes and two deltas take one byte each. The key is at byte 4, the value at 6, the headers at 8.
    """
    valid_record = build_record()
    data = seal(SMALL_BATCH[:COUNT_AT] + struct.pack(">i", 2) + valid_record + record)
    batch = decode_batch(data)
    with pytest.raises(BatchError, match=reason) as caught:
        batch.records()
    assert caught.value.path == f"records[1].{path}"
    assert caught.value.offset == RECORDS_AT + len(valid_record) + offset


def test_non_canonical_lengths_are_accepted() -> None:
    """The key has length -2 and the value -3, which both mean null. The header count is 0 in two bytes."""
    record = build_record(key=b"\3", value=b"\5", headers=b"\x80\0")
    data = seal(SMALL_BATCH[:COUNT_AT] + struct.pack(">i", 3) + record * 3)
    fields = [(decoded.key, decoded.value, tuple(decoded.headers)) for decoded in decode_batch(data)]
    assert fields == [(None, None, ())] * 3


@pytest.mark.parametrize(
    ("key", "text"),
    [
        pytest.param(b"\xed\xa0\x80b", "\ufffdb", id="encoded surrogate"),
        pytest.param(b"\xed\xa0\x80" * 21 + b"b", "\ufffd" * 21 + "b", id="key whose length takes two bytes"),
        pytest.param(b"\xc3b\xf0\x9f", "\ufffdb\ufffd", id="truncated sequences"),
    ],
)
def test_invalid_utf8_in_a_header_key_is_replaced(key: bytes, text: str) -> None:
    """As in Java, each malformed sequence becomes one U+FFFD, in both short and long keys."""
    placeholder = Header("k" * len(key), b"v")
    data = encode_batch([Record(b"", headers=[placeholder])]).replace(placeholder.key.encode(), key)
    assert decode_batch(seal(data)).records()[0].headers == (Header(text, b"v"),)


def test_iteration_yields_records_before_it_reaches_a_corrupt_chunk() -> None:
    """Iteration decodes 1,024 records at a time, so the first 3,000 records are in intact chunks."""
    records = [Record(b"value", offset=number, timestamp=number % 7) for number in range(5000)]
    data = encode_batch(records)
    # The last record declares a header that is missing.
    batch = decode_batch(seal(data[:-1] + b"\2"))
    iterator = iter(batch)
    assert [next(iterator) for _ in range(3000)] == records[:3000]
    with pytest.raises(BatchError):
        list(iterator)
