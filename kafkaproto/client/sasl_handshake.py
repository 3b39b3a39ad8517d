"""The SASL exchange: SaslHandshake, then SaslAuthenticate for each step of the mechanism."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Protocol, TypeVar

from kafkaproto.client.credential_cache import CredentialCache
from kafkaproto.client.errors import AuthenticationError, SaslError, error_name
from kafkaproto.client.kerberos import KerberosCredentials
from kafkaproto.client.sasl_mechanisms import SaslCredentials, TokenCredentials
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
    """A function that sends a request, and returns its response."""

    async def __call__(self, message: Message, response: type[R], /) -> R: ...


async def authenticate(login: SaslCredentials, address: Address, send: Send, deadline: float = float("inf")) -> float:
    """Authenticate with the credentials in ``login``, and return the session lifetime in seconds.

    The lifetime is infinite if the server sets no limit. ``deadline`` limits the wait for a ticket or token.
    Raises ``AuthenticationError``.
    """
    handshake = await send(SaslHandshakeRequest(mechanism=login.mechanism), SaslHandshakeResponse)
    if handshake.error_code == ErrorCode.UNSUPPORTED_SASL_MECHANISM:
        enabled = ", ".join(handshake.mechanisms) or "none"
        raise AuthenticationError(address, f"does not enable {login.mechanism}, only {enabled} (sasl.mechanism)")
    if handshake.error_code == ErrorCode.ILLEGAL_SASL_STATE:
        raise AuthenticationError(address, "does not use SASL; security.protocol must be PLAINTEXT or SSL")
    if handshake.error_code:
        raise AuthenticationError(address, f"rejected the SASL handshake ({error_name(handshake.error_code)})")

    lifetime_ms = 0

    async def exchange(data: bytes) -> bytes:
        nonlocal lifetime_ms
        response = await send(SaslAuthenticateRequest(auth_bytes=data), SaslAuthenticateResponse)
        if response.error_code:
            reason = response.error_message or error_name(response.error_code)
            raise AuthenticationError(address, f"rejected authentication with {login.mechanism}: {reason}")
        lifetime_ms = response.session_lifetime_ms
        return response.auth_bytes

    cache = _get_cache(login)
    has_succeeded = cache is not None and cache.has_succeeded
    if isinstance(login, KerberosCredentials):
        login = replace(login, host=address.host, deadline=deadline)
    elif isinstance(login, TokenCredentials) and has_succeeded:
        # The first request has only its own timeouts, so that its error shows what is wrong with the settings.
        login = replace(login, deadline=deadline)
    try:
        await login.run(exchange)
    except SaslError as error:
        failure = AuthenticationError(address, f"could not complete authentication: {error}")
        # Before the first success, the issuer's address is more likely wrong, and waiting would not help.
        failure.is_outage = error.is_outage and has_succeeded
        raise failure from None
    if cache is not None:
        cache.record_success(address)

    if lifetime_ms <= 0:
        return float("inf")
    return lifetime_ms / 1000


def _get_cache(login: SaslCredentials) -> CredentialCache[Any] | None:
    if isinstance(login, KerberosCredentials):
        return login.tickets
    if isinstance(login, TokenCredentials) and isinstance(login.retrieve, CredentialCache):
        return login.retrieve
    return None
