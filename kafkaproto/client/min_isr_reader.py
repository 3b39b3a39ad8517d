"""Reads the values of min.insync.replicas that enabling eligible leader replicas would replace.

Only a node itself knows its static value. The dynamic values and the topics come from the brokers or, with bootstrap
controllers, from the metadata log. The log also has the dynamic value of a broker that is down. A node is asked only if
its value can matter.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.cluster import describe_cluster, find_active_controller
from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.concurrency import gather_outcomes
from kafkaproto.client.connection import Connection
from kafkaproto.client.controller_lookup import make_observer
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError
from kafkaproto.client.fetching_brokers import select_broker_addresses
from kafkaproto.client.image_reader import ImageReader
from kafkaproto.client.listings import list_topics
from kafkaproto.client.metadata_lag import wait_for_metadata
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.client.node_probe import ask_node, select_source
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.views import Node
from kafkaproto.common.constants import (
    DEFAULT_MIN_INSYNC_REPLICAS,
    METADATA_TOPIC,
    MIN_INSYNC_REPLICAS,
    ConfigResourceType,
    ConfigSource,
)
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.controller_rules.min_isr import UNKNOWN, BrokerValues, MinIsrChange, Value, predict_min_isr
from kafkaproto.kraft.metadata import configs
from kafkaproto.messages import (
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    DescribeLogDirsRequest,
    DescribeLogDirsResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.addresses import Address

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image

T = TypeVar("T")

_UNREAD = BrokerValues(dynamic=UNKNOWN, static=UNKNOWN)


class MinIsrReading(NamedTuple):
    """A possible fall of the value that topics inherit."""

    change: MinIsrChange | None
    """The values, or ``None`` if not even the brokers are known."""
    has_dynamic_values: bool
    """Whether all dynamic values are known. Only then does a cluster-wide value remove the doubt."""
    failure: ClientError | None
    """The first reason why a value is unknown."""


class _NodeValues(NamedTuple):
    own: BrokerValues
    cluster_wide: Value | None


async def find_min_isr_fall(router: RequestRouter, images: ImageReader) -> MinIsrReading | None:
    """Return what is known, or ``None`` if enabling eligible leader replicas lowers no topic's value."""
    if router.endpoint_type == BROKERS:
        return await _read_through_brokers(router, images)
    return await _read_through_controllers(router, images)


async def _read_through_brokers(router: RequestRouter, images: ImageReader) -> MinIsrReading | None:
    # Every release that has the feature can list fenced brokers.
    nodes = {node.id: node for node in (await describe_cluster(router, include_fenced_brokers=True)).nodes}
    leader_id = None
    end_offset = 0
    with suppress(ClientError):
        quorum = await router.call_with_retries(router.read_log_end)
        leader_id, end_offset = quorum.leader_id, quorum.high_watermark

    async def read_broker(node_id: int) -> _NodeValues:
        async def read(connection: Connection, deadline: float) -> _NodeValues:
            # A plan sets the cluster-wide value right before the update.
            await wait_for_metadata(connection, end_offset, deadline)
            return await _read_node(connection, node_id, deadline)

        return await ask_node(router.discovery, BROKER, node_id, [nodes[node_id].address], read)

    found, failures = await _read_concurrently(nodes, read_broker)
    cluster_wide = next(iter(found.values())).cluster_wide if found else UNKNOWN
    brokers = {node_id: found[node_id].own if node_id in found else _UNREAD for node_id in nodes}

    leader_value: Value = found[leader_id].own.static if leader_id in found else UNKNOWN
    change = predict_min_isr(brokers, cluster_wide, [leader_value])
    if not change.may_lower or not await _may_have_inheriting_topic(router, nodes):
        return None
    if failures:
        with suppress(ClientError):
            image = await images.read()
            cluster_wide = _find_dynamic(image, ConfigResourceType.BROKER, configs.ALL_BROKERS.name)
            for node_id in nodes.keys() - found.keys():
                dynamic = _find_dynamic(image, ConfigResourceType.BROKER, str(node_id))
                brokers[node_id] = BrokerValues(dynamic, static=UNKNOWN)
    if leader_value == UNKNOWN and cluster_wide is None:
        try:
            async with await make_observer(router) as observer:
                leader_value = await _read_static_value(observer.discovery, CONTROLLER, observer.leader_id)
        except ClientError as error:
            failures.append(error)
    return _conclude(brokers, cluster_wide, leader_value, failures)


