"""Reads and writes the records of a batch by the fastest way there is.

That is the C codec, if available. The Python code handles what it rejects, or reports the error.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from typing import TYPE_CHECKING, TypeVar

from kafkaproto.errors import Refused
from kafkaproto.native import backend
from kafkaproto.records import record_decoder, record_encoder
from kafkaproto.records.record import Header, Record

if TYPE_CHECKING:
    from kafkaproto.native import _native

P = TypeVar("P")
Programs = dict[bytes, "tuple[_native.Program, int]"]
"""The codec in C and the version of metadata records, by the first three bytes of their values."""

_BATCH = struct.Struct(">8xi4xb4xh34xi")
"""Length, magic, attributes and record count."""


def _count_records(data: bytes, position: int, /) -> tuple[int, int]:
    """Count records by batch headers alone, up to a control, legacy or invalid batch. Also returns its position."""
    total = 0
    while position + _BATCH.size <= len(data):
        length, magic, attributes, count = _BATCH.unpack_from(data, position)
        end = position + 12 + length
        if magic != 2 or attributes & 0x20 or count < 0 or not position + _BATCH.size <= end <= len(data):
            break
        total += count
        position = end
    return total, position


if backend == "native":
    from kafkaproto.native import _native

    _in_c = _native.Records(Record, Header)
    count_records = _native.count_records

    def read_records(
        data: bytes, start: int, index: int, count: int, base_offset: int, base_timestamp: int
    ) -> tuple[list[Record], int]:
        """As in the module ``record_decoder``."""
        try:
            return _in_c.read(data, start, count, base_offset, base_timestamp)
        except Refused:
            return record_decoder.read_records(data, start, index, count, base_offset, base_timestamp)

    def read_metadata(
        data: bytes, start: int, count: int, programs: Programs, pair: type[P]
    ) -> tuple[tuple[P, ...], int] | None:
        """Read metadata records as messages, each in a ``pair`` with its version. ``None`` if one is rejected."""
        try:
            return _in_c.read_metadata(data, start, count, programs, pair)
        except Refused:
            return None

    def encode_records(records: Sequence[Record], base_offset: int, base_timestamp: int) -> bytes:
        """As in the module ``record_encoder``."""
        try:
            return _in_c.write(records, base_offset, base_timestamp)
        except Exception:  # an unusual value may cause any error
            return record_encoder.encode_records(records, base_offset, base_timestamp)

else:
    count_records = _count_records

    def read_metadata(
        data: bytes, start: int, count: int, programs: Programs, pair: type[P]
    ) -> tuple[tuple[P, ...], int] | None:
        """Only the codec in C can do this."""
        return None

    read_records, encode_records = record_decoder.read_records, record_encoder.encode_records
