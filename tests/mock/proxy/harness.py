"""Runs a proxy between two sockets, so that a test acts as both the client and the broker."""

from contextlib import asynccontextmanager
from typing import NamedTuple

import trio

from kafkaproto import SchemaSet, messages
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster
from mockcontroller.embedded.request_history import ReceivedRequests
from mockcontroller.faults.injector import FaultInjector
from mockcontroller.listener.limits import Limits
from mockcontroller.listener.server import open_listeners
from mockcontroller.node.ports import listen_for
from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.proxy.frame_reader import FrameReader
from mockcontroller.proxy.server import BrokerProxy
from mockcontroller.proxy.session import ProxyHooks

CODEC = SchemaSet.bundled()
BROKER_ID = 1
HEARTBEAT_VERSION = 4
ANY_PORT = Address("127.0.0.1", 0)


class Peer:
    """One end of a connection. ``read`` returns the next frame, or ``None`` once the connection is closed."""

    def __init__(self, stream):
        self.stream = stream
        self.send = stream.send_all
        self.read = FrameReader(stream.socket.recv_into, max_frame_bytes=2**30).read


class Link(NamedTuple):
    """The two ends of one proxied connection."""

    client: Peer
    broker: Peer

    async def exchange(self, request, response):
        """Pass a request and its response through the proxy, and check that both arrive unchanged."""
        await self.client.send(request)
        assert await self.broker.read() == request
        await self.broker.send(response)
        assert await self.client.read() == response


class ProxyHarness:
    """A running proxy, with the mock that holds its faults and the requests that it has recorded."""

    def __init__(self, mock, received, address, broker_listener):
        self.mock = mock
        self.received = received
        self.address = address
        self.broker_listener = broker_listener

    @asynccontextmanager
    async def connect(self):
        """Connect a client to the proxy, accept the proxy's connection as the broker, and yield both ends."""
        async with await trio.open_tcp_stream(*self.address) as client, await self.broker_listener.accept() as broker:
            yield Link(Peer(client), Peer(broker))


def _build_hooks(cluster, received):
    """Build hooks that record each request in ``received``, and inject the faults of the mock's cluster."""

    def record_request(context):
        return received.record_proxied(context, BROKER_ID)

    def inject_faults(broker, context):
        return FaultInjector(broker, cluster.faults, cluster).answer(context)

    return ProxyHooks(on_request=record_request, answer=inject_faults)


@asynccontextmanager
async def run_proxy(protocol="PLAINTEXT", **limits):
    """Run a proxy that injects the faults of an ordinary mock, and yield its harness."""
    received = ReceivedRequests()
    received.with_completions = True
    (broker_listener,), broker_port = await open_listeners(ANY_PORT)
    config = ListenerConfig(name="PLAINTEXT", kind="broker", listen=ANY_PORT, protocol=protocol)
    broker_addresses = {config.name: Address(ANY_PORT.host, broker_port)}
    listeners_by_node = await listen_for([BROKER_ID], [config])
    listeners = listeners_by_node[BROKER_ID]
    proxy_address = listeners[0].config.listen
    async with broker_listener, arunning_cluster(nodes="3000=4.4") as mock, trio.open_nursery() as nursery:
        proxy = BrokerProxy(BROKER_ID, broker_addresses, Limits(**limits), _build_hooks(mock.cluster, received))
        await nursery.start(proxy.serve, listeners)
        yield ProxyHarness(mock, received, proxy_address, broker_listener)
        nursery.cancel_scope.cancel()


def build_heartbeat(correlation_id=1):
    return CODEC.encode_request(
        messages.HeartbeatRequest(group_id="g"), HEARTBEAT_VERSION, correlation_id=correlation_id
    )


def build_heartbeat_response(correlation_id=1, error_code=ErrorCode.NONE):
    return CODEC.encode_response(
        messages.HeartbeatResponse(error_code=error_code), HEARTBEAT_VERSION, correlation_id=correlation_id
    )
