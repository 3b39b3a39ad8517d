"""Encodes the records of a batch in pure Python, optimized for speed.

``encode_records`` inlines its table lookups, because a function call per field would dominate its run time.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from kafkaproto.errors import EncodeError
from kafkaproto.layout.text import write_text
from kafkaproto.layout.varints import write_varint
from kafkaproto.records.record import Header, Record

_NULL_LENGTH = b"\x01"
"""The varint -1."""
_NO_HEADERS = b"\x00"
_NO_ATTRIBUTES = b"\x00"

_VARINT_TABLE_SIZE = 8192
_VARINT_TABLE: list[bytes] = []
"""The varints of 0 to 8191, which take at most two bytes. The table is filled when the first batch is encoded."""


def encode_signed_varint(number: int) -> bytes:
    """Encode a signed number as a zigzag varint, in which the lowest bit is the sign."""
    if number >= 0:
        return write_varint(number << 1)
    return write_varint((-number << 1) - 1)


def encode_records(records: Iterable[Record], base_offset: int, base_timestamp: int) -> bytes:
    """Encode records as they follow the header of a batch. Raises ``EncodeError`` unless their offsets ascend."""
    if not _VARINT_TABLE:
        _VARINT_TABLE.extend(encode_signed_varint(number) for number in range(_VARINT_TABLE_SIZE))

    parts: list[bytes] = []
    # Local names are faster than attribute and global lookups.
    extend = parts.extend
    table = _VARINT_TABLE
    table_size = _VARINT_TABLE_SIZE

    previous_offset_delta = -1
    # The prefix (record size, attributes and time delta) and the key and value size varints are cached until one of
    # these four inputs changes. The lowest size is -1, for null, so -2 makes the first record fill the cache.
    previous_time_delta = previous_key_size = previous_value_size = previous_uncached_size = -2
    prefix = key_size_varint = value_size_varint = b""

    for index, record in enumerate(records):
        offset_delta = record.offset - base_offset
        time_delta = record.timestamp - base_timestamp
        if offset_delta <= previous_offset_delta:
            raise EncodeError("offsets must ascend from the base offset", f"records[{index}].offset")
        previous_offset_delta = offset_delta

        key = record.key
        if key is None:
            key = b""
            key_size = -1
        else:
            key_size = len(key) if type(key) is bytes else memoryview(key).nbytes

        value = record.value
        if value is None:
            value = b""
            value_size = -1
        else:
            value_size = len(value) if type(value) is bytes else memoryview(value).nbytes

        offset_varint = table[offset_delta] if offset_delta < table_size else encode_signed_varint(offset_delta)
        encoded_headers = _encode_headers(record.headers) if record.headers else _NO_HEADERS
        uncached_size = len(offset_varint) + len(encoded_headers)

        if (
            uncached_size != previous_uncached_size
            or value_size != previous_value_size
            or key_size != previous_key_size
            or time_delta != previous_time_delta
        ):
            previous_uncached_size = uncached_size
            previous_value_size = value_size
            previous_key_size = key_size
            previous_time_delta = time_delta

            time_varint = table[time_delta] if 0 <= time_delta < table_size else encode_signed_varint(time_delta)
            key_size_varint = table[key_size] if 0 <= key_size < table_size else encode_signed_varint(key_size)
            value_size_varint = table[value_size] if 0 <= value_size < table_size else encode_signed_varint(value_size)

            # The 1 is the attributes byte.
            size = (
                1
                + len(time_varint)
                + len(key_size_varint)
                + max(key_size, 0)
                + len(value_size_varint)
                + max(value_size, 0)
                + uncached_size
            )
            size_varint = table[size] if size < table_size else encode_signed_varint(size)
            prefix = size_varint + _NO_ATTRIBUTES + time_varint

        extend((prefix, offset_varint, key_size_varint, key, value_size_varint, value, encoded_headers))
    return b"".join(parts)


def _encode_headers(headers: Sequence[Header]) -> bytes:
    parts = [encode_signed_varint(len(headers))]
    for key, value in headers:
        encoded_key = write_text(key)
        parts += (encode_signed_varint(len(encoded_key)), encoded_key)
        if value is None:
            parts.append(_NULL_LENGTH)
        else:
            parts += (encode_signed_varint(len(value) if type(value) is bytes else memoryview(value).nbytes), value)
    return b"".join(parts)
