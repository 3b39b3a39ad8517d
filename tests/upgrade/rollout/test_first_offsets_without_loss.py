"""Retention and DeleteRecords stop no run. Where they look like a loss, the run reports a gap."""

import time

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    DescribeConfigsRequest,
    ListOffsetsRequest,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import FIRST, ORDERS, list_own_gaps, virtually
from tests.upgrade.rollout.simulated_logs import END_OFFSET, HOUR_MS
from tests.upgrade.rollout.trimmed_cluster import (
    DAY,
    LED,
    LOST,
    ONE_NODE,
    elect_during_command,
    find_gap,
    is_verified,
    list_elections,
    serve_logs,
    trim_at_start,
)


@pytest.mark.extended
@pytest.mark.parametrize("is_elected", [False, True])
@pytest.mark.parametrize(
    ("configs", "expired_count"), [(DAY, LOST), (DAY, END_OFFSET), (DAY | {"retention.bytes": "1000"}, 0)]
)
@virtually
async def test_broker_that_has_applied_retention_sooner_is_verified(tmp_path, configs, expired_count, is_elected):
    async with serve_logs(tmp_path, LED, configs=configs, expired_count=expired_count) as (cluster, logs):
        trim_at_start(cluster, logs)
        if is_elected:
            elect_during_command(cluster)

        ending = await cluster.apply(max_nodes=1)

        assert (ending.kind, is_verified(cluster), cluster.list_leaders()) == ("paused", True, [FIRST])


@pytest.mark.extended
@virtually
async def test_delete_records_during_each_restart_and_each_watch_stops_nothing(tmp_path):
    async with serve_logs(tmp_path) as (cluster, logs):
        offsets = iter(range(10, END_OFFSET, 10))
        start = cluster.start

        async def delete_and_start(node_id):
            await cluster.simulated.settle()
            logs.delete_records(next(offsets))
            await start(node_id)

        cluster.start = delete_and_start
        cluster.on_event = lambda event: "It leads partition" in event.message and logs.delete_records(next(offsets))

        ending = await cluster.apply()

        assert (ending.kind, list_own_gaps(ending), logs.list_first_offsets(1)) == ("completed", [], [60] * 4)


@pytest.mark.extended
@virtually
async def test_delete_records_at_a_leader_that_an_earlier_run_has_compared_stops_nothing(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        ending = await cluster.apply(max_nodes=1, verify=lambda _: not cluster.restarted_ids)
        assert (ending.fields["accept"], cluster.list_leaders()) == ([f"verify={FIRST}"], [FIRST])
        logs.delete_records(100)

        ending = await cluster.apply(**ONE_NODE)

    assert (ending.kind, is_verified(cluster)) == ("paused", True)


@pytest.mark.parametrize("topic", [ORDERS, TopicSpec("orders", ((FIRST,),))])
@virtually
async def test_delete_records_that_cannot_be_told_from_a_loss_is_a_gap(tmp_path, topic):
    async with serve_logs(tmp_path, topic) as (cluster, logs):
        cluster.on_start = lambda _: [logs.trim(node_id, 100) for node_id in (1, 2, 3)]
        elect_during_command(cluster, index=1 if topic is ORDERS else 0)

        ending = await cluster.apply(accept=["offline=orders"], **ONE_NODE)

    assert ending.kind == "paused", ending
    assert not is_verified(cluster)
    assert find_gap(ending, "DeleteRecords then looks like a loss")


@virtually
async def test_sample_that_has_expired_by_the_next_run_is_a_gap(tmp_path, monkeypatch):
    async with serve_logs(tmp_path, LED, configs=DAY) as (cluster, logs):
        later = time.time() + 25 * 3600

        def trim_much_later(_):
            logs.trim(FIRST, LOST)
            monkeypatch.setattr(time, "time", lambda: later)

        cluster.on_start = trim_much_later
        elect_during_command(cluster)
        ending = await cluster.apply(**ONE_NODE)

    assert find_gap(ending, "the oldest records of partition orders-0: the age of the records")


def deny_topic_configs(_, response):
    for result in response.results:
        if result.resource_type == ConfigResourceType.TOPIC:
            result.error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("configs", "reason"),
    [
        ({}, "DESCRIBE_CONFIGS permission"),
        ({"remote.storage.enable": "true"}, "tiered topic"),
        ({"cleanup.policy": "compact,delete", "retention.bytes": "1001"}, "once a log is compacted"),
    ],
)
@virtually
async def test_replica_that_may_be_ahead_by_a_loss_is_a_gap_and_is_not_elected(tmp_path, configs, reason):
    async with serve_logs(tmp_path, LED, configs=configs) as (cluster, logs):
        if not configs:
            cluster.edit(ApiKey.DESCRIBE_CONFIGS, deny_topic_configs)
        trim_at_start(cluster, logs)

        ending = await cluster.apply(max_nodes=1, accept=["incomplete"])

    assert (ending.kind, is_verified(cluster), list_elections(cluster)) == ("paused", False, [])
    assert reason in find_gap(ending, "the oldest records of partition orders-0")


@pytest.mark.extended
@pytest.mark.parametrize("offset", [100, LOST])
@virtually
async def test_number_of_requests_does_not_grow_with_the_partitions(tmp_path, offset):
    counts = []
    for topic_count in (1, 20):
        topics = [TopicSpec(f"topic-{number}", ORDERS.assignments) for number in range(topic_count)]
        async with serve_logs(tmp_path, *topics) as (cluster, logs):
            logs.ages_ms = [1000 * HOUR_MS] * END_OFFSET

            def trim_all(node_id, first_offset, logs=logs, topics=topics):
                for topic in topics:
                    logs.trim(node_id, first_offset, topic.name)

            for node_id in (1, 2, 3):
                trim_all(node_id, 100)
            cluster.on_start = lambda node_id, trim_all=trim_all: trim_all(node_id, offset)
            assert (await cluster.apply(**ONE_NODE)).kind == "paused"
            cluster.state_file.unlink()
        bodies = [body for _, body in cluster.requests]
        described = [body for body in bodies if isinstance(body, DescribeConfigsRequest)]
        counts.append((sum(isinstance(body, ListOffsetsRequest) for body in bodies), len(described)))

    assert counts[0] == counts[1]
    assert counts[0][0] <= (19 if offset == 100 else 31)


@virtually
async def test_doubt_that_arises_during_the_watch_takes_back_the_pass(tmp_path):
    async with serve_logs(tmp_path, configs={"remote.storage.enable": "true"}) as (cluster, logs):
        cluster.on_event = lambda event: "It leads partition" in event.message and logs.trim(FIRST, LOST, indexes=[0])

        ending = await cluster.apply(max_nodes=1)

    assert (bool(find_gap(ending, "the oldest records of partition orders-0")), is_verified(cluster)) == (True, False)


@pytest.mark.extended
@virtually
async def test_leader_whose_log_expires_during_the_comparison_is_no_gap(tmp_path):
    async with serve_logs(tmp_path, configs=DAY, expired_count=END_OFFSET) as (cluster, logs):
        cluster.on_event = lambda event: "It leads partition" in event.message and logs.trim(FIRST, LOST, indexes=[0])

        def expire_at_leader(_, response):
            is_ahead = logs.list_first_offsets(FIRST)[0] == LOST
            configs = {config.name for result in response.results for config in result.configs}
            if is_ahead and "retention.ms" in configs:
                logs.delete_records(END_OFFSET, indexes=[0])

        cluster.edit(ApiKey.DESCRIBE_CONFIGS, expire_at_leader)

        assert ((await cluster.apply(max_nodes=1)).kind, is_verified(cluster)) == ("paused", True)
