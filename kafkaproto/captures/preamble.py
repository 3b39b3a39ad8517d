"""Reads the bytes that may precede a client's first request: PROXY protocol headers, or a TLS handshake."""

from __future__ import annotations

from kafkaproto.captures.proxy_protocol import SIGNATURES, ProxyHeaderError, parse_proxy_header
from kafkaproto.captures.tcp_stream import Piece
from kafkaproto.protocol.addresses import Address

TLS = b"\x16\x03"
"""The start of a TLS handshake."""

_MAX_HEADERS = 16
"""The limit for consecutive PROXY protocol headers, each of which costs a copy of the bytes after it.

Real chains of load balancers are much shorter.
"""


class Preamble:
    """Removes PROXY protocol headers from a client's first pieces, and detects TLS.

    Pass the pieces to `strip`, however they are split, until ``is_complete`` is true.
    """

    def __init__(self, *, from_begin: bool) -> None:
        self._is_at_start = from_begin
        self._header_count = 0
        self.is_complete = False
        self.is_tls = False
        self.client: Address | None = None
        """The client that a PROXY protocol header named."""
        self.error: str | None = None
        """The reason why a PROXY protocol header could not be read."""
        self.held = b""
        """The buffered bytes, which are too few to decide whether they are a header."""

    def strip(self, piece: Piece) -> Piece | None:
        """Return the bytes after the headers, or ``None`` if more bytes are needed. An invalid header is kept."""
        self.held += piece.data
        try:
            is_past_headers = self._strip_headers()
        except ProxyHeaderError as error:
            self.error = f"invalid PROXY protocol header: {error}"
        else:
            # After a gap, later pieces cannot complete the header.
            if not is_past_headers and not piece.missing:
                return None
            if self.held.startswith(SIGNATURES):
                self.error = "the PROXY protocol header was not captured completely"

        remainder = self.held
        self.held = b""
        self.is_complete = True
        # In the middle of a connection, two bytes prove nothing.
        self.is_tls = self._is_at_start and remainder.startswith(TLS)
        return piece._replace(data=remainder)

    def _strip_headers(self) -> bool:
        """Remove the complete headers from ``held``, and return whether enough bytes remain to classify the rest."""
        while self.held.startswith(SIGNATURES):
            if self._header_count == _MAX_HEADERS:
                raise ProxyHeaderError(f"more than {_MAX_HEADERS} headers in a row")
            header = parse_proxy_header(self.held)
            if header is None:
                return False
            # Each load balancer of a chain puts its header first, so the last one names the real client.
            self.client = header.client or self.client
            self.held = self.held[header.size :]
            self._header_count += 1
            self._is_at_start = True

        may_start_header = any(signature.startswith(self.held) for signature in SIGNATURES)
        may_start_tls = self.held == TLS[:1]
        return not (may_start_header or may_start_tls)
