"""Tests reading the partitions and configs from brokers, whose views may be stale or partial.

The ``cluster`` fixture is an in-memory cluster whose only broker is BROKER_ID at BROKER_ADDRESS. ``cluster.script``
sets its successive responses to an API. A `Gap` is something that the planner could not read.
A topic is hidden if a broker stores it, but Metadata omits it.

A `Layout` has a partition's replicas and their state, such as the ISR.
"""

from dataclasses import replace

import pytest

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.errors import AdminError
from kafkaproto.common.constants import METADATA_TOPIC, MIN_INSYNC_REPLICAS, ConfigResourceType, ConfigSource
from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.messages import (
    DescribeConfigsResponse,
    DescribeLogDirsResponse,
    ListPartitionReassignmentsResponse,
    MetadataResponse,
)
from kafkaproto.messages.describe_configs_response import (
    DescribeConfigsResourceResult,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from kafkaproto.messages.describe_log_dirs_response import (
    DescribeLogDirsPartition,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)
from kafkaproto.messages.list_partition_reassignments_response import (
    OngoingPartitionReassignment,
    OngoingTopicReassignment,
)
from kafkaproto.messages.metadata_response import MetadataResponsePartition, MetadataResponseTopic
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade import Unknown
from kafkaupgrade.facts.cluster import Gap
from kafkaupgrade.inspection.broker_partitions import add_partitions
from tests.support.client.scripted_cluster import BROKER_ADDRESS, BROKER_ID, DENIED
from tests.support.upgrade.clusters import build_cluster
from tests.support.upgrade.descriptions import build_probe
from tests.upgrade.inspection.live_cluster import NO_LEADER

TOPIC = "orders"
OTHER_BROKER_ID = 0
REPLICAS = (BROKER_ID, OTHER_BROKER_ID)


def build_metadata(*, leader_id=BROKER_ID, isr=REPLICAS):
    partition = MetadataResponsePartition(leader_id=leader_id, replica_nodes=list(REPLICAS), isr_nodes=list(isr))
    return MetadataResponse(topics=[MetadataResponseTopic(name=TOPIC, partitions=[partition])])


def build_configs(resource_name, values):
    """Build a description of a resource that inherits these values from the default of all brokers."""
    source = ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
    configs = []
    for name, value in values.items():
        synonym = DescribeConfigsSynonym(name=name, value=value, source=source)
        configs.append(DescribeConfigsResourceResult(name=name, value=value, config_source=source, synonyms=[synonym]))
    return DescribeConfigsResponse(results=[DescribeConfigsResult(resource_name=resource_name, configs=configs)])


async def read_partitions(cluster, broker_ids=(BROKER_ID,)):
    """Read the partitions of a cluster with these brokers, of which only `BROKER_ID` has responded to its probe."""
    discovery = cluster.make_discovery(BROKER_ADDRESS, role=BROKER)
    probes = {BROKER_ID: replace(build_probe(), address=BROKER_ADDRESS)}
    return await add_partitions(build_cluster(brokers=broker_ids), discovery, probes)


async def test_isr_at_the_leader_replaces_an_earlier_one(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata(isr=REPLICAS), build_metadata(isr=[BROKER_ID]))
    facts = await read_partitions(cluster)
    (layout,) = facts.partitions.layouts
    assert layout.isr == {BROKER_ID}
    assert layout.is_confirmed


async def test_isr_is_unconfirmed_if_the_leader_does_not_respond(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata(leader_id=OTHER_BROKER_ID, isr=[OTHER_BROKER_ID]))
    facts = await read_partitions(cluster)
    (layout,) = facts.partitions.layouts
    assert layout.has_leader
    assert not layout.is_confirmed


@pytest.mark.parametrize(
    ("isr", "is_confirmed"),
    [
        pytest.param([OTHER_BROKER_ID], True, id="in-sync replica is stopped"),
        pytest.param([BROKER_ID], False, id="in-sync replica runs"),
        pytest.param([], False, id="a replica that may be eligible runs"),
    ],
)
async def test_leaderless_partition_is_confirmed_only_if_no_possible_leader_runs(cluster, isr, is_confirmed):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata(leader_id=NO_LEADER, isr=isr))
    facts = await read_partitions(cluster)
    (layout,) = facts.partitions.layouts
    assert layout.is_confirmed is is_confirmed


async def test_leaderless_partition_is_unconfirmed_if_its_in_sync_replica_is_only_unreachable(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata(leader_id=NO_LEADER, isr=[OTHER_BROKER_ID]))
    facts = await read_partitions(cluster, broker_ids=REPLICAS)
    (layout,) = facts.partitions.layouts
    assert not layout.is_confirmed


async def test_unlisted_broker_with_replicas_counts_as_fenced_and_stopped(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata())
    facts = await read_partitions(cluster)
    assert facts.brokers[OTHER_BROKER_ID].fenced
    assert facts.brokers[OTHER_BROKER_ID].running is False


async def test_running_broker_that_does_not_respond_may_have_hidden_topics(cluster):
    facts = await read_partitions(cluster, broker_ids=REPLICAS)
    assert facts.brokers[OTHER_BROKER_ID].hidden_topics == Unknown("the broker did not respond")


async def test_metadata_requests_never_create_topics(cluster):
    await read_partitions(cluster)
    requests = cluster.list_requests(BROKER_ADDRESS, ApiKey.METADATA)
    assert {request.allow_auto_topic_creation for request in requests} == {False}


