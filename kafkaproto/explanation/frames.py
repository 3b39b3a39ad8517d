"""Builds the explanations of messages and of whole frames.

An *explanation* is the table that ``kafkaproto explain`` prints. Each *row* has the offset, bytes and value of one
field, or of a structural element such as an array's count.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator, Mapping

from kafkaproto.errors import DecodeError
from kafkaproto.explanation.newer_versions import describe_newer_request
from kafkaproto.explanation.outlines import Outline, get_outline
from kafkaproto.explanation.reading import build_leftover_error, find_end, iter_rows
from kafkaproto.explanation.rows import Explanation, Kind, Row
from kafkaproto.explanation.streams import gather_rows
from kafkaproto.messages import RequestHeader, ResponseHeader
from kafkaproto.protocol import frames
from kafkaproto.schema.definitions import Definitions
from kafkaproto.schema.model import MessageSchema
from kafkaproto.schema.secrets import may_hold_secrets

_REQUEST_HEAD = struct.Struct(">6xH4xh")
"""The length prefix and a request header's fixed fields, of which the version and the client id's length are read."""

_MIN_TEXT_INT16 = 0x0900
"""Two bytes of text, read as an int16, are at least this large: no character in it is below the tab."""


def explain_message(schema: MessageSchema, version: int, data: bytes) -> Explanation:
    """Explain the bytes of a message. Raises ``UnsupportedVersionError`` if the message doesn't have this version.

    As in ``decode``, trailing bytes are an error.
    """
    outline = get_outline(schema, version)
    end, error = find_end(outline, data)
    if error is None and end != len(data):
        error = build_leftover_error(schema.name, data, end)
    return Explanation(
        subject=f"{schema.name}, version {version}",
        data=data,
        rows=gather_rows(lambda: iter_rows(outline, data)),
        fault=error,
        hidden_from=_find_hidden_offset(schema),
        message=schema.name,
    )


def explain_request(
    frame: bytes,
    request_of: Callable[[bytes], tuple[MessageSchema, int]],
    definitions: Definitions,
) -> Explanation:
    """Explain the frame of a request.

    ``request_of`` returns the schema and version that a frame's header names, or raises ``DecodeError``.
    """
    payload = frame[frames.LENGTH_BYTES :]
    try:
        # The frame's own length is ignored here, so that a partly captured frame can be shown.
        schema, version = request_of(frames.with_length(payload))
    except DecodeError as error:
        if reason := describe_newer_request(definitions, frame):
            return _explain_newer_frame("request frame", frame, get_outline(RequestHeader.schema(), 1), error, reason)
        return _explain_unknown_request(frame, error)
    return _explain_frame(f"request frame of {schema.name}", frame, schema, version, definitions)


def explain_response(
    frame: bytes, schema: MessageSchema, version: int, definitions: Mapping[str, MessageSchema] | None = None
) -> Explanation:
    """Explain the frame of a response. Raises ``UnsupportedVersionError`` if the response doesn't have this version."""
    return _explain_frame(f"response frame of {schema.name}", frame, schema, version, definitions or {})


def explain_newer_response(frame: bytes, reason: str) -> Explanation:
    """Explain the response to a request for which `describe_newer_request` has returned this reason."""
    header_outline = get_outline(ResponseHeader.schema(), version=0)
    header_end, header_error = find_end(header_outline, frame, frames.LENGTH_BYTES, part="header")
    if header_error is not None:
        return Explanation("response frame", frame, rows=(), fault=header_error, hidden_from=0)
    error = DecodeError(reason, ("body", header_end))
    return _explain_newer_frame("response frame", frame, header_outline, error, reason)


def _explain_newer_frame(
    subject: str, frame: bytes, header_outline: Outline, error: DecodeError, reason: str
) -> Explanation:
    """Explain the length, and the fields with which every later version of the header begins.

    The other bytes are hidden, since a newer version may have a new secret.
    """
    length_row, length_error = _explain_length(frame)
    assert length_row is not None
    rows = (length_row, *iter_rows(header_outline, frame, frames.LENGTH_BYTES, part="header"))
    # An incorrect length is an error in any version.
    not_checked = reason if length_error is None else ""
    return Explanation(subject, frame, rows, fault=length_error or error, hidden_from=0, not_checked=not_checked)


