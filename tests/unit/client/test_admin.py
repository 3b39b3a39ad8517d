"""Tests how the admin client routes calls, which failures it retries, and when it gives up."""

from __future__ import annotations

import errno
import uuid
from collections.abc import Awaitable, Callable
from contextlib import nullcontext

import pytest
import trio
import trio.testing

from kafkaproto.client import (
    Address,
    Admin,
    AdminClient,
    AdminError,
    ClientConfig,
    ConfigError,
    ConnectionLostError,
    DeadlineError,
    Node,
    NodeUnreachableError,
    NotReadyError,
    OutcomeUnknownError,
    UnsupportedByServerError,
)
from kafkaproto.messages import (
    AddRaftVoterResponse,
    DescribeClusterRequest,
    DescribeClusterResponse,
    DescribeQuorumResponse,
    MetadataResponse,
    RemoveRaftVoterResponse,
    UnregisterControllerRequest,
)
from kafkaproto.messages.describe_quorum_response import PartitionData, ReplicaState, TopicData
from kafkaproto.messages.metadata_response import MetadataResponseBroker
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.unit.client.scripted import (
    BROKER_APIS,
    BROKER_ENDPOINTS,
    CLOSE,
    CLUSTER_ID,
    CONTROLLER_APIS,
    CONTROLLER_ENDPOINTS,
    SILENCE,
    Network,
    ScriptedNode,
    build_cluster_response,
    build_unregister_broker_response,
    build_unregister_controller_response,
)

A = Address("a", 1)
B = Address("b", 2)
C = Address("c", 3)
DIRECTORY = uuid.UUID(int=1)
OTHER_DIRECTORY = uuid.UUID(int=2)
DENIED = DescribeQuorumResponse(error_code=ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
VOTER_NOT_FOUND = RemoveRaftVoterResponse(error_code=ErrorCode.VOTER_NOT_FOUND)
DUPLICATE_VOTER = AddRaftVoterResponse(error_code=ErrorCode.DUPLICATE_VOTER)
UNREGISTERED = build_unregister_controller_response()
NOT_CONTROLLER = build_unregister_controller_response(ErrorCode.NOT_CONTROLLER)
# The id of the active controller, then the id and address of each node.
SOLE_CONTROLLER = build_cluster_response(1, (1, A))
A_IS_ACTIVE = build_cluster_response(1, (1, A), (2, B))
B_IS_ACTIVE = build_cluster_response(2, (1, A), (2, B))


def make_controller(*, describe, unregister) -> ScriptedNode:
    """Build a node with these handlers for DescribeCluster and UnregisterController."""
    return ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: describe, ApiKey.UNREGISTER_CONTROLLER: unregister})


def make_controller_client(network: Network, *bootstrap: Address, retries: int = 2**31 - 1) -> AdminClient:
    return AdminClient(
        bootstrap_controllers=[str(address) for address in bootstrap],
        config=ClientConfig(retries=retries),
        connect=network.connect,
    )


def make_broker_client(network: Network, *bootstrap: Address) -> AdminClient:
    return AdminClient(bootstrap_servers=[str(address) for address in bootstrap], connect=network.connect)


async def test_describe_cluster_at_a_controller_lists_controllers_by_id(nursery: trio.Nursery) -> None:
    node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: build_cluster_response(3000, (3001, B), (3000, A))})
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        description = await admin.describe_cluster()
    assert description.cluster_id == CLUSTER_ID
    assert description.controller_id == 3000
    assert description.nodes == (Node(id=3000, host="a", port=1), Node(id=3001, host="b", port=2))
    assert isinstance(node.received[-1].body, DescribeClusterRequest)
    assert node.received[-1].body.endpoint_type == CONTROLLER_ENDPOINTS
    assert node.received[-1].api_version == 2


