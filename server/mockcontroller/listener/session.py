"""One client connection: reads requests, passes them to the controller and sends the responses.

A client may pipeline requests. As in Kafka they are handled in order, so each sees the effects of the earlier ones. A
burst takes three steps:

1. The bytes that the client sent are read in one chunk.
2. Its requests go to the controller one at a time. Most responses are ready at once, and are queued.
3. The responses are sent together, and reading resumes.

Step 2 is the synchronous `_handle_requests`. It returns why it paused, and the session's task does the waiting:

* No request is left: the task sends the responses and waits for data.
* A response is not ready: the task awaits it without reading, while ``response_queue`` sends the earlier responses.
* The turn is over: the task yields to other connections.
* The connection must close: the task sends the responses first.

Waking a task per client would cost more than the response. So one `SocketWatch` calls `read` and `write` for all
sockets, and wakes the session's task only for the last three reasons or a partial write. Without a watch, or on TLS,
the task reads by itself.

Any error ends only its own session, with one log line. A half-closed client still gets its responses. A client that
vanishes during a request is noticed when the response is sent, at the idle timeout, at the connection limit, or by
``abandoned_sockets``.
"""

from __future__ import annotations

import contextlib
import enum
import logging
import os
from collections.abc import Awaitable, Callable, Coroutine
from functools import partial
from typing import TYPE_CHECKING, Final

import trio

from kafkaproto.common.constants import ANONYMOUS
from kafkaproto.kraft.controller_rules.acl_hosts import client_host
from kafkaproto.protocol.frames import Request
from mockcontroller.exchange.requests import Client, FaultyResponse, Reply, RequestContext
from mockcontroller.exchange.response_limit import ResponseTooLargeError
from mockcontroller.listener.abandoned_sockets import get_waiting_sessions
from mockcontroller.listener.connection import NEED_DATA, Closed, Connection
from mockcontroller.listener.departed_peers import has_peer_closed
from mockcontroller.listener.interfaces import AnswerFunction, RequestHandler, RequestObserver
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.muting import Mute
from mockcontroller.listener.response_queue import PeerGoneError, ResponseQueue, close_stream
from mockcontroller.listener.sockets import TURN_S
from mockcontroller.logs.formatters import request_log

if TYPE_CHECKING:
    from mockcontroller.listener.handshake import LimitedSession
    from mockcontroller.listener.sockets import SocketWatch
    from mockcontroller.options.listener_config import ListenerConfig, ListenerKind
    from mockcontroller.security.listener_security import ListenerSecurity

logger = logging.getLogger("mockcontroller.server")

_RECEIVE_BYTES = 65_536
"""Small enough to be cheap for one request, large enough that a burst arrives in one chunk."""

# A clock check per request costs too much, so the clock is checked only after a number of requests, or of response
# bytes, since slow requests mostly have large responses. A turn has at most 8 * 8 requests. The counts are prebuilt
# ranges, so that the request loop allocates none.
_CLOCK_CHECKS_PER_TURN = range(8)
_REQUESTS_PER_CLOCK_CHECK = range(8)
_BYTES_PER_CLOCK_CHECK = 4096

_NO_DESCRIPTOR = -1


class _Turn(enum.Enum):
    """A marker for the end of a turn, which is the time in which one session handles requests while all others wait."""

    OVER = enum.auto()


# Looking up an enum member in its class costs more than comparing it, so the hot path uses this alias.
_TURN_OVER: Final = _Turn.OVER

_Pause = Closed | Awaitable[Reply] | _Turn | None
"""Why request handling paused: to close, to await a response, at the end of a turn, or for `NEED_DATA`."""


