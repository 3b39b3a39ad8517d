"""The stand-in of ``--output-http``. It uses h11, since a fault needs the connection itself."""

from __future__ import annotations

from http import HTTPStatus

import h11
import trio

from mockcontroller.failure_points.delivery.model.content_encodings import decode_body
from mockcontroller.failure_points.delivery.model.http_records import name_route, split_request
from mockcontroller.failure_points.delivery.run.dependencies.endpoint import Endpoint, read_peer

_SAFE_METHODS = (b"GET", b"HEAD", b"OPTIONS", b"TRACE")
_BODY = b"{}"
_HEADERS = [("Content-Type", "application/json"), ("Content-Length", str(len(_BODY)))]


class UnavailableError(Exception):
    """A fault raises this for a request that gets the status 503, and is not stored."""


class HttpApi(Endpoint):
    """Stores each request that changes something. Only those are calls."""

    async def serve(self, client: trio.SocketStream) -> None:
        connection = _Connection(client)
        peer = read_peer(client)
        try:
            while received := await connection.receive():
                request, body = received
                status = await self._handle(peer, request, body)
                await connection.respond(status, has_body=request.method != b"HEAD")
        except h11.RemoteProtocolError:
            # A crash may cut off a valid request.
            if not connection.is_closed:
                self._invalid_count += 1
                await connection.respond(HTTPStatus.BAD_REQUEST, has_body=False)

    async def _handle(self, peer: str, request: h11.Request, body: bytes) -> HTTPStatus:
        key = request.method + b" " + request.target
        records = split_request(key, self._decode(request, body))
        if request.method in _SAFE_METHODS or not records:
            return HTTPStatus.OK
        call = self._begin_call(peer, len(body), route=name_route(key))
        try:
            await self._pass_request(call)
        except UnavailableError:
            return HTTPStatus.SERVICE_UNAVAILABLE
        self.stored += records
        await self._pass_response(call)
        return HTTPStatus.OK

    def _decode(self, request: h11.Request, body: bytes) -> bytes:
        """Return the decoded body, or else the body as it is."""
        values = [value for name, value in request.headers if name == b"content-encoding"]
        encoding = b", ".join(values).decode("ascii", "replace")
        decoded = decode_body(body, encoding)
        if decoded is None:
            self._undecoded_encodings.add(encoding)
        return body if decoded is None else decoded


class _Connection:
    def __init__(self, stream: trio.SocketStream) -> None:
        self._stream = stream
        self._protocol = h11.Connection(h11.SERVER)
        self.is_closed = False

    async def receive(self) -> tuple[h11.Request, bytes] | None:
        """Return the next request with its body, or ``None`` at the end of the connection."""
        if self._protocol.our_state is h11.MUST_CLOSE:
            return None
        if self._protocol.our_state is h11.DONE:
            self._protocol.start_next_cycle()
        request = await self._read_event()
        if not isinstance(request, h11.Request):
            return None
        if request.method == b"CONNECT" or not request.http_version.startswith(b"1."):
            raise h11.RemoteProtocolError("a tunnel or HTTP/2")
        if self._protocol.they_are_waiting_for_100_continue:
            await self._send(h11.InformationalResponse(status_code=HTTPStatus.CONTINUE, headers=[]))
        body = bytearray()
        while isinstance(event := await self._read_event(), h11.Data):
            body += event.data
        return request, bytes(body)

    async def respond(self, status: HTTPStatus, *, has_body: bool) -> None:
        """Send a response."""
        response = h11.Response(status_code=status, reason=status.phrase, headers=_HEADERS if has_body else [])
        await self._send(response, *([h11.Data(_BODY)] if has_body else []), h11.EndOfMessage())

    async def _read_event(self) -> object:
        while (event := self._protocol.next_event()) is h11.NEED_DATA:
            data = await self._stream.receive_some()
            self.is_closed = not data
            self._protocol.receive_data(data)
        return event

    async def _send(self, *events: h11.Event) -> None:
        await self._stream.send_all(b"".join(self._protocol.send(event) or b"" for event in events))
