"""One client's connection through the proxy, with a connection of its own to the real broker.

Kafka handles the requests of a connection one at a time, and so does the proxy. That keeps responses in order whatever
a fault does, and holds at most one request and one response in memory. When either side closes, so does the other.
"""

from __future__ import annotations

import logging
import socket
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import NamedTuple

import trio

from kafkaproto.errors import KafkaProtoError
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.exchange.requests import (
    PRE_AUTHENTICATION_APIS,
    SASL_APIS,
    Client,
    FaultyResponse,
    Reply,
    RequestContext,
)
from mockcontroller.faults.actions import Responder
from mockcontroller.listener.interfaces import RequestObserver
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.response_queue import PeerGoneError, ResponseQueue, close_stream
from mockcontroller.logs.formatters import flush_requests, request_log
from mockcontroller.proxy.broker_connection import BrokerConnection, BrokerGoneError
from mockcontroller.proxy.exchange import BrokerExchange
from mockcontroller.proxy.frame_reader import FrameReader, InvalidFrameError
from mockcontroller.proxy.sasl_observer import SaslObserver

logger = logging.getLogger("mockcontroller.proxy")

_MAX_UNSENT_BYTES = 4 * 2**20


class ProxyHooks(NamedTuple):
    """``on_request`` sees each request first. ``answer`` applies the faults, and passes it to the responder."""

    on_request: RequestObserver
    answer: Callable[[Responder, RequestContext], Reply | Awaitable[Reply]]


class _ClosingError(Exception):
    """The proxy closes the connection. The text is the reason."""


