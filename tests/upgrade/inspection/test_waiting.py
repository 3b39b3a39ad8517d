"""Tests the rounds of a gate on an in-memory cluster and a virtual clock."""

import pytest
import trio

from kafkaproto.messages import (
    BeginTransactionRecord,
    DescribeLogDirsResponse,
    EndTransactionRecord,
    RegisterBrokerRecord,
)
from kafkaproto.messages.describe_log_dirs_response import DescribeLogDirsResult
from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade import check_health, check_stop, wait_until_passed_async
from tests.support.client.scripted import SILENCE
from tests.support.client.scripted_cluster import (
    BROKER_ADDRESS,
    BROKER_ID,
    FOLLOWER,
    FOLLOWER_ID,
    FORWARD,
    LEADER,
    LEADER_ID,
    THIRD,
    THIRD_ID,
)


async def run_rounds(cluster, actions, **options):
    """Wait for health, and call ``actions[N]`` after round N. Returns the assessment and the end of each round."""
    rounds = []

    def check(facts):
        rounds.append(trio.current_time())
        if len(rounds) in actions:
            actions[len(rounds)]()
        return check_health(facts)

    assessment = await wait_until_passed_async(
        check, bootstrap_controllers=[LEADER], connect=cluster.connect, **options
    )
    return assessment, rounds


async def test_rounds_share_their_connections_and_read_the_log_once(cluster, autojump_clock):
    cluster.silent_ids.add(THIRD_ID)
    assessment, rounds = await run_rounds(cluster, {}, wait_s=10)
    assert assessment.outcome == "blocked"
    assert len(rounds) == 11
    assert sorted(cluster.attempts) == sorted([LEADER, FOLLOWER])
    offsets = [fetch.topics[0].partitions[0].fetch_offset for fetch in cluster.list_requests(LEADER, ApiKey.FETCH)]
    assert offsets == sorted(offsets)
    assert await cluster.count_open_connections() == 0


async def test_transaction_that_spans_two_rounds_takes_effect(cluster, autojump_clock):
    cluster.commit(BeginTransactionRecord(), RegisterBrokerRecord(broker_id=9, fenced=True))
    assessment, rounds = await run_rounds(cluster, {1: lambda: cluster.commit(EndTransactionRecord())}, stable_for_s=5)
    assert len(rounds) == 2
    assert assessment.blockers[0].node_ids == (9,)


async def test_failure_starts_the_stable_time_again(cluster, autojump_clock):
    actions = {3: lambda: cluster.silent_ids.add(THIRD_ID), 4: cluster.silent_ids.clear}
    assessment, rounds = await run_rounds(cluster, actions, wait_s=5, stable_for_s=10)
    assert assessment.outcome == "passed"
    assert rounds[-1] - rounds[4] == pytest.approx(10)


async def test_failure_during_the_stable_time_is_final_without_waiting(cluster, autojump_clock):
    assessment, rounds = await run_rounds(cluster, {3: lambda: cluster.silent_ids.add(THIRD_ID)}, stable_for_s=10)
    assert (assessment.outcome, len(rounds)) == ("blocked", 4)


async def test_new_broker_epoch_ends_the_stable_time(cluster, autojump_clock):
    cluster.register_broker()
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_LOG_DIRS, DescribeLogDirsResponse(results=[DescribeLogDirsResult()]))
    registration = RegisterBrokerRecord(broker_id=BROKER_ID, broker_epoch=9, fenced=False)
    assessment, _ = await run_rounds(cluster, {1: lambda: cluster.commit(registration)}, stable_for_s=10)
    assert assessment.blockers[0].text == f"Restarted during the check: node {BROKER_ID}."


async def test_leader_that_dies_at_the_last_fetch_does_not_count(cluster, autojump_clock):
    serve_fetch = cluster.endpoints[LEADER].handlers[ApiKey.FETCH]

    def die_after_the_watch(request):
        if cluster.list_requests(LEADER, ApiKey.DESCRIBE_QUORUM) and cluster.leader_id == LEADER_ID:
            cluster.leader_id = THIRD_ID
            cluster.epoch += 1
            cluster.silent_ids.add(LEADER_ID)
        return serve_fetch(request)

    cluster.script(LEADER, ApiKey.FETCH, die_after_the_watch)
    assert check_stop(await cluster.inspect(LEADER, THIRD), FOLLOWER_ID).outcome == "blocked"


async def test_quorum_that_keeps_electing_gets_no_verdict(cluster, autojump_clock):
    serve_fetch = cluster.endpoints[LEADER].handlers[ApiKey.FETCH]

    def elect_again(request):
        cluster.epoch += 1
        return serve_fetch(request)

    cluster.script(LEADER, ApiKey.FETCH, elect_again)
    facts = await cluster.inspect(LEADER)
    assert check_stop(facts, FOLLOWER_ID).outcome == "incomplete"
    assert check_health(facts).outcome == "incomplete"


async def test_broker_that_is_cut_off_does_not_hide_the_leader(cluster, autojump_clock):
    cluster.brokers[5] = FORWARD
    cluster.add_node(5, FORWARD)
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_QUORUM, SILENCE)
    assert (await cluster.inspect(BROKER_ADDRESS)).quorum.leader_id == LEADER_ID
