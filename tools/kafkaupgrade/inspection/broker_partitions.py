"""Reads the partitions from brokers, for an operator who cannot read the metadata log.

A broker's view may be stale, and ACLs may hide topics from it. So each ISR is confirmed at its partition's leader, and
the topics are compared with those in the log directories.

``kafkaupgrade`` defines the terms *layout* and *inherent*.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain

import trio

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.concurrency import gather
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, error_name
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.client.node_probe import Probe, select_source
from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, ConfigResourceType, ConfigSource
from kafkaproto.common.wording import format_names
from kafkaproto.config.limits import list_limit_changes
from kafkaproto.kraft.controller_rules.release_changes import REMOVED_TOPIC_CONFIGS
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
    MetadataRequest,
    MetadataResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult, DescribeConfigsResult
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.messages.metadata_response import MetadataResponsePartition
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.schema.secrets import HIDDEN
from kafkaupgrade.checks.feature_switches import CLEANUP_POLICY
from kafkaupgrade.checks.notes.table import CONFIG_PROVIDERS, list_topic_configs
from kafkaupgrade.checks.patch_conditions import PATCH_TOPIC_CONFIGS
from kafkaupgrade.facts.cluster import ClusterFacts, Gap
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.node_settings import parse_min_isr
from kafkaupgrade.facts.partitions import NO_BROKERS, Layout, Partitions
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.log_directories import (
    DirectoriesByBroker,
    LogDirectories,
    add_directories,
    read_directories,
    select_online_replicas,
)
from kafkaupgrade.inspection.probing import explain_failure

_TOPICS_PER_REQUEST = 1_000
"""Bounds the size of a DescribeConfigs request and its response in a cluster with many topics."""

_SUCCESSOR_CONFIGS = tuple(chain.from_iterable(removal.successors for removal in REMOVED_TOPIC_CONFIGS.values()))
_TOPIC_CONFIGS = sorted(
    {
        MIN_INSYNC_REPLICAS,
        *list_limit_changes("topic"),
        *REMOVED_TOPIC_CONFIGS,
        *_SUCCESSOR_CONFIGS,
        *list_topic_configs(),
        *PATCH_TOPIC_CONFIGS,
        CLEANUP_POLICY,
    }
)
"""The topic configs that the planner's rules read. No others are requested."""

_NO_TOPIC_PERMISSION = Unknown("that needs DESCRIBE_CONFIGS permission on the topics")
_NO_MIN_ISR = Unknown("that needs DESCRIBE_CONFIGS permission on the cluster or its topics")
_NOT_LISTED = Unknown("it has replicas, but brokers do not list it, so it is fenced or unregistered", inherent=True)

_PartitionIndex = Mapping[tuple[str, int], MetadataResponsePartition]
"""Partitions by topic name and partition index."""

_AddingReplicas = Mapping[tuple[str, int], frozenset[int]]
"""The brokers that a reassignment adds, by topic name and partition index."""

_TopicConfigs = Mapping[str, Mapping[str, str] | Unknown]
"""The dynamic configs of each topic, by topic name."""


@dataclass(frozen=True, slots=True)
class _BrokerView:
    """The facts that one broker reports about itself."""

    led_partitions: _PartitionIndex
    """The partitions that the broker leads."""
    directories: LogDirectories | Unknown
    min_isr: int | Unknown
    """The min.insync.replicas of topics that do not set their own."""
    dynamic_configs: Mapping[Resource, Mapping[str, str]] | Unknown
    """The broker's own dynamic configs, and the cluster-wide defaults."""


