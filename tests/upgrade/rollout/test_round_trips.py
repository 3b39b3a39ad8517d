"""The round trips of the gates, a plan and a run grow with neither the topics nor the brokers."""

from contextlib import aclosing, asynccontextmanager
from functools import partial
from unittest.mock import Mock

import pytest

from kafkaproto.client import AdminError, ClientConfig
from kafkaproto.common.constants import OFFSETS_TOPIC, ConfigResourceType
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.protocol.api_keys import ApiKey
from kafkaupgrade import check_health, check_stop, inspect_cluster_async, wait_until_passed_async
from kafkaupgrade.facts.outcome import Outcome
from kafkaupgrade.inspection import broker_partitions, group_types
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.live import ClusterInspector
from kafkaupgrade.planning.steps import ConfigChange, Step
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from kafkaupgrade.rollout.cluster.admin_steps import take_step
from kafkaupgrade.rollout.endings import balance
from kafkaupgrade.rollout.state.records import State
from tests.upgrade.property.specs import ClusterSpec, NodeSpec, TopicSpec
from tests.upgrade.property.startup import simulate
from tests.upgrade.rollout.serving_cluster import FIRST, OFFSETS, ServingCluster, serve, virtually
from tests.upgrade.rollout.trimmed_cluster import DAY, LOST, ONE_NODE, elect, serve_logs
from tests.upgrade.round_trips import count_round_trips

VOTER_IDS = (101, 102, 103)
RETENTION = {"retention.ms": "1000", "segment.bytes": None}

each_access = pytest.mark.parametrize(
    "access",
    [{}, {"through_broker": True}, {"through_broker": True, "hides_controllers": True}],
    ids=["controllers", "brokers", "brokers without the log"],
)


@asynccontextmanager
async def serve_brokers(*, broker_count=3, topic_count=1, **fields):
    """Yield a cluster with separate controllers, in which each broker leads a partition of each topic."""
    broker_ids = range(1, broker_count + 1)
    roles = dict.fromkeys(VOTER_IDS, "controller") | dict.fromkeys(broker_ids, "broker")
    nodes = tuple(NodeSpec(node_id, "4.2", role, voter_list=VOTER_IDS) for node_id, role in roles.items())
    assignments = tuple((node_id, node_id % broker_count + 1) for node_id in broker_ids)
    topics = tuple(TopicSpec(name, assignments) for name in (OFFSETS_TOPIC, *name_topics(topic_count)))
    spec = ClusterSpec(nodes=nodes, voters=VOTER_IDS, is_dynamic=False, metadata_version="4.2", topics=topics, **fields)
    async with simulate(spec) as simulated:
        yield ServingCluster(simulated, state_file=None)


def name_topics(count):
    return [f"topic-{number}" for number in range(count)]


def name_hosts(*node_ids):
    return [f"node-{node_id}.test" for node_id in node_ids]


async def run_commands(**cluster_options):
    """Return the round trips of ``health`` for all brokers, of ``ok-to-stop``, and of the inspection for a plan."""
    async with serve_brokers(**cluster_options) as cluster:
        connection = cluster.connection
        broker_ids = list(cluster.simulated.image.brokers)
        async with count_round_trips(connection) as of_health:
            check = partial(check_health, node_ids=broker_ids)
            health = await wait_until_passed_async(check, coordinator_ids=broker_ids, **connection)
        async with count_round_trips(connection) as of_stop:
            stop = await wait_until_passed_async(partial(check_stop, node_id=1), **connection)
        async with count_round_trips(connection) as of_plan:
            await inspect_cluster_async(release_version="4.4", **connection)
    assert (health.outcome, stop.outcome) == (Outcome.PASSED, Outcome.PASSED)
    return of_health, of_stop, of_plan


@pytest.mark.extended
@each_access
@virtually
async def test_gates_and_plan_send_no_more_requests_for_many_topics(access):
    few, many = [await run_commands(topic_count=count, **access) for count in (1, 100)]

    assert [trips.count_requests() for trips in many] == [trips.count_requests() for trips in few]


@pytest.mark.extended
@each_access
@virtually
async def test_gates_and_plan_make_no_more_round_trips_for_many_brokers(access):
    few, many = [await run_commands(broker_count=count, **access) for count in (3, 20)]

    assert [len(trips.deliveries) for trips in many] == [len(trips.deliveries) for trips in few]


@pytest.mark.extended
@virtually
async def test_pages_of_topic_configs_share_a_round_trip(monkeypatch):
    options = {"topic_count": 5, "through_broker": True, "hides_controllers": True}
    *_, whole = await run_commands(**options)
    monkeypatch.setattr(broker_partitions, "_TOPICS_PER_REQUEST", 2)
    *_, paged = await run_commands(**options)

    assert paged.count_requests() - whole.count_requests() == {ApiKey.DESCRIBE_CONFIGS: 2}
    assert len(paged.deliveries) == len(whole.deliveries)


