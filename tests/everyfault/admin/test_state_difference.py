"""Tests capturing the state of a large cluster as its difference from an earlier image."""

import pytest

from everyfault.admin.cluster_state import capture_state
from kafkaproto import messages
from mockcontroller import arunning
from tests.support.large_cluster import PARTITIONS_PER_TOPIC, write_cluster
from tests.support.mocks.controller_harness import Peer

PARTITION_COUNT = 2500
CONFIGS_PER_TOPIC = 2
"""As `write_cluster` generates them."""


@pytest.fixture
async def mock(tmp_path):
    """A mock that starts from a copy of a cluster's metadata. Brokers 1 to 3 have a replica of every partition."""
    async with arunning(from_=write_cluster(tmp_path, PARTITION_COUNT, brokers=3)) as mock:
        yield mock


async def test_state_relative_to_a_clone_holds_only_the_difference(mock):
    base = mock._cluster.state.committed.clone()
    before = capture_state(mock._cluster)
    request = messages.DeleteTopicsRequest(topic_names=["topic-7"], timeout_ms=1000)
    await Peer(mock._node.controller).reply(request, version=5)
    difference = capture_state(mock._cluster, base)
    # The topic's own record, its partitions and its configs.
    assert len(difference) == 1 + PARTITIONS_PER_TOPIC + CONFIGS_PER_TOPIC
    assert before + difference == capture_state(mock._cluster)
