"""A restarted broker gets back its partitions, once it has proved with one that it can lead."""

import re
import uuid
from functools import partial

import pytest
import trio

from kafkaproto.client import ClientError
from kafkaproto.messages import PartitionChangeRecord, PartitionRecord, RemoveTopicRecord, TopicRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade import RunOptions, check_stop, inspect_cluster_async
from kafkaupgrade.rollout.endings import balance
from kafkaupgrade.text.acl_caution import ACL_CAUTION
from mockcontroller.controller.combined_nodes import reconcile
from tests.upgrade.property.specs import TopicSpec
from tests.upgrade.rollout.serving_cluster import (
    FIRST,
    HIDDEN_LOG,
    OFFSETS,
    QUICK,
    SHORT_LAG_TIME,
    WATCH_S,
    check_stopped_at_first,
    list_items,
    list_own_gaps,
    serve,
    virtually,
)


@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@virtually
async def test_a_leader_that_loses_its_followers_gets_no_more_and_can_be_stopped_for_its_repair(tmp_path, access):
    async with serve(tmp_path, **access) as cluster, trio.open_nursery() as nursery:

        async def drop_followers():
            await trio.sleep(3)
            await cluster.shrink_isr("orders", 1)

        cluster.on_event = lambda event: "leads partition" in event.message and nursery.start_soon(drop_followers)

        ending = await cluster.apply(accept=["incomplete"], command_waits=True)
        check_stopped_at_first(cluster, ending, "risk=leadership")
        assert ending.fields["seen"] == ["It leads partition orders-1, and brokers 1, 3 fell out of sync with it."]
        assert cluster.list_leaders().count(FIRST) == 1
        assert "--node-id 2 --accept-outage orders" in ending.fields["goOn"]
        resumed = await cluster.apply(accept=["incomplete"], command_waits=True)
        assert resumed.fields["seen"][0] == "Node 2 leads partition orders-1, whose followers may not reach it."
        assert "--node-id 2 --accept-outage orders" in resumed.fields["goOn"]
        facts = await inspect_cluster_async(**cluster.connection)

    assert check_stop(facts, FIRST).outcome == "blocked"
    assert check_stop(facts, FIRST, accept_outage=["other"]).outcome == "blocked"
    assert check_stop(facts, FIRST, accept_outage=["orders"]).outcome == "passed"


@pytest.mark.extended
@pytest.mark.parametrize(("return_s", "kind"), [(62, "paused"), (95, "failed")])
@virtually
async def test_followers_of_the_probe_get_90_seconds_to_return_after_a_warning_with_the_remedy(
    tmp_path, return_s, kind
):
    async with serve(tmp_path) as cluster, trio.open_nursery() as nursery:
        times = {}

        async def cache_old_address():
            await trio.sleep(3)
            await cluster.shrink_isr("orders", 1)
            times["dropped"] = trio.current_time()
            await trio.sleep(return_s)
            cluster.simulated.raft.broker_state.lagging.clear()
            await cluster.simulated.settle()
            await reconcile(cluster.simulated.raft)

        def follow(event):
            times["warned" if "remedy" in event.fields else event.kind] = trio.current_time()
            if "leads partition orders-1 again" in event.message:
                nursery.start_soon(cache_old_address)

        cluster.on_event = follow
        ending = await cluster.apply(wait_s=600, max_nodes=1)

    (warning,) = [event for event in cluster.events if "remedy" in event.fields]
    assert ("orders-1" in warning.message, "DNS" in warning.fields["remedy"]) == (True, True)
    assert times["warned"] - times["dropped"] < 3
    assert ending.kind == kind
    if kind == "failed":
        assert 90 <= times["failed"] - times["warned"] < 93
        assert ending.fields["goOn"].index("DNS") < ending.fields["goOn"].index("ok-to-stop")


