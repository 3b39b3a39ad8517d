"""Tests how the client requests the cluster description from a node that is old or still starting.

``cluster`` is a ``ScriptedCluster``, with controllers at ``LEADER`` and ``FOLLOWER``, and one broker.
"""

import pytest

from kafkaproto.client import AdminError, ErrorCode, NotReadyError
from kafkaproto.client.cluster_description import try_description
from kafkaproto.messages import ApiVersionsResponse, DescribeClusterResponse, MetadataRequest, MetadataResponse
from kafkaproto.messages.api_versions_response import SupportedFeatureKey
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted import build_api_keys
from tests.support.client.scripted_cluster import BROKER_ADDRESS, DENIED, FOLLOWER, FOLLOWER_ID, LEADER, NO_DEADLINE

# The finalized features epoch of a node before and after it has loaded the metadata.
NOT_LOADED = -1
LOADED = 0


async def test_version_1_can_describe_controllers(cluster):
    cluster.endpoints[LEADER].apis[ApiKey.DESCRIBE_CLUSTER] = (0, 1)
    description = await cluster.make_client(LEADER).describe_cluster()
    assert description.node(FOLLOWER_ID).address == FOLLOWER


async def test_fallback_to_metadata_requests_no_topics_and_reports_its_error(cluster):
    del cluster.endpoints[BROKER_ADDRESS].apis[ApiKey.DESCRIBE_CLUSTER]
    cluster.script(BROKER_ADDRESS, ApiKey.METADATA, MetadataResponse(error_code=DENIED))
    with pytest.raises(AdminError, match=DENIED.name):
        await cluster.make_client(BROKER_ADDRESS).describe_cluster()
    assert cluster.list_requests(BROKER_ADDRESS, ApiKey.METADATA) == [
        MetadataRequest(topics=[], allow_auto_topic_creation=False)
    ]


async def test_try_description_raises_a_retriable_error(cluster):
    cluster.script(LEADER, ApiKey.DESCRIBE_CLUSTER, DescribeClusterResponse(error_code=ErrorCode.REQUEST_TIMED_OUT))
    connection = await cluster.open_connection(LEADER)
    with pytest.raises(AdminError, match="REQUEST_TIMED_OUT"):
        await try_description(connection, NO_DEADLINE)


@pytest.mark.parametrize(
    ("address", "features_epoch", "error_class"),
    [
        pytest.param(LEADER, NOT_LOADED, NotReadyError, id="starting controller"),
        pytest.param(LEADER, LOADED, AdminError, id="started controller"),
        pytest.param(BROKER_ADDRESS, NOT_LOADED, AdminError, id="starting broker"),
    ],
)
async def test_rejection_is_temporary_only_at_a_controller_without_metadata(
    cluster, address, features_epoch, error_class
):
    versions = ApiVersionsResponse(
        api_keys=build_api_keys(cluster.endpoints[address].apis),
        supported_features=[SupportedFeatureKey(name="metadata.version")],
        finalized_features_epoch=features_epoch,
    )
    cluster.script(address, ApiKey.API_VERSIONS, versions)
    cluster.script(address, ApiKey.DESCRIBE_CLUSTER, DescribeClusterResponse(error_code=ErrorCode.UNSUPPORTED_VERSION))
    with pytest.raises(error_class):
        await cluster.make_client(address).describe_cluster()
