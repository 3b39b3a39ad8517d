"""The answers that one client is still to get, and how they are sent.

A send takes more time than most answers take to be made. So the answers to a burst of requests are gathered here, and
leave in one send when the whole burst is answered. They leave earlier in two cases:

* The controller can't give the next answer yet. The answers before it should not wait for it, so a second task sends
  them. That task first lets a few turns of the event loop pass, because the next answer often comes within them, and
  then one send is enough for all.
* The gathered answers have become so large that they would take up too much memory.

Answers leave in the order in which they were gathered, and a send begins only when the one before it has ended.
"""

from __future__ import annotations

import contextlib
import math
import os

import trio

from mockcontroller.logs.formatters import flush_requests

_MOST_BYTES = 262_144
"""Gathered answers have to be sent when they reach this size. A small request may have a large answer."""

_TURNS_FOR_THE_NEXT = 10
"""Turns of the event loop for which gathered answers wait for the next one. The answer to a change that is committed at
once takes fewer.
"""

_LINGER_S = 0.5
_LINGER_BYTES = 1_048_576
_GOODBYE_S = 0.1


class PeerGoneError(Exception):
    """The connection broke. The text says when that was noticed."""


class ResponseQueue:
    """Gathers the answers of one connection, and sends them over its stream.

    Whoever makes the answers appends them to ``gathered`` and takes their sizes off ``room``. There is no method for
    it, because a call for each answer would take too much time.
    """

    def __init__(self, stream: trio.abc.Stream) -> None:
        self.gathered: list[bytes] = []
        self.room = _MOST_BYTES
        """How many more bytes may be gathered before the answers have to be sent."""
        self.sending = False
        self.last_send = -math.inf
        """When the latest `send` began, in trio's time."""
        self._stream = stream
        self._sent_any = False
        self._send_ended = trio.lowlevel.ParkingLot()
        self._waiting_for_next = False

    @property
    def made_none(self) -> bool:
        """Whether there has been no answer yet."""
        return not self._sent_any and not self.gathered

    async def send(self) -> None:
        """Send what is gathered, as soon as the send before it has ended. PeerGoneError if the peer can't get it."""
        while self.sending:
            await self._send_ended.park()
        if not self.gathered:
            return
        data = self._take()
        self.sending = True
        self.last_send = trio.current_time()
        # The log is written first, so that whoever has an answer finds its request there.
        flush_requests()
        try:
            await self._stream.send_all(data)
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise PeerGoneError(f"the peer is gone with responses unsent: {error.__cause__ or error}") from error
        finally:
            self.sending = False
            self._send_ended.unpark_all()

    def send_if_next_is_late(self, nursery: trio.Nursery) -> None:
        """Have a task in ``nursery`` send what is gathered, unless the next answer comes soon.

        If the peer can't get it, the task ends the nursery with a PeerGoneError.
        """
        if self.gathered and not self._waiting_for_next:
            self._waiting_for_next = True
            nursery.start_soon(self._wait_for_next_then_send)

    async def _wait_for_next_then_send(self) -> None:
        count, turns = len(self.gathered), 0
        while self.gathered and turns < _TURNS_FOR_THE_NEXT:
            await trio.lowlevel.checkpoint()
            turns = turns + 1 if count == len(self.gathered) else 0
            count = len(self.gathered)
        if self.gathered:
            await self.send()
        self._waiting_for_next = False

    def write(self, descriptor: int) -> bool:
        """Write what is gathered to the stream's socket, without waiting. If False, `send` has to send the rest."""
        if not self.gathered:
            return True
        data = self._take()
        try:
            written = os.write(descriptor, data)
        except OSError:
            # Either the socket is full, or the connection broke; `send` finds out which.
            written = 0
        if written == len(data):
            return True
        rest = data[written:]
        self.gathered.append(rest)
        self.room -= len(rest)
        return False

    def _take(self) -> bytes:
        data = b"".join(self.gathered)
        self.gathered.clear()
        self._sent_any = True
        self.room = _MOST_BYTES
        return data

    async def linger(self) -> None:
        """Give the last answers time to arrive, before the stream is closed.

        A socket that is closed while it has unread bytes resets the connection, and then the peer may lose answers that
        it has not read yet. So this says that no more will come, and reads until the peer closes its side too.
        """
        if not self._sent_any or not isinstance(self._stream, trio.abc.HalfCloseableStream):
            return
        left = _LINGER_BYTES
        with trio.move_on_after(_LINGER_S), contextlib.suppress(trio.BrokenResourceError, trio.ClosedResourceError):
            await self._stream.send_eof()
            while left > 0 and (data := await self._stream.receive_some()):
                left -= len(data)


async def close_stream(stream: trio.abc.Stream) -> None:
    """Close the stream at once. In TLS the peer is told so, as far as that needs no waiting for it."""
    if isinstance(stream, trio.SSLStream):
        with trio.CancelScope(shield=True, deadline=trio.current_time() + _GOODBYE_S):
            await stream.aclose()
    await trio.aclose_forcefully(stream)
