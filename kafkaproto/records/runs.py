"""Decodes a run of records that have the same layout in bulk.

Records have the same layout if their fields are at the same positions: all lengths are equal, and the offset and
timestamp deltas are equally wide. A run can then be viewed as a table with one record per row. A column, which is the
same byte of every record, is one extended slice, so that each check takes one call for the whole run.

"The model" is the already decoded record before a run, whose layout the run repeats. A name that ends in ``_at`` is a
byte position in the data.
"""

from __future__ import annotations

from functools import lru_cache
from struct import Struct

from kafkaproto.records.record import Record

# A run is examined in growing chunks, so that little work is wasted if it ends early.
_FIRST_CHUNK_SIZE = 16
_CHUNK_GROWTH = 4

_CONTINUATION_BITS = bytes(byte >> 7 for byte in range(256))
"""A table for ``bytes.translate`` that maps the last byte of a varint to 0, and every other byte to 1."""

# The bytes of zigzag varints, indexed by their value. Values below 64 take one byte, and values below 8192 take two.
_ONE_BYTE_LIMIT = 64
_TWO_BYTE_LIMIT = 8192
_ONLY_BYTES = bytes(2 * value for value in range(_ONE_BYTE_LIMIT))
_FIRST_BYTES = bytes(((2 * value) & 0x7F) | 0x80 for value in range(_TWO_BYTE_LIMIT))
_SECOND_BYTES = bytes((2 * value) >> 7 for value in range(_TWO_BYTE_LIMIT))

_MAX_DELTA_WIDTH = 2
"""The width in bytes of the widest delta that can vary within a run."""


@lru_cache(maxsize=256)
def _compile_layout(bytes_before_key: int, key_size: int, bytes_before_value: int, value_size: int) -> Struct:
    """Return a struct that unpacks the key and the value of a record, and skips all its other bytes."""
    return Struct(f"{bytes_before_key}x{key_size}s{bytes_before_value}x{value_size}sx")


def _skip_varint(data: bytes, pos: int) -> int:
    while data[pos] > 0x7F:
        pos += 1
    return pos + 1


def _decode_varint(varint: bytes) -> int:
    zigzag = sum((byte & 0x7F) << (7 * index) for index, byte in enumerate(varint))
    return (zigzag >> 1) ^ -(zigzag & 1)


def read_run(data: bytes, start: int, end: int, most: int, model: Record) -> list[Record]:
    """Decode the records that follow ``model`` for as long as they have its layout and consecutive offsets.

    ``model`` is the record that was decoded from ``data[start:end]``. At most ``most`` records are returned.
    """
    # Locate the fields of the model.
    record_size = end - start
    attributes_at = _skip_varint(data, start)
    timestamp_at = attributes_at + 1
    offset_at = _skip_varint(data, timestamp_at)
    key_length_at = _skip_varint(data, offset_at)
    key_at = _skip_varint(data, key_length_at)
    key_size = len(model.key or b"")
    value_length_at = key_at + key_size
    value_at = _skip_varint(data, value_length_at)
    value_size = len(model.value or b"")
    header_count_at = value_at + value_size

    # Records with headers or a wide offset delta are rare, so they are left to ``read_records``.
    offset_width = key_length_at - offset_at
    has_headers = header_count_at + 1 != end
    if has_headers or offset_width > _MAX_DELTA_WIDTH:
        return []

    layout = _compile_layout(key_at - start, key_size, value_at - value_length_at, value_size)
    # The three lengths and the header count must be identical in every record of the run.
    constant_positions = [
        *range(start, attributes_at),
        *range(key_length_at, key_at),
        *range(value_length_at, value_at),
        header_count_at,
    ]
    model_offset_delta = _decode_varint(data[offset_at:key_length_at])
    model_timestamp_bytes = data[timestamp_at:offset_at]
    base_timestamp = model.timestamp - _decode_varint(model_timestamp_bytes)

    run: list[Record] = []
    # Local names are faster than attribute and global lookups.
    append = run.append
    allocate = object.__new__
    record_class = Record
    timestamp = model.timestamp
    offset = model.offset

    remaining = most
    chunk_size = _FIRST_CHUNK_SIZE
    while remaining > 0:
        chunk_size = min(chunk_size, remaining)
        first_index = len(run)
        chunk_at = end + first_index * record_size
        shift = chunk_at - start  # from a field of the model to the same field of the chunk's first record

        # Each check shortens the chunk to the records that pass it.
        count = _count_same_layout(
            data, constant_positions, model_at=start, chunk_at=chunk_at, record_size=record_size, count=chunk_size
        )
        first_delta = model_offset_delta + first_index + 1
        chunk_offset_at = offset_at + shift
        count = _count_consecutive_offsets(data, chunk_offset_at, record_size, count, first_delta, offset_width)
        chunk_timestamp_at = timestamp_at + shift
        count, time_deltas = _read_time_deltas(data, chunk_timestamp_at, record_size, count, model_timestamp_bytes)

        for key, value in layout.iter_unpack(data[chunk_at : chunk_at + count * record_size]):
            offset += 1
            record = allocate(record_class)  # This skips __init__, which is faster.
            record.offset = offset
            record.timestamp = timestamp
            record.key = key
            record.value = value
            record.headers = ()
            append(record)
        if time_deltas:
            for record, time_delta in zip(run[first_index:], time_deltas, strict=True):
                record.timestamp = base_timestamp + time_delta

        if count < chunk_size:
            break
        remaining -= count
        chunk_size *= _CHUNK_GROWTH

    # The struct unpacks a null key or value as empty bytes.
    if model.key is None:
        for record in run:
            record.key = None
    if model.value is None:
        for record in run:
            record.value = None
    return run


