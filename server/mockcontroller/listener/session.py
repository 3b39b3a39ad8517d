"""One client connection: reads requests, passes them to the controller and sends the responses.

A client may pipeline requests. As in Kafka they are handled in order, so each sees the effects of the earlier ones. A
burst takes three steps:

1. What the client sent is read in one piece.
2. Its requests go to the controller one at a time. Most responses are ready at once, and are queued.
3. The responses are sent together, and reading resumes.

Step 2 is the synchronous `_handle_requests`. It returns why it paused, and the session's task does the waiting:

* No request is left: the task sends the responses and waits for data.
* A response is not ready: the task awaits it without reading, while ``response_queue`` sends the earlier ones.
* The turn is over: the task yields to other connections.
* The connection must close: the task sends the responses first.

Waking a task per client would cost more than the response. So one `SocketWatch` calls `read` and `write` for all
sockets, and wakes the session's task only for the last three reasons or a partial write. Without a watch, or on TLS,
the task reads by itself.

Any error ends only its own session, with one log line. A half-closed client still gets its responses. A client that
vanishes during a request is noticed when the response is sent.
"""

from __future__ import annotations

import enum
import logging
import os
from collections.abc import Awaitable
from functools import partial
from typing import TYPE_CHECKING, Final

import trio

from kafkaproto.protocol.frames import Request
from mockcontroller.exchange.requests import ANONYMOUS, Client, FaultyResponse, Reply, RequestContext
from mockcontroller.listener.connection import NEED_DATA, Closed, Connection
from mockcontroller.listener.interfaces import AnswerFunction, RequestHandler, RequestObserver
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.response_queue import PeerGoneError, ResponseQueue, close_stream
from mockcontroller.listener.sockets import TURN_S
from mockcontroller.logs.formatters import request_log
from mockcontroller.security.hosts import client_host

if TYPE_CHECKING:
    from mockcontroller.listener.handshake import LimitedSession
    from mockcontroller.listener.sockets import SocketWatch
    from mockcontroller.options.listener_config import ListenerConfig, ListenerKind
    from mockcontroller.security.listener_security import ListenerSecurity

logger = logging.getLogger("mockcontroller.server")

_RECEIVE_BYTES = 65_536
"""Small enough to be cheap for one request, large enough that a burst comes in one piece."""

_LOOKS_IN_A_TURN = range(8)
_REQUESTS_BETWEEN_LOOKS = range(8)
_BYTES_BETWEEN_LOOKS = 4096
"""The clock is checked only after this many requests or response bytes, since a check per request costs too much and
slow requests mostly have large responses. Cheap requests have a turn of 64.
"""


class _Turn(enum.Enum):
    """The time in which one session handles requests, and all others wait."""

    OVER = enum.auto()


# A member costs more to look up in its class than to compare.
_TURN_OVER: Final = _Turn.OVER

_Pause = Closed | Awaitable[Reply] | _Turn | None
"""Why request handling paused: to close, to await a response, at the end of a turn, or for `NEED_DATA`."""


