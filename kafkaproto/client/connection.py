"""A connection to one node: version negotiation (KIP-511), authentication, and one request at a time.

Shortly before a SASL session expires, the next request is preceded by reauthentication (KIP-368). A response's length
is checked first, and memory is allocated only for bytes that have arrived.

An error, timeout or cancellation closes the connection, since the next bytes might belong to an earlier response. The
caller reconnects and retries.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import TypeVar, cast

import trio

from kafkaproto.client.arguments import ArgumentTypeError
from kafkaproto.client.config import ClientConfig
from kafkaproto.client.errors import (
    AdminError,
    AuthenticationError,
    ConnectionClosedError,
    ConnectionLostError,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.client.tls import raise_refusal
from kafkaproto.client.version_choice import find_pinned_version
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.client.write_journal import note_sending
from kafkaproto.errors import DecodeError, KafkaProtoError, UnsupportedVersionError
from kafkaproto.messages import ApiVersionsRequest, ApiVersionsResponse
from kafkaproto.messages.base import Message
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet

R = TypeVar("R", bound=Message)

SOFTWARE_NAME = "kafkaproto"

_LENGTH_BYTES = 4
_CORRELATION_BYTES = 4
_RECEIVE_BYTES = 65_536
_CORRELATION_IDS = 2**31

# What other protocols send where Kafka has the response length.
_OTHER_PROTOCOLS = ((b"HTTP", "HTTP"), (b"SSH-", "SSH"))
_TLS = (b"\x15\x03", b"\x16\x03")

_REAUTHENTICATE_AT = 0.85
"""The fraction of the session lifetime after which Kafka's clients reauthenticate at the earliest."""