class ProxySession:
    """A `Session` of the proxy in front of broker ``node_id``, which listens at ``broker_address``."""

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
        self._requires_sasl = requires_sasl
        self._idle_timeout = limits.idle_timeout
        self._requests = FrameReader(stream.socket.recv_into, limits.max_frame_bytes)
        self._responses = ResponseQueue(stream)
        self._sasl = SaslObserver()
        self._scope = trio.CancelScope()
        self._reading = trio.CancelScope()
        self._is_stopping = False
        self._waiting_since: float | None = None
        """When the proxy began to wait for the client to send or read, or ``None`` if it is the client that waits."""
        self._ended = trio.Event()

    async def run(self) -> None:
        """See `Session.run`."""
        try:
            with self._scope:
                await self._connect_and_serve()
                await self._responses.linger()
        finally:
            await close_stream(self._stream)
            self._ended.set()

    def stop(self) -> None:
        """Close the connection after the response to the current request."""
        self._is_stopping = True
        self._reading.cancel()

    async def make_room(self, why: str) -> None:
        """See `Session.make_room`."""
        logger.warning("%s: closed: it had sent no request, and was evicted for a new connection: %s", self.peer, why)
        self._scope.cancel()
        await self._ended.wait()

    def close_if_idle(self, now: float) -> float:
        """See `Session.close_if_idle`."""
        deadline = (now if self._waiting_since is None else self._waiting_since) + self._idle_timeout
        if now < deadline:
            return deadline
        logger.info("%s: closed: idle for %g s", self.peer, self._idle_timeout)
        self._waiting_since = None
        self._scope.cancel()
        return now + self._idle_timeout

    async def _connect_and_serve(self) -> None:
        try:
            stream = await trio.open_tcp_stream(*self._broker_address)
        except OSError as error:
            logger.info("%s: closed: broker %d accepts no connection: %s", self.peer, self._node_id, error)
            return
        for connection in (self._stream, stream):
            _allow_large_sends(connection)
        broker = BrokerConnection(stream)
        async with stream, trio.open_nursery() as nursery:
            nursery.start_soon(broker.run, self.stop)
            await self._serve(broker)
            nursery.cancel_scope.cancel()

    async def _serve(self, broker: BrokerConnection) -> None:
        """Forward requests until the connection ends. An error ends only this session, with one log line."""
        try:
            while (frame := await self._read_request()) is not None:
                await self._forward(broker, frame)
        except BrokerGoneError:
            logger.info("%s: closed: broker %d closed the connection", self.peer, self._node_id)
        except PeerGoneError as error:
            logger.info("%s: closed: %s", self.peer, error)
        except (_ClosingError, InvalidFrameError) as error:
            logger.warning("%s: closed: %s", self.peer, error)
        except Exception:
            logger.exception("%s: closed: a request could not be forwarded", self.peer)

    async def _read_request(self) -> bytes | None:
        if self._is_stopping:
            return None
        self._waiting_since = trio.current_time()
        frame = None
        with trio.CancelScope() as self._reading:
            frame = await self._requests.read()
        self._waiting_since = None
        self.is_new = False
        return frame

    async def _forward(self, broker: BrokerConnection, frame: bytes) -> None:
        if self._sasl.expects_raw_token:
            await self._forward_unread(broker, frame)
            self._sasl.observe_accepted_token(frame[LENGTH_BYTES:])
            return
        client = self._client._replace(principal=self._sasl.principal)
        try:
            exchange = BrokerExchange(self._node_id, broker, client, frame, self._sasl.observe_exchange)
        except KafkaProtoError as error:
            # The broker decides about it, as it would without the proxy.
            reason = getattr(error, "brief", error)
            logger.warning("%s: an unreadable request is forwarded without faults: %s", self.peer, reason)
            await self._forward_unread(broker, frame)
            return
        reply = await self._answer(exchange)
        await self._respond(exchange, reply)

    async def _forward_unread(self, broker: BrokerConnection, frame: bytes) -> None:
        await broker.send(frame)
        await self._send(await broker.receive())

    async def _answer(self, exchange: BrokerExchange) -> Reply:
        context, reply = exchange.context, None
        self._hooks.on_request(context)
        try:
            # The broker rejects a client that has not authenticated, so a fault must not respond in its place.
            pending = exchange.answer(context) if self._is_premature(context) else self._hooks.answer(exchange, context)
            reply = pending if isinstance(pending, Reply) else await pending
        finally:
            if context.on_response is not None:
                context.on_response(reply)
        log = request_log()
        if log is not None:
            log(context, reply)
            flush_requests()
        return reply

    def _is_premature(self, context: RequestContext) -> bool:
        is_unauthenticated = self._requires_sasl and not self._sasl.is_authenticated
        return is_unauthenticated and context.request.api_key not in PRE_AUTHENTICATION_APIS

    async def _respond(self, exchange: BrokerExchange, reply: Reply) -> None:
        if exchange.expects_response:
            frame = exchange.encode_response(reply)
            await self._send(reply.spoil(frame) if isinstance(reply, FaultyResponse) else frame)
        if isinstance(reply, FaultyResponse) and reply.reason:
            raise _ClosingError(reply.reason)
        if not exchange.expects_response and reply.outcome != "NONE":
            # That is how Kafka makes such a producer refresh its metadata.
            raise _ClosingError(f"a Produce request with acks=0 got {reply.outcome}")
        is_injected_error = not exchange.is_from_broker(reply) and reply.outcome != "NONE"
        if is_injected_error and self._requires_sasl and exchange.context.request.api_key in SASL_APIS:
            # A broker closes the connection after a failed authentication, but it knows nothing of this one.
            raise _ClosingError(f"its authentication failed with {reply.outcome}")
        if isinstance(reply, FaultyResponse):
            await trio.sleep(reply.mute_s)

    async def _send(self, data: bytes) -> None:
        self._waiting_since = trio.current_time()
        self._responses.gathered.append(data)
        await self._responses.send()
        self._waiting_since = None


def _allow_large_sends(stream: trio.SocketStream) -> None:
    """Trio limits a socket's unsent data to 16 KiB, so a megabyte of records would take several turns of its loop."""
    if hasattr(socket, "TCP_NOTSENT_LOWAT"):
        with suppress(OSError):
            stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, _MAX_UNSENT_BYTES)
