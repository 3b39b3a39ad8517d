"""Explains messages and whole frames."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from kafkaproto.errors import DecodeError
from kafkaproto.explanation.outlines import Outline, outline_of
from kafkaproto.explanation.rows import Explanation, Kind, Row
from kafkaproto.explanation.streams import gather_rows
from kafkaproto.explanation.tracing import find_end, iter_rows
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
    outline = outline_of(schema, version)
    end, fault = find_end(outline, data)
    if fault is None and end != len(data):
        fault = DecodeError(f"{len(data) - end} bytes left over", ("", end), message=schema.name)
    subject = f"{schema.name}, version {version}"
    rows = gather_rows(lambda: iter_rows(outline, data))
    return Explanation(subject, data, rows, fault, _hidden_from(schema), schema.name)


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
        header = iter_rows(outline_of(RequestHeader.schema(), 1), frame, frames.LENGTH_BYTES, "header")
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
    outlines = {"header": outline_of(*header), "body": outline_of(*body)}
    length, wrong_length = _length(frame)
    hidden_from = _hidden_from(body[0])
    if not length:
        return Explanation(subject, frame, (), wrong_length, hidden_from, body[0].name)
    starts, fault = _locate_parts(frame, outlines)

    def produce() -> Iterator[Row]:
        yield from length
        for part, start in starts.items():
            yield from iter_rows(outlines[part], frame, start, part, secrets=hidden_from is not None)

    return Explanation(subject, frame, gather_rows(produce), fault or wrong_length, hidden_from, body[0].name)


def _locate_parts(frame: bytes, outlines: Mapping[str, Outline]) -> tuple[dict[str, int], DecodeError | None]:
    """The offset of each part up to the first invalid one, and its error."""
    starts: dict[str, int] = {}
    offset = frames.LENGTH_BYTES
    for part, outline in outlines.items():
        starts[part] = offset
        offset, fault = find_end(outline, frame, offset, part)
        if fault is not None:
            return starts, fault
    return starts, None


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