class Connection:
    """Call ``handshake`` first, then ``request``. Concurrent requests are serialized.

    The connection owns ``stream``. A ``deadline`` is a time on trio's clock by which the whole response must have
    arrived; ``request.timeout.ms`` applies too.
    """

    def __init__(
        self,
        stream: trio.abc.Stream,
        address: Address,
        config: ClientConfig | None = None,
        schema_set: SchemaSet | None = None,
    ) -> None:
        self.address = address
        self.closed = False
        self._stream = stream
        self._config = config or ClientConfig()
        self._set = schema_set or SchemaSet.bundled()
        self._versions: NodeApiVersions | None = None
        self._next_id = 0
        self._lock = trio.Lock()
        self._login_until = float("inf") if self._config.login is None else float("-inf")
        self.has_answered = False
        """Whether the node has responded to a request after the handshake."""

    @property
    def versions(self) -> NodeApiVersions:
        """What the node supports. Known only after ``handshake``."""
        assert self._versions is not None, "handshake first"
        return self._versions

    async def handshake(self, deadline: float = float("inf")) -> NodeApiVersions:
        """Negotiate API versions, and authenticate if needed.

        Raises ``AdminError``, ``AuthenticationError``, ``ConnectionLostError``, ``ProtocolError``, or
        ``UnsupportedByServerError`` if there is no common version of ApiVersions.
        """
        async with self._lock:
            self._versions = await self._ask_versions(deadline)
            await self._authenticate(deadline)
            return self._versions

    async def _ask_versions(self, deadline: float) -> NodeApiVersions:
        version = ApiVersionsRequest.schema().valid_versions.highest
        answer = await self._ask_versions_in(version, deadline)
        if answer.error_code == ErrorCode.UNSUPPORTED_VERSION:
            # This response has one entry, the versions of ApiVersions itself. Nodes from before KIP-511 send none.
            own = next((key for key in answer.api_keys if key.api_key == ApiKey.API_VERSIONS), None)
            retry_at = min(version - 1, own.max_version if own else 0)
            if retry_at < (own.min_version if own else 0) or retry_at < 0:
                await self.aclose()
                raise UnsupportedByServerError(self.address, "ApiVersions", "no version in common")
            answer = await self._ask_versions_in(retry_at, deadline)
        if answer.error_code:
            await self.aclose()
            raise AdminError("ApiVersions", answer.error_code, None, self.address)
        return NodeApiVersions.of(answer)

    async def _ask_versions_in(self, version: int, deadline: float) -> ApiVersionsResponse:
        request = ApiVersionsRequest(
            client_software_name=SOFTWARE_NAME if version >= 3 else "",
            client_software_version=_software_version() if version >= 3 else "",
        )
        return cast("ApiVersionsResponse", await self._exchange(request, version, deadline))

    def version_of(self, request: type[Message]) -> int:
        """The highest version of the request that both sides have.

        Raises ``UnsupportedByServerError`` if there is none.
        """
        return self.list_common_versions(request)[-1]

    def list_common_versions(self, request: type[Message]) -> range:
        """The versions of the request that both sides have. Raises ``UnsupportedByServerError`` if there is none."""
        schema = request.schema()
        name = schema.name.removesuffix("Request")
        assert schema.api_key is not None
        theirs = self.versions.apis.get(schema.api_key)
        if theirs is None:
            raise UnsupportedByServerError(self.address, name, f"it does not list API key {schema.api_key}")
        ours = schema.valid_versions
        common = range(max(ours.lowest, theirs.min), min(ours.highest, theirs.max) + 1)
        if not common:
            raise UnsupportedByServerError(
                self.address, name, f"it supports versions {theirs.min} to {theirs.max}, this client {ours}"
            )
        return common

    async def request(self, message: Message, answer: type[R], deadline: float = float("inf")) -> R:
        """Send the request in the highest common version, unless another is pinned, and return its response.

        Raises ``UnsupportedByServerError`` before anything is sent, ``UnsupportedVersionError`` for a field that the
        version lacks, ``ConnectionLostError``, ``ProtocolError``, or ``AuthenticationError`` on reauthentication.
        """
        version = find_pinned_version(type(message))
        if version is None:
            version = self.version_of(type(message))
        async with self._lock:
            await self._authenticate(deadline)
            got = await self._exchange(message, version, deadline, answer)
        self.has_answered = True
        if not isinstance(got, answer):
            raise ArgumentTypeError(f"answer: the request was sent, but got a {got.NAME}, which is no instance of it")
        return got

    def require_version(self, request: type[Message], version: int) -> None:
        """Raise ``UnsupportedByServerError`` unless both sides have this version of the request."""
        common = self.list_common_versions(request)
        if version not in common:
            reason = f"version {version} was requested, but the common versions are {common[0]} to {common[-1]}"
            raise UnsupportedByServerError(self.address, request.NAME.removesuffix("Request"), reason)

    async def aclose(self) -> None:
        """Close the connection without waiting for the peer. It may be closed already."""
        self.closed = True
        await trio.aclose_forcefully(self._stream)

    async def close_if_stale(self) -> None:
        """Close an idle connection that the peer has closed, so that no request is lost on it."""
        transport = getattr(self._stream, "transport_stream", self._stream)
        idle = not self.closed and not self._lock.locked()
        # Kafka sends nothing unasked, so a readable idle socket has reached its end.
        if idle and isinstance(transport, trio.SocketStream) and transport.socket.is_readable():
            await self.aclose()

    # -- authentication

    async def _authenticate(self, deadline: float) -> None:
        """Authenticate, unless the session is still valid."""
        if self._config.login is None or trio.current_time() < self._login_until:
            return
        from kafkaproto.client.sasl_handshake import authenticate

        try:
            lifetime = await authenticate(self._config.login, self.address, partial(self._ask, deadline=deadline))
        except BaseException:
            await self.aclose()
            raise
        self._login_until = trio.current_time() + lifetime * _REAUTHENTICATE_AT

    async def _ask(self, message: Message, answer: type[R], deadline: float) -> R:
        got = await self._exchange(message, self.version_of(type(message)), deadline)
        assert isinstance(got, answer)
        return got

    # -- frames

    async def _exchange(
        self, message: Message, version: int, deadline: float, answer: type[Message] = Message
    ) -> Message:
        """Send a message and return its response. The caller must hold the lock."""
        api_key = message.schema().api_key
        assert api_key is not None
        name = message.schema().name.removesuffix("Request")
        if self.closed:
            raise ConnectionClosedError(self.address)
        correlation_id = self._next_id
        self._next_id = (correlation_id + 1) % _CORRELATION_IDS
        # Encoded before anything is sent, so that a message which can't be encoded leaves the connection usable.
        frame = self._set.encode_request(
            message, version, correlation_id=correlation_id, client_id=self._config.client_id
        )
        note_sending(message)
        try:
            with trio.fail_at(min(deadline, trio.current_time() + self._config.request_timeout_ms / 1000)):
                got = await self._send_and_receive(frame, name)
            return self._decode(got, api_key, version, correlation_id, name, answer)
        except BaseException as error:
            await self.aclose()
            if isinstance(error, trio.TooSlowError):
                raise ConnectionLostError(self.address, name, "timed out") from None
            if isinstance(error, ProtocolError):
                error.api = name
            raise

    async def _send_and_receive(self, frame: bytes, name: str) -> bytes:
        try:
            await self._stream.send_all(frame)
            head = await self._receive(_LENGTH_BYTES, b"", name)
            size = int.from_bytes(head, "big", signed=True)
            if not _CORRELATION_BYTES <= size <= self._config.max_frame_bytes:
                if head.startswith(_TLS):
                    raise AuthenticationError(self.address, "speaks TLS; security.protocol must be SSL or SASL_SSL")
                raise ProtocolError(self.address, self._unlikely_length(bytes(head), size))
            return bytes(await self._receive(_LENGTH_BYTES + size, head, name))
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise_refusal(error, self.address)
            raise ConnectionLostError(self.address, name, _reason(error)) from error

    async def _receive(self, size: int, start: bytes | bytearray, name: str) -> bytearray:
        """Extend ``start`` to exactly ``size`` bytes."""
        got = bytearray(start)
        while len(got) < size:
            piece = await self._stream.receive_some(min(size - len(got), _RECEIVE_BYTES))
            if not piece:
                where = f"after {len(got)} bytes of a response" if got else "before a response"
                raise ConnectionLostError(self.address, name, f"it closed the connection {where}")
            got += piece
        return got

    def _unlikely_length(self, head: bytes, size: int) -> str:
        for prefix, protocol in _OTHER_PROTOCOLS:
            if head.startswith(prefix):
                return f"it speaks {protocol}"
        return f"a response of {size} bytes (expected {_CORRELATION_BYTES} to {self._config.max_frame_bytes})"

    def _decode(
        self, frame: bytes, api_key: int, version: int, correlation_id: int, name: str, answer: type[Message]
    ) -> Message:
        came = int.from_bytes(frame[_LENGTH_BYTES : _LENGTH_BYTES + _CORRELATION_BYTES], "big", signed=True)
        if came != correlation_id:
            raise ProtocolError(
                self.address, f"the response to {name} has the correlation id {came} instead of {correlation_id}"
            )
        if api_key == ApiKey.API_VERSIONS and version > 0 and _first_error(frame) == ErrorCode.UNSUPPORTED_VERSION:
            # This error always comes in version 0, which every client can read (KIP-511).
            version = 0
        try:
            return self._decode_body(frame, api_key, version, answer)
        except DecodeError as error:
            raise ProtocolError(self.address, f"{name} version {version}: {error}") from error

    def _decode_body(self, frame: bytes, api_key: int, version: int, answer: type[Message]) -> Message:
        """Bytes left over are ignored, as Kafka's clients do."""
        if not is_message_class(answer):
            return self._set.decode_response(frame, api_key, version).body
        # The key comes first, since a caller's wrapper of the set may accept nothing else.
        with suppress(KafkaProtoError):
            body = self._set.decode_response(frame, api_key, version).body
            if isinstance(body, answer):
                return body
        # The class may be an overlay's, which the set does not have under this key.
        return self._set.decode_response(frame, answer, version).body


def is_message_class(answer: object) -> bool:
    """Whether this is the class of one message, and not a base class or a union."""
    return isinstance(answer, type) and issubclass(answer, Message) and answer is not Message


def require_valid_version(request: type[Message], version: int) -> None:
    """Raise ``UnsupportedVersionError`` unless the message has this version."""
    valid = request.schema().valid_versions
    if version not in valid:
        raise UnsupportedVersionError(request.NAME, version, valid=str(valid))


def check(api: str, code: int, message: str | None, connection: Connection) -> None:
    """Raise ``AdminError`` if the response of that API has an error code."""
    if code:
        raise AdminError(api, code, message, connection.address)


def _first_error(frame: bytes) -> int:
    start = _LENGTH_BYTES + _CORRELATION_BYTES
    return int.from_bytes(frame[start : start + 2], "big", signed=True)


def _reason(error: BaseException) -> str:
    """What the operating system says about a broken stream, if trio passes it on."""
    cause = error.__cause__
    if isinstance(cause, OSError) and cause.strerror:
        return cause.strerror
    return "the connection broke"


def _software_version() -> str:
    from kafkaproto.client.version import software_version

    return software_version()