@virtually
async def test_a_leader_is_not_blamed_for_a_follower_that_other_leaders_have_lost_too(tmp_path):
    async with serve(tmp_path, TopicSpec("orders", ((2, 3), (1, 3)))) as cluster, trio.open_nursery() as nursery:

        async def drop_follower():
            await cluster.shrink_isr("orders", 1)
            await cluster.shrink_isr("orders", 0)

        cluster.on_event = lambda event: "leads partition" in event.message and nursery.start_soon(drop_follower)

        ending = await cluster.apply(accept=["under-min-isr=orders"])

    assert ending.fields["seen"] == ["Out of sync: replicas of topic orders on broker 3."]
    assert "--accept-outage" not in ending.fields["goOn"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("options", "rebalances", "reason"),
    [
        ({"stable_for_s": WATCH_S}, "true", None),
        ({"stable_for_s": WATCH_S - 1}, "true", "--stable-for is shorter than the 8 s"),
        ({"stable_for_s": 0, "leaders": "restore"}, "false", None),
        ({}, "false", "auto.leader.rebalance.enable is false"),
        ({"leaders": "keep"}, "true", "--leaders keep"),
    ],
)
@virtually
async def test_leaders_are_elected_only_where_kafka_or_the_operator_wants_that(tmp_path, options, rebalances, reason):
    async with serve(tmp_path, properties={**SHORT_LAG_TIME, "auto.leader.rebalance.enable": rebalances}) as cluster:
        ending = await cluster.apply(**options)

    assert any(body.NAME == "ElectLeadersRequest" for _, body in cluster.requests) == (reason is None)
    if reason is None:
        assert ending.fields["electLeaders"] is None
    else:
        assert reason in ending.fields["notVerified"][0]
        assert ending.fields["electLeaders"].endswith("--election-type preferred --all-topic-partitions")


@pytest.mark.extended
@pytest.mark.parametrize("stable_for_s", [RunOptions.stable_for_s, 31])
@virtually
async def test_the_probe_is_watched_for_50_seconds_unless_the_stable_time_is_below_its_default(tmp_path, stable_for_s):
    times = {}
    async with serve(tmp_path, properties={}) as cluster:
        cluster.on_event = lambda event: times.setdefault((event.kind, event.node_id), trio.current_time())
        await cluster.apply(stable_for_s=stable_for_s, max_nodes=1)

    assert 50 <= times["restarted", FIRST] - times["notice", FIRST] < 60


@pytest.mark.extended
@pytest.mark.parametrize("topic", [OFFSETS, TopicSpec("followed", ((1, 2, 3),))])
@virtually
async def test_a_broker_without_a_suitable_partition_is_not_elected(tmp_path, topic):
    async with serve(tmp_path, topic) as cluster:
        await cluster.apply()

    gap, *_ = cluster.list_events("restarted")[0].fields["notVerified"]
    assert gap == "leadership: it led no partition that has a follower and is not internal"


@pytest.mark.extended
@virtually
async def test_a_denied_election_stops_nothing(tmp_path):
    async with serve(tmp_path) as cluster:
        cluster.edit(ApiKey.ELECT_LEADERS, lambda _, response: setattr(response, "error_code", 31))
        ending = await cluster.apply()

    assert list_own_gaps(ending) == ["On nodes 1, 2, 3, leadership: an election needs ALTER permission on the cluster."]
    assert list_items(ending, "Not verified")[-1] == ACL_CAUTION


@pytest.mark.extended
@virtually
async def test_a_dry_run_elects_no_leader_for_a_pending_node(tmp_path):
    async with serve(tmp_path) as cluster:
        await cluster.apply(leaders="keep", verify=lambda _: not cluster.restarted_ids)

        assert (await cluster.apply(dry_run=True, leaders="restore")).kind == "ready"
        assert FIRST not in cluster.list_leaders()


@pytest.mark.extended
@virtually
async def test_leadership_is_not_called_verified_without_the_lag_time(tmp_path):
    def hide_lag_time(_, response):
        for result in response.results:
            result.configs = [config for config in result.configs if config.name not in SHORT_LAG_TIME]

    async with serve(tmp_path, TopicSpec("orders", ((2, 3),))) as cluster:
        cluster.edit(ApiKey.DESCRIBE_CONFIGS, hide_lag_time)
        await cluster.apply(accept=["under-min-isr=orders"], leaders="restore")

    event = cluster.list_events("restarted")[0]
    assert "leadership" not in event.fields["verified"]
    assert event.fields["notVerified"] == [
        "leadership: the watch may have been too short, since replica.lag.time.max.ms is unknown"
    ]


