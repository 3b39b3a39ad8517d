"""Selects the fastest available implementation for reading and writing batches and their records.

The C codec is used if it is available. For any input that it rejects, the Python implementation takes over, and either
handles the input or reports the error.
"""

from __future__ import annotations

import struct
from typing import TYPE_CHECKING, TypeVar

from kafkaproto.backends.native import backend
from kafkaproto.errors import Refused
from kafkaproto.records import record_decoder
from kafkaproto.records.compression import COMPRESSORS, DECOMPRESSORS
from kafkaproto.records.record import Header, Record

if TYPE_CHECKING:
    from kafkaproto.backends.native import _native

_Batch = TypeVar("_Batch")
P = TypeVar("P")
"""The caller's type for a pair of a decoded message and its version."""
Programs = dict[bytes, "tuple[_native.Program, int]"]
"""The C decoder and the version of each metadata record type, keyed by the first three bytes of the record value."""

_BATCH_HEADER = struct.Struct(">8xi4xb4xh34xi")
"""A batch header, of which only the length, magic, attributes and record count are unpacked."""

# The module ``batch`` defines these too, but it imports this module.
_LENGTH_END = 12
"""The end of a batch's length field. The length counts only the bytes after this position."""
_CURRENT_MAGIC = 2
_CONTROL_FLAG = 0x20


def _count_records(data: bytes, position: int, /) -> tuple[int, int]:
    """Count records from the batch headers alone, stopping at the first control, legacy or invalid batch.

    Returns the count and the position at which counting stopped.
    """
    total = 0
    while position + _BATCH_HEADER.size <= len(data):
        length, magic, attributes, count = _BATCH_HEADER.unpack_from(data, position)
        if magic != _CURRENT_MAGIC or attributes & _CONTROL_FLAG or count < 0:
            break
        end = position + _LENGTH_END + length
        # The batch must be long enough for its own header, and must not be truncated.
        if not position + _BATCH_HEADER.size <= end <= len(data):
            break
        total += count
        position = end
    return total, position


if backend == "native":
    from kafkaproto.backends.native import _native

    _in_c = _native.Records(Record, Header)
    count_records = _native.count_records

    def read_records(
        data: bytes, start: int, index: int, count: int, base_offset: int, base_timestamp: int
    ) -> tuple[list[Record], int]:
        """Decode records like ``record_decoder.read_records``, using the C codec where possible."""
        try:
            return _in_c.read(data, start, count, base_offset, base_timestamp)
        except Refused:
            return record_decoder.read_records(data, start, index, count, base_offset, base_timestamp)

    def read_metadata(
        data: bytes, start: int, count: int, programs: Programs, pair: type[P]
    ) -> tuple[tuple[P, ...], int] | None:
        """Decode metadata records directly into messages, each in a ``pair`` with its version.

        Returns the pairs and the position after the last record, or ``None`` if the C codec rejects a record.
        """
        try:
            return _in_c.read_metadata(data, start, count, programs, pair)
        except Refused:
            return None

    def build_batch_codec(batch_class: type[_Batch]) -> _native.Batches[_Batch] | None:
        """Return the C codec for whole batches. Its methods return ``None`` for what they leave to Python."""
        return _native.Batches(_in_c, batch_class, COMPRESSORS, DECOMPRESSORS)

else:
    count_records = _count_records
    read_records = record_decoder.read_records

    def build_batch_codec(batch_class: type[_Batch]) -> _native.Batches[_Batch] | None:
        """Return ``None``, because there is no C codec."""
        return None

    def read_metadata(
        data: bytes, start: int, count: int, programs: Programs, pair: type[P]
    ) -> tuple[tuple[P, ...], int] | None:
        """Return ``None``, because only the C codec can decode metadata records directly into messages."""
        return None
