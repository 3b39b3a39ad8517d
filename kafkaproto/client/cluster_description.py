"""Asks one node for its cluster's id and nodes (KIP-700, KIP-919)."""

from __future__ import annotations

from collections.abc import Iterable
from operator import attrgetter

from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, NotReadyError, UnsupportedByServerError, WrongRoleError
from kafkaproto.client.views import ClusterDescription, Node
from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse, MetadataRequest, MetadataResponse
from kafkaproto.protocol.api_keys import ApiKey

# The endpoint types of DescribeCluster.
BROKERS = BROKER_ENDPOINTS
CONTROLLERS = CONTROLLER_ENDPOINTS

_ENDPOINT_TYPE_FIRST_VERSION = 1
"""Earlier versions of DescribeCluster can't list controllers."""
FENCED_BROKERS_FIRST_VERSION = 2
"""Earlier versions of DescribeCluster can't list fenced brokers."""

BROKER_GIVEN_AS_CONTROLLER = "it is a broker, not a controller, so its address belongs in --bootstrap-server"
_CONTROLLER_GIVEN_AS_BROKER = "it is a controller, not a broker, so its address belongs in --bootstrap-controller"


def is_broker(connection: Connection) -> bool:
    """Return whether the connection leads to a broker listener. Only broker listeners support Metadata."""
    return ApiKey.METADATA in connection.versions.apis


def require_broker(connection: Connection) -> None:
    """Raise ``WrongRoleError`` if a controller was given as a bootstrap server."""
    if not is_broker(connection):
        raise WrongRoleError(connection.address, "Metadata", _CONTROLLER_GIVEN_AS_BROKER)


async def raise_if_starting(connection: Connection, deadline: float) -> None:
    """Raise ``NotReadyError`` if the controller had not loaded the metadata at the connection's handshake.

    Call this after a rejection. Until a controller has loaded the metadata, it rejects DescribeCluster as if
    metadata.version were too low, and its authorizer fails requests.
    """
    versions = connection.versions
    # The features epoch may stay -1 permanently before Kafka 3.7, and does so in a handshake without any features.
    serves_clients = not is_broker(connection) and ApiKey.DESCRIBE_CLUSTER in versions.apis
    if serves_clients and versions.supported_features and not versions.has_loaded_metadata:
        # Refresh the versions, so that the next attempt is not judged by this handshake.
        await connection.handshake(deadline)
        raise NotReadyError(connection.address, "the metadata is not loaded yet")


async def read_description(
    connection: Connection, endpoint_type: int, deadline: float, *, include_fenced_brokers: bool = False
) -> ClusterDescription:
    """Send DescribeCluster once, or Metadata if the node is a broker older than Kafka 2.8."""
    if endpoint_type == BROKERS:
        require_broker(connection)
        if not include_fenced_brokers and ApiKey.DESCRIBE_CLUSTER not in connection.versions.apis:
            return await _read_metadata(connection, deadline)
    elif connection.version_of(DescribeClusterRequest) < _ENDPOINT_TYPE_FIRST_VERSION:
        if is_broker(connection):
            raise WrongRoleError(connection.address, "DescribeCluster", BROKER_GIVEN_AS_CONTROLLER)
        raise UnsupportedByServerError(connection.address, "DescribeCluster", "only of brokers, not of controllers")
    if include_fenced_brokers and connection.version_of(DescribeClusterRequest) < FENCED_BROKERS_FIRST_VERSION:
        raise UnsupportedByServerError(connection.address, "DescribeCluster", "it can't list fenced brokers")

    request = DescribeClusterRequest(endpoint_type=endpoint_type, include_fenced_brokers=include_fenced_brokers)
    response = await connection.read(request, DescribeClusterResponse, deadline)
    try:
        check("DescribeCluster", response.error_code, response.error_message, connection)
    except AdminError as error:
        if endpoint_type == CONTROLLERS and is_broker(connection):
            error.note = BROKER_GIVEN_AS_CONTROLLER
        raise
    nodes = (
        Node(node.broker_id, node.host, node.port, rack=node.rack, is_fenced=node.is_fenced)
        for node in response.brokers
    )
    return ClusterDescription(response.cluster_id, response.controller_id, _sort_by_id(nodes))


async def try_description(connection: Connection, deadline: float) -> ClusterDescription | None:
    """Describe the nodes that have the connected node's role, or return ``None`` if the node rejects the request.

    A controller rejects it below metadata.version 3.7-IV0, and if the client lacks ALTER permission.
    """
    endpoint_type = BROKERS if is_broker(connection) else CONTROLLERS
    try:
        return await read_description(connection, endpoint_type, deadline)
    except UnsupportedByServerError:
        return None
    except AdminError as error:
        if error.retriable:
            raise
        return None


async def _read_metadata(connection: Connection, deadline: float) -> ClusterDescription:
    request = MetadataRequest(topics=[], allow_auto_topic_creation=False)
    response = await connection.read(request, MetadataResponse, deadline)
    check("Metadata", response.error_code, message=None, connection=connection)
    nodes = (Node(broker.node_id, broker.host, broker.port, broker.rack) for broker in response.brokers)
    return ClusterDescription(response.cluster_id, response.controller_id, _sort_by_id(nodes))


def _sort_by_id(nodes: Iterable[Node]) -> tuple[Node, ...]:
    return tuple(sorted(nodes, key=attrgetter("id")))
