"""Reads what a client may send before its first request: PROXY protocol headers, or the start of a TLS handshake."""

from __future__ import annotations

from kafkaproto.captures.proxy_protocol import SIGNATURES, ProxyHeaderError, parse_proxy_header
from kafkaproto.captures.tcp_reassembly import Piece
from kafkaproto.protocol.addresses import Address

TLS = b"\x16\x03"
"""The start of a TLS handshake."""

_MAX_HEADERS = 16
"""Real chains of load balancers are much shorter. Each header costs a copy of the bytes after it."""


class Preamble:
    """Takes the first pieces of a client, however they are split, until ``is_complete``."""

    def __init__(self, *, from_begin: bool) -> None:
        self._is_at_begin = from_begin
        self._headers = 0
        self.is_complete = False
        self.is_tls = False
        self.client: Address | None = None
        """The client that a PROXY protocol header named."""
        self.error: str | None = None
        """Why a PROXY protocol header could not be read."""
        self.held = b""
        """The bytes that are too few to decide on."""

    def strip(self, piece: Piece) -> Piece | None:
        """What follows the headers, or ``None`` while they may continue. An invalid header is not removed."""
        self.held += piece.data
        try:
            is_decided = self._strip_headers()
        except ProxyHeaderError as error:
            self.error = f"invalid PROXY protocol header: {error}"
        else:
            if not is_decided and not piece.missing:
                return None
            if self.held.startswith(SIGNATURES):
                self.error = "the PROXY protocol header was not captured completely"
        rest, self.held = self.held, b""
        self.is_complete = True
        # In the middle of a connection, two bytes prove nothing.
        self.is_tls = self._is_at_begin and rest.startswith(TLS)
        return piece._replace(data=rest)

    def _strip_headers(self) -> bool:
        """Returns whether the held bytes are certainly something else."""
        while self.held.startswith(SIGNATURES):
            if self._headers == _MAX_HEADERS:
                raise ProxyHeaderError(f"more than {_MAX_HEADERS} headers in a row")
            header = parse_proxy_header(self.held)
            if header is None:
                return False
            # Each load balancer of a chain puts its header first, so the last one names the real client.
            self.client = header.client or self.client
            self.held = self.held[header.size :]
            self._headers += 1
            self._is_at_begin = True
        return not any(signature.startswith(self.held) for signature in (*SIGNATURES, TLS[:1]))
