"""Decodes the records of a batch in pure Python, optimized for speed.

``read_records`` is deliberately one long loop, because a function call per field would dominate its run time. It
delegates unusual headers and invalid records to ``fields``, which locates errors. Consecutive records of equal size
usually have the same layout, and ``read_run`` decodes many such records at once.

All varints are zigzag-encoded: the lowest bit is the sign, so a non-negative value ``n`` is stored as ``2 * n``.

The decoder is stricter than Kafka in two ways. It rejects a varint with bits beyond its width of 32 or 64, and an
offset below the base offset of the batch.
"""

from __future__ import annotations

from kafkaproto.layout.text import JAVA_MALFORMED
from kafkaproto.records.errors import BatchError
from kafkaproto.records.fields import LONG_VARINT, VARINT, FieldReader
from kafkaproto.records.record import Header, Record
from kafkaproto.records.runs import read_run

MIN_RECORD = 7
"""The size in bytes of the smallest record: seven fields of one byte each."""

_MIN_USEFUL_RUN = 8
"""The number of records below which a run does not repay the cost of looking for it."""
_RUN_SEARCH_PAUSE = 64
"""The number of records that are decoded one by one after a run that was too short."""

_CONTINUATION_OR_SIGN = 0x81
"""If neither bit is set in its first byte, a varint is one byte long and not negative."""


