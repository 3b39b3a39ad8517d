"""Accepts connections within the limits, serves each in a task of its own, and stops gracefully.

`Server.serve` accepts connections on listeners. Any exception in creating or running a session is logged here, and
closes only that connection. If the system has no file descriptor left, accepting is tried again.
"""

from __future__ import annotations

import errno
import logging
import os
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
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
"""How long accepting pauses when the system is out of descriptors or memory."""
_MAX_ACCEPT_BURST = 64
"""How many more pending connections are accepted at once, before the connected clients get a turn."""
_BIND_ATTEMPTS = 10
"""How often `open_listeners` looks for a port that is free on all addresses of a host."""

S = TypeVar("S", bound="Session")


class OpenListener(NamedTuple):
    """A listener, and the sockets on which it accepts connections."""

    config: ListenerConfig
    sockets: Sequence[trio.abc.Listener[trio.abc.Stream]]

    async def aclose(self) -> None:
        """Accept no more connections."""
        for listener in self.sockets:
            await listener.aclose()

    def duplicate(self) -> OpenListener:
        """Return a duplicate of this listener, which stays open when this listener is closed.

        Connections that arrive in between wait in the backlog until the duplicate accepts them.
        """
        sockets = [listener.socket for listener in self.sockets if isinstance(listener, trio.SocketListener)]
        return self._replace(sockets=[trio.SocketListener(sock.dup()) for sock in sockets])


