"""Reads, writes and makes uuids as Kafka does."""

from __future__ import annotations

import base64
import uuid
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import random

_DASH = 62
"""The six bits that URL-safe base64 writes as a dash."""


def uuid_to_text(value: uuid.UUID) -> str:
    """Kafka's text of a uuid: 22 characters of unpadded URL-safe base64."""
    return base64.urlsafe_b64encode(value.bytes).rstrip(b"=").decode("ascii")


def uuid_from_text(text: str) -> uuid.UUID:
    """Read a uuid from Kafka's text form. Raises ``ValueError`` if the text is not in this form."""
    try:
        data = base64.b64decode(text + "=" * (-len(text) % 4), altchars=b"-_", validate=True)
    except ValueError:
        data = b""
    if len(data) != 16:
        raise ValueError(f"{text!r} is not a UUID of 22 base64 characters")
    return uuid.UUID(bytes=data)


def random_uuid(source: random.Random) -> uuid.UUID:
    """A version 4 UUID. As in Kafka, it never starts with a dash, which tools would parse as an option."""
    while True:
        made = uuid.UUID(int=source.getrandbits(128), version=4)
        if made.bytes[0] >> 2 != _DASH:
            return made
