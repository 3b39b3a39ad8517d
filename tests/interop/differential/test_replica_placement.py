"""Compares which brokers a real controller and the mock consider usable for new replicas.

`SimulatedCluster` sends each request to both controllers, and fails if their responses or records differ.
"""

import pytest

from kafkaproto.messages import CreateTopicsRequest, UnregisterBrokerRequest
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.error_codes import ErrorCode
from tests.interop.differential.pair import Scenario, Tally, running_pair
from tests.interop.differential.simulated_cluster import SimulatedCluster
from tests.support.differential.steps import build_topic_creation
from tests.support.releases import NEWEST_RELEASE

BROKER_ID = 2
"""The broker that goes through every state."""
OTHER_BROKER_ID = 1


@pytest.fixture(
    params=[Scenario(metadata_version=NEWEST_RELEASE), Scenario(metadata_version="4.0", release="4.0.2")], ids=str
)
def cluster(request, kafka_tools, tmp_path):
    """A cluster whose two brokers have not yet registered."""
    scenario = request.param
    kafka_tools(scenario.release)  # Skips the test if this release is unavailable.
    with running_pair(scenario, tmp_path / "node", Tally()) as pair:
        # Periodic heartbeats would unfence the brokers.
        yield SimulatedCluster(pair, broker_ids=[OTHER_BROKER_ID, BROKER_ID], periodic_heartbeats=False)


def test_replica_placement_matches_kafka_in_every_broker_state(cluster):
    """The steps follow one broker's life cycle, so each starts in the state that the previous one leaves."""
    _start_brokers_and_expect_each_usable(cluster)
    _fence_broker_and_expect_it_usable(cluster)
    _make_broker_leader_and_expect_it_usable(cluster)
    _begin_shutdown_and_expect_broker_unusable(cluster)
    _complete_shutdown_and_expect_broker_usable(cluster)
    _fence_other_broker_and_expect_none_usable(cluster)
    _unregister_broker_and_expect_it_unusable(cluster)


def _count_usable_brokers(cluster):
    """Validate a topic of each replication factor. With n usable brokers, the first n topics are accepted."""
    topics = [CreatableTopic(name=f"r{factor}", num_partitions=2, replication_factor=factor) for factor in (1, 2, 3)]
    response = cluster.send_and_compare(CreateTopicsRequest(topics=topics, validate_only=True), version=7)
    accepted = [topic for topic in response["topics"] if topic["errorCode"] == ErrorCode.NONE]
    return len(accepted)


def _start_brokers_and_expect_each_usable(cluster):
    assert _count_usable_brokers(cluster) == 0
    cluster.start_broker(OTHER_BROKER_ID)
    assert _count_usable_brokers(cluster) == 1
    cluster.start_broker(BROKER_ID)
    assert _count_usable_brokers(cluster) == 2


def _fence_broker_and_expect_it_usable(cluster):
    cluster.send_heartbeat(BROKER_ID, want_fence=True)
    assert _count_usable_brokers(cluster) == 2


def _make_broker_leader_and_expect_it_usable(cluster):
    # A broker that leads no partition would shut down at once, without a controlled shutdown.
    cluster.send_heartbeat(BROKER_ID, want_fence=False)
    creation = build_topic_creation("led", BROKER_ID)
    cluster.send_and_compare(creation.message, version=creation.version)
    assert _count_usable_brokers(cluster) == 2


def _begin_shutdown_and_expect_broker_unusable(cluster):
    cluster.send_heartbeat(BROKER_ID, want_shut_down=True)
    assert _count_usable_brokers(cluster) == 1


def _complete_shutdown_and_expect_broker_usable(cluster):
    # Once the other broker has caught up, the shutdown completes, and leaves an ordinary fenced broker.
    cluster.send_heartbeat(OTHER_BROKER_ID)
    cluster.send_heartbeat(BROKER_ID, want_shut_down=True)
    assert _count_usable_brokers(cluster) == 2


def _fence_other_broker_and_expect_none_usable(cluster):
    # A new partition needs an unfenced broker as its leader.
    cluster.send_heartbeat(OTHER_BROKER_ID, want_fence=True)
    assert _count_usable_brokers(cluster) == 0


def _unregister_broker_and_expect_it_unusable(cluster):
    cluster.send_heartbeat(OTHER_BROKER_ID, want_fence=False)
    cluster.send_and_compare(UnregisterBrokerRequest(broker_id=BROKER_ID), version=0)
    assert _count_usable_brokers(cluster) == 1