@pytest.mark.parametrize("call", [AdminClient.unregister_controller, AdminClient.decommission_controller])
async def test_change_goes_to_the_active_controller(
    nursery: trio.Nursery, call: Callable[[AdminClient, int], object]
) -> None:
    """D14: both calls send the same bytes, key 94 version 0."""
    follower = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: B_IS_ACTIVE})
    active = make_controller(describe=B_IS_ACTIVE, unregister=UNREGISTERED)
    async with make_controller_client(Network(nursery, {A: follower, B: active}), A) as admin:
        await call(admin, 9990)  # type: ignore[misc]
    assert follower.keys() == [ApiKey.DESCRIBE_CLUSTER]
    assert active.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]
    assert active.received[-1].api_version == 0
    assert active.received[-1].body == UnregisterControllerRequest(controller_id=9990)
    # No header tags, the id 9990, no body tags.
    assert active.frames[-1].endswith(bytes.fromhex("00 00002706 00"))


def test_d14_admin_interface_has_only_the_upstream_calls() -> None:
    calls = {name for name in vars(Admin) if not name.startswith("_")}
    assert calls == {"describe_cluster", "api_versions", "unregister_broker", "unregister_controller"}
    assert hasattr(AdminClient, "decommission_controller")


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


@pytest.mark.parametrize(
    "code",
    [
        ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        ErrorCode.UNSUPPORTED_VERSION,
        ErrorCode.INVALID_REQUEST,
        ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
    ],
)
async def test_permanent_error_is_not_retried(nursery: trio.Nursery, code: int) -> None:
    node = make_controller(describe=SOLE_CONTROLLER, unregister=build_unregister_controller_response(code, "because"))
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(AdminError, match="because") as caught:
            await admin.decommission_controller(5)
    assert caught.value.code == code
    assert caught.value.address == A
    assert not caught.value.after_lost_connection
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]


async def test_not_controller_is_retried_at_the_new_active_controller(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    old = make_controller(describe=[A_IS_ACTIVE, B_IS_ACTIVE], unregister=NOT_CONTROLLER)
    new = make_controller(describe=B_IS_ACTIVE, unregister=UNREGISTERED)
    start = trio.current_time()
    async with make_controller_client(Network(nursery, {A: old, B: new}), A) as admin:
        await admin.unregister_controller(5)
    # The other registration might be stale, so it is used only once the old leader names it.
    assert old.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER, ApiKey.DESCRIBE_CLUSTER]
    assert new.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER]
    assert trio.current_time() - start == pytest.approx(0.1)


