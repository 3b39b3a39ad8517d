"""The frames of requests and responses on a socket, and the versions of their headers.

A frame has its length as an int32, then the header, then the body. Unless the definition declares ``headerVersions``,
the header version follows from the body's:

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

    # With the default, a plain `Response` has any message as its body. Python has such defaults only from 3.13 on.
    Body_co = typing_extensions.TypeVar("Body_co", bound=Message, covariant=True, default=Message)
else:
    Body_co = TypeVar("Body_co", bound=Message, covariant=True)

LENGTH_BYTES = 4
"""The size of a frame's length field, which is not included in that length."""

_HEAD = struct.Struct(">ihh")
_RESPONSE_AT = 8
"""Where the body of a response with header version 0 begins."""


# This isn't frozen, since that would take half a microsecond more for each object, as long as reading a whole request.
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
    """The version of the request's header, also for versions that the request doesn't have."""
    if request.api_key == ApiKey.CONTROLLED_SHUTDOWN and version == 0:
        return 0
    return _header_version(request, version, 2 if version in request.flexible_versions else 1)


def response_header_version(response: MessageSchema, version: int) -> int:
    """The version of the response's header, also for versions that the response doesn't have."""
    if response.api_key == ApiKey.API_VERSIONS:
        return 0
    return _header_version(response, version, 1 if version in response.flexible_versions else 0)


def _header_version(schema: MessageSchema, version: int, default: int) -> int:
    for versions, header_version in schema.header_versions.items():
        if version in versions:
            return header_version
    return default


def header_schema(definitions: Mapping[str, MessageSchema], header: type[Message], version: int) -> MessageSchema:
    """A set's own definition of a header if it replaces or extends the bundled one, whose class callers expect."""
    bundled = header.schema()
    own = definitions.get(header.NAME, bundled)
    return own if own.replaces or version not in bundled.valid_versions else bundled


def header_of(definitions: Mapping[str, MessageSchema], body: MessageSchema, version: int) -> tuple[MessageSchema, int]:
    """The definition and version of the header that precedes this version of a request or response."""
    is_request = body.kind is MessageKind.REQUEST
    header_version = (request_header_version if is_request else response_header_version)(body, version)
    return header_schema(definitions, RequestHeader if is_request else ResponseHeader, header_version), header_version


def detect_response_version(frame: bytes, api_key: int, version: int) -> int:
    """The version of a response, given its frame and the request's API key and version.

    It is the request's, except that a server rejects an unsupported ApiVersions version in version 0 (KIP-511).
    """
    if api_key != ApiKey.API_VERSIONS:
        return version
    from kafkaproto.protocol.error_codes import ErrorCode

    error = int.from_bytes(frame[_RESPONSE_AT : _RESPONSE_AT + 2], "big")
    return 0 if error == ErrorCode.UNSUPPORTED_VERSION else version


def request_header_values(request: MessageSchema, version: int) -> Mapping[str, str]:
    """The Python expression for each field of a request's header, from which a writer is compiled."""
    return {
        "request_api_key": str(request.api_key),
        "request_api_version": str(version),
        "correlation_id": "correlation_id",
        "client_id": "client_id",
    }


def response_header_values() -> Mapping[str, str]:
    """The Python expression for each field of a response's header, from which a writer is compiled."""
    return {"correlation_id": "correlation_id"}


def with_length(payload: bytes) -> bytes:
    """The frame with this header and body."""
    return len(payload).to_bytes(LENGTH_BYTES, "big") + payload


def check_length(frame: bytes) -> None:
    """Raise ``DecodeError`` unless the frame has exactly the length that it states."""
    if len(frame) < LENGTH_BYTES:
        raise DecodeError(f"{len(frame)} bytes, less than a frame's length", ("length", 0))
    stated = int.from_bytes(frame[:LENGTH_BYTES], "big", signed=True)
    if stated != len(frame) - LENGTH_BYTES:
        raise DecodeError(f"the length says {stated} bytes, {len(frame) - LENGTH_BYTES} follow", ("length", 0))


def peek(frame: bytes) -> tuple[int, int]:
    """The API key and version of a request frame. Raises ``DecodeError`` if the frame is too short to have them."""
    if len(frame) < _HEAD.size:
        raise DecodeError("too short for an API key and a version", ("header.request_api_key", LENGTH_BYTES))
    _, key, version = _HEAD.unpack_from(frame)
    return key, version