class SessionServer(Generic[S]):
    """Runs a session for each connection to its listeners. After `stop`, it can't be started again."""

    def __init__(self, limits: Limits) -> None:
        self.limits = limits
        self._sessions: set[S] = set()
        self._eviction_candidates: dict[S, None] = {}
        """The sessions that may not have sent a request yet, as an ordered set with the oldest first."""
        self._session_ended = trio.lowlevel.ParkingLot()
        self._accept_scope = trio.CancelScope()

    def _create_session(
        self, stream: trio.abc.Stream, peer: str, listener: ListenerConfig, background_nursery: trio.Nursery
    ) -> S:
        """Create the session for a new connection.

        ``background_nursery`` runs tasks that serve several streams.
        """
        raise NotImplementedError

    @property
    def connections(self) -> int:
        """The number of open connections."""
        return len(self._sessions)

    async def wait_until_disconnected(self) -> None:
        """Return once no connection is open."""
        while self._sessions:
            await self._session_ended.park()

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
        async with trio.open_nursery() as background_nursery:
            background_nursery.start_soon(self._close_idle_sessions)
            async with trio.open_nursery() as session_nursery:
                try:
                    await self._accept_until_stopped(listeners, session_nursery, background_nursery, task_status)
                finally:
                    with trio.CancelScope(shield=True):
                        for listener in listeners:
                            await listener.aclose()

                session_nursery.cancel_scope.deadline = trio.current_time() + self.limits.stop_grace
                for session in self._sessions:
                    session.stop()
            background_nursery.cancel_scope.cancel()

    def stop(self) -> None:
        """Stop gracefully, as `serve` explains. Any task of the same trio run may call this, and more than once."""
        self._accept_scope.cancel()

    async def _admit(
        self, stream: trio.abc.Stream, peer: str, listener: ListenerConfig, background_nursery: trio.Nursery
    ) -> S | None:
        """Create and register a session, or return ``None`` if that fails or a limit rejects the connection."""
        reached_limit = self._describe_reached_limit(stream)
        if reached_limit is not None:
            if not await self._evict_new_or_abandoned_session(reached_limit):
                logger.warning("%s: rejected: %s", peer, reached_limit)
                return None
            if isinstance(stream, trio.SocketStream):
                stream = _move_to_lowest_descriptor(stream)

        try:
            session = self._create_session(stream, peer, listener, background_nursery)
        except Exception as error:
            _log_failure(peer, error)
            # The caller cannot close a stream that has moved to another descriptor.
            await trio.aclose_forcefully(stream)
            return None
        self._sessions.add(session)
        self._eviction_candidates[session] = None
        return session

    def _describe_reached_limit(self, stream: trio.abc.Stream) -> str | None:
        """Return why this additional connection exceeds a limit, or ``None`` if it does not."""
        if len(self._sessions) >= self.limits.max_connections:
            return f"{self.connections} connections are open, and no more are allowed"
        if isinstance(stream, trio.SocketStream) and is_reserved(stream.socket.fileno()):
            return f"{self.connections} connections are open, and the process may not open more files (ulimit -n)"
        return None

    async def _evict_new_or_abandoned_session(self, reason: str) -> bool:
        """Close a connection whose client has done nothing yet or has gone, and return whether there was one."""
        while self._eviction_candidates:
            oldest = next(iter(self._eviction_candidates))
            del self._eviction_candidates[oldest]
            if oldest.is_new:
                await oldest.make_room(f"it had sent no request, and was evicted for a new connection: {reason}")
                return True

        # These come last, because evicting one discards its pending request.
        abandoned = next((session for session in self._sessions if session.is_abandoned), None)
        if abandoned is None:
            return False
        await abandoned.make_room(f"its client had gone, and it was evicted for a new connection: {reason}")
        return True

    async def _run_session(self, session: S) -> None:
        try:
            await session.run()
        except Exception as error:
            _log_failure(session.peer, error)
        finally:
            self._forget_connection(session)

    def _forget_connection(self, session: S) -> None:
        """Stop counting a session whose stream is closed. This may be called more than once."""
        self._sessions.discard(session)
        self._session_ended.unpark_all()
        self._eviction_candidates.pop(session, None)

    async def _close_idle_sessions(self) -> None:
        """Close idle connections. One task does this for all sessions, and sleeps until the earliest timeout."""
        while True:
            now = trio.current_time()
            next_check_times = [session.close_if_idle(now) for session in self._sessions]
            # A connection that arrives during the sleep cannot time out sooner than a full timeout from now.
            await trio.sleep_until(min(next_check_times, default=now + self.limits.idle_timeout))

    async def _accept_until_stopped(
        self,
        listeners: Sequence[OpenListener],
        session_nursery: trio.Nursery,
        background_nursery: trio.Nursery,
        task_status: trio.TaskStatus[None],
    ) -> None:
        with self._accept_scope:
            async with trio.open_nursery() as acceptor_nursery:
                for config, acceptors in listeners:
                    for acceptor in acceptors:
                        acceptor_nursery.start_soon(
                            self._accept_connections, acceptor, config, session_nursery, background_nursery
                        )
                task_status.started()

    async def _accept_connections(
        self,
        acceptor: trio.abc.Listener[trio.abc.Stream],
        listener: ListenerConfig,
        session_nursery: trio.Nursery,
        background_nursery: trio.Nursery,
    ) -> None:
        is_out_of_resources = False
        while True:
            try:
                stream = await acceptor.accept()
                await self._start_session(stream, listener, session_nursery, background_nursery)
                # Each `accept` gives every busy client a turn, so all pending connections are accepted together.
                for _ in range(_MAX_ACCEPT_BURST):
                    pending_stream = _accept_nowait(acceptor)
                    if pending_stream is None:
                        break
                    await self._start_session(pending_stream, listener, session_nursery, background_nursery)
            except OSError as error:
                if error.errno not in _OUT_OF_RESOURCES:
                    raise
                # Descriptors become free when connections end. The error is logged once, and not for each attempt.
                if not is_out_of_resources:
                    logger.log(logging.ERROR, "can't accept connections, trying again: %s", os.strerror(error.errno))
                is_out_of_resources = True
                await trio.sleep(_ACCEPT_RETRY_S)
            else:
                is_out_of_resources = False

    async def _start_session(
        self,
        stream: trio.abc.Stream,
        listener: ListenerConfig,
        session_nursery: trio.Nursery,
        background_nursery: trio.Nursery,
    ) -> None:
        session = None
        try:
            stream = _reclaim_descriptor(stream)
            # The connection is counted here and not in its task, since many may be accepted before the first task runs.
            session = await self._admit(stream, peer_name(stream), listener, background_nursery)
        finally:
            if session is None:
                await trio.aclose_forcefully(stream)
            else:
                session_nursery.start_soon(self._run_session, session)


