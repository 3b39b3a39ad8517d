"""Writes unsigned varints."""

from __future__ import annotations


def write_varint(number: int) -> bytes:
    """Encode a number in groups of seven bits, lowest first. All but the last byte have the top bit set (KIP-482)."""
    encoded = bytearray()
    while number > 0x7F:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    encoded.append(number)
    return bytes(encoded)
