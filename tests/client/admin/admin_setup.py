"""Addresses, responses and factories for tests of the admin client against scripted nodes."""

from __future__ import annotations

from kafkaproto.client import (
    Address,
    AdminClient,
    ClientConfig,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.client.scripted import (
    Network,
    ScriptedNode,
    build_cluster_response,
    build_unregister_controller_response,
)

A = Address("a", 1)
B = Address("b", 2)
C = Address("c", 3)
_UNLIMITED_RETRIES = 2**31 - 1
UNREGISTERED = build_unregister_controller_response()
NOT_CONTROLLER = build_unregister_controller_response(ErrorCode.NOT_CONTROLLER)
# The id of the active controller, then the id and address of each node.
SOLE_CONTROLLER = build_cluster_response(1, (1, A))
A_IS_ACTIVE = build_cluster_response(1, (1, A), (2, B))
B_IS_ACTIVE = build_cluster_response(2, (1, A), (2, B))


def make_controller(*, describe, unregister) -> ScriptedNode:
    """Build a node with these handlers for DescribeCluster and UnregisterController."""
    return ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: describe, ApiKey.UNREGISTER_CONTROLLER: unregister})


def make_controller_client(network: Network, *bootstrap: Address, retries: int = _UNLIMITED_RETRIES) -> AdminClient:
    return AdminClient(
        bootstrap_controllers=[str(address) for address in bootstrap],
        config=ClientConfig(retries=retries),
        connect=network.connect,
    )


def make_broker_client(network: Network, *bootstrap: Address) -> AdminClient:
    return AdminClient(bootstrap_servers=[str(address) for address in bootstrap], connect=network.connect)