class ClientSession:
    """Serves one stream from its first byte to its end. `run` may be called once."""

    def __init__(
        self,
        controller: RequestHandler,
        stream: trio.abc.Stream,
        peer: str,
        *,
        limits: Limits,
        listener: ListenerConfig,
        access: ListenerSecurity | None = None,
        on_request: RequestObserver | None = None,
        watch: SocketWatch | None = None,
    ) -> None:
        """``access`` is the listener's security, if any. ``watch`` reads a plain socket on the session's behalf."""
        self.peer = peer
        self.answer: AnswerFunction = controller.answer
        """The function that handles requests. It may be replaced at any time."""
        self._controller = controller
        self._access = access
        self._admission_timeout = limits.admission_timeout
        self._stream = stream
        self._idle_timeout = limits.idle_timeout
        self._client = Client(peer, client_host(peer), listener.name, kind=listener.kind)
        self._on_request = on_request
        self._connection = Connection(
            controller.schema_set,
            controller.gates[listener.kind],
            check_of=lambda key: controller.check_of(key, listener.kind),
            max_frame=limits.max_frame_bytes,
        )
        self._responses = ResponseQueue(stream)
        self._scope = trio.CancelScope()
        self._idle_since = trio.current_time()
        self._session: LimitedSession | None = None
        """Wraps `answer` if the client must re-authenticate."""
        self._ended: trio.Event | None = None
        self._stopping = False
        self._listening = False
        self._awaited: RequestContext | None = None
        """The request whose response is awaited."""
        self._turn_ends = 0.0
        """In trio's time."""
        self._watch = watch if isinstance(stream, trio.SocketStream) else None
        self._descriptor = stream.socket.fileno() if isinstance(stream, trio.SocketStream) else -1
        self._asleep = trio.lowlevel.ParkingLot()
        self._woken_for: _Pause | PeerGoneError = None

    async def run(self) -> None:
        """See `Session.run`."""
        try:
            async with trio.open_nursery() as nursery:
                with self._scope:
                    await self._serve(nursery)
                nursery.cancel_scope.cancel()
        except* PeerGoneError as gone:
            # In a group, since the background sender may raise it.
            logger.info("%s: closed: %s", self.peer, gone.exceptions[0])
        finally:
            await close_stream(self._stream)
            if self._ended is not None:
                self._ended.set()

    @property
    def kind(self) -> ListenerKind:
        """The kind of listener that the client connected to."""
        return self._client.kind

    @property
    def is_new(self) -> bool:
        """See `Session.is_new`."""
        return self._client.principal == ANONYMOUS and self._awaited is None and self._responses.made_none

    async def make_room(self, why: str) -> None:
        """See `Session.make_room`."""
        logger.warning("%s: closed: it had sent no request, and was evicted for a new connection: %s", self.peer, why)
        self._ended = trio.Event()
        self._scope.cancel()
        await self._ended.wait()

    def stop(self) -> None:
        """See `Session.stop`."""
        self._stopping = True
        if self._listening:
            self._scope.cancel()

    def close_if_idle(self, now: float) -> float:
        """See `Session.close_if_idle`."""
        sending = self._responses.sending
        if self._awaited is not None and not sending:
            # A peer that awaits a response is not idle, but must still read the earlier ones.
            self._idle_since = now
        idle_since = max(self._idle_since, self._responses.last_send)
        if now >= idle_since + self._idle_timeout:
            doing = "the peer did not read its responses" if sending else "idle"
            logger.info("%s: closed: %s for %g s", self.peer, doing, self._idle_timeout)
            self._idle_since = idle_since = now
            self._scope.cancel()
        return idle_since + self._idle_timeout

    # -- The session's task, which does the waiting

    async def _serve(self, nursery: trio.Nursery) -> None:
        pause = NEED_DATA if self._access is None else await self._let_in(self._access)
        while True:
            while pause is not NEED_DATA:
                if isinstance(pause, Closed):
                    await self._end(pause)
                    return
                if pause is _TURN_OVER:
                    pause = await self._let_others_go_first()
                else:
                    pause = await self._await_reply(pause, nursery)
            await self._responses.send()
            if self._stopping:
                return
            pause = await self._listen()

    async def _let_in(self, access: ListenerSecurity) -> _Pause:
        """Let the client in, or return why it may not come in."""
        from mockcontroller.listener.handshake import (
            HandshakeRejectedError,
            LimitedSession,
            authenticate,
            negotiate_tls,
        )

        rejected = Closed(f"the TLS handshake or authentication took more than {self._admission_timeout:g} s")
        self._listening = True
        try:
            with trio.move_on_after(self._admission_timeout):
                if access.tls is not None:
                    self._stream, principal = await negotiate_tls(access, self._stream)
                    self._responses, self._watch = ResponseQueue(self._stream), None
                    self._client = self._client._replace(principal=principal)
                if access.wants_login:
                    session = await authenticate(access, self._stream, self._connection, self._client, self._controller)
                    self._client = self._client._replace(principal=session.principal)
                    if session.seconds is not None:
                        self._session = LimitedSession(access, self._controller, session)
                # Requests may have arrived with the last SASL message.
                return _TURN_OVER
        except HandshakeRejectedError as error:
            rejected = error.closed
            self._responses.gathered.append(error.last_answer)
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise _gone(error) from error
        finally:
            self._listening = False
        return rejected

    async def _listen(self) -> _Pause:
        """Wait until the client sends something, and handle it; or have the watch do both."""
        self._listening = True
        try:
            if self._watch is not None:
                return await self._sleep(self._watch)
            return self._handle_data(await self._receive(), trio.current_time())
        finally:
            self._listening = False

    async def _receive(self) -> bytes:
        try:
            return bytes(await self._stream.receive_some(_RECEIVE_BYTES))
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise _gone(error) from error

    async def _let_others_go_first(self) -> _Pause:
        if self._responses.room <= 0:
            await self._responses.send()
        else:
            await trio.lowlevel.checkpoint()
        self._turn_ends = trio.current_time() + TURN_S
        return self._handle_requests()

    async def _await_reply(self, pending: Awaitable[Reply], nursery: trio.Nursery) -> _Pause:
        self._responses.send_if_next_is_late(nursery)
        reply = None
        try:
            reply = await pending
        except Exception as error:
            return self._log_failure(error)
        finally:
            context, self._awaited = self._awaited, None
            assert context is not None
            if context.on_response is not None and (reply is None or isinstance(reply, FaultyResponse)):
                context.on_response(reply)
        if isinstance(reply, FaultyResponse):
            return await self._spoil(context, reply)
        return self._handle_requests(context, reply)

    async def _spoil(self, context: RequestContext, reply: FaultyResponse) -> _Pause:
        """Send a faulty response, and continue unless the fault closes the connection."""
        log = request_log()
        if log is not None:
            log(context, reply)
        sent = reply.spoil(self._connection.send_response(reply.body, reply.version))
        self._responses.gathered.append(sent)
        self._responses.room -= len(sent)
        if reply.reason:
            return Closed(reply.reason)
        if reply.mute_s:
            await self._responses.send()
            await trio.sleep(reply.mute_s)
        return self._handle_requests()

    async def _end(self, closed: Closed) -> None:
        await self._responses.send()
        level = logging.DEBUG if closed.by_peer else logging.WARNING
        logger.log(level, "%s: closed: %s", self.peer, closed.reason)
        if not closed.by_peer:
            await self._responses.linger()

    # -- Handling requests, which never waits

    def _handle_data(self, data: bytes, now: float) -> _Pause:
        """Begin a turn: handle the requests in what the client sent."""
        self._idle_since = now
        self._turn_ends = now + TURN_S
        self._connection.receive(data)
        return self._handle_requests()

    def _handle_requests(self, context: RequestContext | None = None, reply: Reply | None = None) -> _Pause:
        """Handle the buffered requests, and return the reason to pause.

        ``context`` and ``reply`` are a request and its awaited response, if there is one.
        """
        # Every request passes through this loop. Local variables make it faster.
        connection, observe, log = self._connection, self._on_request, request_log()
        response_to = self.answer if self._session is None else partial(self._session.answer, self.answer)
        client, responses, room = self._client, self._responses.gathered, self._responses.room
        try:
            for _ in _LOOKS_IN_A_TURN:
                room_at_look = room - _BYTES_BETWEEN_LOOKS
                for _ in _REQUESTS_BETWEEN_LOOKS:
                    if reply is None:
                        request = connection.next_request()
                        if not isinstance(request, Request):
                            return request
                        context = RequestContext(request, client, connection.unsupported_version)
                        if observe is not None:
                            observe(context)
                        found = response_to(context)
                        if not isinstance(found, Reply):
                            self._awaited = context
                            return found
                        reply = found
                    response = connection.send_response(reply.body, reply.version)
                    assert context is not None
                    if log is not None:
                        log(context, reply)
                    if context.on_response is not None:
                        context.on_response(reply)
                    reply = None
                    responses.append(response)
                    room -= len(response)
                    if room <= room_at_look:
                        break
                if room <= 0 or trio.current_time() >= self._turn_ends:
                    break
        except Exception as error:
            return self._log_failure(error)
        finally:
            self._responses.room = room
        return _TURN_OVER if connection.buffered else NEED_DATA

    def _log_failure(self, error: Exception) -> Closed:
        logger.error("%s: a request could not be handled", self.peer, exc_info=error)
        return Closed(f"a request could not be handled ({type(error).__name__})")

    # -- The watch, which serves the socket while the session's task sleeps

    async def _sleep(self, watch: SocketWatch) -> _Pause:
        """Let the watch serve the socket, and return the reason to pause."""
        try:
            watch.watch(self._descriptor, self)
        except OSError:
            self._watch = None
            return self._handle_data(await self._receive(), trio.current_time())
        try:
            await self._asleep.park()
        finally:
            watch.leave(self._descriptor)
        if isinstance(self._woken_for, PeerGoneError):
            raise self._woken_for
        return self._woken_for

    def _wake(self, reason: _Pause | PeerGoneError) -> None:
        assert self._watch is not None
        self._watch.leave(self._descriptor)
        self._listening = False
        self._woken_for = reason
        self._asleep.unpark()

    def read(self, now: float) -> None:
        """See `WatchedSocket`."""
        try:
            data = os.read(self._descriptor, _RECEIVE_BYTES)
        except BlockingIOError:
            return
        except OSError as error:
            self._wake(PeerGoneError(f"the peer is gone: {error}"))
            return
        pause = self._handle_data(data, now)
        if pause is not NEED_DATA:
            self._wake(pause)

    def write(self) -> None:
        """See `WatchedSocket`."""
        # If `read` woke the session's task, that sends the responses.
        if self._listening and not self._responses.write(self._descriptor):
            self._wake(NEED_DATA)


def _gone(error: Exception) -> PeerGoneError:
    return PeerGoneError(f"the peer is gone: {error.__cause__ or error}")