class ClientSession:
    """Serves one stream from its first byte to its end. `run` may be called once.

    ``access`` is the listener's security, if any. ``watch`` reads a plain socket on the session's behalf.
    ``on_release`` gets the session if that closes its socket before it ends.
    """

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
        on_release: Callable[[ClientSession], None] = lambda _: None,
    ) -> None:
        self.peer = peer
        self.answer: AnswerFunction = controller.answer
        """The function that handles requests. It may be replaced at any time."""
        self._controller = controller
        self._security = access
        self._admission_timeout = limits.admission_timeout
        self._stream = stream
        self._idle_timeout = limits.idle_timeout
        self._client = Client(
            peer, client_host(peer), listener.name, kind=listener.kind, max_response_bytes=limits.max_response_bytes
        )
        self._on_request = on_request
        self._connection = Connection(
            controller.schema_set,
            controller.gates[listener.kind],
            check_of=lambda key: controller.check_of(key, listener.kind),
            explain_missing=lambda key, version: controller.explain_missing_version(listener.kind, key, version),
            max_frame=limits.max_frame_bytes,
            max_response=limits.max_response_bytes,
        )
        self._responses = ResponseQueue(stream)
        self._cancel_scope = trio.CancelScope()
        self._idle_since = trio.current_time()
        self._limited_session: LimitedSession | None = None
        """Wraps `answer` if the client must re-authenticate."""
        self._closed_event: trio.Event | None = None
        """Created by `make_room`, and set once the stream is closed."""
        self._stopping = False
        self._is_muted = False
        self._listening = False
        """Whether the session is waiting for the client, and so can be cancelled without losing a response."""
        self._awaited_request: RequestContext | None = None
        """The request whose response is awaited."""
        self._turn_deadline = 0.0
        """When the current turn ends, on trio's clock."""

        self._watch: SocketWatch | None = None
        self._socket: trio.socket.SocketType | None = None
        self._descriptor = _NO_DESCRIPTOR
        self._waiting_sessions = get_waiting_sessions()
        self._on_release = on_release
        if isinstance(stream, trio.SocketStream):
            self._watch = watch
            self._socket = stream.socket
            self._descriptor = stream.socket.fileno()
        self._parking_lot = trio.lowlevel.ParkingLot()
        """Where the session's task sleeps while the watch serves the socket."""
        self._wake_reason: _Pause | Exception = None
        """Why the watch last woke the session's task."""

    async def run(self) -> None:
        """Serve until either side ends the session, then close the stream."""
        try:
            async with trio.open_nursery() as nursery:
                with self._cancel_scope:
                    await self._serve(nursery)
                nursery.cancel_scope.cancel()
        except* PeerGoneError as group:
            # The error arrives in a group, since the background sender may raise it.
            logger.info("%s: closed: %s", self.peer, group.exceptions[0])
        finally:
            try:
                await close_stream(self._stream)
            finally:
                # The task that accepts connections may be waiting in `make_room`.
                if self._closed_event is not None:
                    self._closed_event.set()

    @property
    def kind(self) -> ListenerKind:
        """The kind of listener that the client connected to."""
        return self._client.kind

    @property
    def is_new(self) -> bool:
        """Whether the client has neither authenticated nor sent a request."""
        return self._client.principal == ANONYMOUS and self._awaited_request is None and self._responses.is_unused

    @property
    def is_abandoned(self) -> bool:
        """Whether the client has closed the connection while a request is pending or the connection is muted."""
        if self._descriptor == _NO_DESCRIPTOR or self._cancel_scope.cancel_called:
            return False
        is_waiting = self._awaited_request is not None or self._is_muted
        return is_waiting and has_peer_closed(self._descriptor)

    async def make_room(self, why: str) -> None:
        """Close the connection to make room for a new one, and return once it is closed."""
        logger.warning("%s: closed: %s", self.peer, why)
        self._closed_event = trio.Event()
        self._cancel_scope.cancel()
        await self._closed_event.wait()

    def release_socket(self) -> None:
        """Close the socket of a client that has gone. Its requests are still handled, until the idle timeout."""
        assert self._socket is not None
        logger.info("%s: closed: the peer is gone while its request waits", self.peer)
        if self._watch is not None:
            # A watched socket has no TLS, so the requests that are still in it can be kept too.
            with contextlib.suppress(OSError):
                while data := os.read(self._descriptor, _RECEIVE_BYTES):
                    self._connection.receive(data)
        self._socket.close()
        self._descriptor = _NO_DESCRIPTOR
        self._responses.is_discarding = True
        self._stopping = True
        self._cancel_scope.deadline = trio.current_time() + self._idle_timeout
        self._on_release(self)

    def stop(self) -> None:
        """Stop after responding to the received requests."""
        self._stopping = True
        if self._listening:
            self._cancel_scope.cancel()

    def close_if_idle(self, now: float) -> float:
        """Close the connection if it has been idle for too long, and return the time of the next check."""
        sending = self._responses.sending
        if self._awaited_request is not None and not sending and not self.is_abandoned:
            # A peer that awaits a response is not idle, but must still read the earlier responses.
            self._idle_since = now

        idle_since = max(self._idle_since, self._responses.last_send)
        if now >= idle_since + self._idle_timeout:
            reason = "the peer did not read its responses" if sending else "idle"
            logger.info("%s: closed: %s for %g s", self.peer, reason, self._idle_timeout)
            self._idle_since = idle_since = now
            self._cancel_scope.cancel()
        return idle_since + self._idle_timeout

    async def _serve(self, nursery: trio.Nursery) -> None:
        """Admit the client, and then wait out each pause in request handling until the session ends."""
        pause: _Pause = NEED_DATA
        if self._security is not None:
            pause = await self._admit_client(self._security)

        while True:
            while pause is not NEED_DATA:
                if isinstance(pause, Closed):
                    await self._finish(pause)
                    return
                if pause is _TURN_OVER:
                    pause = await self._yield_turn()
                else:
                    pause = await self._await_reply(pause, nursery)

            await self._responses.send()
            if self._stopping:
                return
            pause = await self._listen()

    async def _admit_client(self, security: ListenerSecurity) -> _Pause:
        """Perform the TLS handshake and authentication. Returns `Closed` if the client is rejected."""
        # Imported only here, because plaintext listeners need neither TLS nor SASL.
        from mockcontroller.listener.handshake import (
            HandshakeRejectedError,
            LimitedSession,
            authenticate,
            negotiate_tls,
        )

        self._listening = True
        try:
            with trio.move_on_after(self._admission_timeout):
                if security.tls is not None:
                    self._stream, principal = await negotiate_tls(security, self._stream)
                    self._responses = ResponseQueue(self._stream)
                    # The watch reads the raw socket, so it cannot serve a TLS stream.
                    self._watch = None
                    self._client = self._client._replace(principal=principal)

                if security.requires_sasl:
                    sasl_session = await authenticate(
                        security, self._stream, self._connection, self._client, self._controller
                    )
                    self._client = self._client._replace(principal=sasl_session.principal)
                    if sasl_session.seconds is not None:
                        self._limited_session = LimitedSession(security, self._controller, sasl_session)

                # Requests may have arrived with the last SASL message.
                return _TURN_OVER
        except HandshakeRejectedError as error:
            self._responses.gathered.append(error.last_answer)
            return error.closed
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise _build_peer_gone_error(error) from error
        finally:
            self._listening = False
        return Closed(f"the TLS handshake or authentication took more than {self._admission_timeout:g} s")

    async def _listen(self) -> _Pause:
        """Wait for data from the client and handle it, or let the watch do both."""
        self._listening = True
        try:
            if self._watch is not None:
                return await self._delegate_to_watch(self._watch)
            data = await self._receive()
            return self._handle_data(data, trio.current_time())
        finally:
            self._listening = False

    async def _receive(self) -> bytes:
        try:
            return bytes(await self._stream.receive_some(_RECEIVE_BYTES))
        except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
            raise _build_peer_gone_error(error) from error

    async def _yield_turn(self) -> _Pause:
        """Let other connections run, flushing a full response queue meanwhile, and then begin the next turn."""
        if self._responses.room <= 0:
            await self._responses.send()
        else:
            await trio.lowlevel.checkpoint()
        self._turn_deadline = trio.current_time() + TURN_S
        return self._handle_requests()

    async def _await_reply(self, pending: Awaitable[Reply], nursery: trio.Nursery) -> _Pause:
        """Wait for the response to the current request, and then continue with the buffered requests."""
        self._responses.send_if_next_is_late(nursery)
        reply = None
        self._begin_wait()
        try:
            reply = await pending
        except ResponseTooLargeError as error:
            return Closed(str(error))
        except Exception as error:
            return self._log_failure(error)
        finally:
            self._waiting_sessions.discard(self)
            context = self._awaited_request
            self._awaited_request = None
            assert context is not None
            # `_handle_requests` reports an ordinary response. A missing or faulty response is reported here.
            if context.on_response is not None and (reply is None or isinstance(reply, FaultyResponse)):
                context.on_response(reply)

        if isinstance(reply, FaultyResponse):
            return await self._send_faulty_response(context, reply)
        return self._handle_requests(context, reply)

    async def _send_faulty_response(self, context: RequestContext, reply: FaultyResponse) -> _Pause:
        """Send a faulty response, and continue unless the fault closes the connection."""
        log = request_log()
        if log is not None:
            log(context, reply)

        try:
            data = reply.spoil(self._connection.send_response(reply.body, reply.version))
        except ResponseTooLargeError as error:
            return Closed(str(error))
        self._responses.gathered.append(data)
        self._responses.room -= len(data)

        if reply.reason:
            return Closed(reply.reason)
        if reply.mute_s:
            await self._responses.send()
            self._is_muted = True
            self._begin_wait()
            try:
                await Mute(reply).wait()
            finally:
                self._waiting_sessions.discard(self)
                self._is_muted = False
        return self._handle_requests()

    def _begin_wait(self) -> None:
        if self._descriptor != _NO_DESCRIPTOR:
            self._waiting_sessions.add(self)

    async def _finish(self, closed: Closed) -> None:
        """Send the remaining responses, and log why the connection is closed."""
        await self._responses.send()
        level = logging.DEBUG if closed.by_peer else logging.WARNING
        logger.log(level, "%s: closed: %s", self.peer, closed.reason)
        if not closed.by_peer:
            await self._responses.linger()

    def _handle_data(self, data: bytes, now: float) -> _Pause:
        """Begin a turn, and handle the requests in the received data."""
        self._idle_since = now
        self._turn_deadline = now + TURN_S
        self._connection.receive(data)
        return self._handle_requests()

    def _handle_requests(self, context: RequestContext | None = None, reply: Reply | None = None) -> _Pause:
        """Handle the buffered requests, and return the reason to pause.

        To resume after a response was awaited, pass its request as ``context`` and the response as ``reply``.
        """
        # Every request passes through this loop, so it calls no helpers, and uses local variables for speed.
        connection = self._connection
        client = self._client
        on_request = self._on_request
        log = request_log()
        queued_responses = self._responses.gathered
        free_bytes = self._responses.room
        handle_request = self.answer
        if self._limited_session is not None:
            handle_request = partial(self._limited_session.answer, self.answer)

        try:
            for _ in _CLOCK_CHECKS_PER_TURN:
                free_bytes_at_next_check = free_bytes - _BYTES_PER_CLOCK_CHECK
                for _ in _REQUESTS_PER_CLOCK_CHECK:
                    # Only the first pass after resuming already has a response.
                    if reply is None:
                        request = connection.next_request()
                        if not isinstance(request, Request):
                            return request  # `Closed` or `NEED_DATA`.
                        context = RequestContext(request, client, connection.unsupported_version)
                        if on_request is not None:
                            on_request(context)
                        result = handle_request(context)
                        if not isinstance(result, Reply):
                            self._awaited_request = context
                            return result
                        reply = result

                    response = connection.send_response(reply.body, reply.version)
                    assert context is not None
                    if log is not None:
                        log(context, reply)
                    if context.on_response is not None:
                        context.on_response(reply)
                    reply = None

                    queued_responses.append(response)
                    free_bytes -= len(response)
                    if free_bytes <= free_bytes_at_next_check:
                        break

                if free_bytes <= 0 or trio.current_time() >= self._turn_deadline:
                    break
        except ResponseTooLargeError as error:
            if context is not None and context.on_response is not None:
                context.on_response(None)
            return Closed(str(error))
        except Exception as error:
            return self._log_failure(error)
        finally:
            self._responses.room = free_bytes
        return _TURN_OVER if connection.buffered else NEED_DATA

    def _log_failure(self, error: Exception) -> Closed:
        logger.error("%s: a request could not be handled", self.peer, exc_info=error)
        return Closed(f"a request could not be handled ({type(error).__name__})")

    async def _delegate_to_watch(self, watch: SocketWatch) -> _Pause:
        """Let the watch serve the socket, and return the reason to pause."""
        try:
            watch.watch(self._descriptor, self)
        except OSError:
            # The socket cannot be watched, so this task reads it from now on.
            self._watch = None
            data = await self._receive()
            return self._handle_data(data, trio.current_time())

        try:
            await self._parking_lot.park()
        except trio.Cancelled:
            # The watch may have handled a request since the cancellation. Its coroutine would warn that it never ran.
            if isinstance(self._wake_reason, Coroutine):
                self._wake_reason.close()
            raise
        finally:
            watch.unwatch(self._descriptor)

        if isinstance(self._wake_reason, Exception):
            raise self._wake_reason
        return self._wake_reason

    def _wake(self, reason: _Pause | Exception) -> None:
        """Take the socket back from the watch, and wake the session's task."""
        assert self._watch is not None
        self._watch.unwatch(self._descriptor)
        self._listening = False
        self._wake_reason = reason
        self._parking_lot.unpark()

    def read(self, now: float) -> None:
        """Read and handle the available data. The watch calls this while the session's task sleeps."""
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
        """Write the queued responses. The watch calls this after `read`."""
        # If `read` woke the session's task, that task sends the responses.
        if self._listening and not self._responses.write(self._descriptor):
            self._wake(NEED_DATA)

    def fail(self, error: Exception) -> None:
        """Raise an exception of `read` or `write` in the session's task, since the watch's task serves all clients."""
        self._wake(error)


def _build_peer_gone_error(error: Exception) -> PeerGoneError:
    return PeerGoneError(f"the peer is gone: {error.__cause__ or error}")
