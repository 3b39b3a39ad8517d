"""Decides whether the input of ``explain`` or ``decode`` is a stored message, which begins with an int16 prefix.

If the input is valid both with and without a prefix, only a coordinator key is taken to have one.
"""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.contents.messages import INT16_BYTES
from kafkaproto.contents.stored_messages import (
    StoredMessage,
    detect_stored_messages,
    explain_stored_message,
    match_stored_messages,
    read_stored_version,
)
from kafkaproto.errors import DecodeError
from kafkaproto.explanation.rows import Explanation
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.inspect.usage import TOOL, InputError
from kafkaproto.tools.runner import print_error

_LENGTH_ADVICE = "add the length prefix if a frame lacks it"


def retry_with_prefix(
    schema: MessageSchema, version: int, data: bytes, bare_error: DecodeError | None
) -> Explanation | None:
    """Explain a message as a stored one, or return ``None`` if that fits no better than the bare reading.

    If the input is a valid stored message of another version, that is reported on stderr.
    """
    # A stored key can also be a valid bare one, if its type happens to fit as the length of its first string.
    if bare_error is None and schema.kind is not MessageKind.COORDINATOR_KEY:
        return None
    stored_version = read_stored_version(schema, data)
    if stored_version is None:
        return None

    stored = explain_stored_message(schema, stored_version, data)
    if stored_version != version:
        if stored.fault is None:
            print_error(TOOL, f"the input is valid with a version prefix: use {schema.name} {stored_version}")
        return None
    if stored.fault is None:
        return stored
    # Of two invalid readings, the one that gets further into the message is more likely to show the real defect.
    if bare_error is not None and stored.fault.offset - INT16_BYTES > bare_error.offset:
        return stored
    return None


def explain_if_stored(schemas: SchemaSet, data: bytes) -> Explanation | None:
    """Explain input without a NAME if it is recognizably a stored message. Raises ``InputError`` if it is ambiguous."""
    matches = detect_stored_messages(schemas, data)
    if not matches:
        return None
    if len(matches) > 1:
        raise InputError(f"the input is ambiguous; {_LENGTH_ADVICE}, or {_suggest_names(matches)}")
    message, version, is_exact = matches[0]
    # A damaged assignment can pass for a subscription with trailing bytes.
    if not is_exact:
        raise InputError(f"the input has a later version or trailing bytes; {_suggest_names(matches)}")
    return explain_stored_message(message.schema(), version, data)


def advise_on_unrecognized(schemas: SchemaSet, data: bytes) -> str:
    """Return advice for input that was not recognized, with the stored messages that it could be."""
    return f"{_LENGTH_ADVICE}, or {_suggest_names(list(match_stored_messages(schemas, data)))}"


def report_other_readings(schemas: SchemaSet, data: bytes) -> None:
    """Report the stored messages that match input which was shown as traffic, unless it is exactly one frame."""
    if int.from_bytes(data[:LENGTH_BYTES]) == len(data) - LENGTH_BYTES:
        return
    if matches := list(match_stored_messages(schemas, data)):
        print_error(TOOL, f"if this is not traffic, {_suggest_names(matches)}")


def _suggest_names(matches: Sequence[StoredMessage]) -> str:
    advice = "give NAME VERSION for a message without a frame"
    if not matches:
        return advice
    names = " or ".join(f"{message.NAME} {version}" for message, version, _ in matches)
    return f"{advice}: the bytes match {names}"
