"""One client of the server: its requests are read, handled by the controller and answered.

A client may send a burst of requests without waiting for the answers. As with Kafka, the requests of one connection are
handled one after the other, so that each sees the effects of those before it. A burst is answered in three steps:

1. What the client sent is read in one piece.
2. The requests in it go to the controller, one at a time. Most answers are there at once, and are gathered.
3. When all requests are answered, the answers leave in one send, and the client is read from again.

Step 2 is done by an ordinary function, `_handle_requests`, which never waits. Where it can't go on, it returns the
reason, and the conversation's own task does the waiting:

* All requests that came are answered. The task sends the answers and waits until the client sends more.
* The controller can't give an answer yet. The task waits for that answer, and nothing more is read from this client
  until then. The answers before it are sent meanwhile; the module ``answers`` says how.
* Requests were handled for too long without a break. The task lets other connections have their turn before it goes on.
* The connection has to be closed. The task sends the answers, and then closes it.

To wake a task for each client that sends something would take more time than to answer it. So one `SocketWatch` serves
all sockets while it can: it calls `read` and `write` here, which handle the requests and send the answers. The
conversation's own task sleeps meanwhile. It is woken for the last three of these reasons, and when the socket does not
take all answers at once. Where the system has no such watch, or the stream is not a plain socket, the task reads by
itself.

No error of the controller, the codec or the client gets out of here. Each ends only its own conversation, with one line
in the log. A client that closed only its sending side still gets its answers. If a client vanishes while its request is
handled, that is noticed when the answer is sent.
"""

from __future__ import annotations

import enum
import logging
import os
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

import trio

from kafkaproto.protocol.frames import Request
from mockcontroller.exchange.requests import ANONYMOUS, Client, FaultyResponse, Reply, RequestCheck, RequestContext
from mockcontroller.listener.connection import NEED_DATA, Closed, Connection
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.response_queue import PeerGoneError, ResponseQueue, close_stream
from mockcontroller.listener.sockets import TURN_S
from mockcontroller.logs.formatters import request_log
from mockcontroller.security.hosts import client_host

if TYPE_CHECKING:
    from kafkaproto.protocol.scram import ScramKeys
    from kafkaproto.sets import SchemaSet
    from mockcontroller.listener.handshake import LimitedSession
    from mockcontroller.listener.sockets import SocketWatch
    from mockcontroller.options.listeners import ListenerConfig, ListenerKind
    from mockcontroller.security.listener_security import ListenerSecurity

logger = logging.getLogger("mockcontroller.server")

_RECEIVE_BYTES = 65_536
"""Small enough to be cheap for one request, large enough that a burst comes in one piece."""

_LOOKS_IN_A_TURN = range(8)
_REQUESTS_BETWEEN_LOOKS = range(8)
_BYTES_BETWEEN_LOOKS = 4096
"""So many requests are handled, or so many bytes of answers gathered, before the clock says whether the turn is over.
To ask it after each request would take too much time, and what takes long mostly has a large answer. Cheap requests
have a turn of 64.
"""


class RequestHandler(Protocol):
    """What the server needs of a controller."""

    @property
    def schema_set(self) -> SchemaSet: ...
    @property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]: ...
    def check_of(self, api_key: int, listener: ListenerKind, /) -> RequestCheck | None: ...
    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]: ...
    def scram_keys(self, user: str, mechanism: int, /) -> ScramKeys | None: ...


AnswerFunction = Callable[[RequestContext], Reply | Awaitable[Reply]]

RequestObserver = Callable[[RequestContext], None]
"""Called with each request before the controller gets it."""


class _Turn(enum.Enum):
    """The time in which one conversation handles requests, and all others wait."""

    OVER = enum.auto()


# A member costs more to look up in its class than to compare.
_TURN_OVER: Final = _Turn.OVER

