"""Tests when the client validates a feature update before it sends the update itself.

Kafka raises kraft.version irreversibly even when it rejects another feature of the same request.
``cluster`` is a ``ScriptedCluster`` whose active controller is at ``LEADER``.
"""

import pytest

from kafkaproto.messages import UpdateFeaturesResponse
from kafkaproto.protocol.api_keys import ApiKey
from tests.support.client.scripted_cluster import LEADER


async def send_update(cluster, levels):
    """Update the features, and return the UpdateFeatures requests that the controller has received."""
    cluster.script(LEADER, ApiKey.UPDATE_FEATURES, UpdateFeaturesResponse())
    await cluster.make_client(LEADER).update_features(levels)
    return cluster.list_requests(LEADER, ApiKey.UPDATE_FEATURES)


async def test_update_is_validated_first_if_it_enables_kraft_version_among_others(cluster):
    validation, update = await send_update(cluster, {"kraft.version": 1, "group.version": 1})
    assert validation.validate_only
    assert not update.validate_only


@pytest.mark.parametrize(
    "levels",
    [
        pytest.param({"kraft.version": 0, "group.version": 1}, id="kraft.version is not enabled"),
        pytest.param({"kraft.version": 1}, id="no other feature"),
    ],
)
async def test_other_update_is_sent_without_validation(cluster, levels):
    (update,) = await send_update(cluster, levels)
    assert not update.validate_only
