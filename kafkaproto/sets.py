"""``SchemaSet``: a set of message definitions, with methods that read, write and explain its messages.

``SchemaSet.bundled()`` has the definitions of Kafka 4.4.0. Others are made with overlays, or from a directory or a jar.
The argument ``which`` of many methods is a message's class or its name.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, cast, overload

from kafkaproto.codec import REFUSALS, any_request_reader, frame_reader, frame_writer
from kafkaproto.errors import DecodeError, EncodeError, UnknownMessageError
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
    from kafkaproto.explanation.rows import Explanation


class _RequestDecoder(Protocol):
    def __call__(self, frame: bytes) -> Request: ...


class SchemaSet(MessageCodec):
    """Finds messages by their names and API keys, and converts them and their frames to and from bytes and JSON.

    A set never changes, so make one and share it.
    """

    decode_request: _RequestDecoder
    """Decode a request from its whole frame, which begins with the length.

    As in Kafka, trailing bytes are allowed; they are counted. Any other problem, such as an unknown API key or version,
    raises ``DecodeError``.
    """

    def __init__(self, definitions: Definitions) -> None:
        super().__init__(definitions)
        self._request_readers: dict[bytes, Callable[[bytes], Request]] = {}
        self._response_readers: dict[tuple[int | type[Message], int], Callable[[bytes], Response]] = {}
        self._frame_writers: dict[tuple[type[Message], int], Callable[..., bytes]] = {}
        self.decode_request = cast("_RequestDecoder", any_request_reader(self._request_readers, self._unusual_request))

    # -- Making a set

    @classmethod
    def bundled(cls, *overlays: str) -> SchemaSet:
        """The definitions of Kafka 4.4.0, with these overlays. There are ``decommission`` and ``static-configs``.

        The same overlays give the same object. Raises ``SchemaError`` if there is no such overlay.
        """
        return _bundled(*overlays)

    @classmethod
    def from_path(cls, *paths: str | Path, overlays: Iterable[str | Path] = ()) -> SchemaSet:
        """Make one set from the definitions in directories, in jars, or in directories of jars.

        ``overlays`` are bundled names, directories or jars, whose definitions declare what they replace. Raises
        ``SchemaError`` for invalid or conflicting definitions.
        """
        definitions = Definitions(entry for path in paths for entry in path_entries(Path(path)))
        made = cls(definitions)
        for overlay in overlays:
            made = made.overlaid(overlay)
        return made

    def overlaid(self, overlay: str | Path) -> SchemaSet:
        """A new set that has this overlay too, which is the name of a bundled one, or a directory or jar."""
        return SchemaSet(self.definitions.overlaid(overlay_entries(overlay)))

    # -- Reading frames

    def request_header_version(self, api_key: int, version: int) -> int:
        """The version of the request's header, also for versions that the request doesn't have.

        Raises ``UnknownMessageError`` if there is no such request, or if its API was removed.
        """
        return frames.request_header_version(self._with_versions(MessageKind.REQUEST, api_key), version)

    def response_header_version(self, api_key: int, version: int) -> int:
        """The version of the response's header, also for versions that the response doesn't have.

        Raises ``UnknownMessageError`` if there is no such response, or if its API was removed.
        """
        return frames.response_header_version(self._with_versions(MessageKind.RESPONSE, api_key), version)

    def _with_versions(self, kind: MessageKind, api_key: int) -> MessageSchema:
        schema = self.definitions.by_key(kind, api_key)
        if not schema.valid_versions:
            raise UnknownMessageError(f"{kind.value} with API key {api_key}", f"{schema.name} has no versions left")
        return schema

    def decode_request_header(self, frame: bytes, header_version: int) -> tuple[RequestHeader, int]:
        """The header of a request frame, and the offset of the body in the frame. Raises ``DecodeError``."""
        return self._header(RequestHeader, frame, header_version)

    def _header_class(self, header: type[M], version: int) -> type[M]:
        return cast("type[M]", class_of(frames.header_schema(self.definitions, header, version)))

    def _header(self, header: type[M], frame: bytes, version: int) -> tuple[M, int]:
        try:
            found, consumed = self.decode_prefix(
                self._header_class(header, version), version, frame, frames.LENGTH_BYTES
            )
        except DecodeError as error:
            raise error.within("header") from None
        return found, frames.LENGTH_BYTES + consumed

    def _unusual_request(self, frame: bytes) -> Request:
        """Decode the first request of a kind, or one that its reader rejects, or that isn't in ``bytes``."""
        frame = bytes(frame)
        if frame[4:8] in self._request_readers:
            return self._request_in_parts(frame)
        return self.request_decoder(frame)(frame)

    def request_decoder(self, frame: bytes) -> Callable[[bytes], Request]:
        """A function that decodes every request with the API key and version of this frame.

        Faster than ``decode_request``, with the same errors. The caller checks each frame's API key and version.
        """
        read, read_in_parts = self._request_reader(frame), self._request_in_parts

        def decode(frame: bytes) -> Request:
            try:
                return read(frame)
            except REFUSALS:
                return read_in_parts(frame)

        return decode

    def _request_reader(self, frame: bytes) -> Callable[[bytes], Request]:
        schema, version = self._request_of(frame)
        header = codec_of(*frames.header_of(self.definitions, schema, version))
        read = self._request_readers[frame[4:8]] = frame_reader(header, codec_of(schema, version), Request)
        return read

    def _request_of(self, frame: bytes) -> tuple[MessageSchema, int]:
        """The request and version that the frame's header names. Raises ``DecodeError`` if the set lacks them."""
        frames.check_length(frame)
        key, version = frames.peek(frame)
        try:
            schema = self.definitions.by_key(MessageKind.REQUEST, key)
        except UnknownMessageError:
            at = ("header.request_api_key", frames.LENGTH_BYTES)
            raise DecodeError(f"no request has the API key {key}", at) from None
        if version not in schema.valid_versions:
            reason = f"{schema.name} has the versions {schema.valid_versions}, not {version}"
            raise DecodeError(reason, ("header.request_api_version", frames.LENGTH_BYTES + 2))
        return schema, version

    def _request_in_parts(self, frame: bytes) -> Request:
        """Decode the header, then the body. The reader for whole frames rejects some rare but valid requests too."""
        schema, version = self._request_of(frame)
        header_version = frames.request_header_version(schema, version)
        header, start = self.decode_request_header(frame, header_version)
        body, consumed = self._body(class_of(schema), version, frame, start)
        return Request(header, header_version, body, len(frame) - start - consumed)

    @overload
    def decode_response(self, frame: bytes, api_key: type[M], version: int) -> Response[M]: ...
    @overload
    def decode_response(self, frame: bytes, api_key: int, version: int) -> Response: ...
    def decode_response(self, frame: bytes, api_key: int | type[Message], version: int) -> Response:
        """Decode a response from its whole frame. ``api_key`` and ``version`` are those of the request.

        With the response's class in place of the API key, type checkers know the class of the body.

        Trailing bytes are allowed, and counted. Raises ``DecodeError`` for invalid bytes, and ``UnknownMessageError``
        or ``UnsupportedVersionError`` if there is no such response.
        """
        if type(frame) is not bytes:
            frame = bytes(frame)
        read = self._response_readers.get((api_key, version)) or self._response_reader(frame, api_key, version)
        try:
            return read(frame)
        except REFUSALS:
            return self._response_in_parts(frame, api_key, version)

    def _find_response(self, which: int | type[Message]) -> MessageSchema:
        if not isinstance(which, type):
            return self.definitions.by_key(MessageKind.RESPONSE, which)
        schema = which.schema()
        if schema.kind is not MessageKind.RESPONSE:
            raise UnknownMessageError(f"response {schema.name}", f"it is a message of type {schema.kind.value}")
        return schema

    def _response_reader(self, frame: bytes, api_key: int | type[Message], version: int) -> Callable[[bytes], Response]:
        frames.check_length(frame)
        schema = self._find_response(api_key)
        header = codec_of(*frames.header_of(self.definitions, schema, version))
        read = self._response_readers[api_key, version] = frame_reader(header, codec_of(schema, version), Response)
        return read

    def _response_in_parts(self, frame: bytes, api_key: int | type[Message], version: int) -> Response:
        frames.check_length(frame)
        schema = self._find_response(api_key)
        header_version = frames.response_header_version(schema, version)
        header, start = self._header(ResponseHeader, frame, header_version)
        body, consumed = self._body(class_of(schema), version, frame, start)
        return Response(header, header_version, body, len(frame) - start - consumed)

    def _body(self, message: type[Message], version: int, frame: bytes, start: int) -> tuple[Message, int]:
        try:
            return self.decode_prefix(message, version, frame, start)
        except DecodeError as error:
            raise error.within("body") from None

    # -- The annotated view

    def explain_request(self, frame: bytes) -> Explanation:
        """Explain the whole frame of a request. This raises no errors."""
        from kafkaproto.explanation.frames import explain_request

        return explain_request(bytes(frame), self._request_of, self.definitions)

    def explain_response(self, frame: bytes, api_key: int | type[Message], version: int) -> Explanation:
        """Explain the whole frame of a response. The arguments are those of ``decode_response``."""
        from kafkaproto.explanation.frames import explain_response

        schema = self._find_response(api_key)
        return explain_response(bytes(frame), schema, version, self.definitions)

    # -- Writing frames

    def encode_request(
        self, message: Message, version: int, *, correlation_id: int = 0, client_id: str | None = None
    ) -> bytes:
        """Encode the whole frame of a request.

        Raises the same errors as ``encode``, and ``EncodeError`` if the message is not a request.
        """
        write = self._frame_writers.get((type(message), version)) or self._request_writer(message, version)
        try:
            return write(message, correlation_id, client_id)
        except Exception:  # an unusual value may cause any error; `encode` writes it, or raises the right one
            return self._request_from_parts(message, version, correlation_id, client_id)

    def _request_writer(self, message: Message, version: int) -> Callable[..., bytes]:
        schema = _of_kind(message, MessageKind.REQUEST)
        header = codec_of(*frames.header_of(self.definitions, schema, version))
        values = frames.request_header_values(schema, version)
        write = self._frame_writers[type(message), version] = frame_writer(header, codec_of(schema, version), values)
        return write

    def _request_from_parts(self, message: Message, version: int, correlation_id: int, client_id: str | None) -> bytes:
        schema = _of_kind(message, MessageKind.REQUEST)
        header_version = frames.request_header_version(schema, version)
        header = self._header_class(RequestHeader, header_version)(
            request_api_key=schema.api_key or 0,
            request_api_version=version,
            correlation_id=correlation_id,
            client_id=client_id,
        )
        body = self.encode(message, version)
        return frames.with_length(self.encode(header, header_version) + body)

    def encode_response(self, message: Message, version: int, *, correlation_id: int) -> bytes:
        """Encode the whole frame of a response.

        Raises the same errors as ``encode``, and ``EncodeError`` if the message is not a response.
        """
        write = self._frame_writers.get((type(message), version)) or self._response_writer(message, version)
        try:
            return write(message, correlation_id)
        except Exception:  # as for requests
            return self._response_from_parts(message, version, correlation_id)

    def _response_writer(self, message: Message, version: int) -> Callable[..., bytes]:
        schema = _of_kind(message, MessageKind.RESPONSE)
        header = codec_of(*frames.header_of(self.definitions, schema, version))
        values = frames.response_header_values()
        write = self._frame_writers[type(message), version] = frame_writer(header, codec_of(schema, version), values)
        return write

    def _response_from_parts(self, message: Message, version: int, correlation_id: int) -> bytes:
        header_version = frames.response_header_version(_of_kind(message, MessageKind.RESPONSE), version)
        header = self._header_class(ResponseHeader, header_version)(correlation_id=correlation_id)
        return frames.with_length(self.encode(header, header_version) + self.encode(message, version))


@cache
def _bundled(*overlays: str) -> SchemaSet:
    return SchemaSet(bundled_definitions(*overlays))


def _of_kind(message: Message, kind: MessageKind) -> MessageSchema:
    schema = message.schema()
    if schema.kind is not kind:
        raise EncodeError(f"a message of type {schema.kind.value}, expected a {kind.value}", message=schema.name)
    return schema
