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

from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import with_length
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import ANONYMOUS, Client, FaultyResponse, Reply, RequestContext
from mockcontroller.listener.connection import NEED_DATA, Closed, Connection
from mockcontroller.listener.tls import HandshakeError, with_tls
from mockcontroller.security.principal_mapping import NoRuleError
from mockcontroller.security.sasl_server import AuthenticationFailedError, NotAuthenticatedError, SaslServer, Session

if TYPE_CHECKING:
    from kafkaproto.protocol.frames import Request
    from mockcontroller.listener.interfaces import AnswerFunction, RequestHandler
    from mockcontroller.security.listener_security import ListenerSecurity

_RECEIVE_BYTES = 65_536
_LOGINS_APART_S = 1.0
"""The minimum time between two re-authentications."""


class HandshakeRejectedError(Exception):
    """The client is rejected. ``last_answer`` must be sent before the connection is closed."""

    def __init__(self, reason: str, last_answer: bytes = b"", *, by_peer: bool = False) -> None:
        super().__init__(reason)
        self.closed = Closed(reason, by_peer)
        self.last_answer = last_answer


async def negotiate_tls(access: ListenerSecurity, stream: trio.abc.Stream) -> tuple[trio.abc.Stream, str]:
    """The stream with TLS, and the principal that the client's certificate names. Raises `HandshakeRejectedError`.

    On a SASL listener the principal comes from SASL, not from the certificate.
    """
    assert access.tls is not None
    try:
        secured = await with_tls(stream, access.tls)
        return secured, ANONYMOUS if access.wants_login else access.principal_of(secured.getpeercert(binary_form=True))
    except HandshakeError as error:
        raise HandshakeRejectedError(str(error), by_peer=error.by_peer) from None
    except NoRuleError as error:
        raise HandshakeRejectedError(str(error)) from None


async def authenticate(
    access: ListenerSecurity, stream: trio.abc.Stream, connection: Connection, client: Client, handler: RequestHandler
) -> Session:
    """Authenticate the client. ``connection`` buffers any request that it sends early.

    Raises `HandshakeRejectedError`, and what the stream raises if it breaks.
    """
    most_bytes, connection.max_frame = connection.max_frame, access.most_bytes
    login = SaslServer(access.mechanisms(handler.scram_keys), handler.schema_set, time.time)
    while login.session is None:
        found = await _next(login, stream, connection)
        try:
            if isinstance(found, bytes):
                response = with_length(login.answer_token(found))
            else:
                context = RequestContext(found, client, connection.unsupported_version)
                reply = await _reply_to(context, login, handler)
                response = connection.send_response(reply.body, reply.version)
        except AuthenticationFailedError as error:
            await trio.sleep(access.delay)
            last = _reply_of(error, found)
            raise HandshakeRejectedError(
                str(error), b"" if last is None else connection.send_response(last.body, last.version)
            ) from None
        await stream.send_all(response)
    connection.max_frame = most_bytes
    return login.session


async def _next(login: SaslServer, stream: trio.abc.Stream, connection: Connection) -> Request | bytes:
    """The next request, or raw SASL token."""
    while True:
        if connection.next_key is not None and not login.takes_token:
            try:
                login.check(connection.next_key)
            except NotAuthenticatedError as error:
                raise HandshakeRejectedError(str(error)) from None
        found = connection.next_token() if login.takes_token else connection.next_request()
        if isinstance(found, Closed):
            raise HandshakeRejectedError(found.reason, by_peer=found.by_peer)
        if found is not NEED_DATA:
            return found
        connection.receive(bytes(await stream.receive_some(_RECEIVE_BYTES)))


async def _reply_to(context: RequestContext, login: SaslServer, handler: RequestHandler) -> Reply:
    request = context.request
    if login.has_begun or request.api_key != ApiKey.API_VERSIONS:
        return Reply(login.answer(request), request.api_version)
    found = handler.answer(context)
    reply = found if isinstance(found, Reply) else await found
    if reply.outcome == "NONE":
        login.versions_told()
    return reply


def _reply_of(error: AuthenticationFailedError, request: Request | bytes) -> Reply | None:
    if error.answer is None or isinstance(request, bytes):
        return None
    return Reply(error.answer, request.api_version)


class LimitedSession:
    """Handles the requests of a client that must re-authenticate (KIP-368)."""

    def __init__(self, access: ListenerSecurity, handler: RequestHandler, session: Session) -> None:
        self._access = access
        self._handler = handler
        self._session = session
        self._expires = _end_of(session)
        self._login: SaslServer | None = None
        self._latest_login = -math.inf

    def answer(self, otherwise: AnswerFunction, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Handle a SASL request, and pass any other to ``otherwise`` until the session expires."""
        request, now = context.request, trio.current_time()
        if self._login is None:
            if request.api_key == ApiKey.SASL_HANDSHAKE and now >= self._latest_login + _LOGINS_APART_S:
                mechanisms, self._latest_login = self._access.mechanisms(self._handler.scram_keys), now
                self._login = SaslServer(mechanisms, self._handler.schema_set, time.time, before=self._session)
            elif now < self._expires:
                return otherwise(context)
            else:
                reason = f"the session of {self._session.principal} expired without re-authentication"
                return self._reject(AuthenticationFailedError(reason), request, 0)
        try:
            reply = Reply(self._login.answer(request), request.api_version)
        except AuthenticationFailedError as error:
            return self._reject(error, request, self._access.delay)
        if self._login.session is not None:
            self._session, self._login = self._login.session, None
            self._expires = _end_of(self._session)
        return reply

    async def _reject(self, error: AuthenticationFailedError, request: Request, delay: float) -> Reply:
        await trio.sleep(delay)
        last = _reply_of(error, request)
        if last is not None:
            return FaultyResponse(last.body, last.version, reason=str(error))
        # This is only for the log.
        body = error_response(self._handler.schema_set, request, ErrorCode.SASL_AUTHENTICATION_FAILED)
        return FaultyResponse(body, request.api_version, spoil=lambda _: b"", reason=str(error))


def _end_of(session: Session) -> float:
    """In trio's time."""
    return math.inf if session.seconds is None else trio.current_time() + session.seconds
