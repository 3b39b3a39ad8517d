"""A run elects no replica that has lost its oldest records, and retention or DeleteRecords stops none."""

import json
import time
from contextlib import asynccontextmanager

import pytest

from kafkaproto.client import ClientError
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import (
    ConfigRecord,
    DescribeConfigsRequest,
    ElectLeadersRequest,
    ListOffsetsRequest,
    PartitionChangeRecord,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import Goal
from kafkaupgrade.rollout.verification import first_offset_check
from kafkaupgrade.rollout.verification.first_offset_records import replace_starts
from tests.property.upgrades.specs import TopicSpec
from tests.unit.kafkaupgrade.rollout.serving_cluster import (
    FIRST,
    HIDDEN_LOG,
    ORDERS,
    QUICK,
    check_stopped_at_first,
    list_own_gaps,
    serve,
    virtually,
)
from tests.unit.kafkaupgrade.rollout.simulated_logs import END_OFFSET, HOUR_MS, SimulatedLogs

LOSS = f"data-loss={FIRST}"
LOST = 305
DAY = {"retention.ms": str(24 * HOUR_MS)}
COMPACTED = {"cleanup.policy": "compact"}
LED = TopicSpec("orders", ((FIRST, 3, 1),))
ONE_NODE = {"max_nodes": 1, **QUICK}


@asynccontextmanager
async def serve_logs(directory, *topics, configs=(), expired_count=0, **fields):
    """Yield a cluster and its logs. The first ``expired_count`` records are older than `DAY`."""
    async with serve(directory, *topics, **fields) as cluster:
        for name, value in dict(configs).items():
            resource = {"resource_type": ConfigResourceType.TOPIC, "resource_name": "orders"}
            await cluster.simulated.write(ConfigRecord(**resource, name=name, value=value))
        logs = SimulatedLogs(cluster)
        logs.ages_ms[:expired_count] = [25 * HOUR_MS] * expired_count
        yield cluster, logs


def trim_at_start(cluster, logs, offset=LOST, **selection):
    cluster.on_start = lambda node_id: node_id == FIRST and logs.trim(FIRST, offset, **selection)


async def elect(cluster, node_id, index=0):
    topic_id = cluster.simulated.image.topics.find("orders").topic_id
    await cluster.simulated.write(PartitionChangeRecord(topic_id=topic_id, partition_id=index, leader=node_id))
    await cluster.simulated.settle()


def elect_during_command(cluster, index=0):
    """Let Kafka elect the first broker before the run has seen its new process."""
    start = cluster.start

    async def start_and_elect(node_id):
        await start(node_id)
        if node_id == FIRST:
            await elect(cluster, FIRST, index)

    cluster.start = start_and_elect


def list_elections(cluster):
    requests = [body for _, body in cluster.requests if isinstance(body, ElectLeadersRequest)]
    topics = [topic for request in requests for topic in request.topic_partitions]
    return list(dict.fromkeys((topic.topic, index) for topic in topics for index in topic.partitions))


def find_gap(ending, text):
    return next((gap for gap in ending.fields["notVerified"] if text in gap), None)


def is_verified(cluster):
    return "first offsets" in cluster.list_events("restarted")[0].fields["verified"]


LOSSES = [
    ({}, 0),
    ({"retention.ms": "-1"}, END_OFFSET),
    (DAY, LOST - 1),
    (DAY | {"retention.bytes": "1001"}, 0),
    (DAY | COMPACTED | {"retention.bytes": "1"}, END_OFFSET),
    (DAY | {"cleanup.policy": "compact,delete"}, 100),
]


@pytest.mark.parametrize(("configs", "expired_count"), LOSSES)
@virtually
async def test_loss_stops_the_run_without_an_election(tmp_path, configs, expired_count):
    async with serve_logs(tmp_path, configs=configs, expired_count=expired_count) as (cluster, logs):
        trim_at_start(cluster, logs)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        assert (list_elections(cluster), logs.list_first_offsets(1)) == ([], [0] * 4)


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


@virtually
async def test_loss_that_spreads_after_the_stop_is_not_taken_for_delete_records(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()
        await elect(cluster, FIRST)
        assert logs.list_first_offsets(3) == [LOST]
        await elect(cluster, 3)

        ending = await cluster.apply()

    assert (ending.fields["accept"], "have adopted" in ending.message) == ([LOSS], True)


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


@virtually
async def test_loss_during_the_watch_stops_the_run_before_the_other_elections(tmp_path):
    async with serve_logs(tmp_path) as (cluster, logs):
        cluster.on_event = lambda event: "It leads partition" in event.message and logs.trim(FIRST, LOST, indexes=[3])

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        assert list_elections(cluster) == [("orders", 1)]


@virtually
async def test_broker_is_not_stopped_while_that_could_elect_a_follower_with_a_loss(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        logs.trim(3, LOST)

        ending = await cluster.apply(**ONE_NODE)
        assert (ending.node_id, ending.fields["accept"], cluster.restarted_ids) == (3, ["data-loss=3"], [])
        ending = await cluster.apply(accept=["data-loss=3"], **ONE_NODE)

    assert find_gap(ending, "On node 3, first offsets: a loss was accepted")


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


@virtually
async def test_restart_that_an_earlier_release_has_begun_is_still_compared_with_the_leaders(tmp_path):
    async with serve_logs(tmp_path) as (cluster, logs):
        await cluster.apply(verify=lambda _: not cluster.restarted_ids, **QUICK)
        state = json.loads(cluster.state_file.read_text())
        del state["progress"]["pending"][0]["evidence"]["first offsets"]
        cluster.state_file.write_text(json.dumps(state))
        logs.trim(FIRST, LOST)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        logs.trim(FIRST, 0)
        ending = await cluster.apply(**ONE_NODE)

    assert find_gap(ending, "first offsets: they were not recorded")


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
    assert counts[0][0] <= (16 if offset == 100 else 28)


@virtually
async def test_command_that_balances_the_leaders_follows_a_warning_if_it_could_spread_a_loss(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)

        await cluster.apply(accept=[LOSS], max_nodes=1)
        start = cluster.start

        async def start_and_lead(node_id):
            await start(node_id)
            await elect(cluster, node_id)

        cluster.start = start_and_lead
        ending = await cluster.apply(accept=[LOSS], **QUICK)

    (leaders,) = [section for section in ending.sections if section.title == "Leaders"]
    assert leaders.items[0].text.startswith("Warning: an election of broker 2")


def fail_once(cluster, *, after_restart):
    """Let the next COMMAND fail, before it has stopped its node or after it has started it."""
    restart = cluster.restart

    async def fail(request):
        cluster.restart = restart
        if after_restart:
            await restart(request)
        raise OSError("the host does not respond")

    cluster.restart = fail


@virtually
async def test_repeated_restart_hides_no_loss_that_has_spread(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        fail_once(cluster, after_restart=True)
        await cluster.apply()
        await elect(cluster, FIRST)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)


@virtually
async def test_repeated_restart_compares_the_followers_again(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        fail_once(cluster, after_restart=False)
        await cluster.apply()
        logs.trim(3, LOST)

        assert ((await cluster.apply()).fields["accept"], cluster.restarted_ids) == (["data-loss=3"], [])


@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@virtually
async def test_repeated_restart_is_compared_with_the_offsets_just_before_it(tmp_path, access):
    async with serve_logs(tmp_path, LED, **access) as (cluster, logs):
        options = {"accept": ["incomplete"], "command_waits": True, **ONE_NODE}
        fail_once(cluster, after_restart=False)
        await cluster.apply(**options)
        logs.delete_records(100)
        elect_during_command(cluster)

        assert ((await cluster.apply(**options)).kind, is_verified(cluster)) == ("paused", True)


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


@pytest.mark.parametrize("is_repaired", [False, True])
@virtually
async def test_loss_of_a_follower_stops_each_run_until_it_is_repaired(tmp_path, is_repaired):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        logs.trim(3, LOST)
        await cluster.apply()
        if is_repaired:
            logs.trim(3, 0)
        await elect(cluster, 3)

        ending = await cluster.apply(**QUICK)

    assert ending.fields.get("accept") == (None if is_repaired else ["data-loss=3"])
    assert ("copy the segments" in str(ending.fields["goOn"])) != is_repaired


@virtually
async def test_proven_loss_does_not_expire_with_its_oldest_record(tmp_path, monkeypatch):
    async with serve_logs(tmp_path, LED, configs=DAY) as (cluster, logs):
        logs.ages_ms[:10] = [23 * HOUR_MS] * 10
        trim_at_start(cluster, logs)
        await cluster.apply()
        await elect(cluster, FIRST)
        later = time.time() + 2 * 3600
        monkeypatch.setattr(time, "time", lambda: later)

        check_stopped_at_first(cluster, await cluster.apply(), LOSS)


@virtually
async def test_delete_records_after_a_repair_stops_nothing(tmp_path):
    async with serve_logs(tmp_path, LED) as (cluster, logs):
        trim_at_start(cluster, logs)
        await cluster.apply()
        logs.trim(FIRST, 0)
        logs.delete_records(LOST + 10)

        assert ((await cluster.apply(**ONE_NODE)).kind, is_verified(cluster)) == ("paused", True)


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


@virtually
async def test_doubt_that_arises_during_the_watch_takes_back_the_pass(tmp_path):
    async with serve_logs(tmp_path, configs={"remote.storage.enable": "true"}) as (cluster, logs):
        cluster.on_event = lambda event: "It leads partition" in event.message and logs.trim(FIRST, LOST, indexes=[0])

        ending = await cluster.apply(max_nodes=1)

    assert (bool(find_gap(ending, "the oldest records of partition orders-0")), is_verified(cluster)) == (True, False)


@pytest.mark.parametrize(
    ("configs", "offset"), [({}, 100), ({"retention.ms": "-1"}, 100), ({"retention.bytes": "1"}, 340)]
)
@virtually
async def test_repaired_broker_that_leads_may_trim_its_log(tmp_path, configs, offset):
    async with serve_logs(tmp_path, LED, configs=configs) as (cluster, logs):
        logs.size = 0
        trim_at_start(cluster, logs)
        check_stopped_at_first(cluster, await cluster.apply(), LOSS)
        logs.trim(FIRST, 0)
        logs.size = 1000
        await elect(cluster, FIRST)
        logs.delete_records(offset)

        assert ((await cluster.apply(**ONE_NODE)).kind, is_verified(cluster)) == ("paused", True)


@virtually
async def test_loss_of_a_follower_stops_the_hold_although_no_node_is_left_to_stop(tmp_path):
    async with serve_logs(tmp_path, TopicSpec("orders", ((1, 3, FIRST),))) as (cluster, logs):
        upgrade = {"goal": Goal(release_version="4.4"), **QUICK}
        await cluster.apply(max_nodes=2, **upgrade)
        logs.trim(3, LOST)
        ending = await cluster.apply(**upgrade)
        assert find_gap(ending, "On node 3, the oldest records: a run has found a loss")
        await cluster.simulated.stop(1)
        cluster.simulated.install(1, "4.4", drop_voters=(), properties={})
        await cluster.start(1)
        await elect(cluster, 3)

        assert (await cluster.apply(**upgrade)).fields["accept"] == ["data-loss=3"]
        ending = await cluster.apply(accept=["data-loss=3"], **upgrade)

    assert (ending.kind, bool(find_gap(ending, "On node 3, first offsets: a loss was accepted"))) == ("held", True)


def test_nodes_of_a_batch_keep_each_others_losses():
    def build_topics(*indexes):
        return [{"name": "orders", "topic_id": "a", "partitions": [{"partition": index} for index in indexes]}]

    assert replace_starts(build_topics(0, 1), removed=build_topics(0), added=build_topics(7)) == build_topics(1, 7)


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


@virtually
async def test_comparison_that_fails_before_a_repeated_restart_is_a_gap(tmp_path, monkeypatch):
    async with serve_logs(tmp_path, LED) as (cluster, _):
        fail_once(cluster, after_restart=False)
        await cluster.apply()
        read_partitions = first_offset_check.read_partitions

        async def fail_before_the_restart(*arguments):
            if not cluster.restarted_ids:
                raise ClientError("no broker responds")
            return await read_partitions(*arguments)

        monkeypatch.setattr(first_offset_check, "read_partitions", fail_before_the_restart)
        ending = await cluster.apply(**ONE_NODE)

    assert find_gap(ending, "not compared before its repeated restart")
    assert not is_verified(cluster)
