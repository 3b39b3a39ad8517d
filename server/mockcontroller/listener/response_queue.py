"""The queue of responses to one client.

A send costs more than most responses, so the responses to a burst of requests are sent together, unless:

* The next response must wait. A second task then sends the earlier responses, but only after a few turns of the event
  loop, within which the next response often arrives.
* The queue has reached its size limit.

Responses are sent in order, one send at a time.
"""

from __future__ import annotations

import contextlib
import math
import os

import trio

from mockcontroller.logs.formatters import flush_requests

_MAX_QUEUED_BYTES = 262_144
"""The queue is flushed at this size. A small request may have a large response."""

_MAX_WAIT_TURNS = 10
"""Event loop turns that queued responses wait for the next response. An immediate commit takes fewer."""

_LINGER_S = 0.5
"""How long `ResponseQueue.linger` waits for the peer to close."""

_LINGER_BYTES = 1_048_576
"""How many bytes `ResponseQueue.linger` reads and discards at most."""

_TLS_CLOSE_TIMEOUT_S = 0.1


class PeerGoneError(Exception):
    """The connection broke."""


class ResponseQueue:
    """Queues the responses of one connection, and sends them over its stream.

    The producer appends to ``gathered`` and subtracts from ``room`` directly, to save a call per response.
    """

    def __init__(self, stream: trio.abc.Stream) -> None:
        self.gathered: list[bytes] = []
        """The encoded responses that wait to be sent."""
        self.room = _MAX_QUEUED_BYTES
        """The bytes left until the queue must be flushed."""
        self.sending = False
        self.last_send = -math.inf
        """When the latest `send` began, on trio's clock."""
        self.is_discarding = False
        """Whether the socket was released, so that `send` drops the responses."""
        self._stream = stream
        self._sent_any = False
        self._send_ended = trio.lowlevel.ParkingLot()
        self._waiting_for_next = False

    @property
    def is_unused(self) -> bool:
        """Whether no response has been queued or sent yet."""
        return not self._sent_any and not self.gathered

    async def send(self) -> None:
        """Send the queued responses, after any send in progress. Raises `PeerGoneError` if the connection broke."""
        while self.sending:
            await self._send_ended.park()
        if not self.gathered:
            return

        data = self._take_all()
        if self.is_discarding:
            return
        self.sending = True
        self.last_send = trio.current_time()
        # Flush the log first, so that a client with a response finds its request there.
        flush_requests()
        try:
            await self._stream.send_all(data)
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise PeerGoneError(f"the peer is gone with responses unsent: {error.__cause__ or error}") from error
        finally:
            self.sending = False
            self._send_ended.unpark_all()

    def send_if_next_is_late(self, nursery: trio.Nursery) -> None:
        """Start a task that flushes the queue unless the next response arrives soon.

        If the connection broke, the task ends the nursery with a `PeerGoneError`.
        """
        if self.gathered and not self._waiting_for_next:
            self._waiting_for_next = True
            nursery.start_soon(self._wait_for_next_then_send)

    async def _wait_for_next_then_send(self) -> None:
        # A response that is queued during a send starts no task of its own, so this task sends it too.
        while self.gathered:
            await self._wait_until_next_is_late()
            if self.gathered:
                await self.send()
        self._waiting_for_next = False

    async def _wait_until_next_is_late(self) -> None:
        """Return once the queue is empty, or has not changed for `_MAX_WAIT_TURNS` turns."""
        queued_count = len(self.gathered)
        idle_turns = 0
        while self.gathered and idle_turns < _MAX_WAIT_TURNS:
            await trio.lowlevel.checkpoint()
            if len(self.gathered) == queued_count:
                idle_turns += 1
            else:
                # The queue changed, so the wait starts again.
                idle_turns = 0
                queued_count = len(self.gathered)

    def write(self, descriptor: int) -> bool:
        """Write the queued responses to the stream's socket without waiting.

        Returns whether everything was written. If not, the rest stays queued for `send`.
        """
        if not self.gathered:
            return True

        data = self._take_all()
        try:
            written = os.write(descriptor, data)
        except OSError:
            # Either the socket is full, or the connection broke; `send` finds out which.
            written = 0
        if written == len(data):
            return True

        unsent = data[written:]
        self.gathered.append(unsent)
        self.room -= len(unsent)
        return False

    def _take_all(self) -> bytes:
        data = b"".join(self.gathered)
        self.gathered.clear()
        self._sent_any = True
        self.room = _MAX_QUEUED_BYTES
        return data

    async def linger(self) -> None:
        """Give the last responses time to arrive, before the stream is closed.

        Closing a socket with unread bytes resets the connection, and the peer may lose unread responses. So this sends
        EOF and reads until the peer closes too.
        """
        if not self._sent_any or not isinstance(self._stream, trio.abc.HalfCloseableStream):
            return

        bytes_left = _LINGER_BYTES
        with trio.move_on_after(_LINGER_S), contextlib.suppress(trio.BrokenResourceError, trio.ClosedResourceError):
            await self._stream.send_eof()
            while bytes_left > 0:
                data = await self._stream.receive_some()
                if not data:
                    break
                bytes_left -= len(data)


async def close_stream(stream: trio.abc.Stream) -> None:
    """Close the stream at once, with a TLS close_notify if that needs no waiting."""
    if isinstance(stream, trio.SSLStream):
        with trio.CancelScope(shield=True, deadline=trio.current_time() + _TLS_CLOSE_TIMEOUT_S):
            await stream.aclose()
    await trio.aclose_forcefully(stream)
