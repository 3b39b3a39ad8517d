"""Starting, completing and cancelling the reassignment of a partition.

The expected results are those of a real 4.4.0 controller: docs/dev/kafka-behaviour.md, §12.
Numbers in the calls of ``cluster`` are broker ids. Its topic is "t", and the first replica leads at the start.
"""

import pytest

from kafkaproto.messages import (
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode

from .partitions import run_cluster


@pytest.mark.parametrize(
    ("replicas", "keep_replication_factor", "expected_error"),
    [
        pytest.param(None, False, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, id="nothing to cancel"),
        pytest.param([3, 9], False, ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="unknown broker"),
        pytest.param([3], True, ErrorCode.INVALID_REPLICATION_FACTOR, id="other replication factor"),
    ],
)
async def test_invalid_reassignment_is_rejected(replicas, keep_replication_factor, expected_error):
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        assert await cluster.reassign(replicas, keep_replication_factor=keep_replication_factor) == expected_error


async def test_reassignment_in_progress_lists_the_new_replicas_first():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        assert await cluster.reassign([3, 2]) == ErrorCode.NONE

        request = ListPartitionReassignmentsRequest(topics=None)
        response = await cluster.peer.send(ListPartitionReassignmentsResponse, request)

        (reassignment,) = response.topics[0].partitions
        assert reassignment.replicas == [3, 2, 1]
        assert reassignment.adding_replicas == [3]
        assert reassignment.removing_replicas == [1]


async def test_reassignment_removes_the_old_leader_once_the_new_replica_is_in_sync():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        await cluster.reassign([3, 2])

        assert await cluster.alter_isr(1, 2, 3) == ErrorCode.NEW_LEADER_ELECTED

        partition = cluster.partition()
        assert partition.replicas == [3, 2]
        assert partition.isr == [2, 3]
        assert partition.leader == 3
        assert partition.adding_replicas == []


async def test_cancelled_reassignment_restores_the_old_replicas_in_id_order():
    async with run_cluster(brokers=[1, 2, 3], replicas=[3, 2]) as cluster:
        assert await cluster.reassign([1]) == ErrorCode.NONE

        assert await cluster.reassign(None) == ErrorCode.NONE

        assert cluster.partition().replicas == [2, 3]
