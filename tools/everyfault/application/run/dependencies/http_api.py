"""The server of ``--output-http``, which either simulates an HTTP API or forwards each request to the user's server."""

from __future__ import annotations

from collections.abc import Sequence
from http import HTTPStatus
from itertools import count
from typing import TYPE_CHECKING

import h11
import trio

from everyfault.application.model.content_encodings import decode_body
from everyfault.application.model.http_records import name_route, split_request
from everyfault.application.run.dependencies.endpoint import Endpoint, read_peer
from everyfault.application.run.dependencies.http_connections import Response, ServerConnection, forward_request

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address
    from kafkaproto.records import Record

_SAFE_METHODS = (b"GET", b"HEAD", b"OPTIONS", b"TRACE")
_EMPTY_OBJECT = Response(HTTPStatus.OK, [(b"Content-Type", b"application/json")], b"{}")
_REQUEST_NUMBERS = count()


class UnavailableError(Exception):
    """Raised by a fault to make the endpoint respond to a request with the status 503, without storing the request."""


class HttpApi(Endpoint):
    """An HTTP endpoint that stores the application's modifying requests as output, if their response is 2xx.

    Only modifying requests, such as POST, count as dependency calls that can get a fault. GET, for example, does not.
    """

    async def serve(self, client: trio.SocketStream) -> None:
        connection = ServerConnection(client)
        peer = read_peer(client)
        try:
            while received := await connection.receive():
                request, body = received
                response = await self._handle(peer, request, body)
                await connection.respond(response, has_body=request.method != b"HEAD")
        except h11.RemoteProtocolError:
            # A crash may cut off a valid request.
            if not connection.is_closed:
                self._invalid_count += 1
                await connection.respond(Response(HTTPStatus.BAD_REQUEST), has_body=False)

    async def _handle(self, peer: str, request: h11.Request, body: bytes) -> Response:
        key = request.method + b" " + request.target
        records = split_request(key, self._decode(request, body), next(_REQUEST_NUMBERS))
        if request.method in _SAFE_METHODS or not records:
            return await self._respond(request, body, records=())
        call = self._begin_call(peer, len(body), route=name_route(key))
        try:
            await self._pass_request(call)
        except UnavailableError:
            return _EMPTY_OBJECT._replace(status=HTTPStatus.SERVICE_UNAVAILABLE)
        response = await self._respond(request, body, records)
        await self._pass_response(call)
        return response

    async def _respond(self, request: h11.Request, body: bytes, records: Sequence[Record]) -> Response:
        """Return the response, and store the records if its status is 2xx.

        Raises ``trio.BrokenResourceError`` if the target sends no response.
        """
        target = self.port.dependency.target
        if target is None:
            self._record_response(request, _EMPTY_OBJECT, records)
            return _EMPTY_OBJECT
        # The target may store a request after a fault has reset the application's connection, which cancels this task.
        # So another task waits for the target's response.
        sender, receiver = trio.open_memory_channel[Response](1)
        self._forwarded_count += 1
        self._nursery.start_soon(self._forward, target, request, body, records, sender)
        async for response in receiver:
            return response
        raise trio.BrokenResourceError

    async def _forward(
        self,
        target: Address,
        request: h11.Request,
        body: bytes,
        records: Sequence[Record],
        sender: trio.MemorySendChannel[Response],
    ) -> None:
        with sender:
            try:
                response = await forward_request(target, request, body)
            except OSError:
                await self._reject_target()
            except trio.BrokenResourceError:
                self._record_response(request, None, records)
            else:
                self._record_response(request, response, records)
                sender.send_nowait(response)
            finally:
                self._forwarded_count -= 1

    def _record_response(self, request: h11.Request, response: Response | None, records: Sequence[Record]) -> None:
        route = name_route(request.method + b" " + request.target)
        self._statuses[route, None if response is None else response.status] += 1
        if response is not None and response.is_success:
            self.stored += records

    def _decode(self, request: h11.Request, body: bytes) -> bytes:
        """Return the body decoded according to its Content-Encoding, or the unchanged body if it cannot be decoded."""
        values = [value for name, value in request.headers if name == b"content-encoding"]
        encoding = b", ".join(values).decode("ascii", "replace")
        decoded = decode_body(body, encoding)
        if decoded is None:
            self._undecoded_encodings.add(encoding)
        return body if decoded is None else decoded
