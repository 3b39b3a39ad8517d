"""A run elects no replica that has lost its oldest records."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import Goal
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import FIRST, HIDDEN_LOG, QUICK, check_stopped_at_first, virtually
from tests.upgrade.rollout.simulated_logs import END_OFFSET
from tests.upgrade.rollout.trimmed_cluster import (
    COMPACTED,
    DAY,
    LED,
    LOSS,
    LOST,
    ONE_NODE,
    elect,
    elect_during_command,
    find_gap,
    is_verified,
    list_elections,
    serve_logs,
    trim_at_start,
)

LOSSES = [
    ({}, 0),
    ({"retention.ms": "-1"}, END_OFFSET),
    (DAY, LOST - 1),
    (DAY | {"retention.bytes": "1001"}, 0),
    (DAY | COMPACTED | {"retention.bytes": "1"}, END_OFFSET),
    (DAY | {"cleanup.policy": "compact,delete"}, 100),
]


@pytest.mark.extended
@pytest.mark.parametrize(("configs", "expired_count"), LOSSES)
@virtually
async def test_loss_stops_the_run_without_an_election(tmp_path, configs, expired_count):
    async with serve_logs(tmp_path, configs=configs, expired_count=expired_count) as (cluster, logs):
        trim_at_start(cluster, logs)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        assert (list_elections(cluster), logs.list_first_offsets(1)) == ([], [0] * 4)


@pytest.mark.extended
@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@virtually
async def test_ending_gives_the_gate_before_the_stop_and_the_run_goes_on_after_the_repair(tmp_path, access):
    async with serve_logs(tmp_path, **access) as (cluster, logs):
        options = {"accept": ["incomplete"], "command_waits": True, **ONE_NODE}
        trim_at_start(cluster, logs, indexes=[1, 2])
        ending = await cluster.apply(**options)
        trim_at_start(cluster, logs, offset=0)
        logs.trim(FIRST, 0)
        resumed = await cluster.apply(**options)

    assert ending.message.endswith("Kafka itself can elect it within minutes.")
    steps = ["Pass this gate", "kafka-upgrade ok-to-stop", "kafka-get-offsets.sh", "Never delete", "Then start node 2"]
    assert sorted(steps, key=ending.fields["goOn"].index) == steps
    assert "\norders-1 (below 305), orders-2 (below 305)\n" in ending.fields["goOn"]
    assert (resumed.kind, is_verified(cluster)) == ("paused", True)


@pytest.mark.extended
@pytest.mark.parametrize(("configs", "expired_count"), LOSSES)
@virtually
async def test_loss_stops_the_run_if_the_followers_have_adopted_it(tmp_path, configs, expired_count):
    async with serve_logs(tmp_path, LED, configs=configs, expired_count=expired_count) as (cluster, logs):
        trim_at_start(cluster, logs)
        elect_during_command(cluster)
        ending = await cluster.apply()

        assert logs.list_first_offsets(1) == [LOST]
    check_stopped_at_first(cluster, ending, LOSS)
    assert ending.fields["goOn"].startswith("Act now: copy the segments of brokers 1, 3.")
    assert "move the directory" not in ending.fields["goOn"]


@pytest.mark.extended
@virtually
async def test_accepted_loss_is_listed_and_its_partitions_are_not_given_back(tmp_path):
    async with serve_logs(tmp_path) as (cluster, logs):
        trim_at_start(cluster, logs, indexes=[1])

        ending = await cluster.apply(accept=[LOSS], max_nodes=1)

        assert (ending.kind, list_elections(cluster), logs.list_first_offsets(3)) == (
            "paused",
            [("orders", 3)],
            [0] * 4,
        )
    assert find_gap(ending, "first offsets: a loss was accepted")
    assert find_gap(ending, "the return of 1 partition")
    assert not is_verified(cluster)


@pytest.mark.extended
@virtually
async def test_loss_during_the_watch_stops_the_run_before_the_other_elections(tmp_path):
    async with serve_logs(tmp_path) as (cluster, logs):
        cluster.on_event = lambda event: "It leads partition" in event.message and logs.trim(FIRST, LOST, indexes=[3])

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        assert list_elections(cluster) == [("orders", 1)]


@pytest.mark.extended
@virtually
async def test_broker_is_not_stopped_while_that_could_elect_a_follower_with_a_loss(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        logs.trim(3, LOST)

        ending = await cluster.apply(**ONE_NODE)
        assert (ending.node_id, ending.fields["accept"], cluster.restarted_ids) == (3, ["older-loss=3"], [])
        ending = await cluster.apply(accept=["data-loss=3"], **ONE_NODE)

    assert find_gap(ending, "On node 3, first offsets: a loss was accepted")


@pytest.mark.extended
@virtually
async def test_loss_in_the_hold_stops_the_finalization(tmp_path):
    async with serve_logs(tmp_path, TopicSpec("orders", ((1, 3, FIRST),))) as (cluster, logs):
        upgrade = {"goal": Goal(release_version="4.4"), **QUICK}
        await cluster.apply(**upgrade)
        await cluster.simulated.stop(FIRST)
        logs.trim(FIRST, LOST)
        await cluster.start(FIRST)

        ending = await cluster.apply(finalize=True, accept=[f"restarted={FIRST}"], **upgrade)

    assert (ending.kind, ending.fields["accept"]) == ("failed", [LOSS])


@virtually
async def test_search_that_finds_nothing_after_delete_records_hides_no_loss(tmp_path):
    async with serve_logs(tmp_path) as (cluster, logs):
        logs.delete_records(100)
        logs.hides_records = True
        trim_at_start(cluster, logs)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)


@pytest.mark.extended
@virtually
async def test_offsets_that_were_unreadable_are_a_gap_and_the_probe_prefers_another_partition(tmp_path):
    async with serve_logs(tmp_path, TopicSpec("a", LED.assignments), LED) as (cluster, logs):
        error_code = int(ErrorCode.KAFKA_STORAGE_ERROR)
        logs.find_error = lambda _, topic: error_code if topic == "a" and not cluster.restarted_ids else 0

        ending = await cluster.apply(max_nodes=1)

    assert list_elections(cluster) == [("orders", 0), ("a", 0)]
    assert find_gap(ending, "first offsets: ListOffsets returned KAFKA_STORAGE_ERROR")


@virtually
async def test_offsets_that_can_no_longer_be_read_stop_the_run(tmp_path):
    async with serve_logs(tmp_path) as (cluster, logs):
        logs.find_error = lambda _, __: int(ErrorCode.KAFKA_STORAGE_ERROR) if cluster.restarted_ids else 0

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        ending = await cluster.apply(accept=[LOSS], max_nodes=1)

    assert (ending.kind, list_elections(cluster)) == ("paused", [])


@pytest.mark.extended
@pytest.mark.parametrize("configs", [{}, COMPACTED])
@virtually
async def test_broker_that_has_led_before_the_first_look_is_not_verified(tmp_path, configs):
    async with serve_logs(tmp_path, LED, configs=configs) as (cluster, logs):
        trim_at_start(cluster, logs)
        start = cluster.start

        async def start_and_lead_briefly(node_id):
            await start(node_id)
            await elect(cluster, FIRST)
            assert logs.list_first_offsets(3) == [LOST]
            await elect(cluster, 3)

        cluster.start = start_and_lead_briefly
        ending = await cluster.apply(**ONE_NODE)

    if configs:
        check_stopped_at_first(cluster, ending, LOSS)
    else:
        assert (bool(find_gap(ending, "it may have led since its start")), is_verified(cluster)) == (True, False)


@virtually
async def test_retention_at_other_leaders_is_no_sign_of_delete_records(tmp_path):
    async with serve_logs(tmp_path, configs=DAY, expired_count=10) as (cluster, logs):

        def expire_and_lose(_):
            for node_id in (1, 2, 3):
                logs.trim(node_id, 10)
            logs.trim(FIRST, LOST, indexes=[1])

        cluster.on_start = expire_and_lose
        elect_during_command(cluster, index=1)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
