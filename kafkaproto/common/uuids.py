"""Parses, formats and generates UUIDs as Kafka does."""

from __future__ import annotations

import base64
import uuid
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import random

_UUID_BYTES = 16

_DASH_BITS = 0b111110
"""The six bits that URL-safe base64 writes as a dash."""


def uuid_to_text(value: uuid.UUID) -> str:
    """Return Kafka's text form of a UUID: 22 characters of unpadded URL-safe base64."""
    return base64.urlsafe_b64encode(value.bytes).rstrip(b"=").decode("ascii")


def uuid_from_text(text: str) -> uuid.UUID:
    """Parse a UUID in Kafka's text form. Raises ``ValueError`` if the text is not in this form."""
    padding = "=" * (-len(text) % 4)
    try:
        data = base64.b64decode(text + padding, altchars=b"-_", validate=True)
    except ValueError:
        # Invalid base64 gets the same error as an incorrect length.
        data = b""
    if len(data) != _UUID_BYTES:
        raise ValueError(f"{text!r} is not a UUID of 22 base64 characters")
    return uuid.UUID(bytes=data)


def random_uuid(source: random.Random) -> uuid.UUID:
    """Return a version 4 UUID. As in Kafka, its text never starts with a dash, which tools would parse as an option."""
    while True:
        candidate = uuid.UUID(int=source.getrandbits(128), version=4)
        first_six_bits = candidate.bytes[0] >> 2
        if first_six_bits != _DASH_BITS:
            return candidate
