"""A connection to one node: version negotiation (KIP-511), authentication, and the exchange of messages.

A node handles a connection's requests in order, so a read is sent without waiting for earlier responses. Any other
request waits until the connection is idle, and has it to itself. A lost connection therefore leaves the outcome of at
most one change unknown. `kafkaproto.client.pipeline` explains what a cancellation or a failure does.

Shortly before a SASL session expires, the next request is preceded by reauthentication (KIP-368). If it is too early
for another, the connection closes instead.

After a response with a throttle time, nothing is sent for that long (KIP-219). The node has muted the connection, and
would execute a waiting request later, even after its call has failed. Only a read can reach a muted connection: one
that was sent before that response was read, or after it was skipped for a cancelled call.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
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
    NodeUnreachableError,
    ProtocolError,
    ThrottledError,
    UnsupportedByServerError,
)
from kafkaproto.client.pipeline import CORRELATION_BYTES, LENGTH_BYTES, Pipeline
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

_ERROR_CODE_BYTES = 2
_CORRELATION_ID_LIMIT = 2**31

_SOFTWARE_FIELDS_FIRST_VERSION = 3
"""Earlier versions of ApiVersions don't carry the name and version of the client software."""

_REAUTHENTICATION_FRACTION = 0.85
"""The fraction of the session lifetime after which Kafka's clients reauthenticate at the earliest."""


