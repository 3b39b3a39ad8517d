"""Generates the metadata directory of a production-like cluster.

It has 30 brokers. Each topic has 10 partitions of 3 replicas, 2 configs and 2 ACLs.
"""

import random
import uuid
from itertools import islice

from kafkaproto import messages
from kafkaproto.common.constants import (
    METADATA_PARTITION,
    AclOperation,
    AclPermission,
    AclResourceType,
    ConfigResourceType,
    PatternType,
)
from kafkaproto.messages.leader_change_message import Voter
from kafkaproto.messages.register_broker_record import BrokerEndpoint, BrokerFeature
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from tests.support.log_writer import LogWriter

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
LEADER_ID = 3000
VOTER_IDS = (LEADER_ID, 3001, 3002)
STALE_CONTROLLER_ID = 9990
"""A controller that is registered, but is not a voter."""
DIRECTORY_ID_BASE = 1000
"""Above the first 100 directory ids, which Kafka reserves."""

PARTITIONS_PER_TOPIC = 10
REPLICATION_FACTOR = 3
RECORDS_PER_BATCH = 15

METADATA_VERSION_4_0 = 25
SUPPORTED_BY_4_4 = {"name": "metadata.version", "min_supported_version": 7, "max_supported_version": 33}
ALLOW_LITERAL_TOPIC = {
    "resource_type": AclResourceType.TOPIC.value,
    "pattern_type": PatternType.LITERAL.value,
    "permission_type": AclPermission.ALLOW.value,
}

RECORD_VERSIONS = {"RegisterBrokerRecord": 3, "PartitionRecord": 2}
"""All other records have version 0."""


def generate_records(partitions, brokers):
    """Yield each record of the cluster with its version."""
    for record in _generate_cluster(partitions, brokers):
        yield record, RECORD_VERSIONS.get(record.NAME, 0)


def _generate_cluster(partition_count, broker_count):
    rng = random.Random(1)
    directory_ids = {broker_id: _build_directory_id(broker_id) for broker_id in range(1, broker_count + 1)}
    yield messages.FeatureLevelRecord(name="metadata.version", feature_level=METADATA_VERSION_4_0)
    yield messages.RegisterControllerRecord(controller_id=STALE_CONTROLLER_ID)
    for broker_id, directory_id in directory_ids.items():
        yield messages.RegisterBrokerRecord(
            broker_id=broker_id,
            incarnation_id=directory_id,
            broker_epoch=broker_id,
            fenced=False,
            log_dirs=[directory_id],
            end_points=[BrokerEndpoint(name="PLAINTEXT", host="127.0.0.1", port=1)],
            features=[BrokerFeature(**SUPPORTED_BY_4_4)],
        )
    for topic_index in range(partition_count // PARTITIONS_PER_TOPIC):
        yield from _generate_topic(topic_index, directory_ids, rng)


def _generate_topic(topic_index, directory_ids, rng):
    name = f"topic-{topic_index}"
    topic_id = uuid.UUID(int=rng.getrandbits(128))
    broker_ids = list(directory_ids)
    yield messages.TopicRecord(name=name, topic_id=topic_id)
    for index in range(PARTITIONS_PER_TOPIC):
        replicas = rng.sample(broker_ids, REPLICATION_FACTOR)
        yield messages.PartitionRecord(
            topic_id=topic_id,
            partition_id=index,
            replicas=replicas,
            isr=replicas,
            leader=replicas[0],
            leader_epoch=0,
            partition_epoch=0,
            directories=[directory_ids[replica] for replica in replicas],
        )
    for config, value in (("retention.ms", str(60_000 + topic_index)), ("min.insync.replicas", "2")):
        yield messages.ConfigRecord(
            resource_type=ConfigResourceType.TOPIC.value, resource_name=name, name=config, value=value
        )
    for operation in (AclOperation.READ, AclOperation.WRITE):
        yield messages.AccessControlEntryRecord(
            id=uuid.UUID(int=rng.getrandbits(128)),
            resource_name=name,
            principal=f"User:app-{topic_index}",
            host="*",
            operation=operation.value,
            **ALLOW_LITERAL_TOPIC,
        )


def _build_directory_id(broker_id):
    return uuid.UUID(int=DIRECTORY_ID_BASE + broker_id)


def write_cluster(root, partitions, brokers=30):
    """Write the leader's metadata directory with these numbers of partitions and brokers, and return its path."""
    root.mkdir(exist_ok=True)
    properties = MetaProperties(CLUSTER_ID, node_id=LEADER_ID, directory_id=uuid.UUID(int=LEADER_ID))
    write_meta_properties(root / "meta.properties", properties)
    voters = [Voter(voter_id=voter_id) for voter_id in VOTER_IDS]
    leader = messages.LeaderChangeMessage(leader_id=LEADER_ID, voters=voters, granting_voters=voters)
    # The writer replaces each batch's base offset with the log end offset.
    header = {"base_offset": 0, "leader_epoch": 1, "timestamp": 1_790_000_000_000}
    records = generate_records(partitions, brokers)
    with LogWriter(root / METADATA_PARTITION) as log:
        log.append(control_batch([leader], **header), leader_epoch=1)
        while batch := list(islice(records, RECORDS_PER_BATCH)):
            log.append(metadata_batch(batch, **header), leader_epoch=1)
    return root


def build_registration(broker_id):
    """Build the request of a real broker that starts on a copy of its directory."""
    structs = messages.BrokerRegistrationRequest.STRUCTS
    return messages.BrokerRegistrationRequest(
        broker_id=broker_id,
        cluster_id=CLUSTER_ID,
        log_dirs=[_build_directory_id(broker_id)],
        listeners=[structs["Listener"](name="PLAINTEXT", host="127.0.0.1", port=1)],
        features=[structs["Feature"](**SUPPORTED_BY_4_4)],
    )
