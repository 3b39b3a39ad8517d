"""The TLS handshake and SASL authentication, which precede a client's requests.

Until they are complete, only ApiVersions reaches the controller.

`LimitedSession` enforces re-authentication on the same connection.
"""

from __future__ import annotations

import math
import time
from collections.abc import Awaitable
from typing import TYPE_CHECKING

import trio

from kafkaproto.common.constants import ANONYMOUS
from kafkaproto.protocol import reauthentication
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import Client, FaultyResponse, Reply, RequestContext
from mockcontroller.listener.connection import NEED_DATA, Closed, Connection
from mockcontroller.listener.tls import HandshakeError, with_tls
from mockcontroller.security.principal_mapping import NoRuleError
from mockcontroller.security.sasl_server import AuthenticationFailedError, NotAuthenticatedError, SaslServer, Session

if TYPE_CHECKING:
    from kafkaproto.protocol.frames import Request
    from mockcontroller.listener.interfaces import AnswerFunction, RequestHandler
    from mockcontroller.security.listener_security import ListenerSecurity

_RECEIVE_BYTES = 65_536
_MAX_SESSION_S = 2**63 / 10**9
"""About 292 years. Kafka holds the end of a session as nanoseconds in an int64."""


class HandshakeRejectedError(Exception):
    """The client failed the TLS handshake or authentication.

    ``closed`` holds the reason. ``last_answer`` is a final response to send before the connection is closed.
    """

    def __init__(self, reason: str, last_answer: bytes = b"", *, by_peer: bool = False) -> None:
        super().__init__(reason)
        self.closed = Closed(reason, by_peer)
        self.last_answer = last_answer


async def negotiate_tls(access: ListenerSecurity, stream: trio.abc.Stream) -> tuple[trio.abc.Stream, str]:
    """Perform the TLS handshake, and return the TLS stream and the principal of the client's certificate.

    On a SASL listener the principal is ANONYMOUS until SASL sets it. Raises `HandshakeRejectedError`.
    """
    assert access.tls is not None
    try:
        tls_stream = await with_tls(stream, access.tls)
        if access.requires_sasl:
            return tls_stream, ANONYMOUS
        certificate = tls_stream.getpeercert(binary_form=True)
        return tls_stream, access.principal_of(certificate)
    except HandshakeError as error:
        raise HandshakeRejectedError(str(error), by_peer=error.by_peer) from None
    except NoRuleError as error:
        raise HandshakeRejectedError(str(error)) from None


async def authenticate(
    access: ListenerSecurity, stream: trio.abc.Stream, connection: Connection, client: Client, handler: RequestHandler
) -> Session:
    """Authenticate the client with SASL. ``connection`` buffers any request that the client sends early.

    Raises `HandshakeRejectedError`, or the stream's exception if the stream breaks.
    """
    # A separate frame size limit applies until the client is authenticated.
    regular_max_frame = connection.max_frame
    connection.max_frame = access.most_bytes

    sasl_server = SaslServer(access.mechanisms(handler.scram_keys), handler.schema_set, time.time)
    while sasl_server.session is None:
        received = await _read_request_or_token(sasl_server, stream, connection)
        try:
            if isinstance(received, bytes):
                response = with_length(sasl_server.answer_token(received))
                _check_lifetime(access, sasl_server.session)
            else:
                context = RequestContext(received, client, connection.unsupported_version)
                reply = await _handle_request(access, context, sasl_server, handler)
                response = connection.send_response(reply.body, reply.version)
        except AuthenticationFailedError as error:
            await trio.sleep(access.delay)
            failure_reply = _build_failure_reply(error, received)
            last_response = b""
            if failure_reply is not None:
                last_response = connection.send_response(failure_reply.body, failure_reply.version)
            raise HandshakeRejectedError(str(error), last_response) from None
        await stream.send_all(response)

    connection.max_frame = regular_max_frame
    return sasl_server.session


async def _read_request_or_token(
    sasl_server: SaslServer, stream: trio.abc.Stream, connection: Connection
) -> Request | bytes:
    """Return the next request, or the next raw token if the SASL exchange expects a token."""
    while True:
        # The API key is checked first, so that a forbidden request is rejected without being decoded.
        if connection.next_key is not None and not sasl_server.expects_raw_token:
            try:
                sasl_server.check(connection.next_key)
            except NotAuthenticatedError as error:
                raise HandshakeRejectedError(str(error)) from None

        received = connection.next_token() if sasl_server.expects_raw_token else connection.next_request()
        if isinstance(received, Closed):
            raise HandshakeRejectedError(received.reason, by_peer=received.by_peer)
        if received is not NEED_DATA:
            return received

        data = await stream.receive_some(_RECEIVE_BYTES)
        connection.receive(bytes(data))


