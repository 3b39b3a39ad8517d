"""The server's side of SASL's mechanisms: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER.

An exchange maps the client's messages to responses, and sets ``proved`` on success. It knows no Kafka frames.
"""

from __future__ import annotations

import hmac
import re
from collections.abc import Callable, Mapping
from typing import NamedTuple, Protocol

from kafkaproto.protocol.scram import ScramKeys

_PARTS_OF_PLAIN = 3
_BEARER = re.compile(
    r"n,(?:a=(?P<wanted>[^,]+))?,\x01(?:[A-Za-z]+=[^\x01]*\x01)*?auth=(?i:bearer) +(?P<token>[-\w.]+)\x01"
    r"(?:[A-Za-z]+=[^\x01]*\x01)*\x01",
    re.ASCII,
)
_BAD_TOKEN = '{"status":"invalid_token"}'
"""The error challenge of RFC 7628. The client is rejected after it acknowledges this."""


class InvalidCredentialsError(Exception):
    """Authentication failed. The message is for the log, and ``told`` for the client.

    The client never hears whether the user exists.
    """

    def __init__(self, reason: str, told: str = "the user name or password is invalid") -> None:
        super().__init__(reason)
        self.told = told


class Authenticated(NamedTuple):
    """The authenticated user. ``expires`` is in seconds since 1970, if the credential expires."""

    user: str
    expires: float | None = None


class Exchange(Protocol):
    """One SASL exchange."""

    proved: Authenticated | None

    def take(self, data: bytes) -> bytes:
        """The response to the client's message. Raises `InvalidCredentialsError`."""
        ...


class PlainExchange:
    """The client sends its password."""

    def __init__(self, passwords: Mapping[str, str]) -> None:
        self.proved: Authenticated | None = None
        self._passwords = passwords

    def take(self, data: bytes) -> bytes:
        parts = data.decode("utf-8", "replace").split("\0")
        if len(parts) != _PARTS_OF_PLAIN:
            raise _malformed()
        wanted, user, password = parts
        known = self._passwords.get(user)
        # Always compared, so that timing does not reveal whether the user exists.
        is_right = hmac.compare_digest(password.encode(), (known or "").encode())
        if known is None or not password:
            raise InvalidCredentialsError(
                f"there is no user {user!r}" if known is None else f"{user!r} gave no password"
            )
        if not is_right:
            raise InvalidCredentialsError(f"{user!r} sent an invalid password")
        _check_wanted(wanted, user)
        self.proved = Authenticated(user)
        return b""


class ScramExchange:
    """The client proves that it knows its password, and so does the server."""

    def __init__(self, mechanism: str, keys_of: Callable[[str], ScramKeys | None]) -> None:
        # Imported at the first authentication.
        from scramp import ScramMechanism

        self.proved: Authenticated | None = None
        self._keys_of = keys_of
        self._server = ScramMechanism(mechanism).make_server(self._find)
        self._user = ""

    def take(self, data: bytes) -> bytes:
        from scramp import ScramException

        try:
            text = data.decode()
            if not self._user:
                self._server.set_client_first(text)
                first: str = self._server.get_server_first()
                return first.encode()
            self._server.set_client_final(text)
            final: str = self._server.get_server_final()
        except ScramException as error:
            raise self._rejection(error) from None
        except UnicodeDecodeError:
            raise _malformed() from None
        self.proved = Authenticated(self._user)
        return final.encode()

    def _find(self, user: str) -> ScramKeys | None:
        self._user = user
        return self._keys_of(user)

    def _rejection(self, error: Exception) -> InvalidCredentialsError:
        from scramp.core import ServerError

        code = getattr(error, "server_error", None)
        if code is ServerError.UNKNOWN_USER:
            return InvalidCredentialsError(f"there is no user {self._user!r} with a password for this mechanism")
        if code is ServerError.INVALID_PROOF:
            return InvalidCredentialsError(f"{self._user!r} sent an invalid password")
        return InvalidCredentialsError(f"its SCRAM message is rejected: {error}")


class BearerExchange:
    """The client sends a bearer token (RFC 7628)."""

    def __init__(self, verify: Callable[[str], Authenticated]) -> None:
        """``verify`` returns the token's user, or raises `InvalidCredentialsError`."""
        self.proved: Authenticated | None = None
        self._verify = verify
        self._rejection: InvalidCredentialsError | None = None

    def take(self, data: bytes) -> bytes:
        if self._rejection is not None:
            raise self._rejection
        found = _BEARER.fullmatch(data.decode("utf-8", "replace"))
        if found is None:
            raise _malformed()
        try:
            proved = self._verify(found["token"])
        except InvalidCredentialsError as refusal:
            refusal.told = _BAD_TOKEN
            self._rejection = refusal
            return _BAD_TOKEN.encode()
        _check_wanted(found["wanted"] or "", proved.user)
        self.proved = proved
        return b""


def _check_wanted(wanted: str, user: str) -> None:
    """SASL lets a user act as another one. Kafka doesn't."""
    if wanted and wanted != user:
        text = "wants to act as another user"
        raise InvalidCredentialsError(f"{user!r} {text}", f"the client {text}")


def _malformed() -> InvalidCredentialsError:
    text = "the client's SASL message is malformed"
    return InvalidCredentialsError(text, text)
