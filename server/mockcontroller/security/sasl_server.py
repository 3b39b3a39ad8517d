"""The sans-I/O SASL server of one connection (KIP-43, KIP-152, KIP-368).

A client selects a mechanism with SaslHandshake, then sends its tokens: in SaslAuthenticate after version 1, as raw
frames after version 0. One ApiVersions request may precede that. Anything else closes the connection.

A client with a limited session re-authenticates on the same connection, as the same user.

This is how Kafka 4.4 responds (``docs/kafka-behaviour.md`` § 13).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, NamedTuple

from kafkaproto.messages import (
    SaslAuthenticateRequest,
    SaslAuthenticateResponse,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import format_api
from mockcontroller.security.sasl_mechanisms import Exchange, InvalidCredentialsError

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.protocol.frames import Request
    from kafkaproto.sets import SchemaSet


class Mechanism(NamedTuple):
    """An enabled mechanism, with its maximum session lifetime in ms; 0 is unlimited."""

    start: Callable[[], Exchange]
    session_ms: int = 0


class Session(NamedTuple):
    """The authenticated principal, its mechanism, and the session lifetime in seconds, if limited."""

    principal: str
    mechanism: str
    seconds: float | None = None


class AuthenticationFailedError(Exception):
    """The connection has to be closed, after ``answer`` if there is one. The text is for the log."""

    def __init__(self, reason: str, answer: Message | None = None) -> None:
        super().__init__(reason)
        self.answer = answer


class NotAuthenticatedError(Exception):
    """The client sent a request that requires authentication."""


class SaslServer:
    """`session` is set once the client is authenticated. The object must not be used after that."""

    def __init__(
        self,
        mechanisms: Mapping[str, Mechanism],
        schema_set: SchemaSet,
        clock: Callable[[], float],
        *,
        before: Session | None = None,
    ) -> None:
        """``clock`` gives seconds since 1970. ``before`` is the current session of a client that re-authenticates."""
        self.session: Session | None = None
        self._mechanisms = mechanisms
        self._schema_set = schema_set
        self._clock = clock
        self._before = before
        self._name = ""
        self._exchange: Exchange | None = None
        self._in_requests = True
        """Whether the mechanism's bytes come in requests."""
        self._knows_versions = False

    @property
    def has_begun(self) -> bool:
        """Whether the client has selected a mechanism. All further requests then go to `answer`."""
        return self._exchange is not None

    @property
    def takes_token(self) -> bool:
        """Whether the next frame has nothing but the mechanism's own bytes, and is for `answer_token`."""
        return self._exchange is not None and not self._in_requests

    def check(self, api_key: int) -> None:
        """Raise `NotAuthenticatedError` if any request of that API ends the connection. Then it needn't be read."""
        if self._exchange is not None or api_key == ApiKey.SASL_HANDSHAKE:
            return
        if api_key != ApiKey.API_VERSIONS:
            raise NotAuthenticatedError(f"it sent {format_api(api_key)} before authenticating")
        if self._knows_versions:
            raise NotAuthenticatedError("it sent ApiVersions twice before authenticating")

    def versions_told(self) -> None:
        """Record a successful ApiVersions response."""
        self._knows_versions = True

    def answer(self, request: Request) -> Message:
        """The response to any request but the ApiVersions that `check` allows. Raises `AuthenticationFailedError`."""
        body = request.body
        if self._exchange is None:
            assert isinstance(body, SaslHandshakeRequest)
            return self._begin(body.mechanism, request.api_version)
        if not self._in_requests:
            raise AuthenticationFailedError("it tried to re-authenticate with another mechanism")
        if not isinstance(body, SaslAuthenticateRequest):
            text = f"{format_api(request.api_key)} arrived during authentication"
            rejection = error_response(self._schema_set, request, ErrorCode.ILLEGAL_SASL_STATE, text)
            raise AuthenticationFailedError(text, rejection)
        try:
            data = self._take(self._exchange, body.auth_bytes)
        except InvalidCredentialsError as error:
            code = int(ErrorCode.SASL_AUTHENTICATION_FAILED)
            response = SaslAuthenticateResponse(error_code=code, error_message=error.told)
            raise AuthenticationFailedError(self._failure(error), response) from None
        seconds = None if self.session is None else self.session.seconds
        return SaslAuthenticateResponse(auth_bytes=data, session_lifetime_ms=int((seconds or 0) * 1000))

    def answer_token(self, token: bytes) -> bytes:
        """Like `answer`, for raw tokens. A failure has no response."""
        assert self._exchange is not None
        try:
            return self._take(self._exchange, token)
        except InvalidCredentialsError as error:
            raise AuthenticationFailedError(self._failure(error)) from None

    def _begin(self, name: str, version: int) -> Message:
        response = SaslHandshakeResponse(mechanisms=list(self._mechanisms))
        mechanism = self._mechanisms.get(name)
        if mechanism is None:
            response.error_code = int(ErrorCode.UNSUPPORTED_SASL_MECHANISM)
            reason = f"it requested the SASL mechanism {name!r}; enabled: {', '.join(self._mechanisms)}"
            raise AuthenticationFailedError(reason, None if self._before else response)
        self._name, self._exchange = name, mechanism.start()
        # A client can't change its mechanism. It hears of that only afterwards.
        self._in_requests = version > 0 and (self._before is None or self._before.mechanism == name)
        return response

    def _take(self, exchange: Exchange, data: bytes) -> bytes:
        response = exchange.take(data)
        if exchange.proved is None:
            return response
        principal = f"User:{exchange.proved.user}"
        if self._before is not None and self._before.principal != principal:
            text = "re-authentication cannot change the principal"
            raise InvalidCredentialsError(
                f"{text}: it was {self._before.principal}, and gave the password of {principal}", text
            )
        session_ms, expires = self._mechanisms[self._name].session_ms, exchange.proved.expires
        limits = [session_ms / 1000] if session_ms > 0 else []
        if expires is not None:
            limits.append(max(0.0, expires - self._clock()))
        self.session = Session(principal, self._name, min(limits, default=None))
        return response

    def _failure(self, error: InvalidCredentialsError) -> str:
        return f"its {self._name} authentication failed: {error}"