async def _read_through_controllers(router: RequestRouter, images: ImageReader) -> MinIsrReading | None:
    try:
        image = await images.read()
    except ClientError as error:
        return MinIsrReading(None, has_dynamic_values=False, failure=error)
    if all(_find_dynamic(image, ConfigResourceType.TOPIC, name) is not None for name in image.topics.names()):
        return None

    cluster_wide = _find_dynamic(image, ConfigResourceType.BROKER, configs.ALL_BROKERS.name)
    dynamic = {node_id: _find_dynamic(image, ConfigResourceType.BROKER, str(node_id)) for node_id in image.brokers}
    leader_id = (await find_active_controller(router)).id
    needed_ids = set()
    if cluster_wide is None:
        needed_ids = {leader_id, *(node_id for node_id, value in dynamic.items() if value is None)}
        with suppress(ClientError):
            # This tells the address book which nodes are voters.
            await describe_metadata_quorum(router)

    async def read_static(node_id: int) -> Value:
        # A combined node has one value for both roles, and its broker listeners may need other client settings.
        if node_id == leader_id or node_id in router.discovery.book.voter_ids:
            return await _read_static_value(router.discovery, CONTROLLER, node_id)
        addresses = select_broker_addresses(router.discovery, node_id, image.brokers[node_id].endpoints)
        return await _read_static_value(router.discovery, BROKER, node_id, addresses)

    static, failures = await _read_concurrently(needed_ids, read_static)
    brokers = {node_id: BrokerValues(value, static.get(node_id, UNKNOWN)) for node_id, value in dynamic.items()}
    return _conclude(brokers, cluster_wide, static.get(leader_id, UNKNOWN), failures)


async def _may_have_inheriting_topic(router: RequestRouter, brokers: Mapping[int, Node]) -> bool:
    """Return whether a topic has no value of its own, or has configs that the brokers do not describe."""
    names = set(await list_topics(router))
    if await _may_inherit(router, names):
        return True

    # Metadata omits the topics that the client may not describe, but the log directories have them.
    async def list_hosted(node_id: int) -> set[str]:
        return await ask_node(router.discovery, BROKER, node_id, [brokers[node_id].address], _list_hosted_topics)

    hosted, _ = await _read_concurrently(brokers, list_hosted)
    return await _may_inherit(router, set().union(*hosted.values()) - names - {METADATA_TOPIC})


async def _may_inherit(router: RequestRouter, topic_names: Collection[str]) -> bool:
    if not topic_names:
        return False
    resources = [
        DescribeConfigsResource(
            resource_type=ConfigResourceType.TOPIC, resource_name=name, configuration_keys=[MIN_INSYNC_REPLICAS]
        )
        for name in topic_names
    ]
    response = await router.read(DescribeConfigsRequest(resources=resources), DescribeConfigsResponse)
    return not all(
        any(config.config_source == ConfigSource.DYNAMIC_TOPIC_CONFIG for config in result.configs)
        for result in response.results
    )


def _conclude(
    brokers: Mapping[int, BrokerValues],
    cluster_wide: Value | None,
    leader_value: Value,
    failures: Sequence[ClientError],
) -> MinIsrReading | None:
    change = predict_min_isr(brokers, cluster_wide, [leader_value])
    if not change.may_lower:
        return None
    has_dynamic_values = all(broker.dynamic != UNKNOWN for broker in brokers.values())
    return MinIsrReading(change, has_dynamic_values, failure=next(iter(failures), None))


async def _read_concurrently(
    node_ids: Collection[int], read: Callable[[int], Awaitable[T]]
) -> tuple[dict[int, T], list[ClientError]]:
    """Return the result of each node that could be read by id, and the errors of the others in the order of ids."""
    sorted_ids = sorted(node_ids)
    outcomes = dict(zip(sorted_ids, await gather_outcomes(read, sorted_ids), strict=True))
    results = {node_id: outcome for node_id, outcome in outcomes.items() if not isinstance(outcome, ClientError)}
    return results, [outcome for outcome in outcomes.values() if isinstance(outcome, ClientError)]


async def _read_node(connection: Connection, node_id: int, deadline: float) -> _NodeValues:
    described = await read_own_configs(connection, [node_id], [MIN_INSYNC_REPLICAS], deadline, synonyms=True)

    def select(source: ConfigSource) -> Value | None:
        return _parse(select_source(described, source).get(MIN_INSYNC_REPLICAS))

    static = select(ConfigSource.STATIC_BROKER_CONFIG) or int(DEFAULT_MIN_INSYNC_REPLICAS)
    own = BrokerValues(dynamic=select(ConfigSource.DYNAMIC_BROKER_CONFIG), static=static)
    return _NodeValues(own, cluster_wide=select(ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG))


async def _read_static_value(
    discovery: Discovery, role: str, node_id: int, addresses: Sequence[Address] | None = None
) -> Value:
    """Read a node's static value. The default ``addresses`` are those that the address book has."""

    async def read(connection: Connection, deadline: float) -> Value:
        return (await _read_node(connection, node_id, deadline)).own.static

    return await ask_node(discovery, role, node_id, addresses or discovery.book.find_addresses(node_id), read)


async def _list_hosted_topics(connection: Connection, deadline: float) -> set[str]:
    response = await connection.read(DescribeLogDirsRequest(topics=None), DescribeLogDirsResponse, deadline)
    return {topic.name for directory in response.results for topic in directory.topics}


def _find_dynamic(image: Image, resource_type: ConfigResourceType, name: str) -> Value | None:
    return _parse(image.configs.get(configs.Resource(resource_type, name), {}).get(MIN_INSYNC_REPLICAS))


def _parse(text: str | None) -> Value | None:
    return None if text is None else whole_number(text.strip(), bits=32)
