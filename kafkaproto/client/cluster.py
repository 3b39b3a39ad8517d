"""Calls that describe a cluster's nodes."""

from __future__ import annotations

from functools import partial

from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.connection import restart_if_closed
from kafkaproto.client.errors import ConfigError
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.views import ClusterDescription, Node, NodeApiVersions


async def describe_cluster(router: RequestRouter, *, include_fenced_brokers: bool = False) -> ClusterDescription:
    """Return the cluster's id and nodes."""

    async def attempt(deadline: float) -> ClusterDescription:
        return await router.read_description(deadline, include_fenced_brokers=include_fenced_brokers)

    return await router.call_with_retries(attempt)


async def read_api_versions(router: RequestRouter, node: Node | int) -> NodeApiVersions:
    """Return the APIs and features that a node supports."""
    deadline = router.compute_deadline()
    if isinstance(node, int):
        connection = await restart_if_closed(partial(router.connect_to_listed, node, deadline))
        return connection.versions

    if router.known_cluster_id is None and node not in router.discovery.book.nodes:
        # The caller chose this address, and there is no cluster id to verify it against.
        connection = await router.discovery.pool.connect(node.address, deadline)
    else:
        connection = await restart_if_closed(partial(router.connect_to_node, node, deadline))
    return connection.versions


async def find_active_controller(router: RequestRouter) -> Node:
    """Return the active controller, with the address at which this client reaches it."""
    if router.endpoint_type == BROKERS:
        raise ConfigError("find_active_controller", "requires bootstrap controllers")

    async def attempt(deadline: float) -> Node:
        connection = await router.connect_for_writing(deadline)
        return Node(router.discovery.book.leader_id, connection.address.host, connection.address.port)

    return await router.call_with_retries(attempt)