@virtually
async def test_all_brokers_list_their_groups_at_once(monkeypatch):
    monkeypatch.setattr(group_types, "may_disable_groups", lambda _: True)
    async with serve_brokers() as cluster, count_round_trips(cluster.connection) as trips:
        facts = await inspect_cluster_async(**cluster.connection)

    assert facts.group_types == {}
    assert trips.list_hosts(ApiKey.LIST_GROUPS) == [name_hosts(1, 2, 3)]


@virtually
async def test_listeners_of_all_brokers_are_tried_at_once():
    options = {"listener_node_ids": [1, 2, 3], "listener_clients": {"PLAINTEXT": ClientConfig()}, "for_gate": True}
    async with serve_brokers() as cluster, count_round_trips(cluster.connection) as trips:
        facts = await inspect_cluster_async(**options, **cluster.connection)

    assert [attempt.failure for broker in facts.brokers.values() for attempt in broker.listener_attempts] == [None] * 3
    assert trips.list_hosts(ApiKey.METADATA) == [name_hosts(1, 2, 3)]


@virtually
async def test_next_inspection_refreshes_the_connections_of_both_roles_at_once():
    async with (
        serve_brokers(through_broker=True) as cluster,
        count_round_trips(cluster.connection) as trips,
        aclosing(ClusterInspector(Inputs(**cluster.connection))) as inspector,
    ):
        await inspector.inspect()
        trips.deliveries.clear()
        await inspector.inspect()

    assert trips.list_hosts(ApiKey.API_VERSIONS)[0] == sorted(name_hosts(1, 2, 3, *VOTER_IDS))


@virtually
async def test_successors_of_a_coordinator_are_asked_at_once(tmp_path):
    async with serve(tmp_path, OFFSETS) as cluster, count_round_trips(cluster.connection) as trips:
        await cluster.apply(**ONE_NODE)

    assert name_hosts(1, 3) in trips.list_hosts(ApiKey.DESCRIBE_GROUPS)


@virtually
async def test_leaders_are_asked_at_once_for_the_age_of_their_records(tmp_path):
    topic = TopicSpec("orders", ((1, FIRST), (3, FIRST)))
    async with serve_logs(tmp_path, topic, configs=DAY, expired_count=LOST) as (cluster, logs):
        logs.trim(FIRST, LOST)
        async with count_round_trips(cluster.connection) as trips:
            health = await wait_until_passed_async(check_health, **cluster.connection)

    assert health.outcome is Outcome.PASSED
    assert trips.list_hosts(ApiKey.LIST_OFFSETS)[-2:] == [name_hosts(1, 3)] * 2


@virtually
async def test_preferred_replicas_are_compared_at_once_for_the_advice_on_an_election(tmp_path):
    topic = TopicSpec("orders", ((1, FIRST), (3, FIRST)))
    async with serve_logs(tmp_path, topic) as (cluster, logs), count_round_trips(cluster.connection) as trips:
        for index, node_id in enumerate((1, 3)):
            await elect(cluster, FIRST, index)
            logs.trim(node_id, LOST, indexes=[index])
        async with aclosing(ClusterAccess(Inputs(**cluster.connection), cluster_id=None, approval=None)) as access:
            facts = await access.inspect_for_gate()
            context = Mock(access=access, last_facts=facts, state=State(), state_file=cluster.state_file)
            imbalance = await balance.find_imbalance(context)

    assert imbalance.withheld == [("orders", 0), ("orders", 1)]
    assert trips.list_hosts(ApiKey.LIST_OFFSETS)[:2] == [name_hosts(1, 2, 3), name_hosts(1, 3)]


async def change_topics(cluster, names):
    change = ConfigChange(tuple(Resource(ConfigResourceType.TOPIC, name) for name in names), RETENTION)
    access = Mock(make_admin=Mock(return_value=cluster.make_admin()))
    await take_step(access, situation=Mock(), step=Step("", "", config_change=change), notify=Mock())


@virtually
async def test_step_changes_the_configs_of_many_topics_in_one_request():
    async with serve_brokers(topic_count=10) as cluster:
        await change_topics(cluster, name_topics(10))
        configs = cluster.simulated.image.configs

    assert [body.NAME for _, body in cluster.requests].count("IncrementalAlterConfigsRequest") == 1
    assert [configs[ConfigResourceType.TOPIC, name] for name in name_topics(10)] == [{"retention.ms": "1000"}] * 10


@virtually
async def test_step_fails_with_the_error_of_a_rejected_topic():
    async with serve_brokers(topic_count=2) as cluster:
        with pytest.raises(AdminError, match="UNKNOWN_TOPIC_OR_PARTITION"):
            await change_topics(cluster, ["topic-0", "deleted", "topic-1"])