class Server(SessionServer["ClientSession"]):
    """Serves the clients of a controller, which may have several listeners.

    ``access`` maps the name of each secured listener to its security. ``on_request`` is called with each request before
    the controller gets it.
    """

    def __init__(
        self,
        controller: RequestHandler,
        *,
        limits: Limits | None = None,
        access: Mapping[str, ListenerSecurity] = MappingProxyType({}),
        on_request: RequestObserver | None = None,
    ) -> None:
        super().__init__(limits or Limits())
        self._controller = controller
        self._handle_request: AnswerFunction = controller.answer
        self._security_by_listener = access
        self._on_request = on_request
        self._watch: SocketWatch | None = None

    def set_request_handler(self, answer: AnswerFunction) -> None:
        """Route all further requests to ``answer``, including the requests of open connections.

        Initially, requests go to the controller's ``answer``.
        """
        self._handle_request = answer
        for session in self._sessions:
            session.answer = answer

    def close_connections(self, kind: ListenerKind) -> None:
        """Close the connections to listeners of that kind after their pending responses. Clients may reconnect."""
        for session in self._sessions:
            if session.kind == kind:
                session.stop()

    def _create_session(
        self, stream: trio.abc.Stream, peer: str, listener: ListenerConfig, background_nursery: trio.Nursery
    ) -> ClientSession:
        # Imported at the first connection, since it pulls in the codec.
        from mockcontroller.listener.session import ClientSession

        session = ClientSession(
            self._controller,
            stream,
            peer,
            limits=self.limits,
            listener=listener,
            access=self._security_by_listener.get(listener.name),
            on_request=self._on_request,
            watch=self._ensure_watch(background_nursery),
            on_release=self._forget_connection,
        )
        session.answer = self._handle_request
        return session

    def _ensure_watch(self, background_nursery: trio.Nursery) -> SocketWatch | None:
        """Return the watch that all sockets share, starting it for the first client. Only Linux has a watch."""
        if self._watch is None:
            from mockcontroller.listener.sockets import SocketWatch

            self._watch = SocketWatch.create_if_supported()
            if self._watch is not None:
                background_nursery.start_soon(self._watch.run)
        return self._watch


def _log_failure(peer: str, error: Exception) -> None:
    # The failure may come from a log handler of the embedding program, which would then raise again.
    with suppress(Exception):
        logger.error("%s: closed: the connection could not be served", peer, exc_info=error)


def _accept_nowait(listener: trio.abc.Listener[trio.abc.Stream]) -> trio.SocketStream | None:
    """Accept a pending connection, or return ``None``. The next ``listener.accept()`` raises any error."""
    if not isinstance(listener, trio.SocketListener):
        return None

    # A trio socket has no synchronous accept, so its descriptor is borrowed.
    stdlib_socket = socket.socket(fileno=listener.socket.fileno())
    try:
        accepted, _ = stdlib_socket.accept()
    except OSError:
        return None
    finally:
        stdlib_socket.detach()
    return trio.SocketStream(trio.socket.from_stdlib_socket(accepted))


def _reclaim_descriptor(stream: trio.abc.Stream) -> trio.abc.Stream:
    """Move a connection that has a reserved descriptor to that of a client which has gone from any node, if one has."""
    if not isinstance(stream, trio.SocketStream) or not is_reserved(stream.socket.fileno()):
        return stream
    # Imported only here, to keep it out of the start.
    from mockcontroller.listener.abandoned_sockets import get_waiting_sessions

    return _move_to_lowest_descriptor(stream) if get_waiting_sessions().release_abandoned() else stream


def _move_to_lowest_descriptor(stream: trio.SocketStream) -> trio.SocketStream:
    """Return the same connection on the lowest free descriptor, as `is_reserved` requires."""
    duplicate = stream.socket.dup()
    stream.socket.close()
    return trio.SocketStream(duplicate)


def peer_name(stream: trio.abc.Stream) -> str:
    """Return the client's address, such as ``127.0.0.1:40123``, or ``?`` if it is unknown."""
    if not isinstance(stream, trio.SocketStream):
        return "?"
    try:
        host, port = stream.socket.getpeername()[:2]
    except (OSError, ValueError):
        return "?"
    return str(Address(host, port))


async def open_listeners(address: Address) -> tuple[list[trio.SocketListener], int]:
    """Listen on every address of the host. Returns the listeners and their port, which is the same for all.

    With port 0 the system chooses a free port. Raises OSError if an address can't be bound, or the host is unknown.
    """
    for attempt in range(1, _BIND_ATTEMPTS + 1):
        listeners = await trio.open_tcp_listeners(address.port, host=for_lookup(address.host))
        ports = {bound_port(listener) for listener in listeners}
        if len(ports) == 1:
            return listeners, ports.pop()

        # With port 0 and a name like localhost, each address of the name got a different port. The first of these ports
        # is nearly always free on the other addresses too.
        first_port = bound_port(listeners[0])
        for listener in listeners:
            await listener.aclose()
        try:
            return await trio.open_tcp_listeners(first_port, host=for_lookup(address.host)), first_port
        except OSError:
            if attempt == _BIND_ATTEMPTS:
                raise
    raise AssertionError("unreachable")


def bound_port(listener: trio.SocketListener) -> int:
    """Return the TCP port that a listener is bound to."""
    _host, port, *_ = listener.socket.getsockname()
    assert isinstance(port, int)
    return port
