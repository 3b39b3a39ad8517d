"""Reads the partitions from brokers, for an operator who cannot read the metadata log.

A broker's view may be stale, and ACLs may hide topics from it. So each ISR is confirmed at its partition's leader, and
the topics are compared with those in the log directories.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

import trio

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, error_name
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.client.node_probe import Probe, select_source
from kafkaproto.config.limits import list_limit_changes
from kafkaproto.constants import METADATA_TOPIC, ConfigResourceType, ConfigSource
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    DescribeLogDirsRequest,
    DescribeLogDirsResponse,
    MetadataRequest,
    MetadataResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResult
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.messages.metadata_response import MetadataResponsePartition
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.release_changes import REMOVED_TOPIC_CONFIGS
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.options.configs import MIN_INSYNC_REPLICAS
from mockcontroller.planner.probing import explain_failure
from mockcontroller.upgrade.facts import Broker, ClusterFacts, DynamicConfigs, Gap
from mockcontroller.upgrade.node_settings import parse_min_isr
from mockcontroller.upgrade.partitions import Layout, Partitions
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

_TOPICS_PER_REQUEST = 1_000
_CONCURRENCY = 16
_SUCCESSORS = [name for removal in REMOVED_TOPIC_CONFIGS.values() for name in removal.successors]
_TOPIC_CONFIGS = sorted({MIN_INSYNC_REPLICAS, *list_limit_changes("topic"), *REMOVED_TOPIC_CONFIGS, *_SUCCESSORS})
"""The topic configs that rules read."""
_NO_TOPIC_PERMISSION = Unknown("that needs DESCRIBE_CONFIGS permission on the topics")
_NO_LOG_DIRS = Unknown("that needs DESCRIBE permission on the cluster, and shows whether ACLs hide topics")
_NOT_LISTED = Unknown("it has replicas, but brokers do not list it, so it is fenced or unregistered", inherent=True)

_PartitionKey = tuple[str, int]


@dataclass(frozen=True, slots=True)
class _BrokerView:
    """What one broker says about itself."""

    led: Mapping[_PartitionKey, MetadataResponsePartition]
    hosted_topics: frozenset[str] | Unknown
    min_isr: int | Unknown
    dynamic_configs: Mapping[Resource, Mapping[str, str]] | Unknown


async def add_partitions(facts: ClusterFacts, discovery: Discovery, probes: Mapping[int, Probe]) -> ClusterFacts:
    """Add the partitions, the dynamic configs and each broker's hidden topics. Raises ``ClientError``."""
    deadline = _make_deadline(discovery)
    bootstrap = await discovery.connect_to_any(deadline)
    metadata = await _read_metadata(bootstrap, None, deadline)
    partitions = _index_partitions(metadata)
    names = [topic.name for topic in metadata.topics if topic.name and not topic.error_code]
    topic_configs = await _read_topic_configs(bootstrap, names, deadline)
    inheriting = [name for name, configs in topic_configs.items() if _inherits_min_isr(configs)]
    views = await _ask_brokers(discovery, probes, partitions, inheriting[:1])
    brokers = []
    for node_id, broker in facts.brokers.items():
        view = views.get(node_id, Unknown("the broker did not respond"))
        brokers.append(_apply_view(broker, view, names))
    grouped = _group_partitions(partitions, topic_configs, views)
    unlisted_ids = grouped.broker_ids - facts.brokers.keys()
    brokers += [Broker(node_id=node_id, ranges=_NOT_LISTED, fenced=True, running=False) for node_id in unlisted_ids]
    return replace(
        facts.with_brokers(*brokers),
        partitions=grouped,
        topic_names=tuple(names),
        dynamic_configs=_merge_configs(topic_configs, views.values()),
        gaps=(*facts.gaps, *_list_topic_gaps(metadata, topic_configs)),
    )


def _make_deadline(discovery: Discovery) -> float:
    return trio.current_time() + discovery.pool.config.default_api_timeout_ms / 1000


async def _read_metadata(connection: Connection, names: Iterable[str] | None, deadline: float) -> MetadataResponse:
    topics = None if names is None else [MetadataRequestTopic(name=name) for name in names]
    # By default, the request would create a topic that has just been deleted.
    request = MetadataRequest(topics=topics, allow_auto_topic_creation=False)
    response = await connection.request(request, MetadataResponse, deadline)
    check("Metadata", response.error_code, None, connection)
    return response


