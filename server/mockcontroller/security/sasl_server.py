"""The sans-I/O SASL server of one connection (KIP-43, KIP-152, KIP-368).

A client selects a mechanism with SaslHandshake, then sends its tokens: in SaslAuthenticate after version 1, as raw
frames after version 0. One ApiVersions request may precede that. Anything else closes the connection.

A client with a limited session re-authenticates on the same connection, as the same user.

This is how Kafka 4.4 responds (``docs/dev/kafka-behaviour.md`` § 13).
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

_MAX_LIFETIME_MS = 2**63 - 1
"""The response holds the lifetime in an int64."""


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
    """Authentication failed, so the connection must be closed.

    ``reason`` is the message for the log. ``answer`` is the response to send first, if there is one.
    """

    def __init__(self, reason: str, answer: Message | None = None) -> None:
        super().__init__(reason)
        self.answer = answer


class NotAuthenticatedError(Exception):
    """The client sent a request that requires authentication."""


class SaslServer:
    """Runs one SASL authentication, from the handshake to the last token.

    ``clock`` returns the seconds since 1970. ``before`` is the current session of a client that re-authenticates.

    `session` is set once the client is authenticated. The object must not be used after that.
    """

    def __init__(
        self,
        mechanisms: Mapping[str, Mechanism],
        schema_set: SchemaSet,
        clock: Callable[[], float],
        *,
        before: Session | None = None,
    ) -> None:
        self.session: Session | None = None
        self._mechanisms = mechanisms
        self._schema_set = schema_set
        self._clock = clock
        self._previous_session = before
        self._mechanism_name = ""
        self._exchange: Exchange | None = None
        self._uses_raw_tokens = False
        """Whether the handshake had version 0, after which tokens arrive without SaslAuthenticate."""
        self._changes_mechanism = False
        """Whether a client that re-authenticates has selected another mechanism than before."""
        self._has_sent_api_versions = False

    @property
    def has_begun(self) -> bool:
        """Whether the client has selected a mechanism. All further requests then go to `answer`."""
        return self._exchange is not None

    @property
    def _accepts_authenticate_requests(self) -> bool:
        return not self._uses_raw_tokens and not self._changes_mechanism

    @property
    def expects_raw_token(self) -> bool:
        """Whether the next frame is a raw token, which goes to `answer_token`."""
        return self._exchange is not None and not self._accepts_authenticate_requests

    def check(self, api_key: int) -> None:
        """Raise `NotAuthenticatedError` if a request of this API is not allowed at this point.

        The API key alone decides, so the caller need not read the rest of such a request.
        """
        if self._exchange is not None or api_key == ApiKey.SASL_HANDSHAKE:
            return
        if api_key != ApiKey.API_VERSIONS:
            raise NotAuthenticatedError(f"it sent {format_api(api_key)} before authenticating")
        if self._has_sent_api_versions:
            raise NotAuthenticatedError("it sent ApiVersions twice before authenticating")

    def record_api_versions(self) -> None:
        """Record a successful ApiVersions response."""
        self._has_sent_api_versions = True

    def answer(self, request: Request) -> Message:
        """Return the response to any request but the ApiVersions that `check` allows.

        Raises `AuthenticationFailedError` if the connection must be closed.
        """
        body = request.body
        if self._exchange is None:
            assert isinstance(body, SaslHandshakeRequest)
            return self._handle_handshake(body.mechanism, request.api_version)

        if not self._accepts_authenticate_requests:
            raise AuthenticationFailedError("it tried to re-authenticate with another mechanism")
        if not isinstance(body, SaslAuthenticateRequest):
            reason = f"{format_api(request.api_key)} arrived during authentication"
            rejection = error_response(self._schema_set, request, ErrorCode.ILLEGAL_SASL_STATE, reason)
            raise AuthenticationFailedError(reason, rejection)

        try:
            response_token = self._process_token(self._exchange, body.auth_bytes)
        except InvalidCredentialsError as error:
            code = int(ErrorCode.SASL_AUTHENTICATION_FAILED)
            response = SaslAuthenticateResponse(error_code=code, error_message=error.told)
            raise AuthenticationFailedError(self._describe_failure(error), response) from None

        lifetime_ms = 0
        if self.session is not None and self.session.seconds is not None:
            lifetime_ms = min(int(self.session.seconds * 1000), _MAX_LIFETIME_MS)
        return SaslAuthenticateResponse(auth_bytes=response_token, session_lifetime_ms=lifetime_ms)

    def answer_token(self, token: bytes) -> bytes:
        """Return the response to a raw token. Raises `AuthenticationFailedError`, which then has no response."""
        assert self._exchange is not None
        try:
            return self._process_token(self._exchange, token)
        except InvalidCredentialsError as error:
            raise AuthenticationFailedError(self._describe_failure(error)) from None

    def _handle_handshake(self, name: str, version: int) -> Message:
        response = SaslHandshakeResponse(mechanisms=list(self._mechanisms))
        mechanism = self._mechanisms.get(name)
        if mechanism is None:
            response.error_code = int(ErrorCode.UNSUPPORTED_SASL_MECHANISM)
            reason = f"it requested the SASL mechanism {name!r}; enabled: {', '.join(self._mechanisms)}"
            if self._previous_session is not None:
                # A client that re-authenticates is disconnected without a response.
                raise AuthenticationFailedError(reason)
            raise AuthenticationFailedError(reason, response)

        self._exchange = mechanism.start()
        self._mechanism_name = name
        # A client can't change its mechanism. Its handshake succeeds, and `answer` rejects its next request.
        self._changes_mechanism = self._previous_session is not None and self._previous_session.mechanism != name
        self._uses_raw_tokens = version <= 0
        return response

    def _process_token(self, exchange: Exchange, token: bytes) -> bytes:
        """Pass a token to the exchange, and return its response. Sets `session` if that completes the exchange."""
        response_token = exchange.take(token)
        if exchange.proved is None:
            return response_token

        principal = f"User:{exchange.proved.user}"
        previous_session = self._previous_session
        if previous_session is not None and previous_session.principal != principal:
            message = "re-authentication cannot change the principal"
            raise InvalidCredentialsError(
                f"{message}: it was {previous_session.principal}, and gave the password of {principal}", told=message
            )

        self.session = Session(principal, self._mechanism_name, self._compute_lifetime_s(exchange.proved.expires))
        return response_token

    def _compute_lifetime_s(self, credential_expiry: float | None) -> float | None:
        """Return the shorter of the configured session lifetime and the credential's, or ``None`` without a limit."""
        limits_s = []
        session_ms = self._mechanisms[self._mechanism_name].session_ms
        if session_ms > 0:
            limits_s.append(session_ms / 1000)
        if credential_expiry is not None:
            limits_s.append(max(0.0, credential_expiry - self._clock()))
        return min(limits_s, default=None)

    def _describe_failure(self, error: InvalidCredentialsError) -> str:
        return f"its {self._mechanism_name} authentication failed: {error}"