async def add_partitions(facts: ClusterFacts, discovery: Discovery, probes: Mapping[int, Probe]) -> ClusterFacts:
    """Return the facts with the partitions, the dynamic configs and each broker's hidden topics.

    ``probes`` has the brokers to ask. Raises ``ClientError`` if no bootstrap broker describes the topics.
    """
    deadline = _make_deadline(discovery)
    bootstrap = await discovery.connect_to_any(deadline)
    metadata = await read_metadata(bootstrap, names=None, deadline=deadline)
    partitions = _index_partitions(metadata)
    topic_names = [topic.name for topic in metadata.topics if topic.name and not topic.error_code]
    topic_configs = await _read_topic_configs(bootstrap, topic_names, deadline)

    # One topic that inherits min.insync.replicas is enough to reveal each broker's value.
    inheriting_topics = [name for name, configs in topic_configs.items() if _inherits_min_isr(configs)]
    views = await _query_brokers(discovery, probes, partitions, sample_topics=inheriting_topics[:1])

    brokers = []
    for node_id, broker in facts.brokers.items():
        view = views.get(node_id, Unknown("the broker did not respond"))
        brokers.append(_apply_view(broker, view, topic_names))
    running_ids = {broker.node_id for broker in brokers if broker.running is not False}
    adding: _AddingReplicas = {}
    # A broker forwards the request to the leader, and holds it while there is none.
    if facts.quorum.has_leader is True:
        adding = await _read_adding_replicas(discovery, partitions)
    grouped_partitions = _group_partitions(partitions, topic_configs, views, running_ids, adding)
    unlisted_ids = grouped_partitions.broker_ids - facts.brokers.keys()
    brokers += [Broker(node_id=node_id, ranges=_NOT_LISTED, fenced=True, running=False) for node_id in unlisted_ids]

    gaps = _list_topic_gaps(metadata, topic_configs)
    silent_ids = sorted(running_ids - views.keys())
    if silent_ids:
        # A gap, rather than unknown configs, so that those of the topics and the other brokers are still checked.
        names = format_names("broker", silent_ids)
        gaps.append(Gap(f"the dynamic configs of {names}", Unknown("no response at the advertised address")))

    return replace(
        add_directories(facts.with_brokers(*brokers), _list_directories(views)),
        partitions=grouped_partitions,
        topic_names=tuple(topic_names),
        dynamic_configs=_merge_configs(topic_configs, views.values()),
        gaps=(*facts.gaps, *gaps),
    )


def _make_deadline(discovery: Discovery) -> float:
    return trio.current_time() + discovery.pool.config.default_api_timeout_ms / 1000


async def read_metadata(connection: Connection, names: Iterable[str] | None, deadline: float) -> MetadataResponse:
    """Request the metadata of the named topics, or of all topics if ``names`` is ``None``."""
    topics = None
    if names is not None:
        topics = [MetadataRequestTopic(name=name) for name in names]
    # By default, the request would create a topic that has just been deleted.
    request = MetadataRequest(topics=topics, allow_auto_topic_creation=False)
    response = await connection.read(request, MetadataResponse, deadline)
    check("Metadata", response.error_code, message=None, connection=connection)
    return response


def _index_partitions(metadata: MetadataResponse) -> _PartitionIndex:
    partitions = {}
    for topic in metadata.topics:
        for partition in topic.partitions:
            partitions[topic.name or "", partition.partition_index] = partition
    return partitions


async def describe_topics(
    connection: Connection, names: Sequence[str], config_names: list[str], deadline: float
) -> list[DescribeConfigsResult]:
    """Describe these configs of the topics, in as many pipelined requests as their number requires."""

    async def describe_from(start: int) -> DescribeConfigsResponse:
        resources = [
            DescribeConfigsResource(
                resource_type=ConfigResourceType.TOPIC, resource_name=name, configuration_keys=config_names
            )
            for name in names[start : start + _TOPICS_PER_REQUEST]
        ]
        return await connection.read(DescribeConfigsRequest(resources=resources), DescribeConfigsResponse, deadline)

    responses = await gather(describe_from, range(0, len(names), _TOPICS_PER_REQUEST))
    return [result for response in responses for result in response.results]


async def _read_topic_configs(connection: Connection, names: Sequence[str], deadline: float) -> _TopicConfigs:
    """Return the configs that each topic sets itself, or the reason why they are unknown."""
    configs: dict[str, Mapping[str, str] | Unknown] = dict.fromkeys(names, Unknown("the broker did not describe them"))
    for result in await describe_topics(connection, names, _TOPIC_CONFIGS, deadline):
        if result.error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            configs[result.resource_name] = _NO_TOPIC_PERMISSION
        elif result.error_code:
            configs[result.resource_name] = Unknown(f"DescribeConfigs returned {error_name(result.error_code)}")
        else:
            configs[result.resource_name] = {
                config.name: config.value or ""
                for config in result.configs
                if config.config_source == ConfigSource.DYNAMIC_TOPIC_CONFIG
            }
    return configs


