"""When a change of a partition also completes its reassignment."""

import pytest

from kafkaproto.messages import PartitionRecord
from mockcontroller.decisions.partitions.change_builder import NO_LEADER, PartitionChange
from mockcontroller.decisions.partitions.events import PartitionChanges, find_partition
from tests.support.mocks.controller_harness import running_controller


def build_move_from_1_to_3(node, *, replicas, leader):
    partition = PartitionRecord(
        replicas=replicas, isr=[leader], leader=leader, adding_replicas=[3], removing_replicas=[1]
    )
    return find_partition(node, "orders", 0)._replace(partition=partition)


@pytest.mark.parametrize(("release", "new_replicas"), [("4.2", None), ("4.3", [2, 3])])
async def test_lagging_replica_that_stays_delays_the_completion_only_before_4_3(release, new_replicas):
    async with running_controller(release=release, topic="orders") as peer:
        node = peer.controller.state
        moving = build_move_from_1_to_3(node, replicas=[2, 3, 1], leader=1)

        record = PartitionChanges(node).change(moving, PartitionChange(isr=[1, 3]))

    assert record.replicas == new_replicas


async def test_fencing_the_last_replica_in_sync_completes_nothing():
    """An unclean election has made the added replica the leader."""
    async with running_controller(metadata_version="4.0", topic="orders") as peer:
        node = peer.controller.state
        moving = build_move_from_1_to_3(node, replicas=[3, 1], leader=3)

        (record,) = PartitionChanges(node, gone=3).build_records([moving])

    assert (record.leader, record.isr, record.replicas) == (NO_LEADER, None, None)
