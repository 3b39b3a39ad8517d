"""Leader changes in an embedded cluster, and their effect on clients.

A node is given as ``ID=RELEASE``, and the first one leads at the start.
`kill` and `resign` return the id of the leader afterwards. A voter that is not among the nodes counts as running
elsewhere. Requirement ids refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest
import trio

from kafkaproto.client import AdminClient, AdminError, ClientConfig
from kafkaproto.client.connection import Connection
from kafkaproto.messages import RegisterControllerRecord, UnregisterControllerRequest, UnregisterControllerResponse
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller.testing.plugin import AsyncMakeMockCluster, MakeMockCluster
from tests.mock.embedded.cluster_requests import decommission, read_leader_id

MIXED_NODES = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched"
"""Nodes as ``ID=RELEASE/BEHAVIOUR``. A patched node supports decommissioning."""
STALE_ID = 9990
"""A controller that is registered but does not run."""
NO_LEADER = -1


def test_every_node_reports_an_elected_leader(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES)
    cluster.elect(3001)
    assert [read_leader_id(node.bootstrap) for node in cluster.nodes.values()] == [3001] * 3
    assert cluster.active.node_id == 3001


def test_resignation_elects_the_next_voter(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes=MIXED_NODES)
    cluster.elect(3001)
    assert cluster.resign() == 3002


@pytest.mark.extended
def test_killing_the_active_node_elects_another(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4")
    assert cluster.kill(3000) == NO_LEADER
    assert cluster.active_id == NO_LEADER
    # A follower names the old leader until the election.
    assert read_leader_id(cluster.nodes[3002].bootstrap) == 3000
    assert cluster.wait_for(lambda: cluster.active_id in (3001, 3002))
    assert read_leader_id(cluster.nodes[3002].bootstrap) == cluster.active_id


def test_restarted_leader_follows_its_successor(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", controller_quorum_fetch_timeout_ms=100)
    cluster.kill(3000)
    assert cluster.wait_for(lambda: cluster.active_id in (3001, 3002))
    successor_id = cluster.active_id
    cluster.start(3000)
    assert read_leader_id(cluster.nodes[3000].bootstrap) == successor_id


def test_quorum_has_no_leader_until_a_restart_restores_the_majority(make_mock_cluster: MakeMockCluster) -> None:
    """Requirement S4."""
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4,3002=4.4")
    assert cluster.kill(3002) == 3000
    assert cluster.kill(3000) == NO_LEADER
    assert cluster.resign() == NO_LEADER
    with pytest.raises(ValueError, match="no majority"):
        cluster.elect(3001)
    with pytest.raises(LookupError):
        cluster.fail_commits()
    cluster.start(3000)
    assert cluster.active_id == 3000
    assert cluster.active.node_id == 3000
    assert [read_leader_id(node.bootstrap) for node in cluster.nodes.values()] == [3000] * 2


def test_only_a_running_voter_can_be_elected(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4", voters="3000,3002")
    with pytest.raises(ValueError, match="not a voter"):
        cluster.elect(3001)
    with pytest.raises(ValueError, match="node 3002 is not in the cluster"):
        cluster.elect(3002)


def test_node_can_be_elected_after_resigning_to_an_absent_voter(make_mock_cluster: MakeMockCluster) -> None:
    cluster = make_mock_cluster(nodes="3000=4.4,3001=4.4", voters="3000,3002")
    assert cluster.resign() == 3002
    cluster.elect(3000)
    assert cluster.active_id == 3000


def test_failed_commit_at_a_new_leader_writes_nothing_and_leaves_the_cluster_usable(
    make_mock_cluster: MakeMockCluster,
) -> None:
    """Requirement U1."""
    cluster = make_mock_cluster(nodes=MIXED_NODES, register=[f"{STALE_ID}=4.0"])
    cluster.elect(3002)
    cluster.fail_commits()

    # A retry would succeed.
    with pytest.raises(AdminError) as rejection:
        decommission(cluster, STALE_ID, config=ClientConfig(retries=0))

    assert rejection.value.code == ErrorCode.NOT_CONTROLLER
    registrations = [record for record in cluster.records if isinstance(record, RegisterControllerRecord)]
    for registration in registrations:
        assert DECOMMISSION_MARKER not in {feature.name for feature in registration.features}

    # The handle still controls commits and leadership.
    cluster.hold_commits()
    cluster.release_commits()
    assert cluster.resign() == 3000


@pytest.mark.extended
async def test_client_follows_the_leader_changes_of_an_async_handle(make_mock_cluster: AsyncMakeMockCluster) -> None:
    """Requirements D16 and D19."""
    cluster = await make_mock_cluster(nodes=MIXED_NODES, register=[f"{STALE_ID}=4.0"])
    async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        await admin.decommission_controller(STALE_ID)
        assert isinstance(cluster.records[-1], RegisterControllerRecord)
        await cluster.elect(3002)

        assert (await admin.describe_cluster()).controller_id == 3002

        assert await cluster.resign() == 3000
        assert await cluster.kill(3000) == NO_LEADER
        await cluster.wait_for(lambda: cluster.active_id == 3001)
        await cluster.start(3000)
        # The client notices the closed connection, and asks another node.
        assert (await admin.describe_cluster()).controller_id == 3001


async def test_writes_are_rejected_when_the_majority_is_lost(make_mock_cluster: AsyncMakeMockCluster) -> None:
    """S4, U1: this holds for a write that awaits its commit, and for a later one."""
    cluster = await make_mock_cluster(
        nodes="3000=4.4,3001=4.4,3002=4.4", register=[f"{STALE_ID}=4.0"], controller_quorum_fetch_timeout_ms=20
    )
    codes = []

    async def unregister_once() -> None:
        # The admin client would first look for the leader, and the former one names itself for only a fetch timeout.
        address = Address.parse(cluster.nodes[3000].bootstrap)
        async with await trio.open_tcp_stream(address.host, address.port) as stream:
            connection = Connection(stream, address)
            await connection.handshake()
            request = UnregisterControllerRequest(controller_id=STALE_ID)
            codes.append((await connection.request(request, UnregisterControllerResponse)).error_code)

    cluster.hold_commits()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(unregister_once)
        await cluster._cluster.committer_of(3000).held()
        assert await cluster.kill(3001) == 3000
        assert await cluster.kill(3002) == 3000
    assert cluster.active_id == NO_LEADER
    await unregister_once()
    assert codes == [ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_CONTROLLER]