def _explain_unknown_request(frame: bytes, header_error: DecodeError) -> Explanation:
    """Explain a request frame whose header does not name a known API and version."""
    length_row, length_error = _explain_length(frame)
    # The fixed fields of a header hold no secret, but other input, such as a SASL token, may begin with one.
    hidden_from = _REQUEST_HEAD.size if _resembles_request(frame) else 0
    if length_row is None or length_error is not None:
        return Explanation("request frame", frame, rows=(), fault=length_error, hidden_from=hidden_from)

    # The fields before the invalid one are the same in every header version.
    header_outline = get_outline(RequestHeader.schema(), version=1)
    header_rows = iter_rows(header_outline, frame, frames.LENGTH_BYTES, part="header")
    valid_rows = [row for row in header_rows if row.end <= header_error.offset]
    rows = (length_row, *valid_rows)
    return Explanation("request frame", frame, rows, fault=header_error, hidden_from=hidden_from)


def _resembles_request(frame: bytes) -> bool:
    """Return whether the bytes begin with a length and a request header, even of an unknown API or version."""
    if len(frame) < _REQUEST_HEAD.size:
        return False
    version, client_id_size = _REQUEST_HEAD.unpack_from(frame)
    # A null client id has the size -1.
    has_client_id = -1 <= client_id_size <= len(frame) - _REQUEST_HEAD.size
    return bool(has_client_id and max(version, client_id_size) < _MIN_TEXT_INT16)


def _explain_frame(
    title: str, frame: bytes, schema: MessageSchema, version: int, definitions: Mapping[str, MessageSchema]
) -> Explanation:
    """Explain the length prefix, the header and the body of a frame whose message and version are known."""
    header_schema, header_version = frames.header_of(definitions, schema, version)
    subject = f"{title}, version {version}, with header version {header_version}"
    outlines = {"header": get_outline(header_schema, header_version), "body": get_outline(schema, version)}
    hidden_from = _find_hidden_offset(schema)

    length_row, length_error = _explain_length(frame)
    if length_row is None:
        return Explanation(subject, frame, rows=(), fault=length_error, hidden_from=hidden_from, message=schema.name)
    part_offsets, part_error = _locate_parts(frame, outlines)

    def produce_rows() -> Iterator[Row]:
        yield length_row
        for part, offset in part_offsets.items():
            yield from iter_rows(outlines[part], frame, offset, part, secrets=hidden_from is not None)

    return Explanation(
        subject=subject,
        data=frame,
        rows=gather_rows(produce_rows),
        fault=part_error or length_error,
        hidden_from=hidden_from,
        message=schema.name,
    )


def _locate_parts(frame: bytes, outlines: Mapping[str, Outline]) -> tuple[dict[str, int], DecodeError | None]:
    """Return the offset of each part up to the first invalid part, and the error of that part, if any."""
    part_offsets: dict[str, int] = {}
    offset = frames.LENGTH_BYTES
    for part, outline in outlines.items():
        part_offsets[part] = offset
        offset, error = find_end(outline, frame, offset, part)
        if error is not None:
            return part_offsets, error
    return part_offsets, None


def _find_hidden_offset(schema: MessageSchema) -> int | None:
    """Return the offset from which undecoded bytes are hidden, or ``None`` if the message cannot hold secrets."""
    return 0 if may_hold_secrets(schema.name) else None


def _explain_length(frame: bytes) -> tuple[Row | None, DecodeError | None]:
    """Return the row of the length prefix, if the prefix is complete, and the error, if the length is incorrect."""
    length_error = None
    try:
        frames.check_length(frame)
    except DecodeError as error:
        length_error = error
    if len(frame) < frames.LENGTH_BYTES:
        return None, length_error

    raw = frame[: frames.LENGTH_BYTES]
    note = "" if length_error is None else length_error.reason
    row = Row(
        offset=0,
        raw=raw,
        head=0,
        path="length",
        name="length",
        depth=0,
        kind=Kind.FIELD,
        type="int32",
        value=int.from_bytes(raw, "big", signed=True),
        note=note,
    )
    return row, length_error
