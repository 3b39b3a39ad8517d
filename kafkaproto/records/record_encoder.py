"""Write the records of a batch to bytes, as fast as Python allows."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from kafkaproto.errors import EncodeError
from kafkaproto.layout.text import write_text
from kafkaproto.layout.varints import write_varint
from kafkaproto.records.record import Header, Record

_NULL, _NO_HEADERS = b"\x01", b"\x00"


def _varint(number: int) -> bytes:
    return write_varint(number << 1 if number >= 0 else (-number << 1) - 1)


_KNOWN = 8192
_VARINTS: list[bytes] = []
"""The varints of 0 to 8191, which take two bytes at most. The list is filled when the first batch is written."""


def encode_records(records: Iterable[Record], base_offset: int, base_timestamp: int) -> bytes:
    """The records alone, as they follow the header of a batch. Raises the errors of ``encode_batch``."""
    if not _VARINTS:
        _VARINTS.extend(_varint(number) for number in range(_KNOWN))
    known = _VARINTS
    parts: list[bytes] = []
    extend = parts.extend
    previous = -1
    # The bytes before the offset, and those of the lengths, are made again only when one of these changes.
    last_elapsed = last_key = last_value = last_width = -2
    head = key_length = value_length = b""
    for record in records:
        key = record.key
        value = record.value
        delta = record.offset - base_offset
        elapsed = record.timestamp - base_timestamp
        if delta <= previous:
            raise EncodeError("offsets must ascend from the base offset", f"records[{record.offset}].offset")
        previous = delta
        if key is None:
            key = b""
            key_size = -1
        else:
            key_size = len(key)
        if value is None:
            value = b""
            value_size = -1
        else:
            value_size = len(value)
        offset = known[delta] if delta < _KNOWN else _varint(delta)
        headers = _headers(record.headers) if record.headers else _NO_HEADERS
        width = len(offset) + len(headers)
        if width != last_width or value_size != last_value or key_size != last_key or elapsed != last_elapsed:
            last_elapsed, last_key, last_value, last_width = elapsed, key_size, value_size, width
            time = known[elapsed] if 0 <= elapsed < _KNOWN else _varint(elapsed)
            key_length = known[key_size] if 0 <= key_size < _KNOWN else _varint(key_size)
            value_length = known[value_size] if 0 <= value_size < _KNOWN else _varint(value_size)
            size = 1 + len(time) + width + len(key_length) + len(key) + len(value_length) + len(value)
            head = (known[size] if size < _KNOWN else _varint(size)) + b"\0" + time
        extend((head, offset, key_length, key, value_length, value, headers))
    return b"".join(parts)


def _headers(headers: Sequence[Header]) -> bytes:
    parts = [_varint(len(headers))]
    for key, value in headers:
        text = write_text(key)
        parts += (_varint(len(text)), text)
        parts += (_NULL,) if value is None else (_varint(len(value)), value)
    return b"".join(parts)
