"""AlterPartition, by which a leader changes its partition's ISR.

The expected results are those of a real 4.4.0 controller: docs/dev/kafka-behaviour.md, §12.
Numbers in the calls of ``cluster`` are broker ids. Its topic is "t", and the first replica leads at the start.
"""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode

from .partitions import RECOVERING, build_change, run_cluster


async def test_repeated_isr_change_writes_one_record():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2, 3]) as cluster:
        assert await cluster.alter_isr(1, 2) == ErrorCode.NONE
        assert await cluster.alter_isr(1, 2) == ErrorCode.NONE

        assert cluster.take_records() == [build_change(isr=[1, 2])]


@pytest.mark.parametrize(
    ("isr", "fields", "expected_error"),
    [
        pytest.param([1, 2], {"sender": 9}, ErrorCode.STALE_BROKER_EPOCH, id="unknown sender"),
        pytest.param([1, 2], {"sender": 2}, ErrorCode.INVALID_REQUEST, id="sender is a follower"),
        pytest.param([1, 2], {"leader_epoch": 1}, ErrorCode.NOT_CONTROLLER, id="future leader epoch"),
        pytest.param([1, 2], {"leader_epoch": -1}, ErrorCode.FENCED_LEADER_EPOCH, id="old leader epoch"),
        pytest.param([1, 2], {"partition_epoch": 0}, ErrorCode.INVALID_UPDATE_VERSION, id="old partition epoch"),
        pytest.param([2, 3], {}, ErrorCode.INVALID_REQUEST, id="ISR without the leader"),
        pytest.param([1, 2], {"leader_recovery_state": RECOVERING}, ErrorCode.INVALID_REQUEST, id="recovering again"),
    ],
)
async def test_invalid_isr_change_is_rejected(isr, fields, expected_error):
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2, 3]) as cluster:
        # This raises the partition epoch to 1. The leader epoch stays 0.
        await cluster.alter_isr(1, 2)

        assert await cluster.alter_isr(*isr, **fields) == expected_error


async def test_fenced_broker_cannot_join_the_isr():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2, 3]) as cluster:
        await cluster.send_heartbeat(3, want_fence=True)

        assert await cluster.alter_isr(1, 2, 3) == ErrorCode.INELIGIBLE_REPLICA
