"""The frames of one connection, whose responses arrive in the order of their requests.

Two queues keep that order, without a task of their own. A task sends while it holds the *turn*. It then queues up to
receive, before any later task can send, and reads its response once it is first in that queue.

If the first task fails, times out or is cancelled, the connection closes, since the node may be stuck at its request.
The node has not reached the requests of the other tasks, so these get ``ConnectionClosedError`` and start again.

A task further back just leaves the queue, and the next one skips its response. If there is no next task, the connection
closes too. An idle connection thus never has an unread response.

A response's length is checked first, and memory is allocated only for bytes that have arrived.
"""

from __future__ import annotations

import trio

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.errors import (
    TIMED_OUT,
    AuthenticationError,
    ConnectionClosedError,
    ConnectionLostError,
    NodeUnreachableError,
    ProtocolError,
)
from kafkaproto.client.tls import raise_refusal
from kafkaproto.protocol.addresses import Address

LENGTH_BYTES = 4
CORRELATION_BYTES = 4
_RECEIVE_BYTES = 65_536

# The first bytes that other protocols send, at the position where Kafka has the response length.
_OTHER_PROTOCOLS = ((b"HTTP", "HTTP"), (b"SSH-", "SSH"))
_TLS_PREFIXES = (b"\x15\x03", b"\x16\x03")
"""The record type, alert or handshake, followed by the major version of TLS."""


