"""Reads whole frames from a socket, without decoding them."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import trio

from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.listener.connection import describe_invalid_length

_INITIAL_BUFFER_BYTES = 16_384
_MAX_KEPT_BUFFER_BYTES = 4 * 2**20
"""A larger buffer is released after its frame. This is above the usual size of Produce requests and Fetch responses."""


class InvalidFrameError(Exception):
    """The socket does not carry Kafka frames. The message is the reason."""


class FrameReader:
    """Reads length-prefixed frames from a socket, on demand.

    It reads nothing while no frame is wanted, so that TCP slows down a peer that sends faster than it is served.

    ``receive_into`` is a socket's ``recv_into``. The buffer is reused, because fresh memory for each megabyte of record
    data costs more in page faults than copying it does.
    """

    def __init__(self, receive_into: Callable[[memoryview], Awaitable[int]], max_frame_bytes: int) -> None:
        self._receive_into = receive_into
        self._max_frame_bytes = max_frame_bytes
        self._buffer = memoryview(bytearray(_INITIAL_BUFFER_BYTES))
        # The bounds of the unread bytes in the buffer.
        self._start = 0
        self._end = 0

    async def read(self) -> bytes | None:
        """Return the next frame with its length prefix, or ``None`` if the connection ends before the frame does.

        Raises `InvalidFrameError` if the length is negative or over the limit.
        """
        if not await self._fill(LENGTH_BYTES):
            return None
        prefix = self._peek(LENGTH_BYTES)
        length = int.from_bytes(prefix, "big", signed=True)
        # Length 0 is valid, because the last raw SASL token of a broker is empty.
        if not 0 <= length <= self._max_frame_bytes:
            raise InvalidFrameError(describe_invalid_length(prefix, self._max_frame_bytes))

        size = LENGTH_BYTES + length
        if not await self._fill(size):
            return None
        frame = self._peek(size)
        self._start += size

        if len(self._buffer) > _MAX_KEPT_BUFFER_BYTES:
            self._move_to_start(max(self._end - self._start, _INITIAL_BUFFER_BYTES))
        return frame

    def _peek(self, size: int) -> bytes:
        return bytes(self._buffer[self._start : self._start + size])

    async def _fill(self, size: int) -> bool:
        """Receive until ``size`` bytes are buffered. Returns ``False`` if the connection ends or breaks first."""
        while self._end - self._start < size:
            if self._start:
                self._move_to_start(len(self._buffer))
            if self._end == len(self._buffer):
                # The buffer grows with the bytes that arrive, not with a length that a peer merely announces.
                self._move_to_start(min(2 * len(self._buffer), size))

            try:
                received = await self._receive_into(self._buffer[self._end :])
            except (OSError, trio.ClosedResourceError):
                return False
            if not received:
                return False
            self._end += received
        return True

    def _move_to_start(self, capacity: int) -> None:
        """Move the unread bytes to the start of a buffer with that capacity."""
        unread = self._buffer[self._start : self._end]
        if capacity != len(self._buffer):
            self._buffer = memoryview(bytearray(capacity))
        self._buffer[: len(unread)] = unread
        self._start = 0
        self._end = len(unread)
