"""The proxy's connection to a real broker. Each client connection has one."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

import trio

from mockcontroller.proxy.frame_reader import FrameReader, InvalidFrameError

_MAX_RESPONSE_BYTES = 2**31 - 1
"""The client's request limits the size of a response, not the proxy."""


class BrokerGoneError(trio.BrokenResourceError):
    """The broker has closed the connection."""


class BrokerConnection:
    """Sends request frames to a broker, and receives its response frames.

    `run` must be running in another task for `receive` to work.
    """

    def __init__(self, stream: trio.SocketStream) -> None:
        self._stream = stream
        self._sender, self._receiver = trio.open_memory_channel[bytes](max_buffer_size=0)

    async def run(self, on_close: Callable[[], None]) -> None:
        """Read responses until the broker closes the connection, then call ``on_close``.

        This reads between requests too: a broker reports an error of acks=0 only by closing the connection.
        """
        reader = FrameReader(self._stream.socket.recv_into, _MAX_RESPONSE_BYTES)
        # After an invalid frame the stream cannot be read any further, so it is treated as closed.
        with self._sender, suppress(InvalidFrameError):
            while (frame := await reader.read()) is not None:
                await self._sender.send(frame)
        on_close()

    async def send(self, frame: bytes) -> None:
        """Send a request frame. Raises `BrokerGoneError` if the connection is broken."""
        try:
            await self._stream.send_all(frame)
        except trio.BrokenResourceError as error:
            raise BrokerGoneError from error

    async def receive(self) -> bytes:
        """Return the next response frame. Raises `BrokerGoneError` if the connection has ended."""
        try:
            return await self._receiver.receive()
        except trio.EndOfChannel as error:
            raise BrokerGoneError from error
