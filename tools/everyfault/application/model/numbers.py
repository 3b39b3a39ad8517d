"""Reads the value of an aggregation as a number."""

from __future__ import annotations

import re
import struct
from decimal import Decimal

_DECIMAL = re.compile(r"\s*[-+]?[0-9]+(\.[0-9]*)?([eE][-+]?[0-9]{1,3})?\s*")
_INTEGER_SIZES = (4, 8)
_INTEGER_FIRST_BYTES = (0x00, 0xFF)
_DOUBLE = struct.Struct(">d")
_DOUBLE_RANGE = (1e-4, 1e15)


def parse_decimal(text: str) -> Decimal | None:
    """Return a text as a decimal number, or ``None`` if the text is not a number."""
    return Decimal(text) if _DECIMAL.fullmatch(text) else None


def decode_binary_number(data: bytes) -> Decimal | None:
    """Return the number that Kafka's Integer, Long or Double serializer has written, if the bytes look like one.

    Any eight bytes can be decoded as some number. So the result is ``None`` if the magnitude is implausible, or if the
    bytes are printable text.
    """
    if len(data) in _INTEGER_SIZES and data[0] in _INTEGER_FIRST_BYTES:
        return Decimal(int.from_bytes(data, signed=True))
    if len(data) != _DOUBLE.size or data.decode("utf-8", "surrogateescape").isprintable():
        return None
    (number,) = _DOUBLE.unpack(data)
    lowest, highest = _DOUBLE_RANGE
    return Decimal(repr(number)) if lowest <= abs(number) <= highest else None
