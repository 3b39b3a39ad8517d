"""Tests that a node's background writes react to a commit that arrives while they are in progress.

The mock writes no NoOpRecords here, so no later commit makes up for an overlooked one. Each test tries every point
at which the second commit can interleave with the background task.
"""

import pytest
import trio
import trio.testing

from kafkaproto.messages import UnregisterControllerRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.controller.self_registration import REGISTRATION_DELAY_S
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.state.raft import Raft
from tests.unit.controller.harness import running_controller
from tests.unit.handlers.broker_requests import CLUSTER_OPTIONS
from tests.unit.handlers.partitions import Cluster

NODE_ID = 3000
"""The mock's default node id."""
OTHER_BROKER_ID = 3001
MAX_TURNS = 16
"""More turns of the event loop than the background task takes."""


@pytest.mark.parametrize("turns_between", range(MAX_TURNS))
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


@pytest.mark.parametrize("turns_between", range(MAX_TURNS))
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
