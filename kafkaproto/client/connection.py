"""A connection to one node: version negotiation (KIP-511), authentication, and one request at a time.

Shortly before a SASL session expires, the next request is preceded by reauthentication (KIP-368). If it is too early
for another, the connection closes instead. A response's length is checked first, and memory is allocated only for bytes
that have arrived.

After a response with a throttle time, nothing is sent for that long (KIP-219). The node has muted the connection, and
would execute a waiting request later, even after its call has failed.

An error, timeout or cancellation during an exchange closes the connection, since the next bytes might belong to an
earlier response. The caller reconnects and retries.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import TypeVar, cast

import trio

from kafkaproto.client.arguments import check_arguments
from kafkaproto.client.config import ClientConfig
from kafkaproto.client.errors import (
    TIMED_OUT,
    AdminError,
    AuthenticationError,
    ConfigError,
    ConnectionClosedError,
    ConnectionLostError,
    ProtocolError,
    ThrottledError,
    UnsupportedByServerError,
)
from kafkaproto.client.tls import raise_refusal
from kafkaproto.client.version_choice import sort_by_preference
from kafkaproto.client.views import NodeApiVersions
from kafkaproto.client.write_journal import record_request
from kafkaproto.errors import DecodeError, EncodeError, UnsupportedVersionError
from kafkaproto.messages import ApiVersionsRequest, ApiVersionsResponse
from kafkaproto.messages.base import Message
from kafkaproto.messages.classes import class_of
from kafkaproto.protocol import reauthentication
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.schema.model import MessageKind
from kafkaproto.sets import SchemaSet

R = TypeVar("R", bound=Message)
T = TypeVar("T")

SOFTWARE_NAME = "kafkaproto"

_LENGTH_BYTES = 4
_CORRELATION_BYTES = 4
_ERROR_CODE_BYTES = 2
_RECEIVE_BYTES = 65_536
_CORRELATION_ID_LIMIT = 2**31


_SOFTWARE_FIELDS_FIRST_VERSION = 3
"""Earlier versions of ApiVersions don't carry the name and version of the client software."""

# The first bytes that other protocols send, at the position where Kafka has the response length.
_OTHER_PROTOCOLS = ((b"HTTP", "HTTP"), (b"SSH-", "SSH"))
_TLS_PREFIXES = (b"\x15\x03", b"\x16\x03")
"""The record type, alert or handshake, followed by the major version of TLS."""

_REAUTHENTICATION_FRACTION = 0.85
"""The fraction of the session lifetime after which Kafka's clients reauthenticate at the earliest."""


