"""Accepts connections within the limits, serves each in a task of its own, and stops gracefully.

`Server.serve` accepts connections on listeners. `Server.serve_stream` serves a single stream, for instance a memory
stream of a test. An error in one connection doesn't affect the others. If the system has no file descriptor left,
accepting is tried again.
"""

from __future__ import annotations

import errno
import logging
import os
import socket
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Generic, NamedTuple, TypeVar

import trio

from kafkaproto.protocol.addresses import Address
from mockcontroller.listener.limits import Limits, is_reserved
from mockcontroller.options.listener_config import for_lookup

if TYPE_CHECKING:
    from mockcontroller.listener.interfaces import AnswerFunction, RequestHandler, RequestObserver, Session
    from mockcontroller.listener.session import ClientSession
    from mockcontroller.listener.sockets import SocketWatch
    from mockcontroller.options.listener_config import ListenerConfig, ListenerKind
    from mockcontroller.security.listener_security import ListenerSecurity

logger = logging.getLogger("mockcontroller.server")

_OUT_OF_RESOURCES = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.ENOBUFS})
_ACCEPT_RETRY_S = 0.1
_ACCEPTED_AT_A_STRETCH = 64
_BIND_TRIES = 10

S = TypeVar("S", bound="Session")


class OpenListener(NamedTuple):
    """A listener, and the sockets on which it accepts connections."""

    config: ListenerConfig
    sockets: Sequence[trio.abc.Listener[trio.abc.Stream]]

    async def aclose(self) -> None:
        """Accept no more connections."""
        for listener in self.sockets:
            await listener.aclose()

    def again(self) -> OpenListener:
        """The same listener, which stays open when this one is closed. What comes meanwhile waits for it."""
        sockets = [listener.socket for listener in self.sockets if isinstance(listener, trio.SocketListener)]
        return self._replace(sockets=[trio.SocketListener(listener.dup()) for listener in sockets])


