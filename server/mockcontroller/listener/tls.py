"""The server's side of TLS on a stream."""

from __future__ import annotations

import contextlib
import ssl
from collections.abc import Mapping
from typing import Any, cast

import trio

from kafkaproto.security.tls_errors import find_tls_failure

_PLAINTEXT_ALERT = bytes.fromhex("15 03 03 00 02 02 50")
"""The alert that a real node sends to a plaintext client: fatal, internal error. OpenSSL would send nothing."""

_PLAINTEXT_REASONS = frozenset({"WRONG_VERSION_NUMBER", "HTTP_REQUEST", "HTTPS_PROXY_REQUEST"})
"""OpenSSL's reason names for a client that does not use TLS."""

_MESSAGES_BY_REASON: Mapping[str, str] = {
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "it has no certificate, and this listener requires one (ssl.client.auth)",
    "TLSV1_ALERT_UNKNOWN_CA": "it doesn't trust the authority of this listener's certificate",
    "SSLV3_ALERT_CERTIFICATE_EXPIRED": "this listener's certificate has expired",
    "SSLV3_ALERT_CERTIFICATE_UNKNOWN": "it doesn't accept this listener's certificate",
    "SSLV3_ALERT_BAD_CERTIFICATE": "it doesn't accept this listener's certificate",
}
"""Clearer messages, by OpenSSL's reason name. They follow the client's name in the log, so "it" is the client."""

_REMEDIES_BY_VERIFY_CODE: Mapping[int, str] = {
    # CERT_HAS_EXPIRED
    10: "renew it, or its CA in the trust store if that has expired",
    # DEPTH_ZERO_SELF_SIGNED_CERT. Ahead of its CA, the certificate would be taken for the issuer of the CA's others.
    18: (
        "unlike Kafka, OpenSSL also says so of a version 1 certificate with the subject of its CA; "
        "add the client's certificate to the trust store, after the CA's"
    ),
    # EE_KEY_TOO_SMALL
    66: "Kafka may accept it, but OpenSSL needs an RSA key of at least 2048 bits",
    # CA_KEY_TOO_SMALL
    67: "Kafka may accept it, but OpenSSL needs a CA with an RSA key of at least 2048 bits",
    # CA_MD_TOO_WEAK
    68: "Kafka may accept it, but for OpenSSL, reissue it with SHA-256",
}
"""The remedies for certificates that Java may accept, by the number of OpenSSL's ``X509_V_ERR_`` constant."""

_HANDSHAKE_LOCK = trio.lowlevel.RunVar[trio.Lock]("TLS handshakes")


class HandshakeError(Exception):
    """The TLS handshake failed.

    ``by_peer`` is set if the client disconnected before it began the handshake, as a port probe does. That counts as a
    normal close, whereas every other failure is logged as a warning.
    """

    def __init__(self, reason: str, *, by_peer: bool = False) -> None:
        super().__init__(reason)
        self.by_peer = by_peer


async def with_tls(stream: trio.abc.Stream, context: ssl.SSLContext) -> trio.SSLStream[trio.abc.Stream]:
    """Perform the server's side of the handshake, and return the TLS stream. Raises `HandshakeError`."""
    recorder = _RecordingContext(context)
    paced_stream = _PacedStream(stream)
    # Kafka frames carry their length, so a missing close_notify is harmless.
    tls_stream = trio.SSLStream[trio.abc.Stream](
        paced_stream, cast("ssl.SSLContext", recorder), server_side=True, https_compatible=True
    )

    try:
        await tls_stream.do_handshake()
    except trio.BrokenResourceError as error:
        cause = find_tls_failure(error)
        if cause is None:
            # Some clients reject a certificate silently. Others only probe the port.
            # The server sends nothing until a ClientHello has arrived.
            has_begun = paced_stream.has_sent
            reason = "it disconnected during the TLS handshake; it may not trust this listener's certificate"
            raise HandshakeError(reason, by_peer=not has_begun) from None

        # Trio does not send OpenSSL's alert, which the client needs to see why it was rejected.
        alert = recorder.outgoing.read()
        if not alert and cause.reason in _PLAINTEXT_REASONS:
            alert = _PLAINTEXT_ALERT
            reason = "it does not use TLS, which this listener requires"
        else:
            reason = _describe_error(cause)
        with contextlib.suppress(trio.BrokenResourceError, trio.ClosedResourceError):
            await stream.send_all(alert)
        raise HandshakeError(reason) from None

    paced_stream.is_in_handshake = False
    return tls_stream


class _PacedStream(trio.abc.Stream):
    """Wraps a stream so that only one handshake receives bytes in each turn of the event loop.

    OpenSSL takes far longer for a handshake message than the mock takes for a request. With pacing, connected clients
    do not have to wait for all handshakes, however many begin at once.
    """

    def __init__(self, stream: trio.abc.Stream) -> None:
        self._stream = stream
        self.is_in_handshake = True
        self.has_sent = False

    async def receive_some(self, max_bytes: int | None = None) -> bytes | bytearray:
        data = await self._stream.receive_some(max_bytes)
        if self.is_in_handshake:
            await _wait_for_handshake_turn()
        return data

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        self.has_sent = True
        await self._stream.send_all(data)

    async def wait_send_all_might_not_block(self) -> None:
        await self._stream.wait_send_all_might_not_block()

    async def aclose(self) -> None:
        await self._stream.aclose()


async def _wait_for_handshake_turn() -> None:
    try:
        lock = _HANDSHAKE_LOCK.get()
    except LookupError:
        lock = trio.Lock()
        _HANDSHAKE_LOCK.set(lock)

    # The lock protects nothing. It is fair, so it lets the waiting tasks continue one at a time.
    async with lock:
        pass


class _RecordingContext:
    """Wraps an SSL context to record the outgoing buffer, which ``trio.SSLStream`` keeps private."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self._context = context
        self.outgoing = ssl.MemoryBIO()

    def wrap_bio(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, **options: Any) -> ssl.SSLObject:
        self.outgoing = outgoing
        return self._context.wrap_bio(incoming, outgoing, **options)


def _describe_error(error: ssl.SSLError) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        message = f"its certificate is rejected: {error.verify_message}"
        remedy = _REMEDIES_BY_VERIFY_CODE.get(error.verify_code)
        return message if remedy is None else f"{message}; {remedy}"
    name = error.reason or "unknown reason"
    return _MESSAGES_BY_REASON.get(name) or f"the TLS handshake failed: {name.replace('_', ' ').lower()}"
