"""Parses bytes with ``0x`` after labels, such as ``bytes:`` in a log line, or the addresses that a debugger prints."""

from __future__ import annotations

import re

from kafkaproto.captures.dump_errors import DumpError, quote_entry
from kafkaproto.captures.number_lists import PREFIXED_BYTE, read_entries

_LABEL = re.compile(
    # A label may be a short offset with 0x, but has no bytes after its start.
    rf"^[ \t]*+(?P<label>\S(?:(?!{PREFIXED_BYTE.pattern}).)*?):\s++(?=0[xX][0-9a-fA-F]++(?![^\s,;]))",
    re.MULTILINE,
)
_ADDRESS = re.compile(r"(?:0x)?[0-9a-fA-F]{1,16}+(?= <|\Z)")
"""An offset or an address, which a symbol may follow."""
_PROMPT = re.compile(r"^\((?:gdb|lldb)\).*", re.MULTILINE)


def read_labelled_bytes(text: str) -> bytes | None:
    """Return the bytes after the labels, or ``None`` if the text has no label. Raises ``DumpError``.

    Several labels must be consecutive addresses, since others may name different messages.
    """
    if ":" not in text:
        return None
    before, *parts = _LABEL.split(_PROMPT.sub("", text))
    if not parts:
        return None
    if before.strip():
        raise DumpError(f"{quote_entry(before.strip())} is before the label of the bytes; paste only the bytes")

    data = bytearray()
    for label, entries in zip(parts[::2], parts[1::2], strict=True):
        if data and not _is_at_distance(parts[0], label, len(data)):
            raise DumpError(f"the row at {quote_entry(label)} does not continue the bytes; paste all rows of one value")
        data += read_entries(entries.rstrip().removesuffix(";"))
    return bytes(data)


def _is_at_distance(first_label: str, label: str, distance: int) -> bool:
    first, current = _ADDRESS.match(first_label), _ADDRESS.match(label)
    if first is None or current is None:
        return False
    bases = (16, 10) if (first[0] + current[0]).isdigit() else (16,)
    return any(int(current[0], base) - int(first[0], base) == distance for base in bases)