class SessionServer(Generic[S]):
    """Runs a session for each connection to its listeners. After `stop`, it can't be started again."""

    def __init__(self, limits: Limits) -> None:
        self.limits = limits
        self._sessions: set[S] = set()
        self._perhaps_new: dict[S, None] = {}
        """Candidates for eviction, oldest first."""
        self._waiting_for_ends = trio.lowlevel.ParkingLot()
        self._accepting = trio.CancelScope()

    def _create_session(
        self, stream: trio.abc.Stream, peer: str, listener: ListenerConfig, beside: trio.Nursery | None
    ) -> S:
        """``beside``, if given, is a nursery for tasks that serve this and other streams."""
        raise NotImplementedError

    @property
    def connections(self) -> int:
        """How many connections are open."""
        return len(self._sessions)

    async def until_deserted(self) -> None:
        """Return once no connection is open."""
        while self._sessions:
            await self._waiting_for_ends.park()

    @property
    def peers(self) -> set[str]:
        """The clients that are connected now, as they are named in logs."""
        return {session.peer for session in self._sessions}

    async def serve(
        self, listeners: Sequence[OpenListener], *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED
    ) -> None:
        """Serve connections until `stop`, then close the listeners and finish the received requests.

        ``task_status`` reports the start once every listener accepts. Requests still pending ``limits.stop_grace``
        seconds after the stop are abandoned. Cancellation closes everything at once.
        """
        async with trio.open_nursery() as beside:
            beside.start_soon(self._end_the_idle)
            async with trio.open_nursery() as connections:
                try:
                    with self._accepting:
                        async with trio.open_nursery() as acceptors:
                            for config, sockets in listeners:
                                for acceptor in sockets:
                                    acceptors.start_soon(self._accept, acceptor, config, connections, beside)
                            task_status.started()
                finally:
                    with trio.CancelScope(shield=True):
                        for listener in listeners:
                            await listener.aclose()
                connections.cancel_scope.deadline = trio.current_time() + self.limits.stop_grace
                for session in self._sessions:
                    session.stop()
            beside.cancel_scope.cancel()

    def stop(self) -> None:
        """Stop gracefully, as `serve` explains. Any task of the same trio run may call this, and more than once."""
        self._accepting.cancel()

    async def serve_stream(self, stream: trio.abc.Stream, peer: str, listener: ListenerConfig) -> None:
        """Serve one stream to its end, as if it had come in on that listener, and close it. ``peer`` is the client's
        name in logs, such as ``127.0.0.1:40123``.

        If there are ``limits.max_connections`` already, the stream is closed at once. Raises nothing but
        trio.Cancelled.
        """
        session = await self._admit(stream, peer, listener)
        if session is None:
            await trio.aclose_forcefully(stream)
            return
        async with trio.open_nursery() as beside:
            beside.start_soon(self._end_the_idle)
            await self._converse(session)
            beside.cancel_scope.cancel()

    async def _admit(
        self, stream: trio.abc.Stream, peer: str, listener: ListenerConfig, beside: trio.Nursery | None = None
    ) -> S | None:
        """Start a session, or return ``None`` at the connection limit."""
        full = self._full(stream)
        if full and not await self._make_room(full):
            logger.warning("%s: rejected: %s", peer, full)
            return None
        if full and isinstance(stream, trio.SocketStream):
            stream = _with_lowest_number(stream)
        session = self._create_session(stream, peer, listener, beside)
        self._sessions.add(session)
        self._perhaps_new[session] = None
        return session

    def _full(self, stream: trio.abc.Stream) -> str:
        """Why there can't be one more connection. It is empty if there can."""
        if len(self._sessions) >= self.limits.max_connections:
            return f"{self.connections} connections are open, and no more are allowed"
        if isinstance(stream, trio.SocketStream) and is_reserved(stream.socket.fileno()):
            return f"{self.connections} connections are open, and the process may not open more files (ulimit -n)"
        return ""

    async def _make_room(self, full: str) -> bool:
        """Close the oldest connection whose client has done nothing yet. False if there is none."""
        while self._perhaps_new:
            oldest = next(iter(self._perhaps_new))
            del self._perhaps_new[oldest]
            if oldest.is_new:
                await oldest.make_room(full)
                return True
        return False

    async def _converse(self, session: S) -> None:
        try:
            await session.run()
        finally:
            self._sessions.discard(session)
            self._waiting_for_ends.unpark_all()
            self._perhaps_new.pop(session, None)

    async def _end_the_idle(self) -> None:
        """Close idle connections. One task does this for all, and sleeps until the first may be idle for too long."""
        while True:
            now = trio.current_time()
            # A connection that comes meanwhile can't reach its timeout before that.
            latest = now + self.limits.idle_timeout
            await trio.sleep_until(min((session.close_if_idle(now) for session in self._sessions), default=latest))

    async def _accept(
        self,
        opened: trio.abc.Listener[trio.abc.Stream],
        listener: ListenerConfig,
        connections: trio.Nursery,
        beside: trio.Nursery,
    ) -> None:
        starved = False
        while True:
            try:
                await self._take_in(await opened.accept(), listener, connections, beside)
                # Each `accept` gives every busy client a turn, so all pending connections are accepted together.
                for _ in range(_ACCEPTED_AT_A_STRETCH):
                    stream = _accept_at_once(opened)
                    if stream is None:
                        break
                    await self._take_in(stream, listener, connections, beside)
            except OSError as error:
                if error.errno not in _OUT_OF_RESOURCES:
                    raise
                # There are descriptors again when connections end. This is logged once, not for each try.
                if not starved:
                    logger.log(logging.ERROR, "can't accept connections, trying again: %s", os.strerror(error.errno))
                starved = True
                await trio.sleep(_ACCEPT_RETRY_S)
            else:
                starved = False

    async def _take_in(
        self, stream: trio.abc.Stream, listener: ListenerConfig, connections: trio.Nursery, beside: trio.Nursery
    ) -> None:
        session = None
        try:
            # The connection is counted here and not in its task, since many may be accepted before the first task runs.
            session = await self._admit(stream, peer_name(stream), listener, beside)
        finally:
            if session is None:
                await trio.aclose_forcefully(stream)
            else:
                connections.start_soon(self._converse, session)


