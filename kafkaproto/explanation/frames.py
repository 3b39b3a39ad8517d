"""Explains messages and whole frames."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from kafkaproto.errors import DecodeError
from kafkaproto.explanation.rows import Explanation, Kind, Row
from kafkaproto.explanation.tracing import trace
from kafkaproto.layout.resolve import resolve
from kafkaproto.messages import RequestHeader
from kafkaproto.protocol import frames
from kafkaproto.schema.model import MessageSchema
from kafkaproto.secrets import may_hold_secrets

_BODY_AT = 14
"""No body of a request begins before this offset, since the frame's length and most of the header need these bytes."""


def explain_message(schema: MessageSchema, version: int, data: bytes) -> Explanation:
    """Explain the bytes of a message. Raises ``UnsupportedVersionError`` if the message doesn't have this version.

    As in ``decode``, trailing bytes are an error.
    """
    rows, fault = trace(resolve(schema, version), data)
    end = rows[-1].end if rows else 0
    if fault is None and end != len(data):
        fault = DecodeError(f"{len(data) - end} bytes left over", ("", end), message=schema.name)
    subject = f"{schema.name}, version {version}"
    return Explanation(subject, data, tuple(rows), fault, _hidden_from(schema), schema.name)


def explain_request(
    frame: bytes,
    request_of: Callable[[bytes], tuple[MessageSchema, int]],
    definitions: Mapping[str, MessageSchema] | None = None,
) -> Explanation:
    """Explain the frame of a request.

    ``request_of`` returns the request and version that a frame claims to have, or raises ``DecodeError``.
    """
    length, wrong_length = _length(frame)
    payload = frame[frames.LENGTH_BYTES :]
    try:
        # The frame's own length is ignored here, so that a frame can be shown of which only a part was captured.
        schema, version = request_of(frames.with_length(payload))
    except DecodeError as error:
        if wrong_length is not None:
            return Explanation("request frame", frame, (), wrong_length, _BODY_AT)
        # The fields before the invalid one are the same in every header version.
        header, _ = trace(resolve(RequestHeader.schema(), 1), frame, frames.LENGTH_BYTES, "header")
        before = [row for row in header if row.end <= error.offset]
        return Explanation("request frame", frame, (*length, *before), error, _BODY_AT)
    subject = f"request frame of {schema.name}, version {version}"
    return _framed(subject, frame, frames.header_of(definitions or {}, schema, version), (schema, version))


def explain_response(
    frame: bytes, schema: MessageSchema, version: int, definitions: Mapping[str, MessageSchema] | None = None
) -> Explanation:
    """Explain the frame of a response. Raises ``UnsupportedVersionError`` if the response doesn't have this version."""
    header = frames.header_of(definitions or {}, schema, version)
    return _framed(f"response frame of {schema.name}, version {version}", frame, header, (schema, version))


def _framed(
    subject: str, frame: bytes, header: tuple[MessageSchema, int], body: tuple[MessageSchema, int]
) -> Explanation:
    subject = f"{subject}, with header version {header[1]}"
    layouts = {"header": resolve(*header), "body": resolve(*body)}
    length, wrong_length = _length(frame)
    rows = list(length)
    hidden_from = _hidden_from(body[0])
    for part, layout in layouts.items():
        if not rows:
            break
        more, fault = trace(layout, frame, rows[-1].end, part, secrets=hidden_from is not None)
        rows += more
        if fault is not None:
            return Explanation(subject, frame, tuple(rows), fault, hidden_from, body[0].name)
    return Explanation(subject, frame, tuple(rows), wrong_length, hidden_from, body[0].name)


def _hidden_from(schema: MessageSchema) -> int | None:
    """The offset from which undecoded bytes are hidden, because the message may hold secrets."""
    return 0 if may_hold_secrets(schema.name) else None


def _length(frame: bytes) -> tuple[tuple[Row, ...], DecodeError | None]:
    """The row of the length prefix, if it is complete, and the error if it is incorrect."""
    wrong = None
    try:
        frames.check_length(frame)
    except DecodeError as error:
        wrong = error
        if len(frame) < frames.LENGTH_BYTES:
            return (), wrong
    raw = frame[: frames.LENGTH_BYTES]
    stated = int.from_bytes(raw, "big", signed=True)
    note = "" if wrong is None else wrong.reason
    return (Row(0, raw, 0, "length", "length", 0, Kind.FIELD, "int32", stated, note),), wrong
