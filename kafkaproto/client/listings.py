"""Calls that list the names of topics, groups and other resources that have configs."""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.client.cluster_description import is_broker
from kafkaproto.client.concurrency import gather
from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import UnsupportedByServerError
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.views import Node
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import (
    ListConfigResourcesRequest,
    ListConfigResourcesResponse,
    ListGroupsRequest,
    ListGroupsResponse,
    MetadataRequest,
    MetadataResponse,
)

_TYPES_FIRST_VERSION = 1
"""Version 0 of ListConfigResources, then named ListClientMetricsResources, only lists subscriptions."""


async def list_topics(router: RequestRouter) -> Sequence[str]:
    """Return the names of all topics, including Kafka's internal topics."""

    async def attempt(deadline: float) -> Sequence[str]:
        connection = await connect_for_metadata(router, deadline)
        request = MetadataRequest(topics=None, allow_auto_topic_creation=False)
        response = await connection.read(request, MetadataResponse, deadline)
        check("Metadata", response.error_code, message=None, connection=connection)
        return sorted(topic.name for topic in response.topics if topic.name is not None and not topic.error_code)

    return await router.call_with_retries(attempt)


async def list_config_resources(router: RequestRouter, resource_type: ConfigResourceType) -> Sequence[str]:
    """Return the names of all resources of this type that have configs (KIP-1142)."""
    api = "ListConfigResources"

    async def attempt(deadline: float) -> Sequence[str]:
        connection = await router.connect_to_any(deadline)
        version = connection.version_of(ListConfigResourcesRequest)
        request = ListConfigResourcesRequest()
        if version >= _TYPES_FIRST_VERSION:
            request.resource_types = [resource_type]
        elif resource_type is not ConfigResourceType.CLIENT_METRICS:
            raise UnsupportedByServerError(connection.address, api, "it lists only client metrics")

        response = await connection.read(request, ListConfigResourcesResponse, deadline)
        check(api, response.error_code, message=None, connection=connection)
        return sorted([resource.resource_name for resource in response.config_resources])

    return await router.call_with_retries(attempt)


async def list_groups(router: RequestRouter) -> Sequence[str]:
    """Return the ids of all groups that any broker coordinates."""

    async def attempt(deadline: float) -> Sequence[str]:
        async def list_at(node: Node) -> list[str]:
            connection = await router.connect_to_node(node, deadline)
            response = await connection.read(ListGroupsRequest(), ListGroupsResponse, deadline)
            check("ListGroups", response.error_code, message=None, connection=connection)
            return [group.group_id for group in response.groups]

        cluster = await router.read_description(deadline)
        return sorted(set().union(*await gather(list_at, cluster.nodes)))

    return await router.call_with_retries(attempt)


async def connect_for_metadata(router: RequestRouter, deadline: float) -> Connection:
    connection = await router.connect_to_any(deadline)
    if not is_broker(connection):
        reason = "it is a controller, and only brokers list and describe topics"
        raise UnsupportedByServerError(connection.address, "Metadata", reason)
    return connection