async def test_not_controller_is_retried_with_backoff_until_the_deadline(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    node = make_controller(
        describe=SOLE_CONTROLLER, unregister=build_unregister_controller_response(ErrorCode.NOT_CONTROLLER, "no leader")
    )
    start = trio.current_time()
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(DeadlineError, match=r"NOT_CONTROLLER .*no leader \(gave up after 60 s\)") as caught:
            await admin.unregister_controller(5)
    assert isinstance(caught.value.last, AdminError)
    assert 59 <= trio.current_time() - start <= 60
    # An attempt takes two requests. The backoff is 0.1, 0.2, 0.4 and 0.8 s, then 1 s.
    assert len(node.keys()) // 2 == 63


@pytest.mark.parametrize(
    ("description", "reason"),
    [
        (build_cluster_response(-1), "no node is listed"),
        (build_cluster_response(-1, (1, A)), "no controller is active"),
        (build_cluster_response(9, (1, A)), "active controller 9 is not registered"),
    ],
)
async def test_call_waits_for_an_active_controller_until_the_deadline(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock, description: DescribeClusterResponse, reason: str
) -> None:
    node = make_controller(describe=[description, description, SOLE_CONTROLLER], unregister=UNREGISTERED)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        await admin.unregister_controller(5)
    assert node.keys() == [
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.UNREGISTER_CONTROLLER,
    ]

    node.handlers[ApiKey.DESCRIBE_CLUSTER] = description
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(DeadlineError, match=reason) as caught:
            await admin.describe_cluster()
    assert isinstance(caught.value.last, NotReadyError)


async def test_describe_cluster_times_out_if_no_broker_is_listed(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    """Measured: 4.4.0's tool waits for a minute, and fails."""
    broker = ScriptedNode(
        apis=BROKER_APIS,
        handlers={
            ApiKey.DESCRIBE_CLUSTER: build_cluster_response(-1, endpoint_type=BROKER_ENDPOINTS),
            ApiKey.UNREGISTER_CONTROLLER: UNREGISTERED,
        },
    )
    async with make_broker_client(Network(nursery, {A: broker}), A) as admin:
        with pytest.raises(DeadlineError, match="no node is listed, says a:1"):
            await admin.describe_cluster()
        # Changes still pass.
        await admin.unregister_controller(5)


async def test_lost_connection_is_retried(nursery: trio.Nursery, autojump_clock: trio.testing.MockClock) -> None:
    retried_errors: list[str] = []
    node = make_controller(describe=SOLE_CONTROLLER, unregister=[CLOSE, UNREGISTERED])
    admin = AdminClient(
        bootstrap_controllers="a:1",
        connect=Network(nursery, {A: node}).connect,
        on_retry=lambda error: retried_errors.append(str(error)),
    )
    async with admin:
        await admin.unregister_controller(5)
    assert node.keys() == [
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.UNREGISTER_CONTROLLER,
        ApiKey.DESCRIBE_CLUSTER,
        ApiKey.UNREGISTER_CONTROLLER,
    ]
    assert retried_errors == [
        "no response to UnregisterController from a:1: it closed the connection before a response"
    ]


Change = Callable[[AdminClient], Awaitable[None]]


def remove_voter(admin: AdminClient) -> Awaitable[None]:
    return admin.remove_raft_voter(5, DIRECTORY)


def add_voter(admin: AdminClient) -> Awaitable[None]:
    return admin.add_raft_voter(5, DIRECTORY, [])


def build_quorum(*directories: uuid.UUID) -> DescribeQuorumResponse:
    """Build a DescribeQuorum response in which node 5 is a voter with each of the directory ids."""
    voters = [ReplicaState(replica_id=5, replica_directory_id=directory) for directory in directories]
    return DescribeQuorumResponse(topics=[TopicData(partitions=[PartitionData(current_voters=voters)])])


@pytest.mark.parametrize(
    ("change", "key", "rejection", "states", "error"),
    [
        (remove_voter, ApiKey.REMOVE_RAFT_VOTER, VOTER_NOT_FOUND, [build_quorum(DIRECTORY), build_quorum()], None),
        (remove_voter, ApiKey.REMOVE_RAFT_VOTER, VOTER_NOT_FOUND, [build_quorum(OTHER_DIRECTORY)], AdminError),
        # The only voter can't be removed, and the error code is the same.
        (remove_voter, ApiKey.REMOVE_RAFT_VOTER, VOTER_NOT_FOUND, [build_quorum(DIRECTORY)], AdminError),
        (remove_voter, ApiKey.REMOVE_RAFT_VOTER, VOTER_NOT_FOUND, [DENIED], OutcomeUnknownError),
        (remove_voter, ApiKey.REMOVE_RAFT_VOTER, VOTER_NOT_FOUND, [CLOSE], OutcomeUnknownError),
        (remove_voter, ApiKey.REMOVE_RAFT_VOTER, VOTER_NOT_FOUND, [SILENCE], OutcomeUnknownError),
        (
            remove_voter,
            ApiKey.REMOVE_RAFT_VOTER,
            VOTER_NOT_FOUND,
            [build_quorum(DIRECTORY), DENIED],
            OutcomeUnknownError,
        ),
        (add_voter, ApiKey.ADD_RAFT_VOTER, DUPLICATE_VOTER, [build_quorum(), build_quorum(DIRECTORY)], None),
        (add_voter, ApiKey.ADD_RAFT_VOTER, DUPLICATE_VOTER, [build_quorum(DIRECTORY)], AdminError),
        (add_voter, ApiKey.ADD_RAFT_VOTER, DUPLICATE_VOTER, [build_quorum(OTHER_DIRECTORY)], AdminError),
        (
            lambda admin: admin.unregister_controller(5),
            ApiKey.UNREGISTER_CONTROLLER,
            build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED),
            [],
            AdminError,
        ),
        (
            lambda admin: admin.unregister_broker(5),
            ApiKey.UNREGISTER_BROKER,
            build_unregister_broker_response(ErrorCode.BROKER_ID_NOT_REGISTERED),
            [DENIED],
            OutcomeUnknownError,
        ),
    ],
)
@pytest.mark.parametrize("lost", [True, False])
async def test_only_the_state_turns_a_rejected_retry_into_success(
    nursery, autojump_clock, change, key, rejection, states, error, lost
):
    apis = {
        **CONTROLLER_APIS,
        ApiKey.DESCRIBE_QUORUM: (0, 2),
        ApiKey.ADD_RAFT_VOTER: (0, 1),
        ApiKey.REMOVE_RAFT_VOTER: (0, 0),
    }
    first = CLOSE if lost else type(rejection)(error_code=ErrorCode.NOT_CONTROLLER)
    node = ScriptedNode(
        apis=apis,
        handlers={
            ApiKey.DESCRIBE_QUORUM: list(states),
            ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER,
            key: [first, rejection],
        },
    )
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(error) if error else nullcontext() as caught:
            await change(admin)
        if error:
            assert caught.value.outcome_unknown == (error is OutcomeUnknownError)

        # Without an earlier attempt, the rejection is always an error.
        with pytest.raises(AdminError):
            await change(admin)
    assert node.keys().count(key) == 3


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


async def test_request_without_response_is_retried_after_the_request_timeout(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    node = make_controller(describe=SOLE_CONTROLLER, unregister=[SILENCE, UNREGISTERED])
    start = trio.current_time()
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        await admin.unregister_controller(5)
    assert trio.current_time() - start == pytest.approx(30.1)


async def test_retries_stop_at_the_configured_limit(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER, ApiKey.UNREGISTER_CONTROLLER: CLOSE})
    async with make_controller_client(Network(nursery, {A: node}), A, retries=2) as admin:
        with pytest.raises(ConnectionLostError):
            await admin.unregister_controller(5)
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER] * 3


