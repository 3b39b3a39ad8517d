"""Preferred and unclean leader elections, on request and periodically.

The expected results are those of a real 4.4.0 controller: docs/dev/kafka-behaviour.md, §12.
Numbers in the calls of ``cluster`` are broker ids. Its topic is "t", and the first replica leads at the start.
"""

import pytest
import trio

from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.config_requests import SET, TOPIC, alter_configs

from .partitions import NO_LEADER, PREFERRED_ELECTION, RECOVERING, UNCLEAN_ELECTION, run_cluster

ENDLESS_SESSION_MS = 1_000_000


async def move_leadership_to_second_replica(cluster):
    """Make broker 2 lead the replicas [1, 2], with broker 1 unfenced and in sync."""
    await cluster.send_heartbeat(1, want_fence=True)
    await cluster.send_heartbeat(1)
    assert await cluster.alter_isr(2, 1) == ErrorCode.NONE


async def lose_only_in_sync_replica(cluster):
    """Leave the replicas [1, 2] without a leader, with broker 2 unfenced but out of sync."""
    await cluster.alter_isr(1)
    await cluster.send_heartbeat(1, want_fence=True)


@pytest.mark.parametrize(
    ("election_type", "expected_error"),
    [
        (PREFERRED_ELECTION, ErrorCode.ELECTION_NOT_NEEDED),
        (UNCLEAN_ELECTION, ErrorCode.ELECTION_NOT_NEEDED),
        pytest.param(7, ErrorCode.INVALID_REQUEST, id="unknown type"),
    ],
)
async def test_election_for_a_healthy_partition_is_rejected(election_type, expected_error):
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        assert await cluster.elect(election_type) == expected_error


async def test_preferred_election_fails_while_the_first_replica_is_fenced():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await cluster.send_heartbeat(1, want_fence=True)

        assert await cluster.elect(PREFERRED_ELECTION) == ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE


async def test_preferred_election_chooses_the_first_replica():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await move_leadership_to_second_replica(cluster)

        assert await cluster.elect(PREFERRED_ELECTION) == ErrorCode.NONE

        assert cluster.partition().leader == 1


async def test_unclean_election_chooses_an_out_of_sync_replica_that_must_recover():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await lose_only_in_sync_replica(cluster)
        assert cluster.partition().leader == NO_LEADER

        assert await cluster.elect(UNCLEAN_ELECTION) == ErrorCode.NONE

        assert cluster.partition().leader == 2
        assert cluster.partition().leader_recovery_state == RECOVERING


@pytest.mark.parametrize(("options", "interval_s"), [({}, 300), ({"leader_imbalance_check_interval_seconds": 5}, 5)])
async def test_preferred_replica_leads_again_after_the_check_interval(options, interval_s, autojump_clock):
    options = {**options, "broker_session_timeout_ms": ENDLESS_SESSION_MS}
    async with run_cluster(brokers=[1, 2], replicas=[1, 2], **options) as cluster:
        await move_leadership_to_second_replica(cluster)

        await trio.sleep(interval_s - 1)
        assert cluster.partition().leader == 2

        await trio.sleep(2)
        assert cluster.partition().leader == 1


async def test_leader_stays_if_automatic_rebalancing_is_disabled(autojump_clock):
    options = {"auto_leader_rebalance_enable": False, "broker_session_timeout_ms": ENDLESS_SESSION_MS}
    async with run_cluster(brokers=[1, 2], replicas=[1, 2], **options) as cluster:
        await move_leadership_to_second_replica(cluster)

        # This is more than two default check intervals.
        await trio.sleep(700)

        assert cluster.partition().leader == 2


async def test_periodic_unclean_election_runs_once_the_topic_allows_it(autojump_clock):
    options = {"unclean_leader_election_interval_ms": 5000, "broker_session_timeout_ms": ENDLESS_SESSION_MS}
    async with run_cluster(brokers=[1, 2], replicas=[1, 2], **options) as cluster:
        await lose_only_in_sync_replica(cluster)
        await trio.sleep(6)
        assert cluster.partition().leader == NO_LEADER

        change = ("unclean.leader.election.enable", "true", SET)
        assert await alter_configs(cluster.peer, TOPIC, "t", change) == ErrorCode.NONE
        await trio.sleep(5)

        assert cluster.partition().leader == 2
        assert cluster.partition().isr == [2]
