"""Generates the metadata directory of a large cluster whose nodes all run Kafka 4.0.

Replicas are placed as Kafka places them: on three racks, round robin from a random broker. Most topics have three
replicas and need two in sync. Some have one replica or need all three, so that each broker's restart affects topics.
"""

import random
import uuid
from itertools import islice

from kafkaproto import messages
from kafkaproto.common.constants import METADATA_PARTITION, ConfigResourceType
from kafkaproto.kraft.metadata import bootstrap
from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.kraft.metadata.registrations import Endpoint, FeatureRange
from kafkaproto.protocol.releases import release_facts
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from tests.support.large_cluster import CLUSTER_ID
from tests.support.log_writer import LogWriter

TOPIC_PREFIX = "topic-"
_VOTER_IDS = (3000, 3001, 3002)
_LEADER_ID = _VOTER_IDS[0]
_LEADER_EPOCH = 1
_CONTROLLER_PORT = 9093
_BROKER_PORT = 9092
_RACK_COUNT = 3
_TIMESTAMP_MS = 1_790_000_000_000
_RECORDS_PER_BATCH = 50
_HOUR_MS = 3_600_000
_MAX_RETENTION_HOURS = 7 * 24
_SEED = 1
_FIRST_DIRECTORY_ID = 1000
"""Above the directory ids that Kafka reserves."""
_TOPIC_SIZES = (1, 1, 3, 3, 6, 6, 10, 12, 24, 50)
"""The partition counts to draw from. Small topics are more frequent."""
_FRAGILE_TOPIC_INTERVAL = 50
"""Among this many topics, one has a single replica and one needs all its replicas."""

_RELEASE = release_facts("4.0")
_METADATA_VERSION = _RELEASE.latest_production_metadata_version.level
_RECORD_VERSIONS = {
    messages.ConfigRecord: 0,
    messages.FeatureLevelRecord: 0,
    messages.PartitionRecord: 2,
    messages.RegisterBrokerRecord: 3,
    messages.RegisterControllerRecord: 0,
    messages.TopicRecord: 0,
}


def write_directory(root, *, partition_count, broker_count, gone_ids):
    """Write the leader's metadata directory to ``root``.

    The brokers in ``gone_ids`` are fenced and in no ISR, and have no partition's only replica.
    """
    identity = MetaProperties(CLUSTER_ID, _LEADER_ID, _build_directory_id(_LEADER_ID))
    write_meta_properties(root / "meta.properties", identity)

    broker_ids = range(1, broker_count + 1)
    records = _generate_records(partition_count, broker_ids, gone_ids)
    entries = ((record, _RECORD_VERSIONS[type(record)]) for record in records)
    # The log writer replaces the base offset.
    header = {"base_offset": 0, "leader_epoch": _LEADER_EPOCH, "timestamp": _TIMESTAMP_MS}
    with LogWriter(root / METADATA_PARTITION) as log:
        log.append(control_batch([_build_leader_change()], **header), _LEADER_EPOCH)
        while batch := list(islice(entries, _RECORDS_PER_BATCH)):
            log.append(metadata_batch(batch, **header), _LEADER_EPOCH)


def _build_directory_id(node_id):
    return uuid.UUID(int=_FIRST_DIRECTORY_ID + node_id)


def _build_leader_change():
    voters = [
        Voter(voter_id, endpoints=(("CONTROLLER", f"controller-{voter_id}", _CONTROLLER_PORT),))
        for voter_id in _VOTER_IDS
    ]
    return bootstrap.leader_change(_LEADER_ID, voters)


