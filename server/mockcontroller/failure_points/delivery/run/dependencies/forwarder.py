"""Forwards the connections of ``--dependency`` without parsing them."""

from __future__ import annotations

from typing import TYPE_CHECKING

import trio

from mockcontroller.failure_points.delivery.run.dependencies.endpoint import Endpoint, read_peer

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.calls import Call


class Forwarder(Endpoint):
    """Opens a connection to the target for each one of the application."""

    async def serve(self, client: trio.SocketStream) -> None:
        target = self.port.dependency.target
        assert target is not None
        try:
            server = await trio.open_tcp_stream(*target)
        except OSError:
            # In this task, a cancellation while the connection is closed would replace the error.
            self._nursery.start_soon(self._reject_target)
            return
        async with server:
            await self._forward(client, server)

    async def _forward(self, client: trio.SocketStream, server: trio.SocketStream) -> None:
        call: Call | None = None
        peer = read_peer(client)

        async def forward_responses() -> None:
            async for data in server:
                # MariaDB speaks first.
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
