"""Tests controller registrations in a quorum of several nodes. The first node, 3000, leads at the start.

``register=[STALE_4_0]`` adds the registration of ``STALE_ID`` (9990), a controller that does not run. When asked to
unregister a controller, a patched 4.2 leader decommissions it: the registration stays, with a marker that excludes it
from upgrade checks. Nodes are patched unless they are declared vanilla.

Requirement ids, such as D16, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import trio
import trio.testing

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.controller.quorums import list_voter_ids, running_quorum
from tests.support.mocks.controller_harness import MV_4_4, STALE_4_0, STALE_ID, Peer, build_controller_registration

# Patched nodes run the fork of Kafka that can decommission controllers. Vanilla nodes run Apache Kafka.
MIXED_NODES = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4/patched"
VANILLA_NODES = "3000=4.4/vanilla,3001=4.4/vanilla,3002=4.4/vanilla"


async def _describe_leader_id(peer: Peer) -> int:
    response = await peer.send(
        DescribeClusterResponse, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2
    )
    return response.controller_id


async def _request_error_code(peer: Peer, request: Message) -> int:
    reply = await peer.reply(request)
    return int(reply.body.error_code)  # type: ignore[attr-defined]


async def test_first_boot_writes_the_voters_first_and_the_registrations_last() -> None:
    async with running_quorum(MIXED_NODES, register=[STALE_4_0]) as quorum:
        names = [record.NAME for record in quorum[3000].records]
        assert names[:3] == ["LeaderChangeMessage", "KRaftVersionRecord", "VotersRecord"]
        assert names[-4:] == ["RegisterControllerRecord"] * 4, "three nodes and the stale controller"


async def test_every_node_reports_the_same_controllers_leader_and_voters() -> None:
    async with running_quorum(MIXED_NODES, register=[STALE_4_0]) as quorum:
        for peer in quorum.peers.values():
            assert await peer.list_controller_ids() == [3000, 3001, 3002, STALE_ID]
            assert await _describe_leader_id(peer) == 3000
            assert list_voter_ids(peer) == [3000, 3001, 3002]


async def test_each_node_registers_the_features_of_its_own_release() -> None:
    async with running_quorum(MIXED_NODES) as quorum:
        for peer in quorum.peers.values():
            assert "streams.version" in peer.feature_names(controller_id=3000)
        ranges = {feature.name: feature.max_supported_version for feature in quorum[3000].registration(3002).features}
        assert ranges["metadata.version"] == MV_4_4


async def test_every_node_reads_the_decommission_marker_of_a_patched_leader() -> None:
    """D16, D19: patched and unpatched nodes have equal images and would write equal snapshots."""
    async with running_quorum(MIXED_NODES, register=[STALE_4_0]) as quorum:
        assert await quorum[3000].unregister_controller(STALE_ID) == ErrorCode.NONE
        await quorum[3001].controller.lead()
        await quorum[3002].controller.lead()
        vanilla_image = quorum[3001].controller.state.committed
        for patched_id in (3000, 3002):
            patched_image = quorum[patched_id].controller.state.committed
            assert patched_image == vanilla_image
            assert list(patched_image.records()) == list(vanilla_image.records())
        assert not vanilla_image.registrations.counts_for_upgrades(STALE_ID)
        assert await quorum[3002].unregister_controller(STALE_ID) == ErrorCode.NONE, "marked already, by another node"


async def test_vanilla_4_2_node_lacks_unregister_controller_among_patched_nodes() -> None:
    async with running_quorum(MIXED_NODES) as quorum:
        assert ApiKey.UNREGISTER_CONTROLLER not in quorum[3001].controller.gates["controller"]


async def test_only_the_leaders_static_voter_list_applies() -> None:
    """D9: another node's list does not matter, until that node leads."""
    nodes = "3000=4.2/patched,3001=4.2/patched/static-voters=3001+9990"
    async with running_quorum(nodes, register=[STALE_4_0]) as quorum:
        await quorum[3001].controller.lead()
        code, message = await quorum[3001].unregister_with_message(STALE_ID)
        assert code == ErrorCode.INVALID_REQUEST
        assert "controller.quorum.voters" in (message or "")
        await quorum[3000].controller.lead()
        assert await quorum[3000].unregister_controller(STALE_ID) == ErrorCode.NONE


async def test_running_node_registers_again_after_it_is_unregistered(autojump_clock: trio.testing.MockClock) -> None:
    """U3: an unregistered node registers again after about 35 ms, with the same incarnation id."""
    async with running_quorum(VANILLA_NODES) as quorum:
        incarnation = quorum[3000].registration(3001).incarnation_id
        start = trio.current_time()
        assert await quorum[3000].unregister_controller(3001) == ErrorCode.NONE
        assert await quorum[3002].list_controller_ids() == [3000, 3002]
        await trio.sleep(0.03)
        assert await quorum[3002].list_controller_ids() == [3000, 3002]
        await trio.sleep(0.01)
        assert await quorum[3002].list_controller_ids() == [3000, 3001, 3002]
        assert trio.current_time() - start < 0.05
        assert quorum[3000].registration(3001).incarnation_id == incarnation


async def test_decommissioned_node_registers_again_only_after_another_incarnation(
    autojump_clock: trio.testing.MockClock,
) -> None:
    """D3: a marked node registers again only when the registration in the log has a different incarnation id."""
    async with running_quorum("3000=4.2,3001=4.2", voters="3000") as quorum:
        assert await quorum[3000].unregister_controller(3001) == ErrorCode.NONE
        await trio.sleep(10)
        assert not quorum[3001].controller.state.committed.registrations.counts_for_upgrades(3001)

        assert await _request_error_code(quorum[3000], build_controller_registration(3001)) == ErrorCode.NONE
        await trio.sleep(1)
        assert quorum[3000].registration(3001).incarnation_id == quorum[3001].controller.state.incarnation_id


async def test_nodes_do_not_register_below_metadata_version_15() -> None:
    async with running_quorum("3000=4.2,3001=4.2", metadata_version=14) as quorum:
        assert not quorum[3000].controller.state.committed.registrations