async def test_failed_metadata_request_is_an_error(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, MetadataResponse(error_code=ErrorCode.REBOOTSTRAP_REQUIRED))
    with pytest.raises(AdminError, match="REBOOTSTRAP_REQUIRED"):
        await read_partitions(cluster)


async def test_topic_with_an_error_is_a_gap_that_affects_stopping_nodes(cluster):
    topic = MetadataResponseTopic(name=TOPIC, error_code=ErrorCode.LEADER_NOT_AVAILABLE)
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, MetadataResponse(topics=[topic]))
    facts = await read_partitions(cluster)
    reason = Unknown("Metadata returned LEADER_NOT_AVAILABLE")
    assert facts.gaps == (Gap("the partitions of topic orders", reason, affects_stop_safety=True),)


async def test_denied_topic_configs_are_a_gap(cluster):
    denial = DescribeConfigsResult(resource_name=TOPIC, error_code=ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata())
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS, DescribeConfigsResponse(results=[denial]))
    facts = await read_partitions(cluster)
    assert [gap.subject for gap in facts.gaps] == ["the configs of topic orders"]


async def test_dynamic_configs_are_the_visible_values_among_the_synonyms(cluster):
    configs = build_configs(str(BROKER_ID), {"num.io.threads": "4", "ssl.key.password": None})
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS, configs)
    facts = await read_partitions(cluster)
    (request,) = cluster.list_requests(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS)
    assert request.include_synonyms
    assert facts.dynamic_configs[ALL_BROKERS] == {"num.io.threads": "4"}


async def test_dynamic_config_providers_are_kept_although_their_value_is_hidden(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS, build_configs(str(BROKER_ID), {"config.providers": None}))
    facts = await read_partitions(cluster)
    assert "config.providers" in facts.dynamic_configs[ALL_BROKERS]


async def test_topic_configs_of_notices_are_requested(cluster):
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata())
    await read_partitions(cluster)
    request, *_ = cluster.list_requests(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS)
    assert "unclean.leader.election.enable" in request.resources[0].configuration_keys


async def test_dynamic_broker_configs_are_a_gap_if_only_the_bootstrap_address_responds(cluster):
    discovery = cluster.make_discovery(BROKER_ADDRESS, role=BROKER)
    facts = await add_partitions(build_cluster(brokers=(BROKER_ID,)), discovery, probes={})
    assert [gap.subject for gap in facts.gaps] == [f"the dynamic configs of broker {BROKER_ID}"]


async def test_dynamic_configs_of_one_silent_broker_are_a_gap(cluster):
    facts = await read_partitions(cluster, broker_ids=(BROKER_ID, OTHER_BROKER_ID))
    assert [gap.subject for gap in facts.gaps] == [f"the dynamic configs of broker {OTHER_BROKER_ID}"]


async def test_inheriting_topic_reveals_the_min_isr_of_a_broker_that_denies_its_configs(cluster):
    def describe_only_topics(request):
        if request.body.resources[0].resource_type == ConfigResourceType.TOPIC:
            return build_configs(TOPIC, {MIN_INSYNC_REPLICAS: "2"})
        return DescribeConfigsResponse(results=[DescribeConfigsResult(error_code=DENIED)])

    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata())
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_CONFIGS, describe_only_topics)
    facts = await read_partitions(cluster)
    assert facts.brokers[BROKER_ID].reported_min_isr == 2


async def test_user_topic_that_only_a_log_directory_shows_is_hidden(cluster):
    topics = [
        DescribeLogDirsTopic(name=name, partitions=[DescribeLogDirsPartition()])
        for name in (TOPIC, "payroll", METADATA_TOPIC)
    ]
    log_directories = DescribeLogDirsResponse(results=[DescribeLogDirsResult(topics=topics)])
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata())
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_LOG_DIRS, log_directories)
    facts = await read_partitions(cluster)
    assert facts.brokers[BROKER_ID].hidden_topics == {"payroll"}


@pytest.mark.parametrize(
    ("error_code", "reason"),
    [
        pytest.param(DENIED, "needs DESCRIBE permission", id="explicit denial"),
        pytest.param(ErrorCode.NONE, "needs DESCRIBE permission", id="empty response, the denial before version 3"),
        pytest.param(ErrorCode.UNKNOWN_SERVER_ERROR, "UNKNOWN_SERVER_ERROR", id="other error"),
    ],
)
async def test_hidden_topics_are_unknown_if_no_log_directory_is_described(cluster, error_code, reason):
    cluster.script(BROKER_ADDRESS, ApiKey.DESCRIBE_LOG_DIRS, DescribeLogDirsResponse(error_code=error_code))
    facts = await read_partitions(cluster)
    assert reason in facts.brokers[BROKER_ID].hidden_topics.reason


async def test_replica_that_a_reassignment_adds_is_recognized(cluster):
    partition = OngoingPartitionReassignment(adding_replicas=[OTHER_BROKER_ID])
    response = ListPartitionReassignmentsResponse(topics=[OngoingTopicReassignment(name=TOPIC, partitions=[partition])])
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, build_metadata(isr=[BROKER_ID]))
    cluster.script(BROKER_ADDRESS, ApiKey.LIST_PARTITION_REASSIGNMENTS, response)
    (layout,) = (await read_partitions(cluster)).partitions.layouts
    assert layout.adding == {OTHER_BROKER_ID}
