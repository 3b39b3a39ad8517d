"""One client's connection through the proxy, with a connection of its own to the real broker.

Kafka handles the requests of a connection one at a time, and so does the proxy. That keeps responses in order whatever
a fault does, and holds at most one request and one response in memory. When either side closes, so does the other.

A request that a fault delays still reaches the broker after its client has gone, as on a slow network. Such a session
ends early only at the idle timeout or the connection limit.
"""

from __future__ import annotations

import enum
import logging
import socket
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import NamedTuple

import trio

from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.frames import LENGTH_BYTES
from kafkaproto.sets import SchemaSet
from mockcontroller.exchange.requests import (
    PRE_AUTHENTICATION_APIS,
    SASL_APIS,
    Client,
    FaultyResponse,
    Reply,
    RequestContext,
)
from mockcontroller.faults.actions import Responder
from mockcontroller.listener.departed_peers import has_peer_closed
from mockcontroller.listener.interfaces import RequestObserver
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.muting import Mute
from mockcontroller.listener.response_queue import PeerGoneError, ResponseQueue, close_stream
from mockcontroller.logs.formatters import flush_requests, request_log
from mockcontroller.proxy.broker_connection import BrokerConnection, BrokerGoneError
from mockcontroller.proxy.exchange import BrokerExchange
from mockcontroller.proxy.frame_reader import FrameReader, InvalidFrameError
from mockcontroller.proxy.sasl_observer import SaslObserver

logger = logging.getLogger("mockcontroller.proxy")

_MAX_UNSENT_BYTES = 4 * 2**20


class Handling(enum.Enum):
    """What a proxy does with a request."""

    OBSERVE = enum.auto()
    """Report and log it, and apply the faults."""
    FORWARD = enum.auto()
    """Only pass it on."""
    CLOSE = enum.auto()
    """Close its connection."""


class ProxyHooks(NamedTuple):
    """The functions through which a proxy reports requests and injects faults.

    ``on_request`` is called first with each request. ``answer`` then applies the faults, and passes the request to the
    responder. Both get only the requests that ``screen`` wants observed.
    """

    on_request: RequestObserver
    answer: Callable[[Responder, RequestContext], Reply | Awaitable[Reply]]
    screen: Callable[[RequestContext], Handling] = lambda _: Handling.OBSERVE
    overlays: tuple[str, ...] = ()
    """The names of the bundled overlays whose messages the node serves."""


class _ClosingError(Exception):
    """The proxy must close the connection. The message is the reason."""