def read_records(
    data: bytes, start: int, index: int, count: int, base_offset: int, base_timestamp: int
) -> tuple[list[Record], int]:
    """Decode ``count`` records from position ``start``, and return them and the position after them.

    ``index`` is the index of the first record within its batch. Raises ``BatchError``, whose path has the index of the
    invalid record.
    """
    records: list[Record] = []
    # Local names are faster than attribute and global lookups.
    append = records.append
    allocate = object.__new__
    record_class = Record

    pos = start
    record_start = start
    previous_size = 0
    decoded_count = 0
    next_run_search = 0
    try:
        while decoded_count < count:
            record_start = pos

            # Record length. For each varint, the one-byte and two-byte cases are inlined.
            zigzag_length = data[pos]
            pos += 1
            if zigzag_length > 0x7F:
                byte = data[pos]
                pos += 1
                zigzag_length = (zigzag_length & 0x7F) | (byte << 7)
                if byte > 0x7F:
                    zigzag_length, pos = _read_varint(data, pos - 2, VARINT)
            # A negative length makes this odd, so one comparison below detects both a negative and an incorrect length.
            doubled_end = pos + pos + zigzag_length

            # The attributes byte is unused.
            pos += 1

            # Timestamp delta.
            timestamp_delta = data[pos]
            pos += 1
            if timestamp_delta:
                if timestamp_delta > 0x7F:
                    byte = data[pos]
                    pos += 1
                    timestamp_delta = (timestamp_delta & 0x7F) | (byte << 7)
                    if byte > 0x7F:
                        timestamp_delta, pos = _read_varint(data, pos - 2, LONG_VARINT)
                timestamp_delta = (timestamp_delta >> 1) ^ -(timestamp_delta & 1)

            # Offset delta.
            zigzag_offset = data[pos]
            pos += 1
            if zigzag_offset > 0x7F:
                byte = data[pos]
                pos += 1
                zigzag_offset = (zigzag_offset & 0x7F) | (byte << 7)
                if byte > 0x7F:
                    zigzag_offset, pos = _read_varint(data, pos - 2, VARINT)

            # Key. A negative length means null.
            zigzag_length = data[pos]
            pos += 1
            if zigzag_length > 0x7F:
                byte = data[pos]
                pos += 1
                zigzag_length = (zigzag_length & 0x7F) | (byte << 7)
                if byte > 0x7F:
                    zigzag_length, pos = _read_varint(data, pos - 2, VARINT)
            if zigzag_length & 1:
                key = None
            else:
                field_start = pos
                pos += zigzag_length >> 1
                key = data[field_start:pos]

            # Value. A negative length means null.
            zigzag_length = data[pos]
            pos += 1
            if zigzag_length > 0x7F:
                byte = data[pos]
                pos += 1
                zigzag_length = (zigzag_length & 0x7F) | (byte << 7)
                if byte > 0x7F:
                    zigzag_length, pos = _read_varint(data, pos - 2, VARINT)
            if zigzag_length & 1:
                value = None
            else:
                field_start = pos
                pos += zigzag_length >> 1
                value = data[field_start:pos]

            # Headers. The record is allocated without calling __init__, which is faster.
            record = allocate(record_class)
            if data[pos]:
                record.headers, pos = _read_headers(data, pos, doubled_end >> 1, index + decoded_count)
            else:
                record.headers = ()
                pos += 1

            # The record is invalid if it does not end where its length says, or if its offset delta is negative.
            if pos + pos != doubled_end or zigzag_offset & 1:
                break
            record.offset = base_offset + (zigzag_offset >> 1)
            record.timestamp = base_timestamp + timestamp_delta
            record.key = key
            record.value = value
            append(record)
            decoded_count += 1

            # Two records of equal size suggest that more records with the same layout follow.
            if pos - record_start == previous_size and decoded_count >= next_run_search:
                max_run_length = min(count - decoded_count, (len(data) - pos) // previous_size)
                run = read_run(data, record_start, pos, max_run_length, record)
                if run:
                    records += run
                    decoded_count += len(run)
                    pos += len(run) * previous_size
                if len(run) < _MIN_USEFUL_RUN:
                    next_run_search = decoded_count + _RUN_SEARCH_PAUSE
            previous_size = pos - record_start
        else:
            return records, pos
    except (IndexError, BatchError, _InvalidVarintError):
        # These errors do not identify the invalid field, so the record is read again below.
        pass
    raise _diagnose_record(data, record_start, index + decoded_count)


class _InvalidVarintError(Exception):
    """A varint exceeds its width. ``read_records`` replaces this error with a descriptive ``BatchError``."""


def _read_varint(data: bytes, pos: int, bits: int) -> tuple[int, int]:
    """Return a varint of at most ``bits`` bits, still zigzag-encoded, and the position after it."""
    value = 0
    shift = 0
    while True:
        byte = data[pos]
        pos += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            if value >> bits:
                raise _InvalidVarintError
            return value, pos
        shift += 7
        if shift >= bits:
            raise _InvalidVarintError


def _read_headers(data: bytes, start: int, end: int, record_index: int) -> tuple[tuple[Header, ...], int]:
    """Decode the header count at ``start`` and the headers, and return the headers and the position after them.

    The fast path handles counts and lengths that are one byte long and not negative. ``FieldReader`` handles the rest.
    """
    zigzag_count = data[start]
    if not zigzag_count & _CONTINUATION_OR_SIGN:
        headers: list[Header] = []
        pos = start + 1
        for _ in range(zigzag_count >> 1):
            zigzag_key_length = data[pos]
            if zigzag_key_length & _CONTINUATION_OR_SIGN:
                break
            key_start = pos + 1
            key_end = key_start + (zigzag_key_length >> 1)
            zigzag_value_length = data[key_end]
            if zigzag_value_length & _CONTINUATION_OR_SIGN:
                break

            key = data[key_start:key_end].decode("utf-8", JAVA_MALFORMED)
            value_start = key_end + 1
            pos = value_start + (zigzag_value_length >> 1)
            headers.append(Header(key, data[value_start:pos]))
        else:
            if pos == end and end <= len(data):
                return tuple(headers), pos

    reader = FieldReader(data, start, f"records[{record_index}]")
    checked_headers = reader.headers(end)
    return checked_headers, reader.pos


def _diagnose_record(data: bytes, pos: int, record_index: int) -> BatchError:
    """Return the error in the invalid record at ``pos``, by reading the record again field by field."""
    try:
        FieldReader(data, pos, f"records[{record_index}]").check_record()
    except BatchError as error:
        return error
    raise AssertionError("the two readers of records differ")