@pytest.mark.extended
@virtually
async def test_an_ending_that_cannot_read_the_leaders_says_so(tmp_path, monkeypatch):
    async def fail(*_):
        raise ClientError("no broker responds")

    monkeypatch.setattr(balance, "read_partitions", fail)
    async with serve(tmp_path) as cluster:
        ending = await cluster.apply(**QUICK)

    [leaders] = [section for section in ending.sections if section.title == "Leaders"]
    assert [item.text for item in leaders.items] == ["Their balance is unknown: no broker responds."]
    assert (ending.kind, ending.fields["misplacedLeaders"]) == ("completed", None)


@virtually
async def test_a_node_is_not_done_if_followers_drop_out_once_its_other_partitions_return(tmp_path):
    async with serve(tmp_path) as cluster, trio.open_nursery() as nursery:

        def drop_followers(*_):
            if cluster.list_leaders()[3] == FIRST:
                nursery.start_soon(cluster.shrink_isr, "orders", 3)

        cluster.edit(ApiKey.ELECT_LEADERS, drop_followers)

        ending = await cluster.apply()

    assert (ending.kind, ending.fields["pendingNodeIds"]) == ("failed", [FIRST])


def delete(topic):
    return [RemoveTopicRecord(topic_id=topic.topic_id)]


def recreate(topic):
    topic_id = uuid.uuid4()
    partition = PartitionRecord(topic_id=topic_id, partition_id=0, replicas=[2, 3], isr=[2, 3], leader=2)
    return [*delete(topic), TopicRecord(name=topic.name, topic_id=topic_id), partition]


def reassign(topic, replicas):
    return [
        PartitionChangeRecord(
            topic_id=topic.topic_id, partition_id=0, replicas=replicas, isr=replicas, leader=replicas[0]
        )
    ]


async def disturb_probes(cluster, make_records):
    """Restart the first node, change each probe of a topic "ci-..." during its watch, and return the probed topics."""
    names = []

    async def disturb(name):
        await trio.sleep(3)
        await cluster.simulated.write(*make_records(cluster.simulated.image.topics.find(name)))

    def on_event(event):
        if match := re.search(r"leads partition (\S+)-\d", event.message):
            names.append(match[1])
            if match[1].startswith("ci-"):
                nursery.start_soon(disturb, match[1])

    cluster.on_event = on_event
    async with trio.open_nursery() as nursery:
        await cluster.apply(max_nodes=1, accept=["incomplete"], command_waits=True)
    return names


@pytest.mark.extended
@pytest.mark.parametrize("access", [{}, HIDDEN_LOG])
@pytest.mark.parametrize(
    "change", [delete, recreate, partial(reassign, replicas=[1, 3]), partial(reassign, replicas=[2, 1])]
)
@virtually
async def test_a_probe_that_disappears_is_replaced_and_watched_again(tmp_path, access, change):
    topics = [TopicSpec(name, ((2, 3), (2, 3)), min_isr=1) for name in ("ci-run", "orders")]
    async with serve(tmp_path, *topics, **access) as cluster:
        assert await disturb_probes(cluster, change) == ["ci-run", "orders"]
        assert cluster.list_leaders() == [FIRST, FIRST]

    assert sum("stays healthy" in event.message for event in cluster.list_events("gate")) == 2
    assert "leadership" in cluster.list_events("restarted")[0].fields["verified"]


@pytest.mark.parametrize(("topic_count", "probe_count"), [(1, 1), (5, 3)])
@virtually
async def test_leadership_is_not_verified_if_each_probe_disappears(tmp_path, topic_count, probe_count):
    topics = [TopicSpec(f"ci-{number}", ((2, 3, 1),)) for number in range(topic_count)]
    async with serve(tmp_path, *topics) as cluster:
        assert len(await disturb_probes(cluster, delete)) == probe_count

    gaps = cluster.list_events("restarted")[0].fields["notVerified"]
    assert gaps == ["leadership: its partition was moved or deleted during the watch"]