def _count_same_layout(
    data: bytes, constant_positions: list[int], model_at: int, chunk_at: int, record_size: int, count: int
) -> int:
    """Return how many of ``count`` records in a row have the same bytes as the model at its constant positions."""
    for position in constant_positions:
        column = data[chunk_at + position - model_at : chunk_at + count * record_size : record_size]
        expected_byte = data[position : position + 1]
        if column.count(expected_byte) != count:
            # Drop the records from the first mismatch on.
            count -= len(column.lstrip(expected_byte))
    return count


def _count_consecutive_offsets(
    data: bytes, delta_at: int, record_size: int, count: int, first_delta: int, width: int
) -> int:
    """Return how many of ``count`` records in a row have offset deltas that count up from ``first_delta``.

    The first delta is at ``delta_at``, and each delta must be ``width`` bytes wide.
    """
    end = delta_at + count * record_size
    first_column = data[delta_at:end:record_size][:count]
    if width == 1:
        return _count_common_prefix(first_column, _ONLY_BYTES[first_delta : first_delta + count])

    count = _count_common_prefix(first_column, _FIRST_BYTES[first_delta : first_delta + count])
    second_column = data[delta_at + 1 : end + 1 : record_size][:count]
    return _count_common_prefix(second_column, _SECOND_BYTES[first_delta : first_delta + count])


def _count_common_prefix(actual: bytes, expected: bytes) -> int:
    """Return the length of the common prefix of two byte strings."""
    if actual == expected:
        return len(actual)
    for index, (actual_byte, expected_byte) in enumerate(zip(actual, expected, strict=False)):
        if actual_byte != expected_byte:
            return index
    return min(len(actual), len(expected))


def _read_time_deltas(
    data: bytes, delta_at: int, record_size: int, count: int, model_bytes: bytes
) -> tuple[int, list[int]]:
    """Return how many of ``count`` records in a row have a timestamp delta as wide as the model's, and those deltas.

    The first delta is at ``delta_at``. The list is empty if every delta equals the model's.
    """
    width = len(model_bytes)
    end = delta_at + count * record_size
    columns = [data[delta_at + index : end : record_size][:count] for index in range(width)]
    if all(column.count(byte) == count for column, byte in zip(columns, model_bytes, strict=True)):
        return count, []
    if width > _MAX_DELTA_WIDTH:
        return 0, []

    # A delta has the model's width if exactly its last byte lacks the continuation bit.
    for index, column in enumerate(columns):
        expected_bit = b"\0" if index == width - 1 else b"\1"
        bits = column.translate(_CONTINUATION_BITS)
        matching_count = len(bits) - len(bits.lstrip(expected_bit))
        count = min(count, matching_count)

    # In zigzag encoding, the lowest bit is the sign.
    low_bytes = columns[0][:count]
    if width == 1:
        return count, [(low >> 1) ^ -(low & 1) for low in low_bytes]
    byte_pairs = zip(low_bytes, columns[1][:count], strict=True)
    return count, [(((low & 0x7F) | (high << 7)) >> 1) ^ -(low & 1) for low, high in byte_pairs]
