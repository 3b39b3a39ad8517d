"""Forwards the application's connections to the real server of a ``--dependency``, without parsing the data."""

from __future__ import annotations

from typing import TYPE_CHECKING

import trio

from everyfault.application.run.dependencies.endpoint import Endpoint, read_peer

if TYPE_CHECKING:
    from everyfault.application.model.calls import Call


class Forwarder(Endpoint):
    """An endpoint that opens one connection to the real server for each connection from the application."""

    async def serve(self, client: trio.SocketStream) -> None:
        target = self.port.dependency.target
        assert target is not None
        try:
            server = await trio.open_tcp_stream(*target)
        except OSError:
            # Another task raises the error. In this task, a cancellation during the closing of the connection would
            # replace the error.
            self._nursery.start_soon(self._reject_target)
            return
        async with server:
            await self._forward(client, server)

    async def _forward(self, client: trio.SocketStream, server: trio.SocketStream) -> None:
        call: Call | None = None
        peer = read_peer(client)

        async def forward_responses() -> None:
            async for data in server:
                # A server such as MariaDB sends a greeting before the client has made any call.
                if call is not None:
                    await self._pass_response(call)
                await client.send_all(data)
            await client.send_eof()

        async with trio.open_nursery() as nursery:
            nursery.start_soon(forward_responses)
            async for data in client:
                if call is None or call.has_response:
                    call = self._begin_call(peer, len(data), previous=call)
                await self._pass_request(call)
                await server.send_all(data)
            await server.send_eof()
