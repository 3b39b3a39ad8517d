"""TLS on a client's stream, and what its errors mean."""

from __future__ import annotations

import ssl

import trio

from kafkaproto.client.errors import AuthenticationError
from kafkaproto.protocol.addresses import Address

_NOT_TRUSTED = frozenset({2, 18, 19, 20, 21})
"""OpenSSL's codes for a certificate chain without a trusted root."""

_NO_TLS = frozenset({"WRONG_VERSION_NUMBER", "PACKET_LENGTH_TOO_LONG", "HTTP_REQUEST", "UNEXPECTED_MESSAGE"})

_NAME_MISMATCH = frozenset({62, 64})
"""OpenSSL's codes for a certificate that lacks the host name or IP address."""

_OTHER_KEY_ALERTS = frozenset({"ACCESS_DENIED", "DECRYPT_ERROR", "HANDSHAKE_FAILURE"})
"""Alerts that have several causes, one of which is the client's key."""


class KeyRejectedError(AuthenticationError):
    """The server sent a TLS alert that another client key may avoid."""


async def with_tls(stream: trio.abc.Stream, address: Address, context: ssl.SSLContext) -> trio.abc.Stream:
    """The stream after the handshake. ``stream`` is closed if that fails.

    Raises ``AuthenticationError`` if one side rejects the other, and ``trio.BrokenResourceError`` if the connection
    ends.
    """
    try:
        # Kafka's messages are length-prefixed, so a missing close_notify does no harm.
        secured = trio.SSLStream(stream, context, server_hostname=address.host, https_compatible=True)
        await secured.do_handshake()
    except BaseException as error:
        await trio.aclose_forcefully(stream)
        raise_refusal(error, address)
        raise
    return secured


def raise_refusal(error: BaseException, address: Address) -> None:
    """Raise an ``AuthenticationError`` if TLS broke the stream because one side rejects the other.

    With TLS 1.3 a server may reject the client's certificate only after the handshake.
    """
    cause = error.__cause__
    if not isinstance(cause, ssl.SSLError) or isinstance(cause, ssl.SSLEOFError):
        return
    if isinstance(cause, ssl.SSLCertVerificationError):
        text = f"has an invalid certificate: {cause.verify_message.rstrip('.')}"
        if cause.verify_code in _NOT_TRUSTED:
            text += "; the trust store (ssl.truststore.location) doesn't have its authority"
        elif cause.verify_code in _NAME_MISMATCH:
            text += (
                "; bootstrap with the name in the certificate, and if that name is not reachable from here, "
                "pass --connect-to ADVERTISED=LOCAL"
            )
        raise AuthenticationError(address, text) from error
    reason = (cause.reason or "").upper()
    if reason in _NO_TLS:
        raise AuthenticationError(address, NO_TLS) from error
    _, _, alert = reason.partition("ALERT_")
    if not alert:
        raise AuthenticationError(address, f"and this client have no TLS in common: {_words(reason)}") from error
    text = f"rejected the TLS handshake: {_words(alert)}"
    if "CERTIFICATE" in alert or alert == "UNKNOWN_CA":
        text += "; it requires a trusted client certificate (ssl.keystore.location)"
        raise KeyRejectedError(address, text) from error
    if alert in _OTHER_KEY_ALERTS:
        raise KeyRejectedError(address, text) from error
    raise AuthenticationError(address, text) from error


NO_TLS = "speaks no TLS; security.protocol must be PLAINTEXT or SASL_PLAINTEXT"


def _words(reason: str) -> str:
    return reason.replace("_", " ").lower() or "unknown reason"
