"""The connection to a real broker that belongs to one client's connection."""

from __future__ import annotations

from collections.abc import Callable

import trio

from mockcontroller.proxy.frame_reader import FrameReader, InvalidFrameError

_MAX_RESPONSE_BYTES = 2**31 - 1
"""The client's request limits the size of a response, not the proxy."""


class BrokerGoneError(Exception):
    """The broker has closed the connection."""


class BrokerConnection:
    """`receive` works only while `run` does."""

    def __init__(self, stream: trio.SocketStream) -> None:
        self._stream = stream
        self._sender, self._receiver = trio.open_memory_channel[bytes](0)

    async def run(self, on_close: Callable[[], None]) -> None:
        """Read responses until the broker closes the connection, then call ``on_close``.

        This reads between requests too: a broker reports an error of acks=0 only by closing the connection.
        """
        reader = FrameReader(self._stream.socket.recv_into, _MAX_RESPONSE_BYTES)
        with self._sender:
            try:
                while (frame := await reader.read()) is not None:
                    await self._sender.send(frame)
            except InvalidFrameError:
                pass
        on_close()

    async def send(self, frame: bytes) -> None:
        """Raises `BrokerGoneError`."""
        try:
            await self._stream.send_all(frame)
        except trio.BrokenResourceError as error:
            raise BrokerGoneError from error

    async def receive(self) -> bytes:
        """The next response. Raises `BrokerGoneError`."""
        try:
            return await self._receiver.receive()
        except trio.EndOfChannel as error:
            raise BrokerGoneError from error
