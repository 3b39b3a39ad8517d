"""Adds TLS to a client's stream, and translates TLS failures into errors that say what to change."""

from __future__ import annotations

import ssl

import trio

from kafkaproto.client.errors import AuthenticationError
from kafkaproto.protocol.addresses import Address
from kafkaproto.security.tls_errors import find_tls_failure

NO_TLS = "speaks no TLS; security.protocol must be PLAINTEXT or SASL_PLAINTEXT"
"""The reason of the ``AuthenticationError`` for a listener without TLS."""

_UNTRUSTED_CHAIN_CODES = frozenset({2, 18, 19, 20, 21})
"""OpenSSL's codes for a certificate chain without a trusted root."""

_PLAINTEXT_PEER_REASONS = frozenset(
    {"WRONG_VERSION_NUMBER", "PACKET_LENGTH_TOO_LONG", "HTTP_REQUEST", "UNEXPECTED_MESSAGE"}
)
"""OpenSSL's reasons for received bytes that are not TLS."""

_NAME_MISMATCH_CODES = frozenset({62, 64})
"""OpenSSL's codes for a certificate that lacks the host name or IP address."""

_OTHER_KEY_ALERTS = frozenset({"ACCESS_DENIED", "DECRYPT_ERROR", "HANDSHAKE_FAILURE"})
"""The alerts that don't mention a certificate, but that a rejected client key may cause."""


class KeyRejectedError(AuthenticationError):
    """The server sent a TLS alert that another client key may avoid."""


async def with_tls(stream: trio.abc.Stream, address: Address, context: ssl.SSLContext) -> trio.abc.Stream:
    """Perform the TLS handshake on ``stream``, and return the encrypted stream.

    If the handshake fails, ``stream`` is closed. Raises ``AuthenticationError`` if one side rejects the other, and
    ``trio.BrokenResourceError`` if the connection ends.
    """
    try:
        # Kafka's messages are length-prefixed, so a missing close_notify does no harm.
        tls_stream = trio.SSLStream(stream, context, server_hostname=address.host, https_compatible=True)
        await tls_stream.do_handshake()
    except BaseException as error:
        await trio.aclose_forcefully(stream)
        raise_refusal(error, address)
        raise
    return tls_stream


def raise_refusal(error: BaseException, address: Address) -> None:
    """Raise ``AuthenticationError`` if a stream broke with ``error`` because one side rejected the other's TLS.

    For any other error, the function returns. With TLS 1.3, a server may reject the client's certificate only after the
    handshake, so errors of later reads and writes must be checked too.
    """
    cause = find_tls_failure(error)
    if cause is None:
        return
    if isinstance(cause, ssl.SSLCertVerificationError):
        raise AuthenticationError(address, _describe_invalid_certificate(cause)) from error

    reason = (cause.reason or "").upper()
    if reason in _PLAINTEXT_PEER_REASONS:
        raise AuthenticationError(address, NO_TLS) from error

    # OpenSSL reports an alert from the server with a reason such as TLSV1_ALERT_UNKNOWN_CA.
    _, _, alert = reason.partition("ALERT_")
    if not alert:
        message = f"and this client have no TLS in common: {_format_reason(reason)}"
        raise AuthenticationError(address, message) from error

    message = f"rejected the TLS handshake: {_format_reason(alert)}"
    if "CERTIFICATE" in alert or alert == "UNKNOWN_CA":
        message += "; it requires a trusted client certificate (ssl.keystore.location)"
        raise KeyRejectedError(address, message) from error
    if alert in _OTHER_KEY_ALERTS:
        raise KeyRejectedError(address, message) from error
    raise AuthenticationError(address, message) from error


def _describe_invalid_certificate(error: ssl.SSLCertVerificationError) -> str:
    """Return why the server's certificate was rejected, with a remedy for the common causes."""
    message = f"has an invalid certificate: {error.verify_message.rstrip('.')}"
    if error.verify_code in _UNTRUSTED_CHAIN_CODES:
        message += "; the trust store (ssl.truststore.location) doesn't have its authority"
    elif error.verify_code in _NAME_MISMATCH_CODES:
        message += (
            "; bootstrap with the name in the certificate, and if that name is not reachable from here, "
            "pass --connect-to ADVERTISED=LOCAL"
        )
    return message


def _format_reason(reason: str) -> str:
    """Convert one of OpenSSL's reasons, such as ``UNKNOWN_CA``, to lowercase words."""
    return reason.replace("_", " ").lower() or "unknown reason"