class Server(SessionServer["ClientSession"]):
    """Serves the clients of a controller, which may have several listeners."""

    def __init__(
        self,
        controller: RequestHandler,
        *,
        limits: Limits | None = None,
        access: Mapping[str, ListenerSecurity] = MappingProxyType({}),
        on_request: RequestObserver | None = None,
    ) -> None:
        """``access`` has the security of each secured listener, by name. ``on_request`` sees each request first."""
        super().__init__(limits or Limits())
        self._controller = controller
        self._response: AnswerFunction = controller.answer
        self._access = access
        self._on_request = on_request
        self._watch: SocketWatch | None = None

    def answer_by(self, answer: AnswerFunction) -> None:
        """Route all further requests to that function, including those of open connections.

        At first it is the controller's.
        """
        self._response = answer
        for session in self._sessions:
            session.answer = answer

    def hang_up(self, kind: ListenerKind) -> None:
        """Close the connections to listeners of that kind after their pending responses. Clients may reconnect."""
        for session in self._sessions:
            if session.kind == kind:
                session.stop()

    def _create_session(
        self, stream: trio.abc.Stream, peer: str, listener: ListenerConfig, beside: trio.Nursery | None
    ) -> ClientSession:
        # Imported at the first connection, since it pulls in the codec.
        from mockcontroller.listener.session import ClientSession

        session = ClientSession(
            self._controller,
            stream,
            peer,
            limits=self.limits,
            listener=listener,
            access=self._access.get(listener.name),
            on_request=self._on_request,
            watch=None if beside is None else self._started_watch(beside),
        )
        session.answer = self._response
        return session

    def _started_watch(self, beside: trio.Nursery) -> SocketWatch | None:
        """The watch for all sockets, which is started with the first client."""
        if self._watch is None:
            from mockcontroller.listener.sockets import SocketWatch

            self._watch = SocketWatch.made()
            if self._watch is not None:
                beside.start_soon(self._watch.run)
        return self._watch


def _accept_at_once(listener: trio.abc.Listener[trio.abc.Stream]) -> trio.SocketStream | None:
    """Accept a pending connection, or return ``None``. The next ``listener.accept()`` raises any error."""
    if not isinstance(listener, trio.SocketListener):
        return None
    plain = socket.socket(fileno=listener.socket.fileno())
    try:
        accepted, _ = plain.accept()
    except OSError:
        return None
    finally:
        plain.detach()
    return trio.SocketStream(trio.socket.from_stdlib_socket(accepted))


def _with_lowest_number(stream: trio.SocketStream) -> trio.SocketStream:
    """The same connection by the lowest free descriptor. It has to have that: see `is_reserved`."""
    other = stream.socket.dup()
    stream.socket.close()
    return trio.SocketStream(other)


def peer_name(stream: trio.abc.Stream) -> str:
    """The client's address, such as ``127.0.0.1:40123``, or ``?`` if it is unknown."""
    if not isinstance(stream, trio.SocketStream):
        return "?"
    try:
        host, port = stream.socket.getpeername()[:2]
    except (OSError, ValueError):
        return "?"
    return str(Address(host, port))


async def open_listeners(address: Address) -> tuple[list[trio.SocketListener], int]:
    """Listen on every address of the host. Returns the listeners and their port, which is the same for all.

    With port 0 the system chooses a free one. Raises OSError if an address can't be bound, or if the host isn't known.
    """
    for attempt in range(1, _BIND_TRIES + 1):
        listeners = await trio.open_tcp_listeners(address.port, host=for_lookup(address.host))
        ports = {bound_port(listener) for listener in listeners}
        if len(ports) == 1:
            return listeners, ports.pop()
        # With port 0 and a name like localhost, each of its addresses got another port. The port of the first is nearly
        # always free for the others too.
        first = bound_port(listeners[0])
        for listener in listeners:
            await listener.aclose()
        try:
            return await trio.open_tcp_listeners(first, host=for_lookup(address.host)), first
        except OSError:
            if attempt == _BIND_TRIES:
                raise
    raise AssertionError("unreachable")


def bound_port(listener: trio.SocketListener) -> int:
    """The TCP port that a listener is bound to."""
    port = listener.socket.getsockname()[1]
    assert isinstance(port, int)
    return port
