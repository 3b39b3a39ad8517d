"""Reads and validates the fields of a record one by one.

This is slower than ``record_decoder``, but it locates and describes errors exactly.
"""

from __future__ import annotations

from kafkaproto.layout.text import read_text
from kafkaproto.records.errors import BatchError
from kafkaproto.records.record import Header

# The widths in bits of the two kinds of varint.
VARINT = 32
LONG_VARINT = 64


class FieldReader:
    """A cursor over the fields of one record, which reads ``data`` from ``pos`` up to ``end``.

    Each method advances ``pos``, or raises a ``BatchError`` whose path is ``name`` followed by the field's name.
    """

    def __init__(self, data: bytes, pos: int, name: str, end: int | None = None) -> None:
        self.data = data
        self.pos = pos
        self.name = name
        self.end = len(data) if end is None else end

    def error(self, reason: str, field: str, pos: int | None = None) -> BatchError:
        """Build the error for an invalid field at ``pos``, which defaults to the current position."""
        if pos is None:
            pos = self.pos
        return BatchError(reason, (f"{self.name}.{field}", pos))

    def varint(self, field: str, bits: int = VARINT) -> int:
        """Read a zigzag-encoded signed varint of at most ``bits`` bits."""
        start = self.pos
        value = 0
        shift = 0
        while True:
            if self.pos >= self.end:
                raise self.error("the data end inside a varint", field, start)
            byte = self.data[self.pos]
            self.pos += 1
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                break
            if shift >= bits:
                raise self.error(f"a varint of more than {shift // 7} bytes", field, start)

        if value >> bits:
            raise self.error(f"a varint of more than {bits} bits", field, start)
        # In zigzag encoding, the lowest bit is the sign.
        return (value >> 1) ^ -(value & 1)

    def sized(self, field: str) -> bytes | None:
        """Read length-prefixed bytes. A negative length means ``None``."""
        start = self.pos
        length = self.varint(field)
        if length < 0:
            return None

        remaining = self.end - self.pos
        if length > remaining:
            raise self.error(f"{length} bytes, but only {remaining} are left", field, start)
        value = self.data[self.pos : self.pos + length]
        self.pos += length
        return value

    def headers(self, end: int) -> tuple[Header, ...]:
        """Read the header count and the headers of a record that ends at ``end``."""
        self.end = min(end, self.end)
        start = self.pos
        count = self.varint("headers")
        remaining = self.end - self.pos
        if not 0 <= count <= remaining:
            raise self.error(f"{count} headers, but only {remaining} bytes are left", "headers", start)

        headers = []
        for index in range(count):
            field = f"headers[{index}]"
            key_at = self.pos
            key = self.sized(f"{field}.key")
            if key is None:
                raise self.error("a header without a key", f"{field}.key", key_at)
            value = self.sized(f"{field}.value")
            headers.append(Header(read_text(key), value))
        return tuple(headers)

    def check_record(self) -> None:
        """Read a whole record, and raise a descriptive ``BatchError`` if it is invalid."""
        start = self.pos
        length = self.varint("length")
        remaining = self.end - self.pos
        if not 0 <= length <= remaining:
            raise self.error(f"{length} bytes, but {remaining} are left", "length", start)
        self.end = self.pos + length

        if self.pos >= self.end:
            raise self.error("the record ends before its attributes", "attributes")
        self.pos += 1  # The attributes byte is unused.
        self.varint("timestampDelta", LONG_VARINT)

        offset_delta_at = self.pos
        offset_delta = self.varint("offsetDelta")
        if offset_delta < 0:
            raise self.error("an offset below the base offset", "offsetDelta", offset_delta_at)

        self.sized("key")
        self.sized("value")
        self.headers(self.end)
        if self.pos != self.end:
            raise self.error(f"{self.end - self.pos} bytes left over in the record", "headers")
