"""ISR changes and reassignments of a partition that has lost replicas. Numbers in the calls are broker ids."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.partitions import Cluster
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import running_controller

from .partitions import (
    RECOVERING,
    UNCLEAN_ELECTION,
)


@pytest.fixture
async def cluster():
    """Four brokers, and a partition on brokers 1 and 2."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        brokers = Cluster(peer)
        await brokers.start(1, 2, 3, 4)
        await brokers.create([1, 2])
        yield brokers


async def test_recovered_leader_cannot_return_to_recovering(cluster):
    assert await cluster.alter_isr(1, leader_recovery_state=RECOVERING) == ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize(("isr", "code"), [([2], ErrorCode.NONE), ([2, 1], ErrorCode.INVALID_REQUEST)])
async def test_recovering_leader_must_be_alone_in_the_isr(cluster, isr, code):
    # Broker 1 is fenced as the only in-sync replica, so that only an unclean election can make broker 2 lead.
    await cluster.alter_isr(1)
    await cluster.send_heartbeat(1, want_fence=True)
    assert await cluster.elect(UNCLEAN_ELECTION) == ErrorCode.NONE

    assert await cluster.alter_isr(*isr, leader_recovery_state=RECOVERING) == code


async def test_reassignment_may_target_a_fenced_broker(cluster):
    await cluster.send_heartbeat(3, want_fence=True)

    assert await cluster.reassign([3]) == ErrorCode.NONE


async def test_reassignment_cannot_be_cancelled_if_only_new_replicas_are_in_sync(cluster):
    # New replica 3 catches up, old replica 2 falls behind, and then the old leader is fenced.
    await cluster.reassign([3, 4])
    await cluster.alter_isr(1, 3)
    await cluster.send_heartbeat(1, want_fence=True)

    assert await cluster.reassign(replicas=None) == ErrorCode.INVALID_REPLICA_ASSIGNMENT
