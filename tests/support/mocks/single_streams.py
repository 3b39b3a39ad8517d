"""Lets a server of the mock serve a stream, such as a memory stream, without a listener."""

from typing import Any

import trio

from mockcontroller.listener.server import SessionServer
from mockcontroller.options.listener_config import ListenerConfig


async def serve_stream(
    server: SessionServer[Any], stream: trio.abc.Stream, peer: str, listener: ListenerConfig
) -> None:
    """Serve one stream to its end, as if it had arrived on that listener. ``peer`` is the client's name in logs."""
    async with trio.open_nursery() as background_nursery:
        session = await server._admit(stream, peer, listener, background_nursery)
        if session is None:
            await trio.aclose_forcefully(stream)
        else:
            background_nursery.start_soon(server._close_idle_sessions)
            await server._run_session(session)
        background_nursery.cancel_scope.cancel()