class Pipeline:
    """Sends request frames on ``stream``, and gives each task the frame of its own response."""

    def __init__(self, stream: trio.abc.Stream, address: Address, config: ClientConfig) -> None:
        self.closed = False
        self.sent_count = 0
        """The number of requests that have been sent whole, which is also the index of the next one."""
        self.throttled_until = float("-inf")
        """The time until which the node reads no request. That wait does not count against the request timeout."""
        self._stream = stream
        self._address = address
        self._max_frame_bytes = config.max_frame_bytes
        self._request_timeout_s = config.request_timeout_ms / 1000
        self._turn = trio.StrictFIFOLock()
        self._sender: trio.lowlevel.Task | None = None
        self._receiving = trio.StrictFIFOLock()
        self._received_count = 0
        self._buffer = bytearray()

    @property
    def is_idle(self) -> bool:
        """Whether no task is sending or receiving."""
        return not self._turn.locked() and not self._receiving.locked()

    async def aclose(self) -> None:
        """Close the stream without waiting for the peer."""
        self.closed = True
        await trio.aclose_forcefully(self._stream)

    async def close_if_stale(self) -> None:
        """Close an idle stream that the peer has closed."""
        # A TLS stream wraps the socket's stream.
        transport = getattr(self._stream, "transport_stream", self._stream)
        is_waiting = not self.closed and self.is_idle
        # Kafka sends nothing without a request, so a readable idle socket has reached its end.
        if is_waiting and isinstance(transport, trio.SocketStream) and transport.socket.is_readable():
            await self.aclose()

    async def take_turn(self, deadline: float) -> None:
        """Wait until no other task is sending."""
        await trio.lowlevel.checkpoint_if_cancelled()
        try:
            # Unlike ``acquire``, this saves a pass of the event loop, which is a large part of a small call.
            self._turn.acquire_nowait()
        except trio.WouldBlock:
            await self._wait_for(self._turn, deadline)
        self._sender = trio.lowlevel.current_task()

    def end_turn(self) -> None:
        """Let the next task send, unless `exchange` has already done so."""
        if self._sender is trio.lowlevel.current_task():
            self._sender = None
            self._turn.release()

    async def wait_for_responses(self, deadline: float) -> None:
        """Wait until every request has its response, or the connection is closed. The caller holds the turn."""
        if self._receiving.locked():
            try:
                await self._wait_for(self._receiving, deadline)
                self._receiving.release()
            finally:
                await self._close_if_abandoned()

    async def _wait_for(self, lock: trio.StrictFIFOLock, deadline: float) -> None:
        """Acquire a lock before a request is sent. A timeout here changes nothing, and leaves the connection open."""
        with trio.move_on_at(deadline):
            await lock.acquire()
            return
        raise NodeUnreachableError(self._address, "earlier requests got no response in time")

    async def exchange(self, frame: bytes, api: str, deadline: float, *, is_read: bool) -> bytes:
        """Send a request frame, and return the frame of its response.

        The caller holds the turn. For a read, the turn ends as soon as the frame is sent. If another task closes the
        connection meanwhile, a read raises ``ConnectionClosedError``, and any other request ``ConnectionLostError``.
        """
        with trio.CancelScope(deadline=self._limit_wait(deadline)) as scope:
            try:
                index = await self._send(frame)
                if is_read:
                    self.end_turn()
                return await self._receive(index, api, scope, deadline)
            except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
                # A closed stream, unlike a broken one, is the work of another task.
                if is_read and isinstance(error, trio.ClosedResourceError):
                    raise ConnectionClosedError(self._address) from error
                raise_refusal(error, self._address)
                raise ConnectionLostError(self._address, api, _describe_broken_stream(error)) from error
            finally:
                await self._close_if_abandoned()
        raise ConnectionLostError(self._address, api, TIMED_OUT)

    async def _send(self, frame: bytes) -> int:
        """Send a frame, and return the index of its request."""
        try:
            await self._stream.send_all(frame)
        except BaseException:
            # A part of the frame may have been sent.
            await self.aclose()
            raise
        self.sent_count += 1
        return self.sent_count - 1

    async def _receive(self, index: int, api: str, scope: trio.CancelScope, deadline: float) -> bytes:
        """Queue up without a checkpoint, and return the response to the request that has this index."""
        if self._receiving.locked():
            # The request timeout begins only when the node has responded to the earlier requests.
            scope.deadline = deadline
            await self._receiving.acquire()
            scope.deadline = self._limit_wait(deadline)
        else:
            self._receiving.acquire_nowait()

        try:
            frame = await self._read_frame(api)
            while self._received_count <= index:
                scope.deadline = self._limit_wait(deadline)
                frame = await self._read_frame(api)
        except BaseException:
            await self.aclose()
            raise
        finally:
            self._receiving.release()
        return frame

    def _limit_wait(self, deadline: float) -> float:
        """Return the time by which the node must have taken a request, or sent its next response."""
        return min(deadline, max(trio.current_time(), self.throttled_until) + self._request_timeout_s)

    async def _close_if_abandoned(self) -> None:
        if self._received_count < self.sent_count and not self._receiving.locked() and not self.closed:
            await self.aclose()

    async def _read_frame(self, api: str) -> bytes:
        """Return the next frame with its length prefix."""
        if self.closed:
            raise trio.ClosedResourceError
        buffer = self._buffer
        while len(buffer) < LENGTH_BYTES:
            await self._read_more(api)
        frame_size = LENGTH_BYTES + self._parse_length(bytes(buffer[:LENGTH_BYTES]), api)
        while len(buffer) < frame_size:
            await self._read_more(api)

        frame = bytes(memoryview(buffer)[:frame_size])
        del buffer[:frame_size]
        self._received_count += 1
        return frame

    async def _read_more(self, api: str) -> None:
        chunk = await self._stream.receive_some(_RECEIVE_BYTES)
        if not chunk:
            position = f"after {len(self._buffer)} bytes of a response" if self._buffer else "before a response"
            raise ConnectionLostError(self._address, api, f"it closed the connection {position}")
        self._buffer += chunk

    def _parse_length(self, prefix: bytes, api: str) -> int:
        size = int.from_bytes(prefix, "big", signed=True)
        if CORRELATION_BYTES <= size <= self._max_frame_bytes:
            return size
        if prefix.startswith(_TLS_PREFIXES):
            raise AuthenticationError(self._address, "speaks TLS; security.protocol must be SSL or SASL_SSL")
        reason = f"a response of {size} bytes (expected {CORRELATION_BYTES} to {self._max_frame_bytes})"
        for start, protocol in _OTHER_PROTOCOLS:
            if prefix.startswith(start):
                reason = f"it speaks {protocol}"
        error = ProtocolError(self._address, reason)
        error.api = api
        raise error


def _describe_broken_stream(error: BaseException) -> str:
    """Return the operating system's message about a broken stream, or a generic message if trio passes on none."""
    cause = error.__cause__
    if isinstance(cause, OSError) and cause.strerror:
        return cause.strerror
    return "the connection broke"
