"""Reads whole frames from a stream, without decoding them."""

from __future__ import annotations

import trio

from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.listener.connection import describe_invalid_length

_SMALLEST_READ_BYTES = 65_536
_LARGEST_READ_BYTES = 1_048_576
"""A read allocates its size at once, so a length that a peer merely announces must not decide it."""


class InvalidFrameError(Exception):
    """The stream does not hold Kafka frames. The text is the reason."""


class FrameReader:
    """Reads nothing while no frame is wanted, so that TCP slows down a peer that sends faster than it is served."""

    def __init__(self, stream: trio.abc.ReceiveStream, max_frame_bytes: int) -> None:
        self._stream = stream
        self._max_frame_bytes = max_frame_bytes
        self._buffer = b""
        self._position = 0

    async def read(self) -> bytes | None:
        """The next frame with its length, or ``None`` if the stream has ended or broken before the frame's end."""
        prefix = await self._read_exactly(LENGTH_BYTES, [])
        if prefix is None:
            return None
        length = int.from_bytes(prefix, "big", signed=True)
        # The last raw SASL token of a broker is empty.
        if not 0 <= length <= self._max_frame_bytes:
            raise InvalidFrameError(describe_invalid_length(prefix, self._max_frame_bytes))
        return await self._read_exactly(length, [prefix])

    async def _read_exactly(self, missing: int, pieces: list[bytes | memoryview]) -> bytes | None:
        """Those pieces and that many more bytes. Record data is copied only once, when they are joined."""
        while missing:
            if self._position == len(self._buffer):
                self._buffer, self._position = await self._receive(missing), 0
                if not self._buffer:
                    return None
            piece = memoryview(self._buffer)[self._position : self._position + missing]
            pieces.append(piece)
            self._position += len(piece)
            missing -= len(piece)
        return b"".join(pieces)

    async def _receive(self, missing: int) -> bytes:
        size = min(max(missing, _SMALLEST_READ_BYTES), _LARGEST_READ_BYTES)
        try:
            return bytes(await self._stream.receive_some(size))
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            return b""
