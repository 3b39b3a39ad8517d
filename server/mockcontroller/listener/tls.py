"""The server's side of TLS on a stream."""

from __future__ import annotations

import contextlib
import ssl
from collections.abc import Mapping
from typing import Any, cast

import trio

_ALERT = bytes.fromhex("15 03 03 00 02 02 50")
"""The alert that a real node sends to a plaintext client: fatal, internal error. OpenSSL would send nothing."""
_NO_TLS = frozenset({"WRONG_VERSION_NUMBER", "HTTP_REQUEST", "HTTPS_PROXY_REQUEST"})

_REASONS: Mapping[str, str] = {
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "it has no certificate, and this listener requires one (ssl.client.auth)",
    "TLSV1_ALERT_UNKNOWN_CA": "it doesn't trust the authority of this listener's certificate",
    "SSLV3_ALERT_CERTIFICATE_EXPIRED": "this listener's certificate has expired",
    "SSLV3_ALERT_CERTIFICATE_UNKNOWN": "it doesn't accept this listener's certificate",
    "SSLV3_ALERT_BAD_CERTIFICATE": "it doesn't accept this listener's certificate",
}
"""Clearer messages, by OpenSSL's reason name."""


class HandshakeError(Exception):
    """The TLS handshake failed. ``by_peer`` is set if the client disconnected without a reason."""

    def __init__(self, reason: str, *, by_peer: bool = False) -> None:
        super().__init__(reason)
        self.by_peer = by_peer


async def with_tls(stream: trio.abc.Stream, context: ssl.SSLContext) -> trio.SSLStream[trio.abc.Stream]:
    """The stream after the handshake. Raises `HandshakeError`."""
    seen, paced = _Witness(context), _Paced(stream)
    # Kafka frames carry their length, so a missing close_notify is harmless.
    secured = trio.SSLStream[trio.abc.Stream](
        paced, cast("ssl.SSLContext", seen), server_side=True, https_compatible=True
    )
    try:
        await secured.do_handshake()
        paced.shakes_hands = False
    except trio.BrokenResourceError as error:
        cause = error.__cause__
        if not isinstance(cause, ssl.SSLError) or isinstance(cause, ssl.SSLEOFError):
            # Some clients reject a certificate silently. Others only probe the port.
            has_begun = seen.made is not None and bool(seen.made.shared_ciphers())
            reason = "it disconnected during the TLS handshake; it may not trust this listener's certificate"
            raise HandshakeError(reason, by_peer=not has_begun) from None
        # Trio does not send OpenSSL's alert, which the client needs to see why it was rejected.
        alert = seen.outgoing.read()
        speaks_tls = bool(alert) or cause.reason not in _NO_TLS
        with contextlib.suppress(trio.BrokenResourceError, trio.ClosedResourceError):
            await stream.send_all(alert if speaks_tls else _ALERT)
        reason = _reason(cause) if speaks_tls else "it does not use TLS, which this listener requires"
        raise HandshakeError(reason) from None
    return secured


_ONE_AT_A_TIME = trio.lowlevel.RunVar[trio.Lock]("TLS handshakes")


class _Paced(trio.abc.Stream):
    """The same stream, but in the handshake its bytes are handed on only when it is its turn.

    OpenSSL takes far longer for them than a request takes. So there is one such client at each turn of the event loop,
    and however many begin a handshake at once, those that are connected don't have to wait for all of them.
    """

    def __init__(self, stream: trio.abc.Stream) -> None:
        self._stream = stream
        self.shakes_hands = True

    async def receive_some(self, max_bytes: int | None = None) -> bytes | bytearray:
        data = await self._stream.receive_some(max_bytes)
        if self.shakes_hands:
            try:
                lock = _ONE_AT_A_TIME.get()
            except LookupError:
                lock = trio.Lock()
                _ONE_AT_A_TIME.set(lock)
            async with lock:
                pass
        return data

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        await self._stream.send_all(data)

    async def wait_send_all_might_not_block(self) -> None:
        await self._stream.wait_send_all_might_not_block()

    async def aclose(self) -> None:
        await self._stream.aclose()


class _Witness:
    """Wraps an SSL context to keep the TLS object and its outgoing buffer."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self._context = context
        self.made: ssl.SSLObject | None = None
        self.outgoing = ssl.MemoryBIO()

    def wrap_bio(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, **options: Any) -> ssl.SSLObject:
        self.outgoing = outgoing
        self.made = self._context.wrap_bio(incoming, outgoing, **options)
        return self.made


def _reason(error: ssl.SSLError) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate is rejected: {error.verify_message}"
    name = error.reason or "unknown reason"
    return _REASONS.get(name) or f"the TLS handshake failed: {name.replace('_', ' ').lower()}"
