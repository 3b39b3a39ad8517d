"""``SchemaSet``: a set of message definitions, with methods that read, write and explain its messages.

``SchemaSet.bundled()`` has the newest definitions. Other sets are created with overlays, or from a directory or
a jar. The argument ``which`` of the inherited methods is a message's class or its name.

Each frame first goes to a fast reader or writer for whole frames, which is cached per message and version. A fast
reader raises one of ``REFUSALS`` for bytes that it cannot handle. The ``_in_parts`` methods are the fallback: they
process the header and the body separately, and either succeed or raise a descriptive error.

A frame may be any buffer. The fast readers read it in place. The fallback gets a copy, which also replaces the variable
``frame``, so that the traceback of an error does not prevent the caller from resizing or closing its buffer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, cast, overload

from kafkaproto.codec import API_KEY_AND_VERSION, REFUSALS, Codec, any_request_reader, frame_reader, frame_writer
from kafkaproto.errors import DecodeError, EncodeError, UnknownMessageError
from kafkaproto.layout.nodes import HeaderValues
from kafkaproto.message_codec import M, MessageCodec, codec_of
from kafkaproto.messages import RequestHeader, ResponseHeader
from kafkaproto.messages.base import Message
from kafkaproto.messages.classes import class_of
from kafkaproto.protocol import frames
from kafkaproto.protocol.frames import Request, Response
from kafkaproto.schema.definitions import Definitions, bundled_definitions, overlay_entries
from kafkaproto.schema.model import MessageKind, MessageSchema
from kafkaproto.schema.sources import path_entries

if TYPE_CHECKING:
    from typing_extensions import Buffer

    from kafkaproto.explanation.rows import Explanation

_API_KEY_OFFSET = frames.LENGTH_BYTES
_API_VERSION_OFFSET = _API_KEY_OFFSET + 2
_NO_FURTHER_FIELDS: dict[str, object] = {}


class _RequestDecoder(Protocol):
    def __call__(self, frame: Buffer) -> Request: ...


class SchemaSet(MessageCodec):
    """Finds messages by their names and API keys, and converts them and their frames to and from bytes and JSON.

    A set never changes, so create it once and share it.
    """

    decode_request: _RequestDecoder
    """Decode a request from its whole frame, which begins with the length.

    As in Kafka, trailing bytes are allowed; ``Request.trailing`` counts them. Any other problem, such as an unknown API
    key or version, raises ``DecodeError``.
    """

    def __init__(self, definitions: Definitions) -> None:
        super().__init__(definitions)
        self._request_readers: dict[bytes, Callable[[Buffer], Request]] = {}
        self._response_readers: dict[tuple[int | type[Message], int], Callable[[Buffer], Response]] = {}
        self._frame_writers: dict[tuple[type[Message], int], Callable[..., bytes]] = {}
        # This is an attribute instead of a method, so that a call can reach the C codec without running Python code.
        decode_request = any_request_reader(self._request_readers, otherwise=self._decode_unusual_request)
        self.decode_request = cast("_RequestDecoder", decode_request)

    @classmethod
    def bundled(cls, *overlays: str) -> SchemaSet:
        """Return the bundled definitions, with any of the overlays ``decommission`` and ``static-configs``.

        The same overlays give the same object. Raises ``SchemaError`` for an unknown overlay.
        """
        return _load_bundled_set(*overlays)

    @classmethod
    def from_path(cls, *paths: str | Path, overlays: Iterable[str | Path] = ()) -> SchemaSet:
        """Create one set from the definitions in directories, in jars, or in directories of jars.

        ``overlays`` are bundled names, directories or jars, whose definitions declare what they replace. Raises
        ``SchemaError`` for invalid or conflicting definitions.
        """
        entries = chain.from_iterable(path_entries(Path(path)) for path in paths)
        schemas = cls(Definitions(entries))
        for overlay in overlays:
            schemas = schemas.overlaid(overlay)
        return schemas

    def overlaid(self, overlay: str | Path) -> SchemaSet:
        """Return a new set with one more overlay: the name of a bundled overlay, a directory or a jar.

        Raises ``SchemaError`` if the overlay is invalid or inconsistent, such as a request without its response.
        """
        return SchemaSet(self.definitions.overlaid(overlay_entries(overlay)))

    def request_header_version(self, api_key: int, version: int) -> int:
        """Return the version of the request's header, also for versions that the request doesn't have.

        Raises ``UnknownMessageError`` if there is no such request, or if its API was removed.
        """
        return frames.request_header_version(self._find_supported(MessageKind.REQUEST, api_key), version)

    def response_header_version(self, api_key: int, version: int) -> int:
        """Return the version of the response's header, also for versions that the response doesn't have.

        Raises ``UnknownMessageError`` if there is no such response, or if its API was removed.
        """
        return frames.response_header_version(self._find_supported(MessageKind.RESPONSE, api_key), version)

    def _find_supported(self, kind: MessageKind, api_key: int) -> MessageSchema:
        """Return the definition with this API key. Raises ``UnknownMessageError`` unless it has a version."""
        schema = self.definitions.by_key(kind, api_key)
        if not schema.valid_versions:
            raise UnknownMessageError(f"{kind.value} with API key {api_key}", f"{schema.name} has no versions left")
        return schema

    def decode_request_header(self, frame: Buffer, header_version: int) -> tuple[RequestHeader, int]:
        """Return the header of a request frame, and the offset of the body in the frame. Raises ``DecodeError``."""
        try:
            return self._decode_header(RequestHeader, frame, header_version)
        except DecodeError:
            frame = bytes(frame)
        return self._decode_header(RequestHeader, frame, header_version)

    def _find_header_class(self, bundled_class: type[M], version: int) -> type[M]:
        """Return this set's own class for a header, which may differ from the bundled class."""
        return cast("type[M]", class_of(frames.header_schema(self.definitions, bundled_class, version)))

    def _find_header_codec(self, schema: MessageSchema, version: int) -> Codec:
        header_schema, header_version = frames.header_of(self.definitions, schema, version)
        return codec_of(header_schema, header_version)

    def _decode_header(self, bundled_class: type[M], frame: Buffer, version: int) -> tuple[M, int]:
        """Return the header of a frame, and the offset of the body."""
        header_class = self._find_header_class(bundled_class, version)
        try:
            header, size = self.decode_prefix(header_class, version, frame, frames.LENGTH_BYTES)
        except DecodeError as error:
            raise error.within("header") from None
        return header, frames.LENGTH_BYTES + size

    def _decode_body(self, schema: MessageSchema, version: int, frame: bytes, offset: int) -> tuple[Message, int]:
        """Return the body of a frame, and the number of trailing bytes."""
        try:
            body, size = self.decode_prefix(class_of(schema), version, frame, offset)
        except DecodeError as error:
            raise error.within("body") from None
        return body, len(frame) - offset - size

    def _decode_unusual_request(self, frame: Buffer) -> Request:
        """Decode a request that has no cached reader yet, or that its reader rejects."""
        frame = bytes(frame)
        if frame[API_KEY_AND_VERSION] in self._request_readers:
            return self._decode_request_in_parts(frame)
        decode = self.request_decoder(frame)
        return decode(frame)

    def request_decoder(self, frame: Buffer) -> Callable[[Buffer], Request]:
        """Return a function that decodes every request with the API key and version of this frame.

        The function is faster than ``decode_request``, and raises the same errors. The caller must check each frame's
        API key and version.
        """
        frame = bytes(frame)
        read = self._cache_request_reader(frame)
        decode_in_parts = self._decode_request_in_parts

        def decode(frame: Buffer) -> Request:
            try:
                return read(frame)
            except REFUSALS:
                frame = bytes(frame)
            return decode_in_parts(frame)

        return decode

    def _cache_request_reader(self, frame: bytes) -> Callable[[Buffer], Request]:
        schema, version = self._identify_request(frame)
        read = frame_reader(self._find_header_codec(schema, version), codec_of(schema, version), Request)
        self._request_readers[frame[API_KEY_AND_VERSION]] = read
        return read

    def _identify_request(self, frame: bytes) -> tuple[MessageSchema, int]:
        """Return the request and version that the frame's header names. Raises ``DecodeError`` if they are unknown."""
        frames.check_length(frame)
        api_key, version = frames.peek(frame)
        try:
            schema = self.definitions.by_key(MessageKind.REQUEST, api_key)
        except UnknownMessageError:
            reason = f"no request has the API key {api_key}"
            raise DecodeError(reason, ("header.request_api_key", _API_KEY_OFFSET)) from None

        if version not in schema.valid_versions:
            reason = f"{schema.name} has the versions {schema.valid_versions}, not {version}"
            raise DecodeError(reason, ("header.request_api_version", _API_VERSION_OFFSET))
        return schema, version

    def _decode_request_in_parts(self, frame: bytes) -> Request:
        """Decode the header, then the body. The reader for whole frames rejects some rare but valid requests too."""
        schema, version = self._identify_request(frame)
        header_version = frames.request_header_version(schema, version)
        header, body_offset = self.decode_request_header(frame, header_version)
        body, trailing = self._decode_body(schema, version, frame, body_offset)
        return Request(header, header_version, body, trailing)

    @overload
    def decode_response(self, frame: Buffer, api_key: type[M], version: int) -> Response[M]: ...
    @overload
    def decode_response(self, frame: Buffer, api_key: int, version: int) -> Response: ...
    def decode_response(self, frame: Buffer, api_key: int | type[Message], version: int) -> Response:
        """Decode a response from its whole frame. ``api_key`` and ``version`` are those of the request.

        With the response's class in place of the API key, type checkers know the class of the body.

        Trailing bytes are allowed, and counted. Raises ``DecodeError`` for invalid bytes, and ``UnknownMessageError``
        or ``UnsupportedVersionError`` if there is no such response.
        """
        read = self._response_readers.get((api_key, version))
        if read is None:
            frame = bytes(frame)
            read = self._cache_response_reader(frame, api_key, version)
        try:
            return read(frame)
        except REFUSALS:
            frame = bytes(frame)
        return self._decode_response_in_parts(frame, api_key, version)

    def _find_response(self, key_or_class: int | type[Message]) -> MessageSchema:
        if not isinstance(key_or_class, type):
            return self.definitions.by_key(MessageKind.RESPONSE, key_or_class)
        schema = key_or_class.schema()
        if schema.kind is not MessageKind.RESPONSE:
            raise UnknownMessageError(f"response {schema.name}", f"it is a message of type {schema.kind.value}")
        return schema

    def _cache_response_reader(
        self, frame: bytes, key_or_class: int | type[Message], version: int
    ) -> Callable[[Buffer], Response]:
        frames.check_length(frame)
        schema = self._find_response(key_or_class)
        read = frame_reader(self._find_header_codec(schema, version), codec_of(schema, version), Response)
        self._response_readers[key_or_class, version] = read
        return read

    def _decode_response_in_parts(self, frame: bytes, key_or_class: int | type[Message], version: int) -> Response:
        """Decode the header, then the body, of a response that the reader for whole frames rejected."""
        frames.check_length(frame)
        schema = self._find_response(key_or_class)
        header_version = frames.response_header_version(schema, version)
        header, body_offset = self._decode_header(ResponseHeader, frame, header_version)
        body, trailing = self._decode_body(schema, version, frame, body_offset)
        return Response(header, header_version, body, trailing)

    def explain_request(self, frame: Buffer) -> Explanation:
        """Explain the whole frame of a request. Invalid bytes raise no error."""
        from kafkaproto.explanation.frames import explain_request

        return explain_request(bytes(frame), self._identify_request, self.definitions)

    def explain_response(self, frame: Buffer, api_key: int | type[Message], version: int) -> Explanation:
        """Explain the whole frame of a response. The arguments are those of ``decode_response``."""
        from kafkaproto.explanation.frames import explain_response

        schema = self._find_response(api_key)
        return explain_response(bytes(frame), schema, version, self.definitions)

    def encode_request(
        self,
        message: Message,
        version: int,
        *,
        correlation_id: int = 0,
        client_id: str | None = None,
        **header_fields: object,
    ) -> bytes:
        """Encode the whole frame of a request.

        Further keywords set the other fields that this set's RequestHeader has, such as ``client_instance_id``.

        Raises the same errors as ``encode``, ``EncodeError`` if the message is not a request, and ``TypeError`` for a
        keyword that is no field of the header.
        """
        write = self._frame_writers.get((type(message), version)) or self._cache_request_writer(message, version)
        try:
            return write(message, correlation_id, client_id, header_fields)
        except Exception:  # an unusual value may cause any error; `encode` writes it, or raises a descriptive error
            pass
        return self._encode_request_in_parts(
            message, version, correlation_id=correlation_id, client_id=client_id, **header_fields
        )

    def reencode_request(self, request: Request) -> bytes:
        """Encode the frame of a request with its whole header, as a proxy does after it has changed the body.

        Raises the same errors as ``encode``.
        """
        header = self.encode(request.header, request.header_version)
        return frames.with_length(header + self.encode(request.body, request.api_version))

    def _cache_request_writer(self, message: Message, version: int) -> Callable[..., bytes]:
        schema = _require_kind(message, MessageKind.REQUEST)
        values = HeaderValues(_identify_in_header(schema, version), arguments=("correlation_id", "client_id"))
        write = frame_writer(self._find_header_codec(schema, version), codec_of(schema, version), values)
        self._frame_writers[type(message), version] = write
        return write

    def _encode_request_in_parts(self, message: Message, version: int, **header_fields: Any) -> bytes:
        schema = _require_kind(message, MessageKind.REQUEST)
        header_version = frames.request_header_version(schema, version)
        header_class = self._find_header_class(RequestHeader, header_version)
        identity = _identify_in_header(schema, version)
        keywords = [name for name in (*header_class.FIELDS, "unknown_tagged_fields") if name not in identity]
        if unknown_names := header_fields.keys() - keywords:
            raise TypeError(
                f"encode_request() has no keyword {min(unknown_names)!r}; "
                f"the header of these definitions takes {', '.join(keywords)}"
            )
        header = header_class(**identity, **header_fields)
        return self.reencode_request(Request(header, header_version, message))

    def encode_response(self, message: Message, version: int, *, correlation_id: int) -> bytes:
        """Encode the whole frame of a response.

        Raises the same errors as ``encode``, and ``EncodeError`` if the message is not a response.
        """
        write = self._frame_writers.get((type(message), version)) or self._cache_response_writer(message, version)
        try:
            return write(message, correlation_id, _NO_FURTHER_FIELDS)
        except Exception:  # an unusual value may cause any error; `encode` writes it, or raises a descriptive error
            return self._encode_response_in_parts(message, version, correlation_id)

    def _cache_response_writer(self, message: Message, version: int) -> Callable[..., bytes]:
        schema = _require_kind(message, MessageKind.RESPONSE)
        header_codec = self._find_header_codec(schema, version)
        write = frame_writer(header_codec, codec_of(schema, version), HeaderValues({}, arguments=("correlation_id",)))
        self._frame_writers[type(message), version] = write
        return write

    def _encode_response_in_parts(self, message: Message, version: int, correlation_id: int) -> bytes:
        schema = _require_kind(message, MessageKind.RESPONSE)
        header_version = frames.response_header_version(schema, version)
        header_class = self._find_header_class(ResponseHeader, header_version)
        header = header_class(correlation_id=correlation_id)
        return frames.with_length(self.encode(header, header_version) + self.encode(message, version))


@cache
def _load_bundled_set(*overlays: str) -> SchemaSet:
    return SchemaSet(bundled_definitions(*overlays))


def _identify_in_header(request: MessageSchema, version: int) -> dict[str, Any]:
    """Return the fields of a request's header that follow from the request itself."""
    return {"request_api_key": request.api_key, "request_api_version": version}


def _require_kind(message: Message, kind: MessageKind) -> MessageSchema:
    """Return the message's definition. Raises ``EncodeError`` if the message is of another kind."""
    schema = message.schema()
    if schema.kind is not kind:
        raise EncodeError(f"a message of type {schema.kind.value}, expected a {kind.value}", message=schema.name)
    return schema
