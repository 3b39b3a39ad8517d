"""Tests that a node's background writes react to a commit that arrives while they are in progress.

The mock writes no NoOpRecords here, so no later commit makes up for an overlooked one. The tests vary how many
turns of the event loop pass before the second commit.
"""

import pytest
import trio
import trio.testing

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import NoOpRecord, UnregisterControllerRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.controller.self_registration import REGISTRATION_DELAY_S
from mockcontroller.state.raft import Raft
from tests.mock.controller.quorums import running_quorum
from tests.mock.handlers.partitions import Cluster
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller

NODE_ID = 3000
"""The mock's default node id."""
OTHER_BROKER_ID = 3001
MAX_TURNS = 10
"""More turns of the event loop than the background task takes."""
TURN_COUNTS = [*range(MAX_TURNS)] * 4
"""Each count is repeated, since trio runs the tasks of one turn in random order."""


@pytest.mark.parametrize("turns_between", TURN_COUNTS)
async def test_reassignment_completes_however_soon_it_follows_another(turns_between):
    raft = Raft()
    for broker_id in (NODE_ID, OTHER_BROKER_ID):
        raft.broker_state.endpoints[broker_id] = (Endpoint("PLAINTEXT", f"broker-{broker_id}.example", 9092),)

    async with running_controller(CLUSTER_OPTIONS, raft=raft) as peer:
        await peer.controller.register_brokers()
        cluster = Cluster(peer)
        await cluster.create([NODE_ID], [NODE_ID])

        assert await cluster.reassign([OTHER_BROKER_ID], index=0) == ErrorCode.NONE
        for _ in range(turns_between):
            await trio.lowlevel.checkpoint()
        assert await cluster.reassign([OTHER_BROKER_ID], index=1) == ErrorCode.NONE
        await trio.testing.wait_all_tasks_blocked()

        assert cluster.partition(index=0).replicas == [OTHER_BROKER_ID]
        assert cluster.partition(index=1).replicas == [OTHER_BROKER_ID]


@pytest.mark.parametrize("turns_between", TURN_COUNTS)
async def test_node_registers_again_however_soon_its_new_registration_is_removed(autojump_clock, turns_between):
    unregistration = PendingBatch.data(UnregisterControllerRecord(controller_id=NODE_ID))

    async with running_controller(CLUSTER_OPTIONS) as peer:
        await peer.controller.append(unregistration)
        await trio.sleep(REGISTRATION_DELAY_S)
        for _ in range(turns_between):
            await trio.lowlevel.checkpoint()
        await peer.controller.append(unregistration)
        await trio.sleep(2 * REGISTRATION_DELAY_S)

        assert await peer.list_controller_ids() == [NODE_ID]


async def test_follower_that_has_not_read_its_new_registration_does_not_repeat_it(autojump_clock):
    follower_id = 3001
    async with running_quorum("3000=4.4,3001=4.4,3002=4.4") as quorum:
        leader = quorum.active
        await leader.controller.append(PendingBatch.data(UnregisterControllerRecord(controller_id=follower_id)))
        await trio.sleep(REGISTRATION_DELAY_S / 2)
        await leader.controller.append(PendingBatch.data(NoOpRecord()))
        await trio.testing.wait_all_tasks_blocked()
        previous_count = len(leader.records)

        quorum.raft.start_lagging(follower_id, now_ms=0)
        await trio.sleep(3 * REGISTRATION_DELAY_S)

        assert [record.NAME for record in leader.records[previous_count:]] == ["RegisterControllerRecord"]
