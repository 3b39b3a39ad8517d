"""The server side and the client side of HTTP/1.1 for ``--output-http``.

Both are built on the low-level library h11, because a fault needs access to the TCP connection.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from http import HTTPStatus
from typing import TYPE_CHECKING, NamedTuple

import h11
import trio

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address

Headers = Sequence[tuple[bytes, bytes]]

_CONNECTION_HEADERS = frozenset(
    {b"connection", b"keep-alive", b"transfer-encoding", b"te", b"trailer", b"upgrade", b"http2-settings", b"expect"}
)
"""The hop-by-hop headers, which apply to a single connection and are therefore not forwarded."""


class Response(NamedTuple):
    """A complete HTTP response, without hop-by-hop headers such as Connection."""

    status: int
    headers: Headers = ()
    body: bytes = b""

    @property
    def is_success(self) -> bool:
        """Whether the status is 2xx."""
        return HTTPStatus.OK <= self.status < HTTPStatus.MULTIPLE_CHOICES


class _Connection:
    def __init__(self, stream: trio.SocketStream, role: type[h11.CLIENT | h11.SERVER]) -> None:
        self._stream = stream
        self._protocol = h11.Connection(role)
        self.is_closed = False

    async def read_event(self) -> object:
        while (event := self._protocol.next_event()) is h11.NEED_DATA:
            data = await self._stream.receive_some()
            self.is_closed = not data
            self._protocol.receive_data(data)
        return event

    async def read_body(self) -> bytes:
        body = bytearray()
        while isinstance(event := await self.read_event(), h11.Data):
            body += event.data
        return bytes(body)

    async def send(self, *events: h11.Event) -> None:
        await self._stream.send_all(b"".join(self._protocol.send(event) or b"" for event in events))

    async def send_message(self, start: h11.Request | h11.Response, body: bytes) -> None:
        await self.send(start, *([h11.Data(body)] if body else []), h11.EndOfMessage())


class ServerConnection(_Connection):
    """A connection from the application. The methods raise ``h11.RemoteProtocolError`` for an invalid request."""

    def __init__(self, stream: trio.SocketStream) -> None:
        super().__init__(stream, h11.SERVER)

    async def receive(self) -> tuple[h11.Request, bytes] | None:
        """Return the next request with its body, or ``None`` at the end of the connection."""
        if self._protocol.our_state is h11.MUST_CLOSE:
            return None
        if self._protocol.our_state is h11.DONE:
            self._protocol.start_next_cycle()
        request = await self.read_event()
        if not isinstance(request, h11.Request):
            return None
        if request.method == b"CONNECT" or not request.http_version.startswith(b"1."):
            raise h11.RemoteProtocolError("a tunnel or HTTP/2")
        if self._protocol.they_are_waiting_for_100_continue:
            await self.send(h11.InformationalResponse(status_code=HTTPStatus.CONTINUE, headers=[]))
        return request, await self.read_body()

    async def respond(self, response: Response, *, has_body: bool) -> None:
        """Send a response. The response to a HEAD request has no body."""
        reason = ""
        with suppress(ValueError):
            reason = HTTPStatus(response.status).phrase
        headers = _add_length(response.headers, response.body)
        start = h11.Response(status_code=response.status, reason=reason, headers=headers)
        await self.send_message(start, response.body if has_body else b"")


async def forward_request(target: Address, request: h11.Request, body: bytes) -> Response:
    """Send a request to a server on a new connection, and return its response.

    Raises ``OSError`` if the server cannot be reached, and ``trio.BrokenResourceError`` if it sends no valid response.
    """
    headers = _add_length(_select_forwarded(request), body)
    # The application's Host header is kept, so that a URL in the response points at the runner's port, where faults are
    # injected.
    if all(name.lower() != b"host" for name, _ in headers):
        headers.append((b"Host", str(target).encode()))
    start = h11.Request(method=request.method, target=request.target, headers=[*headers, (b"Connection", b"close")])
    async with await trio.open_tcp_stream(*target) as stream:
        connection = _Connection(stream, h11.CLIENT)
        try:
            await connection.send_message(start, body)
            while isinstance(event := await connection.read_event(), h11.InformationalResponse):
                pass
            if not isinstance(event, h11.Response):
                raise trio.BrokenResourceError
            return Response(event.status_code, _select_forwarded(event), await connection.read_body())
        except h11.RemoteProtocolError as error:
            raise trio.BrokenResourceError from error


def _select_forwarded(message: h11.Request | h11.Response) -> list[tuple[bytes, bytes]]:
    return [(name, value) for name, value in message.headers.raw_items() if name.lower() not in _CONNECTION_HEADERS]


def _add_length(headers: Headers, body: bytes) -> list[tuple[bytes, bytes]]:
    """Return the headers, with Content-Length added if there is a body and that header is missing.

    The header is missing if the body arrived with chunked transfer encoding, or if the runner has built the response.
    """
    has_length = any(name.lower() == b"content-length" for name, _ in headers)
    return list(headers) if has_length or not body else [*headers, (b"Content-Length", b"%d" % len(body))]
