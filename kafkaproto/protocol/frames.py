"""The frames of requests and responses on a socket, and the versions of their headers.

A frame consists of an int32 length, a header and a body. Unless the definition declares ``headerVersions``, the header
version follows from the version of the body:

* A request has header version 2 if its version is flexible, and 1 otherwise.
* ControlledShutdown version 0, which Kafka 4.0 removed, has header version 0, without a client id.
* A response has header version 1 if its version is flexible, and 0 otherwise.
* An ApiVersions response always has header version 0, so that a client can read it even if the server does not support
  the requested version (KIP-511).
"""

from __future__ import annotations

import struct
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Generic, TypeVar

from kafkaproto.errors import DecodeError
from kafkaproto.messages import RequestHeader, ResponseHeader
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.model import MessageKind, MessageSchema

if TYPE_CHECKING:
    import typing_extensions

    # The default lets a plain `Response` have any message as its body. typing.TypeVar has defaults only from 3.13 on.
    Body_co = typing_extensions.TypeVar("Body_co", bound=Message, covariant=True, default=Message)
else:
    Body_co = TypeVar("Body_co", bound=Message, covariant=True)

LENGTH_BYTES = 4
"""The size of a frame's length field, which is not included in that length."""

_REQUEST_START = struct.Struct(">ihh")
"""The first fields of a request frame: length, API key and API version."""
_RESPONSE_V0_BODY_AT = 8
"""The position of the body in a response frame with header version 0."""


# The class is not frozen, because that would add half a microsecond per object, as much as decoding a whole request.
@dataclass(slots=True)
class Request:
    """A request with its header. ``trailing`` is the number of bytes after the body, which Kafka ignores."""

    header: RequestHeader
    header_version: int
    body: Message
    trailing: int = 0

    @property
    def api_key(self) -> int:
        return self.header.request_api_key

    @property
    def api_version(self) -> int:
        return self.header.request_api_version

    @property
    def correlation_id(self) -> int:
        return self.header.correlation_id

    @property
    def client_id(self) -> str | None:
        return self.header.client_id


@dataclass(slots=True)
class Response(Generic[Body_co]):
    """A response with its header. ``trailing`` is the number of bytes after the body."""

    header: ResponseHeader
    header_version: int
    body: Body_co
    trailing: int = 0

    @property
    def correlation_id(self) -> int:
        return self.header.correlation_id


def request_header_version(request: MessageSchema, version: int) -> int:
    """Return the header version for a version of a request, even for a version that the request does not support."""
    if request.api_key == ApiKey.CONTROLLED_SHUTDOWN and version == 0:
        return 0
    default = 2 if version in request.flexible_versions else 1
    return _find_declared_header_version(request, version, default)


def response_header_version(response: MessageSchema, version: int) -> int:
    """Return the header version for a version of a response, even for a version that the response does not support."""
    if response.api_key == ApiKey.API_VERSIONS:
        return 0
    default = 1 if version in response.flexible_versions else 0
    return _find_declared_header_version(response, version, default)


def _find_declared_header_version(schema: MessageSchema, version: int, default: int) -> int:
    for versions, header_version in schema.header_versions.items():
        if version in versions:
            return header_version
    return default


def header_schema(definitions: Mapping[str, MessageSchema], header: type[Message], version: int) -> MessageSchema:
    """Return the definition to use for a version of a header.

    The bundled definition is preferred, because callers expect its class. The definition in ``definitions`` is used
    only if it replaces the bundled one, or if the bundled one lacks the version or one of its fields.
    """
    bundled = header.schema()
    custom = definitions.get(header.NAME, bundled)
    has_further_fields = custom is not bundled and not _list_field_names(custom) <= _list_field_names(bundled)
    if custom.replaces or has_further_fields or version not in bundled.valid_versions:
        return custom
    return bundled


def _list_field_names(schema: MessageSchema) -> set[str]:
    return {field.name for field in schema.root.fields}


def header_of(definitions: Mapping[str, MessageSchema], body: MessageSchema, version: int) -> tuple[MessageSchema, int]:
    """Return the definition and the version of the header that precedes a version of a request or response."""
    if body.kind is MessageKind.REQUEST:
        header_version = request_header_version(body, version)
        return header_schema(definitions, RequestHeader, header_version), header_version

    header_version = response_header_version(body, version)
    return header_schema(definitions, ResponseHeader, header_version), header_version


def detect_response_version(frame: bytes, api_key: int, version: int) -> int:
    """Return the version of a response, given its frame and the API key and version of the request.

    A response has the version of its request, except that a server rejects an unsupported version of ApiVersions with a
    version 0 response (KIP-511).
    """
    if api_key != ApiKey.API_VERSIONS:
        return version
    from kafkaproto.protocol.error_codes import ErrorCode

    # In every version, the body begins with an int16 error code.
    error_code = int.from_bytes(frame[_RESPONSE_V0_BODY_AT : _RESPONSE_V0_BODY_AT + 2], "big")
    return 0 if error_code == ErrorCode.UNSUPPORTED_VERSION else version


def with_length(payload: bytes) -> bytes:
    """Build a frame by prefixing an encoded header and body with their length."""
    return len(payload).to_bytes(LENGTH_BYTES, "big") + payload


def check_length(frame: bytes) -> None:
    """Raise ``DecodeError`` unless the frame is exactly as long as its length field states."""
    if len(frame) < LENGTH_BYTES:
        raise DecodeError(f"{len(frame)} bytes, less than a frame's length", ("length", 0))
    stated_length = int.from_bytes(frame[:LENGTH_BYTES], "big", signed=True)
    actual_length = len(frame) - LENGTH_BYTES
    if stated_length != actual_length:
        raise DecodeError(f"the length says {stated_length} bytes, {actual_length} follow", ("length", 0))


def peek(frame: bytes) -> tuple[int, int]:
    """Return the API key and version of a request frame. Raises ``DecodeError`` if the frame is too short."""
    if len(frame) < _REQUEST_START.size:
        raise DecodeError("too short for an API key and a version", ("header.request_api_key", LENGTH_BYTES))
    _, api_key, version = _REQUEST_START.unpack_from(frame)
    return api_key, version