async def _handle_request(
    access: ListenerSecurity, context: RequestContext, sasl_server: SaslServer, handler: RequestHandler
) -> Reply:
    """Pass ApiVersions to the controller until the SASL exchange begins, and every other request to the SASL server."""
    request = context.request
    if sasl_server.has_begun or request.api_key != ApiKey.API_VERSIONS:
        return _handle_sasl_request(access, sasl_server, request)

    reply = handler.answer(context)
    if not isinstance(reply, Reply):
        reply = await reply
    succeeded = reply.outcome == "NONE"  # The outcome is the name of the error code.
    if succeeded:
        sasl_server.record_api_versions()
    return reply


def _handle_sasl_request(access: ListenerSecurity, sasl_server: SaslServer, request: Request) -> Reply:
    body = sasl_server.answer(request)
    _check_lifetime(access, sasl_server.session)
    return Reply(body, request.api_version)


def _check_lifetime(access: ListenerSecurity, session: Session | None) -> None:
    """Close the connection without a response, as Kafka does, if its session would be too long."""
    if session is None or session.seconds is None:
        return
    if access.rejects_long_sessions and session.seconds > _MAX_SESSION_S:
        raise AuthenticationFailedError(
            "its session would last over 292 years; lower the token's exp or connections.max.reauth.ms"
        )


def _build_failure_reply(error: AuthenticationFailedError, request: Request | bytes) -> Reply | None:
    """Return the response that reports the failure, or ``None`` if the connection closes without a response."""
    if error.answer is None or isinstance(request, bytes):
        return None
    return Reply(error.answer, request.api_version)


class LimitedSession:
    """Handles the requests of a client that must re-authenticate (KIP-368)."""

    def __init__(self, access: ListenerSecurity, handler: RequestHandler, session: Session) -> None:
        self._security = access
        self._handler = handler
        self._session = session
        self._expiry_time = _compute_expiry_time(session)
        self._sasl_server: SaslServer | None = None
        """The re-authentication in progress, if any."""
        self._last_reauthentication_time = -math.inf

    def answer(self, otherwise: AnswerFunction, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Handle re-authentication, and pass all other requests to ``otherwise`` until the session expires."""
        request = context.request
        if self._sasl_server is not None:
            return self._continue_reauthentication(self._sasl_server, request)

        now = trio.current_time()
        may_reauthenticate = now >= self._last_reauthentication_time + reauthentication.MIN_INTERVAL_S
        if request.api_key == ApiKey.SASL_HANDSHAKE and may_reauthenticate:
            mechanisms = self._security.mechanisms(self._handler.scram_keys)
            self._last_reauthentication_time = now
            self._sasl_server = SaslServer(mechanisms, self._handler.schema_set, time.time, before=self._session)
            return self._continue_reauthentication(self._sasl_server, request)

        if now < self._expiry_time:
            return otherwise(context)
        reason = f"the session of {self._session.principal} expired without re-authentication"
        return self._reject(AuthenticationFailedError(reason), request, delay_s=0)

    def _continue_reauthentication(self, sasl_server: SaslServer, request: Request) -> Reply | Awaitable[Reply]:
        """Pass a request to the SASL server, and renew the session if that completes the exchange."""
        try:
            reply = _handle_sasl_request(self._security, sasl_server, request)
        except AuthenticationFailedError as error:
            return self._reject(error, request, delay_s=self._security.delay)

        if sasl_server.session is not None:
            self._session = sasl_server.session
            self._sasl_server = None
            self._expiry_time = _compute_expiry_time(self._session)
        return reply

    async def _reject(self, error: AuthenticationFailedError, request: Request, delay_s: float) -> Reply:
        """Return, after the delay, a response that closes the connection."""
        await trio.sleep(delay_s)
        failure_reply = _build_failure_reply(error, request)
        if failure_reply is not None:
            return FaultyResponse(failure_reply.body, failure_reply.version, reason=str(error))

        # The body is only for the request log: ``spoil`` replaces it, so the client receives nothing.
        body = error_response(self._handler.schema_set, request, ErrorCode.SASL_AUTHENTICATION_FAILED)
        return FaultyResponse(body, request.api_version, spoil=lambda _: b"", reason=str(error))


def _compute_expiry_time(session: Session) -> float:
    """Return the time on trio's clock at which a session that begins now expires."""
    if session.seconds is None:
        return math.inf
    return trio.current_time() + session.seconds
