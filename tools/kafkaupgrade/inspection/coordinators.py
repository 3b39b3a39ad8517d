"""Asks a broker whether its group and transaction coordinators serve.

FindCoordinator is never sent, since it creates the internal topics. Kafka shows no failed load of transactions, nor
before 4.0 one of groups.
"""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from itertools import count

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.concurrency import gather
from kafkaproto.client.connection import Connection
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError, UnsupportedByServerError
from kafkaproto.common.constants import OFFSETS_TOPIC
from kafkaproto.kraft.metadata.java_hash import hash_coordinator_key
from kafkaproto.messages import (
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    ListGroupsRequest,
    ListGroupsResponse,
    ListTransactionsRequest,
    ListTransactionsResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.facts.service import Coordinators
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.broker_partitions import read_metadata
from kafkaupgrade.inspection.probing import explain_failure

GROUP_PREFIX = "kafka-upgrade-probe-"
"""Begins each invented group id, so that a prefixed ACL can grant just these."""

_RAREST_STATES = ["Dead"]
"""A filter that next to nothing matches, since only the error code of a list is needed."""
_LOADING = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
_FORBIDDEN = ErrorCode.GROUP_AUTHORIZATION_FAILED
_SERVED = (ErrorCode.NONE, ErrorCode.GROUP_ID_NOT_FOUND)
_DENIED = Unknown(
    f"that needs DESCRIBE permission on {OFFSETS_TOPIC} and on the groups with the prefix {GROUP_PREFIX}", inherent=True
)


async def add_coordinators(facts: ClusterFacts, discovery: Discovery, node_ids: Collection[int]) -> ClusterFacts:
    """Return the facts with the coordinators of each of these nodes that has responded as a broker."""

    async def ask(broker: Broker) -> Broker:
        assert broker.address is not None
        deadline = discovery.pool.make_node_deadline()
        try:
            connection = await discovery.connect(broker.address, deadline)
            return replace(broker, coordinators=await read_coordinators(connection, broker.node_id, deadline))
        except ClientError as error:
            return replace(broker, coordinators=explain_failure(BROKER, error))

    brokers = [broker for broker in facts.brokers.values() if broker.node_id in node_ids and broker.address is not None]
    return facts.with_brokers(*await gather(ask, brokers))


async def read_coordinators(connection: Connection, node_id: int, deadline: float) -> Coordinators:
    """Return the state of the connected broker's coordinators. Raises ``ClientError``, but not for a permission."""
    try:
        groups = await _describe_groups(connection, node_id, deadline)
    except UnsupportedByServerError as error:
        groups = Coordinators(unseen=Unknown(str(error), inherent=True))
    loading = {*groups.loading, *await _list_loading(connection, deadline)}
    return groups._replace(loading=tuple(sorted(loading)))


async def _list_loading(connection: Connection, deadline: float) -> tuple[str, ...]:
    """Neither request needs a permission. Without one, the broker only leaves out entries."""
    codes = {}
    with suppress(UnsupportedByServerError):
        groups = await connection.read(ListGroupsRequest(states_filter=_RAREST_STATES), ListGroupsResponse, deadline)
        codes["group"] = groups.error_code
    with suppress(UnsupportedByServerError):
        request = ListTransactionsRequest(state_filters=_RAREST_STATES)
        codes["transaction"] = (await connection.read(request, ListTransactionsResponse, deadline)).error_code
    return tuple(name for name, code in codes.items() if code == _LOADING)


async def _describe_groups(connection: Connection, node_id: int, deadline: float) -> Coordinators:
    """Describe one invented group for each partition of the offsets topic that the broker leads."""
    metadata = await read_metadata(connection, [OFFSETS_TOPIC], deadline)
    if any(topic.error_code == ErrorCode.TOPIC_AUTHORIZATION_FAILED for topic in metadata.topics):
        return Coordinators(unseen=_DENIED)
    partitions = [partition for topic in metadata.topics for partition in topic.partitions]
    led_indexes = {partition.partition_index for partition in partitions if partition.leader_id == node_id}
    if not led_indexes:
        return Coordinators()

    indexes_by_group = invent_groups(led_indexes, len(partitions))
    request = DescribeGroupsRequest(groups=list(indexes_by_group))
    response = await connection.read(request, DescribeGroupsResponse, deadline)
    errors = {group.group_id: group.error_code for group in response.groups}
    codes = {index: errors.get(group) for group, index in indexes_by_group.items()}
    return Coordinators(
        loading=("group",) if _LOADING in codes.values() else (),
        served_partitions=frozenset(index for index, code in codes.items() if code in _SERVED),
        failed_partitions=frozenset(
            index for index, code in codes.items() if code not in (*_SERVED, _LOADING, _FORBIDDEN)
        ),
        unseen=_DENIED if _FORBIDDEN in codes.values() else None,
    )


def invent_groups(indexes: Collection[int], partition_count: int) -> dict[str, int]:
    """Return one group id for each of these partitions of the offsets topic, with its partition."""
    missing_indexes = {index for index in indexes if 0 <= index < partition_count}
    indexes_by_group = {}
    numbers = count()
    while missing_indexes:
        group = f"{GROUP_PREFIX}{next(numbers)}"
        index = hash_coordinator_key(group) % partition_count
        if index in missing_indexes:
            missing_indexes.remove(index)
            indexes_by_group[group] = index
    return indexes_by_group