class Connection:
    """A connection to one Kafka node, which owns ``stream``.

    Call ``handshake`` first, then ``request``. Concurrent requests are serialized. A ``deadline`` is a time on trio's
    clock by which the whole response must have arrived; ``request.timeout.ms`` applies too.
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
        self._schema_set = schema_set or SchemaSet.bundled()
        self._versions: NodeApiVersions | None = None
        self._next_correlation_id = 0
        self._lock = trio.Lock()
        # On trio's clock. Authentication is never due without credentials, and due immediately with them.
        self._reauthenticate_at = float("inf") if self._config.login is None else float("-inf")
        self._may_reauthenticate_at = float("-inf")
        self._throttled_until = float("-inf")
        self._throttle_time_ms = 0
        self._is_retired = False
        self.has_answered = False
        """Whether the node has responded to a request after the handshake."""

    @property
    def versions(self) -> NodeApiVersions:
        """The APIs and features that the node supports. Available only after ``handshake``."""
        assert self._versions is not None, "handshake first"
        return self._versions

    @property
    def is_throttled(self) -> bool:
        """Whether the connection is open, and its next request must wait for a throttle time."""
        return not self.closed and trio.current_time() < self._throttled_until

    async def handshake(self, deadline: float = float("inf")) -> NodeApiVersions:
        """Negotiate API versions, and authenticate if needed.

        Raises ``AdminError``, ``AuthenticationError``, ``ConnectionLostError``, ``ProtocolError``,
        ``ThrottledError``, or ``UnsupportedByServerError`` if there is no common version of ApiVersions.
        """
        async with self._take_turn(deadline):
            self._versions = await self._negotiate_versions(deadline)
            await self._authenticate(deadline)
            return self._versions

    async def _negotiate_versions(self, deadline: float) -> NodeApiVersions:
        """Send ApiVersions in the highest stable version, and again in a lower version if the node rejects that."""
        version = ApiVersionsRequest.schema().stable_versions.highest
        response = await self._send_api_versions(version, deadline)
        if response.error_code == ErrorCode.UNSUPPORTED_VERSION:
            fallback_version = _choose_fallback_version(response, version)
            if fallback_version is None:
                await self.aclose()
                raise UnsupportedByServerError(self.address, "ApiVersions", "no version in common")
            response = await self._send_api_versions(fallback_version, deadline)

        if response.error_code:
            await self.aclose()
            raise AdminError("ApiVersions", response.error_code, server_message=None, address=self.address)
        return NodeApiVersions.of(response)

    async def _send_api_versions(self, version: int, deadline: float) -> ApiVersionsResponse:
        request = ApiVersionsRequest(client_software_name="", client_software_version="")
        if version >= _SOFTWARE_FIELDS_FIRST_VERSION:
            request.client_software_name = SOFTWARE_NAME
            request.client_software_version = _read_software_version()
        return cast("ApiVersionsResponse", await self._exchange(request, version, deadline))

    def version_of(self, request: type[Message]) -> int:
        """Return the highest version of the request that both sides support.

        An unstable version is returned only if it is the only common one. Raises ``UnsupportedByServerError`` if there
        is no common version.
        """
        return sort_by_preference(request, self.list_common_versions(request))[0]

    def list_common_versions(self, request: type[Message]) -> range:
        """Return the versions of the request that both sides support.

        Raises ``UnsupportedByServerError`` if there are none.
        """
        schema = request.schema()
        api = schema.name.removesuffix("Request")
        assert schema.api_key is not None
        server_range = self.versions.apis.get(schema.api_key)
        if server_range is None:
            raise UnsupportedByServerError(self.address, api, f"it does not list API key {schema.api_key}")

        client_range = schema.valid_versions
        lowest = max(client_range.lowest, server_range.min)
        highest = min(client_range.highest, server_range.max)
        if lowest > highest:
            reason = f"it supports versions {server_range.min} to {server_range.max}, this client {client_range}"
            raise UnsupportedByServerError(self.address, api, reason)
        return range(lowest, highest + 1)

    @check_arguments
    async def request(
        self, message: Message, answer: type[R], deadline: float = float("inf"), *, version: int | None = None
    ) -> R:
        """Send a request, and return its response as an instance of the class ``answer``.

        Without ``version``, the request is sent in the version that ``version_of`` returns.

        Before anything is sent, it raises ``UnsupportedByServerError``, ``UnsupportedVersionError`` for a field that
        the version lacks, ``ConfigError`` for a value that can't be encoded, or ``ThrottledError``. It also raises
        ``ConnectionLostError``, ``ProtocolError``, or ``AuthenticationError`` on reauthentication.
        """
        require_matching_types(message, answer)
        if version is None:
            version = self.version_of(type(message))
        else:
            self.require_version(type(message), version)

        async with self._take_turn(deadline):
            await self._authenticate(deadline)
            response = await self._exchange(message, version, deadline, answer)
        self.has_answered = True
        return cast("R", response)

    def require_version(self, request: type[Message], version: int) -> None:
        """Raise ``UnsupportedByServerError`` unless both sides support this version of the request."""
        common = self.list_common_versions(request)
        if version not in common:
            reason = f"version {version} was requested, but the common versions are {common[0]} to {common[-1]}"
            raise UnsupportedByServerError(self.address, request.NAME.removesuffix("Request"), reason)

    async def aclose(self) -> None:
        """Close the connection without waiting for the peer. Closing it again has no effect."""
        self.closed = True
        await trio.aclose_forcefully(self._stream)

    async def retire(self) -> None:
        """Close the connection as soon as no request is in flight, so that no response is lost."""
        self._is_retired = True
        if not self._lock.locked():
            await self.aclose()

    async def close_if_stale(self) -> None:
        """Close an idle connection that the peer has closed, so that no request is lost on it."""
        # A TLS stream wraps the socket's stream.
        transport = getattr(self._stream, "transport_stream", self._stream)
        is_idle = not self.closed and not self._lock.locked()
        # Kafka sends nothing without a request, so a readable idle socket has reached its end.
        if is_idle and isinstance(transport, trio.SocketStream) and transport.socket.is_readable():
            await self.aclose()

    @asynccontextmanager
    async def _take_turn(self, deadline: float) -> AsyncIterator[None]:
        """Hold the lock, once the connection is not throttled."""
        while True:
            async with self._lock:
                if not self.is_throttled:
                    try:
                        yield
                    finally:
                        if self._is_retired:
                            await self.aclose()
                    return
            # The lock is free meanwhile, since another task may have an earlier deadline.
            await trio.sleep_until(min(self._throttled_until, deadline))
            if trio.current_time() >= deadline:
                seconds = self._throttle_time_ms / 1000
                reason = f"this client exceeds a quota, and its throttle time of {seconds:g} s is not over"
                raise ThrottledError(self.address, reason)
            await self.close_if_stale()

    async def _authenticate(self, deadline: float) -> None:
        """Authenticate, unless the session is still valid."""
        if self._config.login is None or trio.current_time() < self._reauthenticate_at:
            return
        if trio.current_time() < self._may_reauthenticate_at:
            # The caller's request has not been sent, and a new connection may authenticate at once.
            await self.aclose()
            raise ConnectionClosedError(self.address)
        from kafkaproto.client.sasl_handshake import authenticate

        is_reauthentication = self._reauthenticate_at > float("-inf")
        send = partial(self._send_sasl_request, deadline=deadline)
        try:
            lifetime_s = await authenticate(self._config.login, self.address, send, deadline)
        except BaseException as error:
            await self.aclose()
            if is_reauthentication and isinstance(error, AuthenticationError) and error.has_stale_credential:
                # The caller's request has not been sent, and a new connection gets a new credential.
                raise ConnectionClosedError(self.address) from error
            raise
        self._reauthenticate_at = trio.current_time() + lifetime_s * _REAUTHENTICATION_FRACTION
        if is_reauthentication:
            # The server counts from the arrival of the handshake, which was no later than now.
            self._may_reauthenticate_at = trio.current_time() + reauthentication.MIN_INTERVAL_S

    async def _send_sasl_request(self, message: Message, response_class: type[R], deadline: float) -> R:
        response = await self._exchange(message, self.version_of(type(message)), deadline)
        assert isinstance(response, response_class)
        return response

    async def _exchange(
        self, message: Message, version: int, deadline: float, response_class: type[Message] = Message
    ) -> Message:
        """Send a message and return its response. The caller must hold the lock."""
        api_key = message.schema().api_key
        assert api_key is not None
        api = message.schema().name.removesuffix("Request")
        if self.closed:
            raise ConnectionClosedError(self.address)

        correlation_id = self._next_correlation_id
        self._next_correlation_id = (correlation_id + 1) % _CORRELATION_ID_LIMIT
        # Encoded before anything is sent, so that a message which can't be encoded leaves the connection usable.
        try:
            request_frame = self._schema_set.encode_request(
                message, version, correlation_id=correlation_id, client_id=self._config.client_id
            )
        except EncodeError as error:
            raise ConfigError(error.path, f"{api} can't be sent: {error.reason}") from error
        record_request(message)

        try:
            request_deadline = trio.current_time() + self._config.request_timeout_ms / 1000
            with trio.fail_at(min(deadline, request_deadline)):
                response_frame = await self._send_and_receive(request_frame, api)
            response = self._decode(
                response_frame, api_key, version, correlation_id=correlation_id, api=api, response_class=response_class
            )
        except BaseException as error:
            await self.aclose()
            if isinstance(error, trio.TooSlowError):
                raise ConnectionLostError(self.address, api, TIMED_OUT) from None
            if isinstance(error, ProtocolError):
                error.api = api
            raise

        self._throttle_time_ms = getattr(response, "throttle_time_ms", 0)
        self._throttled_until = trio.current_time() + self._throttle_time_ms / 1000
        return response

    async def _send_and_receive(self, frame: bytes, api: str) -> bytes:
        """Send a request frame, and return the response frame with its length prefix."""
        try:
            await self._stream.send_all(frame)
            length_prefix = await self._receive(_LENGTH_BYTES, start=b"", api=api)
            size = int.from_bytes(length_prefix, "big", signed=True)
            if not _CORRELATION_BYTES <= size <= self._config.max_frame_bytes:
                if length_prefix.startswith(_TLS_PREFIXES):
                    raise AuthenticationError(self.address, "speaks TLS; security.protocol must be SSL or SASL_SSL")
                raise ProtocolError(self.address, self._describe_invalid_length(bytes(length_prefix), size))
            return bytes(await self._receive(_LENGTH_BYTES + size, start=length_prefix, api=api))
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise_refusal(error, self.address)
            raise ConnectionLostError(self.address, api, _describe_broken_stream(error)) from error

    async def _receive(self, size: int, start: bytes | bytearray, api: str) -> bytearray:
        """Return ``start``, extended with received bytes to exactly ``size`` bytes."""
        received = bytearray(start)
        while len(received) < size:
            chunk = await self._stream.receive_some(min(size - len(received), _RECEIVE_BYTES))
            if not chunk:
                position = f"after {len(received)} bytes of a response" if received else "before a response"
                raise ConnectionLostError(self.address, api, f"it closed the connection {position}")
            received += chunk
        return received

    def _describe_invalid_length(self, length_prefix: bytes, size: int) -> str:
        for prefix, protocol in _OTHER_PROTOCOLS:
            if length_prefix.startswith(prefix):
                return f"it speaks {protocol}"
        return f"a response of {size} bytes (expected {_CORRELATION_BYTES} to {self._config.max_frame_bytes})"

    def _decode(
        self, frame: bytes, api_key: int, version: int, correlation_id: int, api: str, response_class: type[Message]
    ) -> Message:
        """Check the correlation id of a response frame, and decode the response. Raises ``ProtocolError``."""
        received_id = int.from_bytes(frame[_LENGTH_BYTES : _LENGTH_BYTES + _CORRELATION_BYTES], "big", signed=True)
        if received_id != correlation_id:
            raise ProtocolError(
                self.address, f"the response to {api} has the correlation id {received_id} instead of {correlation_id}"
            )

        if api_key == ApiKey.API_VERSIONS and version > 0 and _peek_error_code(frame) == ErrorCode.UNSUPPORTED_VERSION:
            # This error always comes in version 0, which every client can read (KIP-511).
            version = 0
        # The class may come from an overlay, which the schema set does not have under this key.
        key_or_class = api_key if response_class is Message else response_class
        try:
            # Trailing bytes are ignored, as in Kafka's clients.
            return self._schema_set.decode_response(frame, key_or_class, version).body
        except DecodeError as error:
            raise ProtocolError(self.address, f"{api} version {version}: {error}") from error


async def restart_if_closed(attempt: Callable[[], Awaitable[T]]) -> T:
    """Run ``attempt``, and restart it whenever its connection is closed before its request is sent.

    Tasks share a connection, so one task's cancelled or failed request closes it for those that wait. That says nothing
    about the node. ``attempt`` must be safe to repeat, have a deadline, and get its connection from the pool each time.
    """
    while True:
        with suppress(ConnectionClosedError):
            return await attempt()


def require_matching_types(message: Message, response_class: type[Message]) -> None:
    """Raise ``TypeError`` unless the message is a request, and ``response_class`` is its response or ``Message``."""
    request_schema = message.schema()
    if request_schema.kind is not MessageKind.REQUEST:
        raise TypeError(f"message: expected a request, got {message.NAME}")
    if response_class is Message:
        return

    response_schema = response_class.schema()
    is_same_api = response_schema.kind is MessageKind.RESPONSE and response_schema.api_key == request_schema.api_key
    # The codec never returns an instance of a subclass.
    if not is_same_api or response_class is not class_of(response_schema):
        raise TypeError(f"answer: expected the class of the response to {message.NAME}, got {response_class.__name__}")


def require_valid_version(request: type[Message], version: int) -> None:
    """Raise ``UnsupportedVersionError`` unless the message has this version."""
    valid = request.schema().valid_versions
    if version not in valid:
        raise UnsupportedVersionError(request.NAME, version, valid=str(valid))


def check(api: str, code: int, message: str | None, connection: Connection) -> None:
    """Raise ``AdminError`` with the server's ``message`` if a response of this API has an error ``code``."""
    if code:
        raise AdminError(api, code, message, connection.address)


def _choose_fallback_version(rejection: ApiVersionsResponse, rejected_version: int) -> int | None:
    """Return the version in which to send ApiVersions again, or ``None`` if there is no common version."""
    # The rejection has one entry, with the versions of ApiVersions itself. Nodes from before KIP-511 send no entry.
    server_min = 0
    server_max = 0
    for entry in rejection.api_keys:
        if entry.api_key == ApiKey.API_VERSIONS:
            server_min = entry.min_version
            server_max = entry.max_version
            break

    version = min(rejected_version - 1, server_max)
    if version < server_min or version < 0:
        return None
    return version


def _peek_error_code(frame: bytes) -> int:
    """Return the error code of an ApiVersions response, which follows the correlation id in every version."""
    start = _LENGTH_BYTES + _CORRELATION_BYTES
    return int.from_bytes(frame[start : start + _ERROR_CODE_BYTES], "big", signed=True)


def _describe_broken_stream(error: BaseException) -> str:
    """Return the operating system's message about a broken stream, or a generic message if trio passes on none."""
    cause = error.__cause__
    if isinstance(cause, OSError) and cause.strerror:
        return cause.strerror
    return "the connection broke"


def _read_software_version() -> str:
    from kafkaproto.client.version import software_version

    return software_version()
