"""Tests the admin client against a node that lacks an API or a version.

The node is at the address ``A``. Its ``keys()`` are the API keys that it has received, without ApiVersions.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.client import (
    Node,
    UnsupportedByServerError,
)
from kafkaproto.messages import (
    MetadataResponse,
)
from kafkaproto.messages.metadata_response import MetadataResponseBroker
from kafkaproto.protocol.api_keys import ApiKey
from tests.client.admin.admin_setup import SOLE_CONTROLLER, A, make_broker_client, make_controller_client
from tests.support.client.scripted import BROKER_APIS, CONTROLLER_APIS, Network, ScriptedNode


def make_metadata_only_broker() -> ScriptedNode:
    metadata = MetadataResponse(
        cluster_id="old",
        controller_id=1,
        brokers=[MetadataResponseBroker(node_id=1, host=A.host, port=A.port, rack="r")],
    )
    return ScriptedNode(
        apis={ApiKey.METADATA: (0, 9), ApiKey.API_VERSIONS: (0, 3)}, handlers={ApiKey.METADATA: metadata}
    )


async def test_brokers_without_describe_cluster_are_asked_for_metadata(nursery: trio.Nursery) -> None:
    async with make_broker_client(Network(nursery, {A: make_metadata_only_broker()}), A) as admin:
        description = await admin.describe_cluster()
    assert description.cluster_id == "old"
    assert description.nodes == (Node(id=1, host=A.host, port=A.port, rack="r"),)


async def test_call_that_an_old_broker_cannot_serve_names_the_missing_api(nursery: trio.Nursery) -> None:
    async with make_broker_client(Network(nursery, {A: make_metadata_only_broker()}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match="DescribeCluster"):
            await admin.describe_cluster(include_fenced_brokers=True)
        with pytest.raises(UnsupportedByServerError, match="UnregisterController"):
            await admin.unregister_controller(5)


async def test_fenced_brokers_need_version_2(nursery: trio.Nursery) -> None:
    broker = ScriptedNode(apis={**BROKER_APIS, ApiKey.DESCRIBE_CLUSTER: (0, 1)})
    async with make_broker_client(Network(nursery, {A: broker}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match="can't list fenced brokers"):
            await admin.describe_cluster(include_fenced_brokers=True)
    assert broker.keys() == []


async def test_controller_is_rejected_as_a_bootstrap_server(nursery: trio.Nursery) -> None:
    node = ScriptedNode(apis=CONTROLLER_APIS)
    async with make_broker_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match="is a controller, not a broker"):
            await admin.unregister_controller(5)
        with pytest.raises(UnsupportedByServerError):
            await admin.describe_cluster()
    assert node.keys() == []


async def test_describing_controllers_needs_version_1(nursery: trio.Nursery) -> None:
    node = ScriptedNode(apis={**CONTROLLER_APIS, ApiKey.DESCRIBE_CLUSTER: (0, 0)})
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match="not of controllers"):
            await admin.describe_cluster()


async def test_unregister_controller_is_not_sent_to_a_cluster_that_lacks_it(nursery: trio.Nursery) -> None:
    apis = {key: versions for key, versions in CONTROLLER_APIS.items() if key != ApiKey.UNREGISTER_CONTROLLER}
    node = ScriptedNode(apis=apis, handlers={ApiKey.DESCRIBE_CLUSTER: SOLE_CONTROLLER})
    async with make_controller_client(Network(nursery, {A: node}), A) as admin:
        with pytest.raises(UnsupportedByServerError, match=f"does not list API key {ApiKey.UNREGISTER_CONTROLLER:d}"):
            await admin.decommission_controller(5)
    assert node.keys() == [ApiKey.DESCRIBE_CLUSTER]
