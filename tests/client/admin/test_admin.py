"""Tests to which node, and over which connection, the admin client sends each call.

``A``, ``B`` and ``C`` are the addresses a:1, b:2 and c:3. ``SOLE_CONTROLLER`` describes a cluster of controller 1 at
``A``; ``A_IS_ACTIVE`` and ``B_IS_ACTIVE`` add controller 2 at ``B``. A scripted node returns a list of responses in
turn, and its ``keys()`` are the API keys that it has received, without ApiVersions.
"""

from __future__ import annotations

import errno
from collections.abc import Awaitable, Callable

import pytest
import trio
import trio.testing

from kafkaproto.client import (
    Address,
    AdminClient,
    AdminError,
    ClientConfig,
    Node,
)
from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterRequest,
    UnregisterControllerRequest,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.client.admin.admin_setup import (
    A_IS_ACTIVE,
    B_IS_ACTIVE,
    NOT_CONTROLLER,
    SOLE_CONTROLLER,
    UNREGISTERED,
    A,
    B,
    C,
    make_broker_client,
    make_controller,
    make_controller_client,
)
from tests.support.client.scripted import (
    BROKER_APIS,
    CLOSE,
    CLUSTER_ID,
    HANG,
    Network,
    ScriptedNode,
    build_cluster_response,
    build_unregister_broker_response,
    build_unregister_controller_response,
)


async def test_describe_cluster_at_a_controller_lists_controllers_by_id(nursery: trio.Nursery) -> None:
    node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: build_cluster_response(3000, (3001, B), (3000, A))})
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        description = await admin.describe_cluster()
    assert description.cluster_id == CLUSTER_ID
    assert description.controller_id == 3000
    assert description.nodes == (Node(id=3000, host=A.host, port=A.port), Node(id=3001, host=B.host, port=B.port))
    assert isinstance(node.received[-1].body, DescribeClusterRequest)
    assert node.received[-1].body.endpoint_type == CONTROLLER_ENDPOINTS
    _, highest_version = node.apis[ApiKey.DESCRIBE_CLUSTER]
    assert node.received[-1].api_version == highest_version


@pytest.mark.parametrize("call", [AdminClient.unregister_controller, AdminClient.decommission_controller])
async def test_change_goes_to_the_active_controller(
    nursery: trio.Nursery, call: Callable[[AdminClient, int], Awaitable[object]]
) -> None:
    """Unregistering and decommissioning both send UnregisterController v0 (D14 in docs/dev/requirements.md)."""
    follower = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: B_IS_ACTIVE})
    active = make_controller(describe=B_IS_ACTIVE, unregister=UNREGISTERED)
    async with make_controller_client(Network(nursery, {A: follower, B: active}), A) as admin:
        await call(admin, 9990)
    assert follower.keys() == [ApiKey.DESCRIBE_CLUSTER]
    assert active.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]
    assert active.received[-1].api_version == 0
    assert active.received[-1].body == UnregisterControllerRequest(controller_id=9990)
    # No header tags, the id 9990, no body tags.
    assert active.frames[-1].endswith(bytes.fromhex("00 00002706 00"))


async def test_bootstrap_connection_is_reused_if_it_leads_to_the_active_controller(nursery: trio.Nursery) -> None:
    node = ScriptedNode(
        handlers={
            ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER,
            ApiKey.UNREGISTER_CONTROLLER: UNREGISTERED,
            ApiKey.UNREGISTER_BROKER: build_unregister_broker_response(),
        }
    )
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        await admin.unregister_controller(5)
        await admin.unregister_broker(7)
    # The active controller is looked up only once.
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER, ApiKey.UNREGISTER_BROKER]
    assert node.connections == 1


async def test_concurrent_calls_share_a_connection(nursery: trio.Nursery) -> None:
    node = make_controller(describe=SOLE_CONTROLLER, unregister=UNREGISTERED)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin, trio.open_nursery() as calls:
        for controller_id in range(5):
            calls.start_soon(admin.unregister_controller, controller_id)
    assert node.connections == 1
    assert sorted(node.keys()) == [ApiKey.DESCRIBE_CLUSTER] * 5 + [ApiKey.UNREGISTER_CONTROLLER] * 5


async def test_closed_idle_connection_is_replaced_before_sending(nursery):
    node = ScriptedNode(
        apis=BROKER_APIS,
        handlers={
            ApiKey.UNREGISTER_CONTROLLER: build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED)
        },
    )
    node_streams = []

    async def connect(address):
        client_stream, node_stream = map(trio.SocketStream, trio.socket.socketpair())
        node_streams.append(node_stream)
        nursery.start_soon(node.serve, node_stream)
        return client_stream

    async with AdminClient(bootstrap_servers="a:1", connect=connect, config=ClientConfig(retries=0)) as admin:
        for _ in range(2):
            await admin.describe_features()
            await trio.testing.wait_all_tasks_blocked()
            await node_streams[-1].send_eof()
        with pytest.raises(AdminError) as caught:
            await admin.unregister_controller(777)
    assert caught.value.outcome_unknown is False
    assert node.connections == 3