def _index_partitions(metadata: MetadataResponse) -> dict[_PartitionKey, MetadataResponsePartition]:
    partitions = {}
    for topic in metadata.topics:
        for partition in topic.partitions:
            partitions[topic.name or "", partition.partition_index] = partition
    return partitions


async def _describe_topics(
    connection: Connection, names: Sequence[str], deadline: float
) -> list[DescribeConfigsResult]:
    results: list[DescribeConfigsResult] = []
    for start in range(0, len(names), _TOPICS_PER_REQUEST):
        resources = [
            DescribeConfigsResource(
                resource_type=ConfigResourceType.TOPIC, resource_name=name, configuration_keys=_TOPIC_CONFIGS
            )
            for name in names[start : start + _TOPICS_PER_REQUEST]
        ]
        response = await connection.request(
            DescribeConfigsRequest(resources=resources), DescribeConfigsResponse, deadline
        )
        results += response.results
    return results


async def _read_topic_configs(
    connection: Connection, names: Sequence[str], deadline: float
) -> dict[str, Mapping[str, str] | Unknown]:
    """Each topic's own values."""
    configs: dict[str, Mapping[str, str] | Unknown] = dict.fromkeys(names, Unknown("the broker did not describe them"))
    for result in await _describe_topics(connection, names, deadline):
        if result.error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            configs[result.resource_name] = _NO_TOPIC_PERMISSION
        elif result.error_code:
            configs[result.resource_name] = Unknown(f"DescribeConfigs returned {error_name(result.error_code)}")
        else:
            own = (config for config in result.configs if config.config_source == ConfigSource.DYNAMIC_TOPIC_CONFIG)
            configs[result.resource_name] = {config.name: config.value or "" for config in own}
    return configs


def _inherits_min_isr(configs: Mapping[str, str] | Unknown) -> bool:
    return not isinstance(configs, Unknown) and MIN_INSYNC_REPLICAS not in configs


async def _ask_brokers(
    discovery: Discovery,
    probes: Mapping[int, Probe],
    partitions: Mapping[_PartitionKey, MetadataResponsePartition],
    inheriting_topic: Sequence[str],
) -> dict[int, _BrokerView | Unknown]:
    led_topics: dict[int, set[str]] = {}
    for (name, _), partition in partitions.items():
        led_topics.setdefault(partition.leader_id, set()).add(name)
    views: dict[int, _BrokerView | Unknown] = {}
    limiter = trio.CapacityLimiter(_CONCURRENCY)

    async def ask(node_id: int, probe: Probe) -> None:
        async with limiter:
            deadline = _make_deadline(discovery)
            try:
                connection = await discovery.connect(probe.address, deadline)
                topics = sorted(led_topics.get(node_id, ()))
                views[node_id] = await _read_view(connection, node_id, topics, inheriting_topic, deadline)
            except ClientError as error:
                views[node_id] = explain_failure(BROKER, error)

    async with trio.open_nursery() as nursery:
        for node_id, probe in probes.items():
            nursery.start_soon(ask, node_id, probe)
    return dict(sorted(views.items()))


async def _read_view(
    connection: Connection, node_id: int, led_topics: Sequence[str], inheriting_topic: Sequence[str], deadline: float
) -> _BrokerView:
    described = _index_partitions(await _read_metadata(connection, led_topics, deadline))
    led = {key: partition for key, partition in described.items() if partition.leader_id == node_id}
    dynamic_configs: Mapping[Resource, Mapping[str, str]] | Unknown
    try:
        configs = await read_own_configs(connection, [node_id], None, deadline, synonyms=True)
    except AdminError:
        dynamic_configs = Unknown("that needs DESCRIBE_CONFIGS permission on the cluster")
        # A topic without its own value shows the broker's.
        results = await _describe_topics(connection, inheriting_topic, deadline)
        configs = [config for result in results for config in result.configs]
    else:
        dynamic_configs = {
            Resource(ConfigResourceType.BROKER, str(node_id)): _drop_hidden(
                select_source(configs, ConfigSource.DYNAMIC_BROKER_CONFIG)
            ),
            ALL_BROKERS: _drop_hidden(select_source(configs, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG)),
        }
    text = next((config.value for config in configs if config.name == MIN_INSYNC_REPLICAS), None)
    min_isr = parse_min_isr(text or "") or Unknown(
        "that needs DESCRIBE_CONFIGS permission on the cluster or its topics"
    )
    return _BrokerView(led, await _read_hosted_topics(connection, deadline), min_isr, dynamic_configs)


