"""Compares a real controller and the mock on valid requests that the random histories do not draw.

Each call of ``cluster`` goes to both, and fails unless their responses and their new records are equal.
"""

from uuid import UUID

import pytest

from kafkaproto.messages import AlterClientQuotasRequest, AssignReplicasToDirsRequest, CreateTopicsRequest
from kafkaproto.messages.alter_client_quotas_request import EntityData, EntryData, OpData
from kafkaproto.messages.assign_replicas_to_dirs_request import DirectoryData, PartitionData, TopicData
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig
from tests.interop.differential.pair import Scenario, Tally, running_pair
from tests.interop.differential.simulated_cluster import SESSION_MS, SimulatedCluster
from tests.support.releases import NEWEST

pytestmark = pytest.mark.usefixtures("silent_mock_log")

TOPIC = "orders"
LEADER_ID = 1
FOLLOWER_ID = 2
MIGRATING_DIRECTORY = UUID(int=0)
UNASSIGNED_DIRECTORY = UUID(int=1)


@pytest.fixture(params=["3.9.1", NEWEST])
def cluster(request, kafka_tools, tmp_path):
    release = request.param
    kafka_tools(release)  # Skips the test if this release is unavailable.
    scenario = Scenario(metadata_version="3.9", release=release)
    with running_pair(scenario, tmp_path, Tally(), session_ms=SESSION_MS) as pair:
        cluster = SimulatedCluster(pair, broker_ids=[LEADER_ID, FOLLOWER_ID])
        cluster.start_broker(LEADER_ID)
        cluster.start_broker(FOLLOWER_ID)
        yield cluster


def create_topic(cluster, *configs):
    assignment = CreatableReplicaAssignment(partition_index=0, broker_ids=[LEADER_ID, FOLLOWER_ID])
    topic = CreatableTopic(
        name=TOPIC, num_partitions=-1, replication_factor=-1, assignments=[assignment], configs=list(configs)
    )
    cluster.send_and_compare(CreateTopicsRequest(topics=[topic]), version=7)


def assign_leaders_replica(cluster, directory_id):
    def build_request(view):
        topic = TopicData(topic_id=view.topic_ids[TOPIC], partitions=[PartitionData(partition_index=0)])
        directory = DirectoryData(id=directory_id, topics=[topic])
        epoch = view.brokers[LEADER_ID]
        return AssignReplicasToDirsRequest(broker_id=LEADER_ID, broker_epoch=epoch, directories=[directory])

    cluster.send_and_compare(build_request, version=0)


def test_assignment_to_a_placeholder_directory_matches_kafka(cluster):
    create_topic(cluster)
    assign_leaders_replica(cluster, MIGRATING_DIRECTORY)
    assign_leaders_replica(cluster, UNASSIGNED_DIRECTORY)


def test_election_with_a_padded_unclean_flag_matches_kafka(cluster):
    create_topic(cluster, CreatableTopicConfig(name="unclean.leader.election.enable", value=" True "))
    cluster.kill_broker(FOLLOWER_ID)
    cluster.kill_broker(LEADER_ID)
    # The follower returns out of sync, so only an unclean election can make it the leader.
    cluster.start_broker(FOLLOWER_ID)


def test_repeated_quota_with_a_reordered_entity_matches_kafka(cluster):
    user = EntityData(entity_type="user", entity_name="alice")
    client = EntityData(entity_type="client-id", entity_name="billing")
    for entity in ([user, client], [client, user]):
        entry = EntryData(entity=entity, ops=[OpData(key="producer_byte_rate", value=1e6)])
        cluster.send_and_compare(AlterClientQuotasRequest(entries=[entry]), version=1)


def test_registration_of_a_fenced_brokers_successor_matches_kafka(cluster):
    """Only 3.9 accepts it before the session of the fenced broker would have expired."""
    cluster.send_heartbeat(FOLLOWER_ID, want_fence=True)
    cluster.register_broker(FOLLOWER_ID)
