"""Tests when the client validates a feature update before it sends the update itself."""

import pytest

from kafkaproto.messages import UpdateFeaturesResponse
from kafkaproto.protocol.api_keys import ApiKey
from tests.unit.client.scripted_cluster import LEADER


@pytest.mark.parametrize(
    ("levels", "validate_only_flags"),
    [
        ({"kraft.version": 1, "group.version": 1}, [True, False]),
        ({"kraft.version": 0, "group.version": 1}, [False]),
        ({"kraft.version": 1}, [False]),
    ],
)
async def test_update_is_validated_first_if_it_enables_kraft_version_among_others(cluster, levels, validate_only_flags):
    cluster.script(LEADER, ApiKey.UPDATE_FEATURES, UpdateFeaturesResponse())
    await cluster.make_client(LEADER).update_features(levels)
    requests = cluster.list_requests(LEADER, ApiKey.UPDATE_FEATURES)
    assert [request.validate_only for request in requests] == validate_only_flags
