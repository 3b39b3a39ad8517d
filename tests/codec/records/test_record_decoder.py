"""Tests the fast record decoder, which looks for runs of similar records, on hostile input.

Covers K5 of docs/dev/requirements.md.
"""

from __future__ import annotations

import itertools
import random
import sys
from typing import NamedTuple

import pytest

from kafkaproto.records import (
    BatchError,
    Record,
    encode_batch,
)
from kafkaproto.records.fields import LONG_VARINT, FieldReader
from kafkaproto.records.record_decoder import read_records
from tests.support.codec.record_samples import RECORDS_AT, draw_records


def _read_field_by_field(data: bytes, count: int) -> tuple[list[Record], int]:
    """Decode records in the plainest way, and return them with the position after them."""
    records = []
    position = 0
    for index in range(count):
        name = f"records[{index}]"
        FieldReader(data, position, name).check_record()
        fields = FieldReader(data, position, name)
        length = fields.varint("length")
        end = fields.pos + length
        fields.pos += 1  # the attributes byte
        timestamp = fields.varint("timestampDelta", LONG_VARINT)
        offset = fields.varint("offsetDelta")
        key = fields.sized("key")
        value = fields.sized("value")
        headers = fields.headers(end)
        records.append(Record(value, key=key, headers=headers, offset=offset, timestamp=timestamp))
        position = fields.pos
    return records, position


class Failure(NamedTuple):
    """The details of a `BatchError`, comparable by value."""

    message: str
    path: str
    offset: int


def _try_read(read, data, count):
    """Return the reader's result, or its `Failure`."""
    try:
        return read(data, count)
    except BatchError as error:
        return Failure(str(error), error.path, error.offset)


def encode_mutated(rng: random.Random, records: list[Record]) -> bytes:
    """Encode records without a batch header, change up to three bytes, and sometimes truncate the result."""
    body = bytearray(encode_batch(records, base_offset=records[0].offset)[RECORDS_AT:])
    for _ in range(rng.randrange(4)):
        position = rng.randrange(len(body))
        body[position] = rng.choice([rng.randrange(256), body[position] ^ 1, body[position] ^ 128, 0, 255])
    if rng.random() < 0.2:
        del body[rng.randrange(len(body)) :]
    return bytes(body)


def _read_fast(data: bytes, count: int) -> tuple[list[Record], int]:
    return read_records(data, start=0, index=0, count=count, base_offset=0, base_timestamp=0)


@pytest.mark.extended
def test_fast_and_field_by_field_readers_agree_on_mutated_records(seed: int) -> None:
    rng = random.Random(seed)
    error_count = 0
    for _ in range(800):
        records = draw_records(rng)
        data = encode_mutated(rng, records)
        count = len(records)
        outcome = _try_read(_read_fast, data, count)
        assert outcome == _try_read(_read_field_by_field, data, count)
        if isinstance(outcome, Failure):
            error_count += 1
    assert error_count > 50, "too few mutations were invalid for a meaningful test"


def count_lines_to_read_short_runs(record_count: int) -> int:
    """Return how many lines of Python are executed to read records whose size changes after every second one."""
    sizes = itertools.cycle([30, 30, 31, 31])
    data = encode_batch([Record(b"x" * next(sizes), offset=2 * number, timestamp=5) for number in range(record_count)])
    executed = 0

    def tracer(frame, event, argument):
        nonlocal executed
        if event == "line":
            executed += 1
        return tracer

    previous_tracer = sys.gettrace()
    sys.settrace(tracer)
    try:
        read_records(data, start=RECORDS_AT, index=0, count=record_count, base_offset=0, base_timestamp=0)
    finally:
        sys.settrace(previous_tracer)
    return executed


def test_many_short_runs_are_read_in_linear_time() -> None:
    """Ten times the records may take at most 15 times the work, measured in executed lines instead of seconds."""
    small_batch_lines = count_lines_to_read_short_runs(record_count=2_000)
    large_batch_lines = count_lines_to_read_short_runs(record_count=20_000)
    assert small_batch_lines > 2_000, "the tracer must see at least one line per record"
    assert large_batch_lines < 15 * small_batch_lines