class ProxySession:
    """Forwards one client's requests to broker ``node_id``, which listens at ``broker_address``.

    This class implements the listener's `Session` protocol.
    """

    def __init__(
        self,
        stream: trio.SocketStream,
        client: Client,
        *,
        node_id: int,
        broker_address: Address,
        limits: Limits,
        hooks: ProxyHooks,
        requires_sasl: bool,
    ) -> None:
        self.peer = client.peer
        self.is_new = True
        self._stream = stream
        self._client = client
        self._node_id = node_id
        self._broker_address = broker_address
        self._hooks = hooks
        self._schema_set = SchemaSet.bundled(*hooks.overlays)
        self._requires_sasl = requires_sasl
        self._idle_timeout = limits.idle_timeout
        self._requests = FrameReader(stream.socket.recv_into, limits.max_frame_bytes)
        self._responses = ResponseQueue(stream)
        self._sasl = SaslObserver()
        self._cancel_scope = trio.CancelScope()
        self._read_scope = trio.CancelScope()
        self._is_stopping = False
        self._idle_since = trio.current_time()
        self._client_waits = True
        """Whether the client waits for the broker or a fault. Otherwise it is muted, or must send or read."""
        self._mute: Mute | None = None
        self._closed_event = trio.Event()

    @property
    def is_abandoned(self) -> bool:
        """Whether the client has closed the connection while a request is pending or the connection is muted."""
        if self._cancel_scope.cancel_called:
            return False
        is_waiting = self._client_waits or self._mute is not None
        return is_waiting and has_peer_closed(self._stream.socket.fileno())

    async def run(self) -> None:
        """Serve until either side ends the session, then close the stream."""
        try:
            with self._cancel_scope:
                await self._connect_and_serve()
                await self._responses.linger()
        finally:
            # This keeps `is_abandoned` away from the closed socket.
            self._cancel_scope.cancel()
            try:
                await close_stream(self._stream)
            finally:
                # The task that accepts connections may be waiting in `make_room`.
                self._closed_event.set()

    def stop(self) -> None:
        """Close the connection after the response to the current request."""
        self._is_stopping = True
        self._read_scope.cancel()

    async def make_room(self, why: str) -> None:
        """Close the connection to make room for a new one, and return once it is closed."""
        logger.warning("%s: closed: %s", self.peer, why)
        self._cancel_scope.cancel()
        await self._closed_event.wait()

    def close_if_idle(self, now: float) -> float:
        """Close the connection if it has been idle for too long, and return the time of the next check."""
        if self._client_waits and not self.is_abandoned:
            self._idle_since = now
        deadline = self._idle_since + self._idle_timeout
        if now < deadline:
            return deadline

        logger.info("%s: closed: idle for %g s", self.peer, self._idle_timeout)
        self._idle_since = now
        self._cancel_scope.cancel()
        return now + self._idle_timeout

    async def _connect_and_serve(self) -> None:
        try:
            broker_stream = await trio.open_tcp_stream(*self._broker_address)
        except OSError as error:
            logger.info("%s: closed: node %d accepts no connection: %s", self.peer, self._node_id, error)
            return

        async with broker_stream, trio.open_nursery() as nursery:
            _allow_large_sends(self._stream)
            _allow_large_sends(broker_stream)
            broker = BrokerConnection(broker_stream)
            nursery.start_soon(broker.run, self.stop)
            await self._serve(broker)
            nursery.cancel_scope.cancel()

    async def _serve(self, broker: BrokerConnection) -> None:
        """Forward requests until the connection ends. An error ends only this session, with one log line."""
        try:
            while (frame := await self._read_request()) is not None:
                await self._forward(broker, frame)
        except BrokerGoneError:
            logger.info("%s: closed: node %d closed the connection", self.peer, self._node_id)
        except PeerGoneError as error:
            logger.info("%s: closed: %s", self.peer, error)
        except (_ClosingError, InvalidFrameError) as error:
            logger.warning("%s: closed: %s", self.peer, error)
        except Exception:
            logger.exception("%s: closed: a request could not be forwarded", self.peer)

    async def _read_request(self) -> bytes | None:
        """Return the next request frame, or ``None`` if the client has closed or the session is stopping."""
        if self._is_stopping:
            return None

        self._restart_idle_time(client_waits=False)
        frame = None
        with trio.CancelScope() as self._read_scope:
            frame = await self._read_after_mute()
        self._restart_idle_time(client_waits=True)
        self.is_new = False
        return frame

    async def _read_after_mute(self) -> bytes | None:
        # Reading comes first, so that the session ends as soon as a muted client closes.
        frame = await self._requests.read()
        if frame is not None and self._mute is not None:
            await self._mute.wait()
        self._mute = None
        return frame

    def _restart_idle_time(self, *, client_waits: bool) -> None:
        self._idle_since = trio.current_time()
        self._client_waits = client_waits

    async def _forward(self, broker: BrokerConnection, frame: bytes) -> None:
        if self._sasl.expects_raw_token:
            await self._forward_undecoded(broker, frame)
            self._sasl.observe_accepted_token(frame[LENGTH_BYTES:])
            return

        client = self._client._replace(principal=self._sasl.principal)
        try:
            exchange = BrokerExchange(
                self._node_id,
                broker,
                client,
                frame,
                on_response=self._sasl.observe_exchange,
                schema_set=self._schema_set,
            )
        except KafkaProtoError as error:
            # The broker decides what to do with the request, as it would without the proxy.
            reason = getattr(error, "brief", error)
            logger.warning("%s: an unreadable request is forwarded without faults: %s", self.peer, reason)
            await self._forward_undecoded(broker, frame)
            return

        match self._hooks.screen(exchange.context):
            case Handling.OBSERVE:
                reply = await self._obtain_reply(exchange)
                await self._respond(exchange, reply)
            case Handling.FORWARD:
                await self._forward_undecoded(broker, frame)
            case Handling.CLOSE:
                self.stop()

    async def _forward_undecoded(self, broker: BrokerConnection, frame: bytes) -> None:
        await broker.send(frame)
        response_frame = await broker.receive()
        await self._send(response_frame)

    async def _obtain_reply(self, exchange: BrokerExchange) -> Reply:
        """Return the response from the broker or from a fault, and report it to the observers and the log."""
        context = exchange.context
        self._hooks.on_request(context)

        reply: Reply | None = None
        try:
            if self._lacks_authentication(context):
                # The broker rejects a client that has not authenticated, so a fault must not respond in its place.
                reply = await exchange.answer(context)
            else:
                result = self._hooks.answer(exchange, context)
                reply = result if isinstance(result, Reply) else await result
        finally:
            if context.on_response is not None:
                context.on_response(reply)

        log = request_log()
        if log is not None:
            log(context, reply)
            flush_requests()
        return reply

    def _lacks_authentication(self, context: RequestContext) -> bool:
        """Return whether the request requires SASL authentication, which the client has not completed."""
        is_unauthenticated = self._requires_sasl and not self._sasl.is_authenticated
        return is_unauthenticated and context.request.api_key not in PRE_AUTHENTICATION_APIS

    async def _respond(self, exchange: BrokerExchange, reply: Reply) -> None:
        """Send the response, and raise `_ClosingError` if a fault or an error must close the connection."""
        if exchange.expects_response:
            frame = exchange.encode_response(reply)
            if isinstance(reply, FaultyResponse):
                frame = reply.spoil(frame)
            await self._send(frame)

        if isinstance(reply, FaultyResponse) and reply.reason:
            raise _ClosingError(reply.reason)
        if not exchange.expects_response and reply.outcome != "NONE":
            # Kafka closes the connection to make such a producer refresh its metadata.
            raise _ClosingError(f"a Produce request with acks=0 got {reply.outcome}")
        is_injected_error = not exchange.is_from_broker(reply) and reply.outcome != "NONE"
        if is_injected_error and self._requires_sasl and exchange.context.request.api_key in SASL_APIS:
            # A broker closes the connection after a failed authentication, but does not know of an injected failure.
            raise _ClosingError(f"its authentication failed with {reply.outcome}")

        if isinstance(reply, FaultyResponse) and reply.mute_s:
            self._mute = Mute(reply)

    async def _send(self, data: bytes) -> None:
        self._restart_idle_time(client_waits=False)
        self._responses.gathered.append(data)
        await self._responses.send()


def _allow_large_sends(stream: trio.SocketStream) -> None:
    """Raise the socket's limit of unsent data, where the system supports that.

    Trio sets the limit to 16 KiB, so a megabyte of records would take several turns of its event loop.
    """
    if hasattr(socket, "TCP_NOTSENT_LOWAT"):
        with suppress(OSError):
            stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, _MAX_UNSENT_BYTES)