def _generate_records(partition_count, broker_ids, gone_ids):
    """Yield the cluster's metadata records in log order."""
    yield messages.FeatureLevelRecord(name="metadata.version", feature_level=_METADATA_VERSION)
    yield _build_config_record(ConfigResourceType.BROKER, resource_name="", name="min.insync.replicas", value=2)
    for voter_id in _VOTER_IDS:
        yield _build_controller_record(voter_id)
    for broker_id in broker_ids:
        yield _build_broker_record(broker_id, fenced=broker_id in gone_ids)

    rng = random.Random(_SEED)
    topic_index = 0
    remaining_count = partition_count
    while remaining_count:
        topic_size = min(rng.choice(_TOPIC_SIZES), remaining_count)
        yield from _generate_topic(
            rng, topic_index, partition_count=topic_size, broker_ids=broker_ids, gone_ids=gone_ids
        )
        remaining_count -= topic_size
        topic_index += 1


def _build_controller_record(voter_id):
    endpoints = [Endpoint("CONTROLLER", f"controller-{voter_id}", _CONTROLLER_PORT)]
    return bootstrap.registration_record(voter_id, _build_directory_id(voter_id), _RELEASE.feature_ranges(), endpoints)


def _build_broker_record(broker_id, *, fenced):
    directory_id = _build_directory_id(broker_id)
    registration = BrokerRegistration(
        broker_id=broker_id,
        # Any distinct values will do for the epoch and the incarnation.
        epoch=broker_id,
        incarnation_id=directory_id,
        endpoints=(Endpoint("PLAINTEXT", f"broker-{broker_id}", _BROKER_PORT),),
        features=tuple(FeatureRange(name, *levels) for name, levels in _RELEASE.feature_ranges().items()),
        rack=f"rack-{broker_id % _RACK_COUNT}",
        fenced=fenced,
        log_dirs=(directory_id,),
    )
    return registration.record(_METADATA_VERSION)


def _generate_topic(rng, topic_index, *, partition_count, broker_ids, gone_ids):
    """Yield the records of a topic, its configs and its partitions."""
    topic_name = f"{TOPIC_PREFIX}{topic_index}"
    topic_id = uuid.UUID(int=rng.getrandbits(128))
    retention_ms = _HOUR_MS * rng.randint(1, _MAX_RETENTION_HOURS)
    has_single_replica = topic_index % _FRAGILE_TOPIC_INTERVAL == 0
    needs_all_replicas = topic_index % _FRAGILE_TOPIC_INTERVAL == 1

    yield messages.TopicRecord(name=topic_name, topic_id=topic_id)
    yield _build_config_record(ConfigResourceType.TOPIC, topic_name, name="retention.ms", value=retention_ms)
    if needs_all_replicas:
        yield _build_config_record(ConfigResourceType.TOPIC, topic_name, name="min.insync.replicas", value=_RACK_COUNT)

    if has_single_replica:
        broker_groups = [[broker_id for broker_id in broker_ids if broker_id not in gone_ids]]
    else:
        broker_groups = [broker_ids[rack_index::_RACK_COUNT] for rack_index in range(_RACK_COUNT)]
    for partition_id, replicas in enumerate(_place_replicas(rng, broker_groups, partition_count)):
        isr = [replica for replica in replicas if replica not in gone_ids]
        yield messages.PartitionRecord(
            topic_id=topic_id,
            partition_id=partition_id,
            replicas=replicas,
            isr=isr,
            leader=isr[0],
            leader_epoch=0,
            partition_epoch=0,
            directories=[_build_directory_id(replica) for replica in replicas],
        )


def _place_replicas(rng, broker_groups, partition_count):
    """Yield each partition's replicas, one from every group. The preferred leader rotates among the groups."""
    starts = [rng.randrange(len(group)) for group in broker_groups]
    for index in range(partition_count):
        replicas = [group[(start + index) % len(group)] for group, start in zip(broker_groups, starts, strict=True)]
        leader_index = index % len(replicas)
        yield replicas[leader_index:] + replicas[:leader_index]


def _build_config_record(resource_type, resource_name, *, name, value):
    return messages.ConfigRecord(resource_type=resource_type, resource_name=resource_name, name=name, value=str(value))