async def test_stale_address_never_leads_to_another_cluster(nursery, autojump_clock):
    foreign = build_cluster_response(2, (2, B))
    foreign.cluster_id = "another"
    own_node = ScriptedNode(
        handlers={ApiKey.DESCRIBE_CLUSTER: A_IS_ACTIVE, ApiKey.UNREGISTER_CONTROLLER: [NOT_CONTROLLER, UNREGISTERED]}
    )
    foreign_node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: foreign})
    async with make_controller_client(Network(nursery, {A: own_node, B: foreign_node}), A) as admin:
        await admin.unregister_controller(2)
    assert foreign_node.connections == 0


async def test_bootstrap_addresses_are_tried_in_turn(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    """The first refuses the connection, the second hangs, and the third accepts."""
    node = make_controller(describe=build_cluster_response(1, (1, C)), unregister=UNREGISTERED)
    network = Network(nursery, {A: OSError(errno.ECONNREFUSED, "x"), B: HANG, C: node})
    start = trio.current_time()
    async with make_controller_client(network, A, B, C) as admin:
        await admin.unregister_controller(5)
        await admin.unregister_controller(6)
    assert network.attempts == [A, B, C]
    assert trio.current_time() - start == 10  # the default connection setup timeout


async def test_discovered_node_replaces_an_unreachable_bootstrap_node(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    first = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: [B_IS_ACTIVE, CLOSE]})
    second = make_controller(describe=B_IS_ACTIVE, unregister=UNREGISTERED)
    network = Network(nursery, {A: first, B: second})
    async with make_controller_client(network, A) as admin:
        await admin.describe_cluster()
        network.endpoints[A] = OSError(errno.ECONNREFUSED, "x")
        await admin.unregister_controller(5)
    assert second.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


async def test_api_versions_goes_directly_to_the_given_node(nursery: trio.Nursery) -> None:
    network = Network(nursery, {A: ScriptedNode()})
    async with make_controller_client(network, C) as admin:
        versions = await admin.api_versions(Node(id=1, host=A.host, port=A.port))
    assert ApiKey.UNREGISTER_CONTROLLER in versions.apis
    assert network.attempts == [A]


async def test_changes_are_sent_to_any_broker(nursery: trio.Nursery) -> None:
    broker = ScriptedNode(
        apis=BROKER_APIS,
        handlers={
            ApiKey.UNREGISTER_CONTROLLER: UNREGISTERED,
            ApiKey.UNREGISTER_BROKER: build_unregister_broker_response(ErrorCode.BROKER_ID_NOT_REGISTERED, "unknown"),
        },
    )
    broker.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(7, (7, A), endpoint_type=BROKER_ENDPOINTS)
    async with make_broker_client(Network(nursery, {A: broker}), A) as admin:
        await admin.decommission_controller(5)
        with pytest.raises(AdminError, match="BROKER_ID_NOT_REGISTERED"):
            await admin.unregister_broker(5)
    assert broker.keys() == [ApiKey.UNREGISTER_CONTROLLER, ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_BROKER]


async def test_describe_cluster_at_a_broker_can_include_fenced_brokers(nursery: trio.Nursery) -> None:
    broker = ScriptedNode(
        apis=BROKER_APIS,
        handlers={ApiKey.DESCRIBE_CLUSTER: build_cluster_response(7, (7, A), endpoint_type=BROKER_ENDPOINTS)},
    )
    async with make_broker_client(Network(nursery, {A: broker}), A) as admin:
        assert (await admin.describe_cluster(include_fenced_brokers=True)).nodes == (
            Node(id=7, host=A.host, port=A.port),
        )
    body = broker.received[-1].body
    assert isinstance(body, DescribeClusterRequest)
    assert body.endpoint_type == BROKER_ENDPOINTS
    assert body.include_fenced_brokers is True


async def test_connections_are_closed_at_the_end(nursery: trio.Nursery) -> None:
    node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER})
    client_stream, node_stream = trio.testing.memory_stream_pair()

    async def connect(address: Address) -> trio.abc.Stream:
        return client_stream

    nursery.start_soon(node.serve, node_stream)
    async with AdminClient(bootstrap_controllers="a:1", connect=connect) as admin:
        await admin.describe_cluster()
    with pytest.raises(trio.ClosedResourceError):
        await client_stream.send_all(b"x")
