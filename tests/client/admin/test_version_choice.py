"""Tests that a request is sent in the highest version that loses none of its values."""

import pytest

from kafkaproto.client.version_choice import choose_version
from kafkaproto.messages import DeleteTopicsRequest, FetchRequest
from kafkaproto.messages.fetch_request import FetchTopic, ReplicaState

FETCH_VERSIONS = range(4, 18)


@pytest.mark.parametrize(
    ("message", "versions", "chosen"),
    [
        pytest.param(FetchRequest(), FETCH_VERSIONS, 17, id="defaults"),
        # Fetch v15 replaces replica_id by replica_state. The tagged field cluster_id exists from v12 on.
        pytest.param(FetchRequest(replica_id=1), FETCH_VERSIONS, 14, id="replaced field"),
        pytest.param(FetchRequest(replica_id=1, cluster_id="ours"), FETCH_VERSIONS, 14, id="tagged field"),
        # Fetch v13 replaces topic names by topic ids.
        pytest.param(FetchRequest(topics=[FetchTopic(topic="orders")]), FETCH_VERSIONS, 12, id="nested field"),
        # DeleteTopics has tagged fields from v4 on, and topic_names up to v5.
        pytest.param(DeleteTopicsRequest(topic_names=["orders"]), [3, 6], 3, id="version without tags"),
        pytest.param(
            FetchRequest(replica_id=1, replica_state=ReplicaState(replica_id=1)), FETCH_VERSIONS, 17, id="none fits"
        ),
        pytest.param(DeleteTopicsRequest(topic_names=[None]), [5, 6], 6, id="null fits nowhere"),
    ],
)
def test_highest_lossless_version_is_chosen_or_else_the_highest(message, versions, chosen):
    assert choose_version(message, versions) == chosen