def _drop_hidden(values: Mapping[str, str | None]) -> dict[str, str]:
    return {name: value for name, value in values.items() if value is not None}


async def _read_hosted_topics(connection: Connection, deadline: float) -> frozenset[str] | Unknown:
    response = await connection.request(DescribeLogDirsRequest(topics=None), DescribeLogDirsResponse, deadline)
    # Before version 3, a broker rejects the request by returning no directory.
    if response.error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED or not (response.error_code or response.results):
        return _NO_LOG_DIRS
    check("DescribeLogDirs", response.error_code, None, connection)
    topics = (topic for directory in response.results for topic in directory.topics if topic.partitions)
    return frozenset(topic.name for topic in topics) - {METADATA_TOPIC}


def _apply_view(broker: Broker, view: _BrokerView | Unknown, visible_topics: Collection[str]) -> Broker:
    if isinstance(view, Unknown):
        return broker if broker.running is False else replace(broker, hidden_topics=view, reported_min_isr=view)
    hidden = view.hosted_topics
    if not isinstance(hidden, Unknown):
        hidden = hidden.difference(visible_topics)
    return replace(broker, hidden_topics=hidden, reported_min_isr=view.min_isr)


def _group_partitions(
    partitions: Mapping[_PartitionKey, MetadataResponsePartition],
    topic_configs: Mapping[str, Mapping[str, str] | Unknown],
    views: Mapping[int, _BrokerView | Unknown],
) -> Partitions:
    confirmed: dict[_PartitionKey, MetadataResponsePartition] = {}
    for view in views.values():
        if not isinstance(view, Unknown):
            confirmed.update(view.led)
    topics_by_layout: dict[Layout, list[str]] = {}
    for key, listed in partitions.items():
        name, _ = key
        partition = confirmed.get(key, listed)
        configs = topic_configs.get(name, {})
        # A partition without a leader stays so while none of its in-sync replicas runs.
        is_offline = partition.leader_id < 0 and views.keys().isdisjoint(partition.isr_nodes)
        layout = Layout(
            replicas=frozenset(partition.replica_nodes),
            isr=frozenset(partition.isr_nodes),
            min_isr=configs if isinstance(configs, Unknown) else parse_min_isr(configs.get(MIN_INSYNC_REPLICAS, "")),
            has_leader=partition.leader_id >= 0,
            is_confirmed=key in confirmed or is_offline,
        )
        if layout.replicas:
            topics_by_layout.setdefault(layout, []).append(name)
    return Partitions(topics_by_layout)


def _merge_configs(
    topic_configs: Mapping[str, Mapping[str, str] | Unknown], views: Iterable[_BrokerView | Unknown]
) -> DynamicConfigs | Unknown:
    merged: dict[Resource, Mapping[str, str]] = {}
    for view in views:
        configs = view if isinstance(view, Unknown) else view.dynamic_configs
        if isinstance(configs, Unknown):
            return configs
        merged.update(configs)
    for name, own in topic_configs.items():
        if not isinstance(own, Unknown) and own:
            merged[Resource(ConfigResourceType.TOPIC, name)] = own
    return DynamicConfigs(merged)


def _list_topic_gaps(metadata: MetadataResponse, topic_configs: Mapping[str, Mapping[str, str] | Unknown]) -> list[Gap]:
    gaps = []
    failed = [topic for topic in metadata.topics if topic.error_code]
    if failed:
        subject = f"the partitions of {format_names('topic', (topic.name for topic in failed))}"
        gaps.append(Gap(subject, Unknown(f"Metadata returned {error_name(failed[0].error_code)}"), concerns_stops=True))
    unreadable = {name: configs for name, configs in topic_configs.items() if isinstance(configs, Unknown)}
    if unreadable:
        gaps.append(Gap(f"the configs of {format_names('topic', unreadable)}", next(iter(unreadable.values()))))
    return gaps
