"""The server's side of SASL's mechanisms: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER.

An exchange maps the client's messages to responses, and sets ``proved`` on success. It does not handle Kafka frames.
"""

from __future__ import annotations

import hmac
import re
from collections.abc import Callable, Mapping
from typing import NamedTuple, Protocol

from kafkaproto.protocol.scram import ScramKeys
from kafkaproto.security.bearer_tokens import TOKEN_PATTERN

_PLAIN_FIELD_COUNT = 3

_BEARER_MESSAGE = re.compile(
    r"n,(?:a=(?P<authorization_id>[^,]+))?,\x01"
    r"(?:[A-Za-z]+=[^\x01]*\x01)*?"
    rf"auth=(?i:bearer) +(?P<token>{TOKEN_PATTERN})\x01"
    r"(?:[A-Za-z]+=[^\x01]*\x01)*\x01",
    re.ASCII,
)
"""The client's first message (RFC 7628): a header, and the token among other pairs of keys and values."""

_INVALID_TOKEN_CHALLENGE = '{"status":"invalid_token"}'
"""The error challenge of RFC 7628. The client is rejected after it acknowledges this."""


class InvalidCredentialsError(Exception):
    """Authentication failed. ``reason`` is the message for the log, and ``told`` is the message for the client.

    The client never learns whether the user exists.
    """

    def __init__(self, reason: str, told: str = "the user name or password is invalid") -> None:
        super().__init__(reason)
        self.told = told


class Authenticated(NamedTuple):
    """The authenticated user. ``expires`` is in seconds since 1970, if the credential expires."""

    user: str
    expires: float | None = None


class Exchange(Protocol):
    """The server's side of one SASL exchange. ``proved`` is set once the client is authenticated."""

    proved: Authenticated | None

    def take(self, data: bytes) -> bytes:
        """Process the client's message, and return the response. Raises `InvalidCredentialsError`."""
        ...


class PlainExchange:
    """The PLAIN mechanism (RFC 4616), in which the client sends its password."""

    def __init__(self, passwords: Mapping[str, str]) -> None:
        self.proved: Authenticated | None = None
        self._passwords = passwords

    def take(self, data: bytes) -> bytes:
        fields = data.decode("utf-8", "replace").split("\0")
        if len(fields) != _PLAIN_FIELD_COUNT:
            raise _build_malformed_error()
        authorization_id, user, password = fields

        expected_password = self._passwords.get(user)
        # The comparison always runs, so that timing does not reveal whether the user exists.
        is_password_valid = hmac.compare_digest(password.encode(), (expected_password or "").encode())
        if expected_password is None:
            raise InvalidCredentialsError(f"there is no user {user!r}")
        if not password:
            raise InvalidCredentialsError(f"{user!r} gave no password")
        if not is_password_valid:
            raise InvalidCredentialsError(f"{user!r} sent an invalid password")

        _check_authorization_id(authorization_id, user)
        self.proved = Authenticated(user)
        return b""


class ScramExchange:
    """The SCRAM mechanisms (RFC 5802), in which client and server each prove that they know the password.

    ``keys_of`` returns a user's stored keys, or ``None`` for an unknown user.
    """

    def __init__(self, mechanism: str, keys_of: Callable[[str], ScramKeys | None]) -> None:
        # Imported at the first authentication, to keep it out of start-up.
        from scramp import ScramMechanism

        self.proved: Authenticated | None = None
        self._find_keys = keys_of
        self._server = ScramMechanism(mechanism).make_server(self._look_up_user)
        self._user = ""

    def take(self, data: bytes) -> bytes:
        from scramp import ScramException

        try:
            text = data.decode()
            # The user is known once the client's first message has been processed.
            if not self._user:
                self._server.set_client_first(text)
                server_first: str = self._server.get_server_first()
                return server_first.encode()
            self._server.set_client_final(text)
            server_final: str = self._server.get_server_final()
        except ScramException as error:
            raise self._translate_error(error) from None
        except UnicodeDecodeError:
            raise _build_malformed_error() from None

        self.proved = Authenticated(self._user)
        return server_final.encode()

    def _look_up_user(self, user: str) -> ScramKeys | None:
        """Record the user that the client's first message names, and return the user's keys."""
        self._user = user
        return self._find_keys(user)

    def _translate_error(self, error: Exception) -> InvalidCredentialsError:
        from scramp.core import ServerError

        code = getattr(error, "server_error", None)
        if code is ServerError.UNKNOWN_USER:
            return InvalidCredentialsError(f"there is no user {self._user!r} with a password for this mechanism")
        if code is ServerError.INVALID_PROOF:
            return InvalidCredentialsError(f"{self._user!r} sent an invalid password")
        return InvalidCredentialsError(f"its SCRAM message is rejected: {error}")


class BearerExchange:
    """The OAUTHBEARER mechanism (RFC 7628), in which the client sends a bearer token.

    ``verify`` returns the token's user, or raises `InvalidCredentialsError`.
    """

    def __init__(self, verify: Callable[[str], Authenticated]) -> None:
        self.proved: Authenticated | None = None
        self._verify = verify
        self._rejection: InvalidCredentialsError | None = None

    def take(self, data: bytes) -> bytes:
        if self._rejection is not None:
            # This message acknowledges the error challenge.
            raise self._rejection

        match = _BEARER_MESSAGE.fullmatch(data.decode("utf-8", "replace"))
        if match is None:
            raise _build_malformed_error()

        try:
            authenticated = self._verify(match["token"])
        except InvalidCredentialsError as error:
            error.told = _INVALID_TOKEN_CHALLENGE
            self._rejection = error
            return _INVALID_TOKEN_CHALLENGE.encode()

        _check_authorization_id(match["authorization_id"] or "", authenticated.user)
        self.proved = authenticated
        return b""


def _check_authorization_id(authorization_id: str, user: str) -> None:
    """Reject a client that wants to act as another user, which SASL allows but Kafka does not."""
    if authorization_id and authorization_id != user:
        problem = "wants to act as another user"
        raise InvalidCredentialsError(f"{user!r} {problem}", told=f"the client {problem}")


def _build_malformed_error() -> InvalidCredentialsError:
    message = "the client's SASL message is malformed"
    return InvalidCredentialsError(message, told=message)
