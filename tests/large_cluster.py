"""Generates the metadata directory of a production-like cluster.

It has 30 brokers. Each topic has 10 partitions of 3 replicas, 2 configs and 2 ACLs.
"""

import random
import uuid
from itertools import islice

from kafkaproto import messages
from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.messages.leader_change_message import Voter
from kafkaproto.messages.register_broker_record import BrokerEndpoint, BrokerFeature
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.log import LogWriter
from kafkaproto.records.state_files import MetaProperties, write_meta_properties

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"


def generate_records(partitions, brokers):
    source = random.Random(1)
    directories = {broker: uuid.UUID(int=1000 + broker) for broker in range(1, brokers + 1)}
    yield messages.FeatureLevelRecord(name="metadata.version", feature_level=25), 0
    yield messages.RegisterControllerRecord(controller_id=9990), 0
    for broker, directory in directories.items():
        yield messages.RegisterBrokerRecord(
            broker_id=broker, incarnation_id=directory, broker_epoch=broker, fenced=False, log_dirs=[directory],
            end_points=[BrokerEndpoint(name="PLAINTEXT", host="127.0.0.1", port=1)],
            features=[BrokerFeature(name="metadata.version", min_supported_version=7, max_supported_version=33)],
        ), 3  # fmt: skip
    for number in range(partitions // 10):
        name = f"topic-{number}"
        topic_id = uuid.UUID(int=source.getrandbits(128))
        yield messages.TopicRecord(name=name, topic_id=topic_id), 0
        for index in range(10):
            replicas = source.sample(range(1, brokers + 1), 3)
            yield messages.PartitionRecord(
                topic_id=topic_id, partition_id=index, replicas=replicas, isr=replicas, leader=replicas[0],
                leader_epoch=0, partition_epoch=0, directories=[directories[replica] for replica in replicas],
            ), 2  # fmt: skip
        for config, value in (("retention.ms", str(60_000 + number)), ("min.insync.replicas", "2")):
            yield messages.ConfigRecord(resource_type=2, resource_name=name, name=config, value=value), 0
        for operation in (3, 4):
            yield messages.AccessControlEntryRecord(
                id=uuid.UUID(int=source.getrandbits(128)), resource_type=2, resource_name=name, pattern_type=3,
                principal=f"User:app-{number}", host="*", operation=operation, permission_type=3,
            ), 0  # fmt: skip


def write_cluster(root, partitions, brokers=30):
    root.mkdir(exist_ok=True)
    write_meta_properties(root / "meta.properties", MetaProperties(CLUSTER_ID, 3000, uuid.UUID(int=3000)))
    voters = [Voter(voter_id=voter_id) for voter_id in (3000, 3001, 3002)]
    leader = messages.LeaderChangeMessage(leader_id=3000, voters=voters, granting_voters=voters)
    header = {"base_offset": 0, "leader_epoch": 1, "timestamp": 1_790_000_000_000}
    records = generate_records(partitions, brokers)
    with LogWriter(root / METADATA_PARTITION) as log:
        log.append(control_batch([leader], **header), 1)
        while batch := list(islice(records, 15)):
            log.append(metadata_batch(batch, **header), 1)
    return root


def build_registration(broker_id):
    """The request of a real broker that starts on a copy of its directory."""
    structs = messages.BrokerRegistrationRequest.STRUCTS
    return messages.BrokerRegistrationRequest(
        broker_id=broker_id, cluster_id=CLUSTER_ID, log_dirs=[uuid.UUID(int=1000 + broker_id)],
        listeners=[structs["Listener"](name="PLAINTEXT", host="127.0.0.1", port=1)],
        features=[structs["Feature"](name="metadata.version", min_supported_version=7, max_supported_version=33)],
    )  # fmt: skip
