"""Tests that the client waits for, or passes over, a controller that is still loading the metadata.

``make_controller`` scripts a node of a quorum in which controller 2 leads at leader:9090, and controller 1 follows.
``unregister(network, *bootstrap)`` makes a call that must reach the leader. A node's ``keys()`` are the API keys that
it has received, without ApiVersions.
"""

import pytest

from kafkaproto.client import (
    AdminError,
    ClientConfig,
    DeadlineError,
)
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.messages import (
    ApiVersionsResponse,
    DescribeClusterResponse,
    FetchResponse,
)
from kafkaproto.messages.api_versions_response import SupportedFeatureKey
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.client.admin.two_voters import FOLLOWER, LEADER, LEADER_ID, make_controller, unregister
from tests.support.client.scripted import CLUSTER_ID, Network, build_api_keys, build_cluster_response

NOT_LOADED = -1
"""The finalized features epoch of a controller that has not loaded the metadata."""
LOADED = 7
"""An arbitrary valid epoch."""


def make_starting_controller(*features_epochs):
    """Build a controller that rejects DescribeCluster and Fetch. Its handshakes report the epochs in turn."""
    node = make_controller(LEADER_ID)
    node.apis[ApiKey.FETCH] = (4, 17)
    node.handlers[ApiKey.FETCH] = FetchResponse(error_code=ErrorCode.UNKNOWN_SERVER_ERROR)
    features = [SupportedFeatureKey(name="metadata.version", min_version=1, max_version=21)]
    node.handlers[ApiKey.API_VERSIONS] = [
        ApiVersionsResponse(
            api_keys=build_api_keys(node.apis), supported_features=features, finalized_features_epoch=epoch
        )
        for epoch in features_epochs
    ]
    node.handlers[ApiKey.DESCRIBE_CLUSTER] = DescribeClusterResponse(error_code=ErrorCode.UNSUPPORTED_VERSION)
    return node


@pytest.mark.parametrize("expected_id", [None, CLUSTER_ID])
async def test_controller_that_is_loading_the_metadata_is_passed_over(nursery, autojump_clock, expected_id):
    leader = make_controller(LEADER_ID)
    network = Network(nursery, {FOLLOWER: make_starting_controller(NOT_LOADED), LEADER: leader})
    await unregister(network, FOLLOWER, LEADER, config=ClientConfig(expect_cluster_id=expected_id))
    assert leader.keys()[-1] == ApiKey.UNREGISTER_CONTROLLER


async def test_reader_of_the_log_waits_for_a_starting_controllers_authorizer(nursery, autojump_clock):
    network = Network(nursery, {LEADER: make_starting_controller(NOT_LOADED)})
    async with MetadataObserver([str(LEADER)], connect=network.connect) as observer:
        with pytest.raises(DeadlineError, match="the metadata is not loaded yet"):
            await observer.cluster_id()


async def test_sole_controller_is_awaited_until_it_has_loaded_the_metadata(nursery, autojump_clock):
    leader = make_starting_controller(NOT_LOADED, NOT_LOADED, LOADED)
    rejection = leader.handlers[ApiKey.DESCRIBE_CLUSTER]
    leader.handlers[ApiKey.DESCRIBE_CLUSTER] = [
        rejection,
        rejection,
        build_cluster_response(LEADER_ID, (LEADER_ID, LEADER)),
    ]
    errors = []
    await unregister(Network(nursery, {LEADER: leader}), LEADER, on_retry=errors.append)
    assert [str(error) for error in errors] == ["the metadata is not loaded yet, says leader:9090"] * 2
    assert leader.keys()[-1] == ApiKey.UNREGISTER_CONTROLLER


@pytest.mark.parametrize("features_epochs", [(LOADED,), (NOT_LOADED, LOADED)], ids=["loaded at once", "loaded later"])
async def test_low_metadata_version_is_final_once_the_metadata_is_loaded(nursery, autojump_clock, features_epochs):
    leader = make_starting_controller(*features_epochs)
    with pytest.raises(AdminError, match="UNSUPPORTED_VERSION"):
        await unregister(Network(nursery, {LEADER: leader}), LEADER)
    assert leader.keys().count(ApiKey.DESCRIBE_CLUSTER) == len(features_epochs)