async def test_bootstrap_addresses_are_tried_in_turn(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    """The first refuses the connection, the second hangs, and the third accepts."""
    node = make_controller(describe=build_cluster_response(1, (1, C)), unregister=UNREGISTERED)
    network = Network(nursery, {A: OSError(errno.ECONNREFUSED, "x"), B: None, C: node})
    start = trio.current_time()
    async with make_controller_client(network, A, B, C) as admin:
        await admin.unregister_controller(5)
        await admin.unregister_controller(6)
    assert network.attempts == [A, B, C]
    assert trio.current_time() - start == 10


async def test_call_times_out_if_no_bootstrap_address_is_reachable(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    network = Network(nursery, {})
    start = trio.current_time()
    async with make_controller_client(network, A, B) as admin:
        with pytest.raises(DeadlineError, match=r"can't reach a:1: .* \(gave up after 60 s\)") as caught:
            await admin.describe_cluster()
    assert isinstance(caught.value.last, NodeUnreachableError)
    assert 59 <= trio.current_time() - start <= 60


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


async def test_invalid_host_name_is_reported_as_unreachable(autojump_clock: trio.testing.MockClock) -> None:
    """Nodes may advertise any name. One with an empty label fails before the DNS lookup."""
    async with AdminClient(bootstrap_controllers="a..b:1") as admin:
        with pytest.raises(NodeUnreachableError, match=r"can't reach a\.\.b:1: invalid host name"):
            await admin.api_versions(Node(id=1, host="a..b", port=1))


async def test_api_versions_is_not_retried(nursery: trio.Nursery) -> None:
    node = ScriptedNode()
    network = Network(nursery, {A: node})
    async with make_controller_client(network, C) as admin:
        assert ApiKey.UNREGISTER_CONTROLLER in (await admin.api_versions(Node(id=1, host="a", port=1))).apis
        with pytest.raises(NodeUnreachableError, match="can't reach b:2: Connection refused"):
            await admin.api_versions(Node(id=2, host="b", port=2))
    assert network.attempts == [A, B]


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
        assert (await admin.describe_cluster(include_fenced_brokers=True)).nodes == (Node(id=7, host="a", port=1),)
    body = broker.received[-1].body
    assert isinstance(body, DescribeClusterRequest)
    assert body.endpoint_type == BROKER_ENDPOINTS
    assert body.include_fenced_brokers is True


async def test_brokers_without_describe_cluster_are_asked_for_metadata(nursery: trio.Nursery) -> None:
    metadata = MetadataResponse(
        cluster_id="old", controller_id=1, brokers=[MetadataResponseBroker(node_id=1, host="a", port=1, rack="r")]
    )
    broker = ScriptedNode(
        apis={ApiKey.METADATA: (0, 9), ApiKey.API_VERSIONS: (0, 3)}, handlers={ApiKey.METADATA: metadata}
    )
    async with make_broker_client(Network(nursery, {A: broker}), A) as admin:
        description = await admin.describe_cluster()
        assert description.cluster_id == "old"
        assert description.nodes == (Node(id=1, host="a", port=1, rack="r"),)
        with pytest.raises(UnsupportedByServerError, match="DescribeCluster"):
            await admin.describe_cluster(include_fenced_brokers=True)
        with pytest.raises(UnsupportedByServerError, match="UnregisterController"):
            await admin.unregister_controller(5)


async def test_fenced_brokers_need_version_2(nursery: trio.Nursery) -> None:
    broker = ScriptedNode(apis={**BROKER_APIS, ApiKey.DESCRIBE_CLUSTER: (0, 1)})
    async with make_broker_client(Network(nursery, {A: broker}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match="can't list fenced brokers"):
            await admin.describe_cluster(include_fenced_brokers=True)
    assert broker.keys() == []


async def test_controller_is_rejected_as_a_bootstrap_server(nursery: trio.Nursery) -> None:
    node = ScriptedNode(apis=CONTROLLER_APIS)
    async with make_broker_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match="is a controller, not a broker"):
            await admin.unregister_controller(5)
        with pytest.raises(UnsupportedByServerError):
            await admin.describe_cluster()
    assert node.keys() == []


async def test_describing_controllers_needs_version_1(nursery: trio.Nursery) -> None:
    node = ScriptedNode(apis={**CONTROLLER_APIS, ApiKey.DESCRIBE_CLUSTER: (0, 0)})
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match="not of controllers"):
            await admin.describe_cluster()


async def test_cluster_without_key_94_is_never_sent_it(nursery: trio.Nursery) -> None:
    apis = {key: versions for key, versions in CONTROLLER_APIS.items() if key != ApiKey.UNREGISTER_CONTROLLER}
    node = ScriptedNode(apis=apis, handlers={ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER})
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match="does not list API key 94"):
            await admin.decommission_controller(5)
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER]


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


def test_constructor_requires_exactly_one_valid_bootstrap_argument() -> None:
    with pytest.raises(ConfigError, match="either controllers or servers"):
        AdminClient()
    with pytest.raises(ConfigError, match="either controllers or servers"):
        AdminClient(bootstrap_controllers="a:1", bootstrap_servers="a:1")
    with pytest.raises(ConfigError, match=r"bootstrap\.servers: 'nonsense' has no port"):
        AdminClient(bootstrap_servers="nonsense")
