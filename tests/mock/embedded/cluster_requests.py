"""Sends blocking requests to an embedded cluster."""

from __future__ import annotations

import socket

import trio

from kafkaproto import SchemaSet
from kafkaproto.client import AdminClient, ClientConfig
from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.embedded.cluster import MockCluster


def read_leader_id(bootstrap: str) -> int:
    """Return the active controller's id, as the node at that address reports it."""
    host, _, port = bootstrap.rpartition(":")
    request = DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS)
    with socket.create_connection((host, int(port)), timeout=30) as client:
        client.sendall(SchemaSet.bundled().encode_request(request, version=1, correlation_id=1, client_id="test"))
        with client.makefile("rb") as stream:
            length = stream.read(LENGTH_BYTES)
            frame = length + stream.read(int.from_bytes(length, "big"))
    body = SchemaSet.bundled().decode_response(frame, ApiKey.DESCRIBE_CLUSTER, version=1).body
    assert isinstance(body, DescribeClusterResponse)
    return body.controller_id


def unregister(cluster: MockCluster, node_id: int) -> None:
    """Unregister a controller with the admin client."""

    async def send_request() -> None:
        async with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            await admin.unregister_controller(node_id)

    trio.run(send_request)


def decommission(cluster: MockCluster, node_id: int, config: ClientConfig | None = None) -> None:
    """Decommission a controller with the admin client."""

    async def send_request() -> None:
        async with AdminClient(bootstrap_controllers=cluster.bootstrap, config=config) as admin:
            await admin.decommission_controller(node_id)

    trio.run(send_request)
