"""Tests how the admin client routes calls, which failures it retries, and when it gives up."""

from __future__ import annotations

import errno
import uuid
from collections.abc import Awaitable, Callable
from typing import NamedTuple

import pytest
import trio
import trio.testing

from kafkaproto import Message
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
from kafkaproto.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    AddRaftVoterResponse,
    DescribeClusterRequest,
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
    """Unregistering and decommissioning send the same bytes: UnregisterController v0 (D14)."""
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
    # The backoff is 0.1, 0.2, 0.4 and 0.8 s, then 1 s, which allows 63 attempts.
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER, ApiKey.UNREGISTER_CONTROLLER] * 63


UNREADY_CLUSTERS_BY_REASON = {
    "no node is listed": build_cluster_response(-1),
    "no controller is active": build_cluster_response(-1, (1, A)),
    "active controller 9 is not registered": build_cluster_response(9, (1, A)),
}


@pytest.mark.parametrize("reason", UNREADY_CLUSTERS_BY_REASON)
async def test_change_waits_for_an_active_controller(nursery, autojump_clock, reason):
    unready = UNREADY_CLUSTERS_BY_REASON[reason]
    node = make_controller(describe=[unready, unready, SOLE_CONTROLLER], unregister=UNREGISTERED)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        await admin.unregister_controller(5)
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER] * 3 + [ApiKey.UNREGISTER_CONTROLLER]


@pytest.mark.parametrize("reason", UNREADY_CLUSTERS_BY_REASON)
async def test_describe_cluster_times_out_without_an_active_controller(nursery, autojump_clock, reason):
    node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: UNREADY_CLUSTERS_BY_REASON[reason]})
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(DeadlineError, match=reason) as caught:
            await admin.describe_cluster()
    assert isinstance(caught.value.last, NotReadyError)


@pytest.fixture
async def client_of_unlisted_broker(nursery):
    """A client whose bootstrap broker lists no brokers, not even itself."""
    broker = ScriptedNode(
        apis=BROKER_APIS,
        handlers={
            ApiKey.DESCRIBE_CLUSTER: build_cluster_response(-1, endpoint_type=BROKER_ENDPOINTS),
            ApiKey.UNREGISTER_CONTROLLER: UNREGISTERED,
        },
    )
    async with make_broker_client(Network(nursery, {A: broker}), A) as admin:
        yield admin


async def test_describe_cluster_times_out_if_no_broker_is_listed(client_of_unlisted_broker, autojump_clock):
    """The tool of Kafka 4.4.0 was measured to fail after a minute too."""
    with pytest.raises(DeadlineError, match="no node is listed, says a:1"):
        await client_of_unlisted_broker.describe_cluster()


async def test_change_succeeds_even_if_no_broker_is_listed(client_of_unlisted_broker):
    await client_of_unlisted_broker.unregister_controller(5)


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


class Change(NamedTuple):
    """A call that changes node 5, and the rejection that it gets if the change has already been applied."""

    send: Callable[[AdminClient], Awaitable[None]]
    rejection: Message

    @property
    def api_key(self):
        return self.rejection.schema().api_key


REMOVE_VOTER = Change(lambda admin: admin.remove_raft_voter(5, DIRECTORY), VOTER_NOT_FOUND)
ADD_VOTER = Change(lambda admin: admin.add_raft_voter(5, DIRECTORY, endpoints=[]), DUPLICATE_VOTER)
UNREGISTER_CONTROLLER = Change(
    lambda admin: admin.unregister_controller(5),
    build_unregister_controller_response(ErrorCode.CONTROLLER_ID_NOT_REGISTERED),
)
UNREGISTER_BROKER = Change(
    lambda admin: admin.unregister_broker(5), build_unregister_broker_response(ErrorCode.BROKER_ID_NOT_REGISTERED)
)


def build_quorum(*directories: uuid.UUID) -> DescribeQuorumResponse:
    """Build a DescribeQuorum response in which node 5 is a voter with each of the directory ids."""
    voters = [ReplicaState(replica_id=5, replica_directory_id=directory) for directory in directories]
    return DescribeQuorumResponse(topics=[TopicData(partitions=[PartitionData(current_voters=voters)])])


def close_connection(change):
    return CLOSE


def respond_not_controller(change):
    response_class = type(change.rejection)
    return response_class(error_code=ErrorCode.NOT_CONTROLLER)


@pytest.fixture(params=[close_connection, respond_not_controller])
def make_rejecting_node(request):
    """A factory of nodes that leave the first attempt of a change in doubt, and reject all later attempts.

    ``quorums`` are the DescribeQuorum responses before and after the change. A single response serves as both.
    """
    fail_first_attempt = request.param
    apis = {
        **CONTROLLER_APIS,
        ApiKey.DESCRIBE_QUORUM: (0, 2),
        ApiKey.ADD_RAFT_VOTER: (0, 1),
        ApiKey.REMOVE_RAFT_VOTER: (0, 0),
    }

    def make_node(change, quorums):
        handlers = {
            ApiKey.DESCRIBE_QUORUM: list(quorums),
            ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER,
            change.api_key: [fail_first_attempt(change), change.rejection],
        }
        return ScriptedNode(apis, handlers)

    return make_node


