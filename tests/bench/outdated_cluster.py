"""Generates the metadata directory of a large cluster whose nodes all run Kafka 4.0.

Replicas are placed as Kafka places them: on three racks, round robin from a random broker. Most topics have three
replicas and need two in sync. Some have one replica or need all three, so that each broker's restart affects topics.
"""

import random
import uuid
from itertools import islice

from kafkaproto import messages
from kafkaproto.constants import METADATA_PARTITION, ConfigResourceType
from kafkaproto.protocol.releases import release_facts
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.log import LogWriter
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller.metadata import bootstrap
from mockcontroller.metadata.brokers import BrokerRegistration
from mockcontroller.metadata.quorum import Voter
from mockcontroller.metadata.registrations import Endpoint, FeatureRange
from tests.large_cluster import CLUSTER_ID

TOPIC_PREFIX = "topic-"
_VOTERS = (3000, 3001, 3002)
_RACKS = 3
_PARTITION_COUNTS = (1, 1, 3, 3, 6, 6, 10, 12, 24, 50)
_RELEASE = release_facts("4.0")
_LEVEL = _RELEASE.latest_production_metadata_version.level


def write(root, partitions, brokers, gone):
    """The brokers in ``gone`` are fenced and in no ISR, and have no partition's only replica."""
    write_meta_properties(
        root / "meta.properties", MetaProperties(CLUSTER_ID, _VOTERS[0], _build_directory_id(_VOTERS[0]))
    )
    voters = [Voter(voter_id, endpoints=(("CONTROLLER", f"controller-{voter_id}", 9093),)) for voter_id in _VOTERS]
    header = {"base_offset": 0, "leader_epoch": 1, "timestamp": 1_790_000_000_000}
    records = _generate_records(partitions, range(1, brokers + 1), gone)
    with LogWriter(root / METADATA_PARTITION) as log:
        log.append(control_batch([bootstrap.leader_change(_VOTERS[0], voters)], **header), 1)
        while batch := list(islice(records, 50)):
            log.append(metadata_batch(batch, **header), 1)


def _build_directory_id(node_id):
    return uuid.UUID(int=1000 + node_id)


def _generate_records(partitions, broker_ids, gone):
    """Each record with its version."""
    ranges = _RELEASE.feature_ranges()
    yield messages.FeatureLevelRecord(name="metadata.version", feature_level=_LEVEL), 0
    yield _set_config(ConfigResourceType.BROKER, "", "min.insync.replicas", 2)
    for voter_id in _VOTERS:
        endpoints = [Endpoint("CONTROLLER", f"controller-{voter_id}", 9093)]
        yield bootstrap.registration_record(voter_id, _build_directory_id(voter_id), ranges, endpoints), 0
    for broker_id in broker_ids:
        broker = BrokerRegistration(
            broker_id,
            broker_id,
            _build_directory_id(broker_id),
            (Endpoint("PLAINTEXT", f"broker-{broker_id}", 9092),),
            tuple(FeatureRange(name, *levels) for name, levels in ranges.items()),
            rack=f"rack-{broker_id % _RACKS}",
            fenced=broker_id in gone,
            log_dirs=(_build_directory_id(broker_id),),
        )
        yield broker.record(_LEVEL), 3
    rng = random.Random(1)
    number = 0
    while partitions:
        count = min(rng.choice(_PARTITION_COUNTS), partitions)
        yield from _generate_topic(rng, number, count, broker_ids, gone)
        partitions -= count
        number += 1


def _generate_topic(rng, number, count, broker_ids, gone):
    name = f"{TOPIC_PREFIX}{number}"
    topic_id = uuid.UUID(int=rng.getrandbits(128))
    yield messages.TopicRecord(name=name, topic_id=topic_id), 0
    yield _set_config(ConfigResourceType.TOPIC, name, "retention.ms", 3_600_000 * rng.randint(1, 168))
    needs_all_replicas = number % 50 == 1
    has_single_replica = number % 50 == 0
    if needs_all_replicas:
        yield _set_config(ConfigResourceType.TOPIC, name, "min.insync.replicas", 3)
    if has_single_replica:
        racks = [[broker_id for broker_id in broker_ids if broker_id not in gone]]
    else:
        racks = [broker_ids[first::_RACKS] for first in range(_RACKS)]
    starts = [rng.randrange(len(rack)) for rack in racks]
    for index in range(count):
        replicas = [rack[(start + index) % len(rack)] for rack, start in zip(racks, starts, strict=True)]
        preferred = index % len(replicas)
        replicas = replicas[preferred:] + replicas[:preferred]
        isr = [replica for replica in replicas if replica not in gone]
        partition = messages.PartitionRecord(
            topic_id=topic_id,
            partition_id=index,
            replicas=replicas,
            isr=isr,
            leader=isr[0],
            leader_epoch=0,
            partition_epoch=0,
            directories=[_build_directory_id(replica) for replica in replicas],
        )
        yield partition, 2


def _set_config(resource_type, resource_name, name, value):
    record = messages.ConfigRecord(
        resource_type=resource_type, resource_name=resource_name, name=name, value=str(value)
    )
    return record, 0