def _inherits_min_isr(configs: Mapping[str, str] | Unknown) -> bool:
    return not isinstance(configs, Unknown) and MIN_INSYNC_REPLICAS not in configs


async def _query_brokers(
    discovery: Discovery, probes: Mapping[int, Probe], partitions: _PartitionIndex, sample_topics: Sequence[str]
) -> dict[int, _BrokerView | Unknown]:
    """Read the view of each broker concurrently, and return the views in the order of the broker ids."""
    topics_by_leader: dict[int, set[str]] = {}
    for (topic_name, _), partition in partitions.items():
        topics_by_leader.setdefault(partition.leader_id, set()).add(topic_name)

    async def ask(node_id: int) -> _BrokerView | Unknown:
        deadline = _make_deadline(discovery)
        try:
            connection = await discovery.connect(probes[node_id].address, deadline)
            led_topics = sorted(topics_by_leader.get(node_id, ()))
            return await _read_view(
                connection, node_id, led_topics=led_topics, sample_topics=sample_topics, deadline=deadline
            )
        except ClientError as error:
            return explain_failure(BROKER, error)

    node_ids = sorted(probes)
    return dict(zip(node_ids, await gather(ask, node_ids), strict=True))


async def _read_view(
    connection: Connection, node_id: int, led_topics: Sequence[str], sample_topics: Sequence[str], deadline: float
) -> _BrokerView:
    """Ask one broker for the partitions that it leads, its configs and the topics in its log directories.

    ``sample_topics`` has at most one topic, which does not set min.insync.replicas. If the client may not describe the
    broker's configs, that topic shows the broker's value.
    """
    metadata = await read_metadata(connection, led_topics, deadline)
    partitions = _index_partitions(metadata)
    led_partitions = {key: partition for key, partition in partitions.items() if partition.leader_id == node_id}

    dynamic_configs: Mapping[Resource, Mapping[str, str]] | Unknown
    try:
        configs = await read_own_configs(connection, [node_id], names=None, deadline=deadline, synonyms=True)
    except AdminError:
        dynamic_configs = Unknown("that needs DESCRIBE_CONFIGS permission on the cluster")
        configs = []
        for result in await describe_topics(connection, sample_topics, _TOPIC_CONFIGS, deadline):
            configs += result.configs
    else:
        broker = Resource(ConfigResourceType.BROKER, str(node_id))
        dynamic_configs = {
            broker: _select_visible(configs, ConfigSource.DYNAMIC_BROKER_CONFIG),
            ALL_BROKERS: _select_visible(configs, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
        }

    min_isr = _find_min_isr(configs)
    directories = await read_directories(connection, deadline, with_replicas=True)
    return _BrokerView(led_partitions, directories, min_isr, dynamic_configs)


def _select_visible(configs: Sequence[DescribeConfigsResourceResult], source: ConfigSource) -> dict[str, str]:
    """Return the values from one source, except for those that the broker hides."""
    values = select_source(configs, source)
    visible_values = {name: value for name, value in values.items() if value is not None}
    if CONFIG_PROVIDERS in values:
        # A notice about data loss depends only on whether this config is set.
        visible_values.setdefault(CONFIG_PROVIDERS, HIDDEN)
    return visible_values


def _find_min_isr(configs: Iterable[DescribeConfigsResourceResult]) -> int | Unknown:
    text = next((config.value for config in configs if config.name == MIN_INSYNC_REPLICAS), None)
    min_isr = parse_min_isr(text or "")
    return _NO_MIN_ISR if min_isr is None else min_isr


async def _read_adding_replicas(discovery: Discovery, partitions: _PartitionIndex) -> _AddingReplicas:
    """Return the replicas that reassignments are adding. If that cannot be read, each counts as out of sync."""
    if all(len(partition.isr_nodes) == len(partition.replica_nodes) for partition in partitions.values()):
        return {}
    deadline = discovery.pool.make_node_deadline()
    try:
        connection = await discovery.connect_to_any(deadline)
        request = ListPartitionReassignmentsRequest(topics=None)
        response = await connection.read(request, ListPartitionReassignmentsResponse, deadline)
    except ClientError:
        return {}

    adding = {}
    for topic in response.topics:
        for partition in topic.partitions:
            adding[topic.name, partition.partition_index] = frozenset(partition.adding_replicas)
    return adding


def _list_directories(views: Mapping[int, _BrokerView | Unknown]) -> DirectoriesByBroker:
    return {node_id: view if isinstance(view, Unknown) else view.directories for node_id, view in views.items()}


def _apply_view(broker: Broker, view: _BrokerView | Unknown, visible_topics: Collection[str]) -> Broker:
    """Return the broker with its min.insync.replicas, and with the hosted topics that the client cannot see."""
    if isinstance(view, Unknown):
        # A stopped broker is not expected to respond.
        if broker.running is False:
            return broker
        return replace(broker, hidden_topics=view, failed_directories=view, reported_min_isr=view)

    directories = view.directories
    hidden_topics = directories if isinstance(directories, Unknown) else directories.topics.difference(visible_topics)
    return replace(broker, hidden_topics=hidden_topics, reported_min_isr=view.min_isr)


def _group_partitions(
    partitions: _PartitionIndex,
    topic_configs: _TopicConfigs,
    views: Mapping[int, _BrokerView | Unknown],
    running_ids: set[int],
    adding: _AddingReplicas,
) -> Partitions:
    """Group the partitions by layout. A leader's description of a partition replaces the bootstrap broker's.

    ``running_ids`` has every broker that may run, whether or not it can be reached from here.
    """
    confirmed: dict[tuple[str, int], MetadataResponsePartition] = {}
    for view in views.values():
        if not isinstance(view, Unknown):
            confirmed.update(view.led_partitions)

    online_replicas = select_online_replicas(_list_directories(views))
    topics_by_layout: dict[Layout, list[str]] = {}
    for key, bootstrap_partition in partitions.items():
        topic_name, _ = key
        partition = confirmed.get(key, bootstrap_partition)
        configs = topic_configs.get(topic_name, {})
        min_isr = configs if isinstance(configs, Unknown) else parse_min_isr(configs.get(MIN_INSYNC_REPLICAS, ""))
        # Metadata omits the eligible replicas (KIP-966), so with an empty ISR any replica may be one.
        possible_leader_ids = partition.isr_nodes or partition.replica_nodes
        # A partition stays leaderless while none of them runs, so it needs no confirmation.
        is_offline = partition.leader_id < 0 and running_ids.isdisjoint(possible_leader_ids)
        layout = Layout(
            replicas=frozenset(partition.replica_nodes),
            isr=frozenset(partition.isr_nodes),
            min_isr=min_isr,
            has_leader=partition.leader_id >= 0,
            is_confirmed=key in confirmed or is_offline,
            adding=adding.get(key, NO_BROKERS),
        )
        layout = layout.exclude_failed_replicas(key, partition.leader_id, online_replicas)
        if layout.replicas:
            topics_by_layout.setdefault(layout, []).append(topic_name)
    return Partitions(topics_by_layout)


def _merge_configs(topic_configs: _TopicConfigs, views: Iterable[_BrokerView | Unknown]) -> DynamicConfigs | Unknown:
    """Combine the dynamic configs of brokers and topics. The result is unknown if any broker's configs are."""
    merged: dict[Resource, Mapping[str, str]] = {}
    for view in views:
        if isinstance(view, Unknown):
            return view
        if isinstance(view.dynamic_configs, Unknown):
            return view.dynamic_configs
        merged.update(view.dynamic_configs)

    for name, configs in topic_configs.items():
        if not isinstance(configs, Unknown) and configs:
            merged[Resource(ConfigResourceType.TOPIC, name)] = configs
    return DynamicConfigs(merged)


def _list_topic_gaps(metadata: MetadataResponse, topic_configs: _TopicConfigs) -> list[Gap]:
    """Return a gap for the topics whose partitions could not be read, and one for those whose configs could not."""
    gaps = []
    failed_topics = [topic for topic in metadata.topics if topic.error_code]
    if failed_topics:
        names = format_names("topic", (topic.name for topic in failed_topics))
        reason = Unknown(f"Metadata returned {error_name(failed_topics[0].error_code)}")
        gaps.append(Gap(f"the partitions of {names}", reason, affects_stop_safety=True))

    reasons_by_topic = {name: configs for name, configs in topic_configs.items() if isinstance(configs, Unknown)}
    if reasons_by_topic:
        names = format_names("topic", reasons_by_topic)
        first_reason = next(iter(reasons_by_topic.values()))
        gaps.append(Gap(f"the configs of {names}", first_reason))
    return gaps