_Pause = Closed | Awaitable[Reply] | _Turn | None
"""Why no more requests can be handled now: the connection has to be closed, an answer has to be awaited, the turn is
over, or the client has to send more (`NEED_DATA`).
"""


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
        """``access`` says what the client has to do first, if anything. ``watch`` reads from the stream if that is a
        socket. Without one the conversation reads by itself.
        """
        self.peer = peer
        self.answer: AnswerFunction = controller.answer
        """Answers the requests that come from now on. It may be replaced at any time."""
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
        """Stands before `answer` if the client has to log in again in time."""
        self._ended: trio.Event | None = None
        self._stopping = False
        self._listening = False
        self._awaited: RequestContext | None = None
        """The request whose answer the controller still owes."""
        self._turn_ends = 0.0
        """In trio's time."""
        self._watch = watch if isinstance(stream, trio.SocketStream) else None
        self._descriptor = stream.socket.fileno() if isinstance(stream, trio.SocketStream) else -1
        self._asleep = trio.lowlevel.ParkingLot()
        self._woken_for: _Pause | PeerGoneError = None

    async def run(self) -> None:
        """Serve until the peer or the server ends it, then close the stream. Raises nothing but trio.Cancelled."""
        try:
            async with trio.open_nursery() as nursery:
                with self._scope:
                    await self._serve(nursery)
                nursery.cancel_scope.cancel()
        except* PeerGoneError as gone:
            # In a group, since it may come from the task that sends answers while the next one is awaited.
            logger.info("%s: closed: %s", self.peer, gone.exceptions[0])
        finally:
            await close_stream(self._stream)
            if self._ended is not None:
                self._ended.set()

    @property
    def kind(self) -> ListenerKind:
        """What the client takes this node for."""
        return self._client.kind

    @property
    def is_new(self) -> bool:
        """Whether the client has neither said who it is nor asked anything."""
        return self._client.principal == ANONYMOUS and self._awaited is None and self._responses.made_none

    async def make_room(self, why: str) -> None:
        """Close the connection, so that another one can come in. Returns once that is done."""
        logger.warning("%s: closed: it had sent no request, and was evicted for a new connection: %s", self.peer, why)
        self._ended = trio.Event()
        self._scope.cancel()
        await self._ended.wait()

    def stop(self) -> None:
        """End as soon as the requests that came are answered."""
        self._stopping = True
        if self._listening:
            self._scope.cancel()

    def close_if_idle(self, now: float) -> float:
        """Close the connection if for too long the peer has sent nothing, or has not taken its answers.

        Returns when this has to be called again. Both times are trio's.
        """
        sending = self._responses.sending
        if self._awaited is not None and not sending:
            # The peer waits for an answer, so it is not idle. It still has to take the answers before that one.
            self._idle_since = now
        idle_since = max(self._idle_since, self._responses.last_send)
        if now >= idle_since + self._idle_timeout:
            doing = "the peer did not read its responses" if sending else "idle"
            logger.info("%s: closed: %s for %g s", self.peer, doing, self._idle_timeout)
            self._idle_since = idle_since = now
            self._scope.cancel()
        return idle_since + self._idle_timeout

    # -- The conversation's own task, which does the waiting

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
                # Requests may have come with the end of the login.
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
        try:
            reply = await pending
        except Exception as error:
            return self._log_failure(error)
        finally:
            context, self._awaited = self._awaited, None
        if isinstance(reply, FaultyResponse):
            assert context is not None
            return await self._spoil(context, reply)
        return self._handle_requests(context, reply)

    async def _spoil(self, context: RequestContext, reply: FaultyResponse) -> _Pause:
        """Answer as a fault wants it, and go on unless it ends the connection."""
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
        """Answer the requests that came, until there is a reason to pause; returns the reason.

        If the answer to a request had to be awaited, ``context`` is that request and ``reply`` its answer.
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
                    if log is not None:
                        assert context is not None
                        log(context, reply)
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

    # -- The watch, which reads and answers while the conversation's own task sleeps

    async def _sleep(self, watch: SocketWatch) -> _Pause:
        """Let the watch read and answer until there is a reason to pause; returns the reason."""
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
        """See `Watched`."""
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
        """See `Watched`."""
        # If `read` has woken the conversation's own task, the answers are sent by that.
        if self._listening and not self._responses.write(self._descriptor):
            self._wake(NEED_DATA)


def _gone(error: Exception) -> PeerGoneError:
    return PeerGoneError(f"the peer is gone: {error.__cause__ or error}")