async def check_next_call_is_rejected(admin, node, change):
    """Check that the doubt about a retried call does not carry over to the next call."""
    with pytest.raises(AdminError):
        await change.send(admin)
    # The retried call took two attempts, and the next call only one.
    assert node.keys().count(change.api_key) == 3


@pytest.mark.parametrize(
    ("change", "quorums"),
    [
        pytest.param(REMOVE_VOTER, [build_quorum(DIRECTORY), build_quorum()], id="voter was removed"),
        pytest.param(ADD_VOTER, [build_quorum(), build_quorum(DIRECTORY)], id="voter was added"),
    ],
)
async def test_rejected_retry_succeeds_if_the_quorum_shows_the_change(
    nursery, autojump_clock, make_rejecting_node, change, quorums
):
    node = make_rejecting_node(change, quorums)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        await change.send(admin)
        await check_next_call_is_rejected(admin, node, change)


@pytest.mark.parametrize(
    ("change", "quorums"),
    [
        pytest.param(REMOVE_VOTER, [build_quorum(OTHER_DIRECTORY)], id="voter has another directory"),
        pytest.param(REMOVE_VOTER, [build_quorum(DIRECTORY)], id="only voter cannot be removed"),
        pytest.param(ADD_VOTER, [build_quorum(DIRECTORY)], id="voter already existed"),
        pytest.param(ADD_VOTER, [build_quorum(OTHER_DIRECTORY)], id="voter id was taken"),
        pytest.param(UNREGISTER_CONTROLLER, [], id="controller was never registered"),
    ],
)
async def test_rejected_retry_fails_if_the_cluster_is_unchanged(
    nursery, autojump_clock, make_rejecting_node, change, quorums
):
    node = make_rejecting_node(change, quorums)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(AdminError) as caught:
            await change.send(admin)
        assert not caught.value.outcome_unknown
        await check_next_call_is_rejected(admin, node, change)


@pytest.mark.parametrize(
    ("change", "quorums"),
    [
        pytest.param(REMOVE_VOTER, [DENIED], id="denied"),
        pytest.param(REMOVE_VOTER, [CLOSE], id="connection closed"),
        pytest.param(REMOVE_VOTER, [SILENCE], id="no response"),
        pytest.param(REMOVE_VOTER, [build_quorum(DIRECTORY), DENIED], id="denied after the change"),
        pytest.param(UNREGISTER_BROKER, [DENIED], id="denied before unregistering a broker"),
    ],
)
async def test_rejected_retry_has_an_unknown_outcome_if_the_quorum_is_unreadable(
    nursery, autojump_clock, make_rejecting_node, change, quorums
):
    node = make_rejecting_node(change, quorums)
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(OutcomeUnknownError) as caught:
            await change.send(admin)
        assert caught.value.outcome_unknown
        await check_next_call_is_rejected(admin, node, change)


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
    assert trio.current_time() - start == 10  # the default connection setup timeout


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


async def test_api_versions_goes_directly_to_the_given_node(nursery: trio.Nursery) -> None:
    network = Network(nursery, {A: ScriptedNode()})
    async with make_controller_client(network, C) as admin:
        versions = await admin.api_versions(Node(id=1, host="a", port=1))
    assert ApiKey.UNREGISTER_CONTROLLER in versions.apis
    assert network.attempts == [A]


async def test_api_versions_is_not_retried(nursery: trio.Nursery) -> None:
    network = Network(nursery, {})
    async with make_controller_client(network, C) as admin:
        with pytest.raises(NodeUnreachableError, match="can't reach b:2: Connection refused"):
            await admin.api_versions(Node(id=2, host="b", port=2))
    assert network.attempts == [B]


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


def make_metadata_only_broker() -> ScriptedNode:
    metadata = MetadataResponse(
        cluster_id="old", controller_id=1, brokers=[MetadataResponseBroker(node_id=1, host="a", port=1, rack="r")]
    )
    return ScriptedNode(
        apis={ApiKey.METADATA: (0, 9), ApiKey.API_VERSIONS: (0, 3)}, handlers={ApiKey.METADATA: metadata}
    )


async def test_brokers_without_describe_cluster_are_asked_for_metadata(nursery: trio.Nursery) -> None:
    async with make_broker_client(Network(nursery, {A: make_metadata_only_broker()}), A) as admin:
        description = await admin.describe_cluster()
    assert description.cluster_id == "old"
    assert description.nodes == (Node(id=1, host="a", port=1, rack="r"),)


async def test_call_that_an_old_broker_cannot_serve_names_the_missing_api(nursery: trio.Nursery) -> None:
    async with make_broker_client(Network(nursery, {A: make_metadata_only_broker()}), A) as admin:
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


async def test_unregister_controller_is_not_sent_to_a_cluster_that_lacks_it(nursery: trio.Nursery) -> None:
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