class Connection:
    """A connection to one Kafka node, which owns ``stream``.

    Call ``handshake`` first, then ``request`` or ``read``. Tasks may share a connection. A ``deadline`` is a time on
    trio's clock by which the whole response must have arrived; ``request.timeout.ms`` applies too.
    """

    def __init__(
        self,
        stream: trio.abc.Stream,
        address: Address,
        config: ClientConfig | None = None,
        schema_set: SchemaSet | None = None,
    ) -> None:
        self.address = address
        self._config = config or ClientConfig()
        self._schema_set = schema_set or SchemaSet.bundled()
        self._versions: NodeApiVersions | None = None
        self._handshake_version = ApiVersionsRequest.schema().stable_versions.highest
        self._preferred_versions: dict[type[Message], int] = {}
        self._pipeline = Pipeline(stream, address, self._config)
        # On trio's clock. Reauthentication is never due before the first authentication.
        self._reauthenticate_at = float("inf")
        self._may_reauthenticate_at = float("-inf")
        self._throttle_time_ms = 0
        self._is_retired = False
        self.has_answered = False
        """Whether the node has responded to a request after the handshake."""

    @property
    def closed(self) -> bool:
        """Whether the connection is closed."""
        return self._pipeline.closed

    @property
    def versions(self) -> NodeApiVersions:
        """The APIs and features that the node supports. Available only after ``handshake``."""
        assert self._versions is not None, "handshake first"
        return self._versions

    @property
    def is_throttled(self) -> bool:
        """Whether the connection is open, and its next request must wait for a throttle time."""
        return not self.closed and trio.current_time() < self._pipeline.throttled_until

    async def handshake(self, deadline: float = float("inf")) -> NodeApiVersions:
        """Negotiate API versions, and authenticate if needed. A later call reads the versions and features again.

        Raises ``AdminError``, ``AuthenticationError``, ``ConnectionLostError``, ``ProtocolError``,
        ``ThrottledError``, or ``UnsupportedByServerError`` if there is no common version of ApiVersions.
        """
        if self._versions is not None:
            request = _build_api_versions(self._handshake_version)
            response = await self._call(request, self._handshake_version, ApiVersionsResponse, deadline, is_read=True)
            return await self._record_versions(response)

        try:
            await self._take_turn(deadline, must_be_idle=True)
            versions = await self._record_versions(await self._negotiate_versions(deadline))
            await self._authenticate(deadline, is_repeat=False)
        finally:
            self._pipeline.end_turn()
        return versions

    async def _negotiate_versions(self, deadline: float) -> ApiVersionsResponse:
        """Send ApiVersions in the highest stable version, and again in a lower version if the node rejects that."""
        version = self._handshake_version
        response = await self._exchange(_build_api_versions(version), version, ApiVersionsResponse, deadline)
        if response.error_code != ErrorCode.UNSUPPORTED_VERSION:
            return response

        fallback = _choose_fallback_version(response, version)
        if fallback is None:
            await self.aclose()
            raise UnsupportedByServerError(self.address, "ApiVersions", "no version in common")
        self._handshake_version = fallback
        return await self._exchange(_build_api_versions(fallback), fallback, ApiVersionsResponse, deadline)

    async def _record_versions(self, response: ApiVersionsResponse) -> NodeApiVersions:
        if response.error_code:
            await self.aclose()
            raise AdminError("ApiVersions", response.error_code, server_message=None, address=self.address)
        self._versions = NodeApiVersions.of(response)
        self._preferred_versions.clear()
        return self._versions

    def version_of(self, request: type[Message]) -> int:
        """Return the highest version of the request that both sides support.

        An unstable version is returned only if it is the only common one. Raises ``UnsupportedByServerError`` if there
        is no common version.
        """
        if request not in self._preferred_versions:
            self._preferred_versions[request] = sort_by_preference(request, self.list_common_versions(request))[0]
        return self._preferred_versions[request]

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
        """Send a request once the connection is idle, and return its response as an instance of the class ``answer``.

        Without ``version``, the request is sent in the version that ``version_of`` returns.

        Before anything is sent, it raises ``UnsupportedByServerError``, ``UnsupportedVersionError`` for a field that
        the version lacks, ``ConfigError`` for a value that can't be encoded, ``ThrottledError``, or
        ``NodeUnreachableError`` if the deadline has passed meanwhile. It also raises ``ConnectionLostError``,
        ``ProtocolError``, or ``AuthenticationError`` on reauthentication.
        """
        require_matching_types(message, answer)
        if version is None:
            version = self.version_of(type(message))
        else:
            self.require_version(type(message), version)

        response = await self._call(message, version, answer, deadline, is_read=False)
        self.has_answered = True
        return response

    async def read(self, message: Message, answer: type[R], deadline: float = float("inf")) -> R:
        """Send a request that changes nothing, without waiting for earlier responses.

        It raises the errors of ``request``. If the connection closes because of another request, it raises
        ``ConnectionClosedError`` even if this request has been sent, since a read is safe to repeat.
        """
        response = await self._call(message, self.version_of(type(message)), answer, deadline, is_read=True)
        self.has_answered = True
        return response

    def require_version(self, request: type[Message], version: int) -> None:
        """Raise ``UnsupportedByServerError`` unless both sides support this version of the request."""
        common = self.list_common_versions(request)
        if version not in common:
            reason = f"version {version} was requested, but the common versions are {common[0]} to {common[-1]}"
            raise UnsupportedByServerError(self.address, request.NAME.removesuffix("Request"), reason)

    async def aclose(self) -> None:
        """Close the connection without waiting for the peer. Closing it again has no effect."""
        await self._pipeline.aclose()

    async def retire(self) -> None:
        """Close the connection as soon as no request is in flight, so that no response is lost."""
        self._is_retired = True
        if self._pipeline.is_idle:
            await self.aclose()

    async def close_if_stale(self) -> None:
        """Close an idle connection that the peer has closed, so that no request is lost on it."""
        await self._pipeline.close_if_stale()

    async def _call(self, message: Message, version: int, answer: type[R], deadline: float, *, is_read: bool) -> R:
        """Send a message in its turn, and return its response."""
        try:
            await self._take_turn(deadline, must_be_idle=not is_read)
            return await self._exchange(message, version, answer, deadline, is_read=is_read)
        finally:
            self._pipeline.end_turn()
            if self._is_retired:
                await self.retire()

    async def _take_turn(self, deadline: float, *, must_be_idle: bool) -> None:
        """Take the turn to send, once the connection is not throttled and its session is valid.

        The caller ends the turn, also after an error.
        """
        pipeline = self._pipeline
        while True:
            await pipeline.take_turn(deadline)
            if must_be_idle or self._is_retired or trio.current_time() >= self._reauthenticate_at:
                await pipeline.wait_for_responses(deadline)
                if self._is_retired:
                    await self.aclose()
                if not self.is_throttled and trio.current_time() >= self._reauthenticate_at:
                    await self._authenticate(deadline, is_repeat=True)
            if not self.is_throttled:
                return
            # The turn is free meanwhile, since another task may have an earlier deadline.
            pipeline.end_turn()
            await trio.sleep_until(min(pipeline.throttled_until, deadline))
            if trio.current_time() >= deadline:
                raise self._build_throttled_error()
            await self.close_if_stale()

    def _build_throttled_error(self) -> ThrottledError:
        seconds = self._throttle_time_ms / 1000
        reason = f"this client exceeds a quota, and its throttle time of {seconds:g} s is not over"
        return ThrottledError(self.address, reason)

    async def _authenticate(self, deadline: float, *, is_repeat: bool) -> None:
        """Authenticate, if the client has credentials. The caller holds the turn of an idle connection."""
        if self._config.login is None:
            return
        if trio.current_time() < self._may_reauthenticate_at:
            # The caller's request has not been sent, and a new connection may authenticate at once.
            await self.aclose()
            raise ConnectionClosedError(self.address)
        from kafkaproto.client.sasl_handshake import authenticate

        async def send(message: Message, answer: type[R]) -> R:
            return await self._exchange(message, self.version_of(type(message)), answer, deadline)

        try:
            lifetime_s = await authenticate(self._config.login, self.address, send, deadline)
        except BaseException as error:
            await self.aclose()
            if is_repeat and isinstance(error, AuthenticationError) and error.has_stale_credential:
                # The caller's request has not been sent, and a new connection gets a new credential.
                raise ConnectionClosedError(self.address) from error
            raise
        self._reauthenticate_at = trio.current_time() + lifetime_s * _REAUTHENTICATION_FRACTION
        if is_repeat:
            # The server counts from the arrival of the handshake, which was no later than now.
            self._may_reauthenticate_at = trio.current_time() + reauthentication.MIN_INTERVAL_S

    async def _exchange(
        self, message: Message, version: int, answer: type[R], deadline: float, *, is_read: bool = False
    ) -> R:
        """Send a message, and return its response. The caller holds the turn."""
        api_key = message.schema().api_key
        assert api_key is not None
        api = message.NAME.removesuffix("Request")
        if self.closed:
            raise ConnectionClosedError(self.address)
        if trio.current_time() >= deadline:
            # A timeout within the exchange would close the connection, and leave the outcome unknown.
            raise NodeUnreachableError(self.address, "the call had no time left to send its request")

        correlation_id = self._pipeline.sent_count % _CORRELATION_ID_LIMIT
        # Encoded before anything is sent, so that a message which can't be encoded leaves the connection usable.
        try:
            request_frame = self._schema_set.encode_request(
                message, version, correlation_id=correlation_id, client_id=self._config.client_id
            )
        except EncodeError as error:
            raise ConfigError(error.path, f"{api} can't be sent: {error.reason}") from error
        record_request(message)

        try:
            frame = await self._pipeline.exchange(request_frame, api, deadline, is_read=is_read)
        except ConnectionLostError as error:
            if is_read and error.reason == TIMED_OUT and trio.current_time() < self._pipeline.throttled_until:
                # The node holds this request because of the response to an earlier one.
                raise self._build_throttled_error() from None
            raise
        try:
            response = self._decode(frame, api_key, version, correlation_id, api, answer)
        except ProtocolError as error:
            error.api = api
            await self.aclose()
            raise

        self._throttle_time_ms = getattr(response, "throttle_time_ms", 0)
        self._pipeline.throttled_until = trio.current_time() + self._throttle_time_ms / 1000
        return cast("R", response)

    def _decode(
        self, frame: bytes, api_key: int, version: int, correlation_id: int, api: str, response_class: type[Message]
    ) -> Message:
        """Check the correlation id of a response frame, and decode the response. Raises ``ProtocolError``."""
        received_id = int.from_bytes(frame[LENGTH_BYTES : LENGTH_BYTES + CORRELATION_BYTES], "big", signed=True)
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
    """Run ``attempt``, and restart it whenever it raises ``ConnectionClosedError``.

    Tasks share a connection, so one task's cancelled or failed request may close it for those that wait. That says
    nothing about the node. ``attempt`` must be safe to repeat, have a deadline, and get its connection from the pool
    each time.
    """
    while True:
        try:
            return await attempt()
        except ConnectionClosedError:
            continue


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
    start = LENGTH_BYTES + CORRELATION_BYTES
    return int.from_bytes(frame[start : start + _ERROR_CODE_BYTES], "big", signed=True)


def _build_api_versions(version: int) -> ApiVersionsRequest:
    from kafkaproto.client.version import software_version

    if version < _SOFTWARE_FIELDS_FIRST_VERSION:
        return ApiVersionsRequest(client_software_name="", client_software_version="")
    return ApiVersionsRequest(client_software_name=SOFTWARE_NAME, client_software_version=software_version())
