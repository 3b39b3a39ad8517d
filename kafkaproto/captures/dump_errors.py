"""The error for pasted text that cannot be read as bytes."""

from __future__ import annotations

from kafkaproto.errors import KafkaProtoError

DUMP_ADVICE = "make the dump with xxd without options, or with od -v -t x1"

_MAX_QUOTED_LENGTH = 12


class DumpError(KafkaProtoError):
    """The text is not a valid dump in a known format."""


def quote_entry(entry: str) -> str:
    """Quote an entry for an error. Only the start of a long one is shown, since it may be a secret."""
    if len(entry) > _MAX_QUOTED_LENGTH:
        entry = f"{entry[:_MAX_QUOTED_LENGTH]}…"
    return repr(entry)
