"""The requests by which a client logs in: SaslHandshake, and SaslAuthenticate for each step of the mechanism."""

from __future__ import annotations

from typing import Protocol, TypeVar

from kafkaproto.client.errors import AuthenticationError, error_name
from kafkaproto.client.sasl_mechanisms import SaslCredentials, SaslError
from kafkaproto.messages import (
    SaslAuthenticateRequest,
    SaslAuthenticateResponse,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

R = TypeVar("R", bound=Message)


class Send(Protocol):
    """Sends a request, and returns its answer."""

    async def __call__(self, message: Message, answer: type[R], /) -> R: ...


async def authenticate(login: SaslCredentials, address: Address, send: Send) -> float:
    """Log in, and return how many seconds that lasts. Raises ``AuthenticationError``."""
    handshake = await send(SaslHandshakeRequest(mechanism=login.mechanism), SaslHandshakeResponse)
    if handshake.error_code == ErrorCode.UNSUPPORTED_SASL_MECHANISM:
        known = ", ".join(handshake.mechanisms) or "none"
        raise AuthenticationError(address, f"has no logins by {login.mechanism}, only by {known} (sasl.mechanism)")
    if handshake.error_code == ErrorCode.ILLEGAL_SASL_STATE:
        raise AuthenticationError(address, "takes no logins; security.protocol must be PLAINTEXT or SSL")
    if handshake.error_code:
        raise AuthenticationError(address, f"refuses to begin a login ({error_name(handshake.error_code)})")
    lifetime_ms = 0

    async def ask(data: bytes) -> bytes:
        nonlocal lifetime_ms
        answer = await send(SaslAuthenticateRequest(auth_bytes=data), SaslAuthenticateResponse)
        if answer.error_code:
            reason = answer.error_message or error_name(answer.error_code)
            raise AuthenticationError(address, f"refuses the login by {login.mechanism}: {reason}")
        lifetime_ms = answer.session_lifetime_ms
        return answer.auth_bytes

    try:
        await login.run(ask)
    except SaslError as error:
        raise AuthenticationError(address, f"can't be logged in to: {error}") from None
    return lifetime_ms / 1000 if lifetime_ms > 0 else float("inf")
