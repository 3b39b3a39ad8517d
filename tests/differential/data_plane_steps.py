"""Random requests about empty partitions, log directories and groups without members."""

import random
import uuid
from dataclasses import dataclass

from kafkaproto import messages
from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.schema.model import ArrayType
from tests.differential.steps import Step, View, fixed_step

TOPICS = ("plain", "other", "compacted", "hidden", "visible")
"""The client has no permission on "hidden", and only DESCRIBE on "visible". That also holds for such groups."""

_LEADER_ID = 3000
_FOLLOWER_ID = 3001
_UNKNOWN_TOPIC_ID = uuid.UUID(int=99 << 70)
_GROUPS = ["g0", "g0", "g1", "g1", "g2", "", "hidden", "visible"]
# The candidate values for each space-separated group of field names.
_POOLS = {
    "name topic topic_id": [*TOPICS, "plain", "plain", "unknown", "a b"],
    "partition partitions partition_index partition_indexes": [0, 0, 0, 1, 1, 7, -1],
    "group_id groups group_ids groups_names key coordinator_keys transactional_ids": _GROUPS,
    "current_leader_epoch last_fetched_epoch": [-1, -1, -1, -1, 0, 0, 1, -2],
    "leader_epoch committed_leader_epoch": [-1, 0, 1, -2],
    "offset fetch_offset committed_offset": [0, 0, 0, -1, -2, 5],
    "timestamp": [-1, -1, -2, -2, -3, -4, -5, -6, -7, 0, 1_700_000_000_000],
    "replica_id": [-1] * 8 + [-2, 7],
    "isolation_level min_bytes": [0, 1],
    "key_type": [0, 0, 1],
    "max_wait_ms": [0, 5],
    "timeout_ms": [0, 1000],
    "partition_max_bytes": [0, 1000],
    "session_id": [0, 0, 9],
    "session_epoch": [-1] * 6 + [3],
    # A longer value is rejected, but creates a group that a real broker shows only after its next write.
    "committed_metadata": [None, "", "é", "x" * 4096],
    "generation_id_or_member_epoch member_epoch": [-1] * 6 + [0, 3],
    "member_id": ["", "", "", "m"],
    "group_instance_id": [None, None, None, "i"],
    "include_authorized_operations require_stable": [False, True],
    "states_filter state_filters": ["Empty", "empty", " EMPTY ", "Stable", "Ongoing", "Dead", "nope"],
    "types_filter": ["classic", "Classic", "consumer", "nope"],
    "transactional_id_pattern": [None, "", "a.*"],
    # None stands for the broker's own log directory, which differs between the sides.
    "path": ["/nope", "relative", None, None],
}
_VALUES = {name: values for names, values in _POOLS.items() for name in names.split()}

APIS = (
    "Fetch", "ListOffsets", "DeleteRecords", "DescribeProducers", "OffsetForLeaderEpoch", "DescribeLogDirs",
    "AlterReplicaLogDirs", "FindCoordinator", "OffsetCommit", "OffsetFetch", "OffsetDelete", "ListGroups",
    "DescribeGroups", "DeleteGroups", "LeaveGroup", "ConsumerGroupDescribe", "ShareGroupDescribe",
    "StreamsGroupDescribe", "DescribeTransactions", "ListTransactions",
)  # fmt: skip


@dataclass
class BrokerView(View):
    log_dir: str = ""


def list_steps(rng, served_versions):
    """One request for every served version of every API, in random order."""
    steps = []
    for name in APIS:
        request_type = getattr(messages, f"{name}Request")
        schema = request_type.schema()
        versions = [version for version in served_versions.get(schema.api_key, ()) if version in schema.valid_versions]
        steps += [_build_step(request_type, version, rng.random()) for version in versions]
    rng.shuffle(steps)
    return steps


def _build_step(request_type, version, seed):
    """Build a step that fills the request from the pools. The seed makes both sides draw the same values."""
    schema = request_type.schema()

    def build_value(rng, view, field):
        if child := schema.struct_of(field):
            return fill(rng, view, request_type.STRUCTS[child.name](), child.name)
        value = rng.choice(_VALUES[field.attribute])
        if field.attribute == "topic_id":
            return view.topic_ids.get(value, _UNKNOWN_TOPIC_ID)
        if field.attribute == "path" and value is None:
            return view.log_dir
        return value

    def build_array(rng, view, field):
        if version in field.nullable and rng.random() < 0.3:
            return None
        items = [build_value(rng, view, field) for _ in range(rng.choice([0, 1, 1, 1, 2, 2, 3]))]
        # Real brokers merge duplicates in ways that depend on their hash maps.
        distinct = list({_identify(item): item for item in items}.values())
        # Two directories could name the same partition, which is also a duplicate.
        return distinct[:1] if field.name == "Dirs" else distinct

    def fill(rng, view, struct, name):
        for field in schema.struct(name).fields:
            has_candidates = field.attribute in _VALUES or schema.struct_of(field)
            if version in field.versions and has_candidates:
                build = build_array if isinstance(field.type, ArrayType) else build_value
                setattr(struct, field.attribute, build(rng, view, field))
        return struct

    return Step(version, lambda view: fill(random.Random(seed), view, request_type(), request_type.NAME))


def _identify(item):
    """Return the key by which two array items count as duplicates."""
    if not hasattr(item, "FIELDS"):
        return item
    return getattr(item, item.FIELDS[0]), getattr(item, "topic_id", None)


def create_topics(*names, partitions=2):
    structs = messages.CreateTopicsRequest.STRUCTS
    compact = [structs["CreatableTopicConfig"](name="cleanup.policy", value="compact")]
    assignments = [
        structs["CreatableReplicaAssignment"](partition_index=index, broker_ids=[_LEADER_ID, _FOLLOWER_ID])
        for index in range(partitions)
    ]
    topics = [
        structs["CreatableTopic"](
            name=name,
            num_partitions=-1,
            replication_factor=-1,
            assignments=assignments,
            configs=compact if name == "compacted" else [],
        )
        for name in names
    ]
    return fixed_step(version=7, message=messages.CreateTopicsRequest(topics=topics, timeout_ms=30_000))


def delete_topics(*names):
    return fixed_step(version=5, message=messages.DeleteTopicsRequest(topic_names=list(names), timeout_ms=30_000))


def build_follower_probe():
    """Build a no-op DeleteRecords, to which a leader responds once each follower has reported its log start offset."""
    structs = messages.DeleteRecordsRequest.STRUCTS
    partitions = [structs["DeleteRecordsPartition"](partition_index=index, offset=0) for index in (0, 1)]
    topics = [structs["DeleteRecordsTopic"](name=name, partitions=partitions) for name in TOPICS]
    return fixed_step(version=2, message=messages.DeleteRecordsRequest(topics=topics, timeout_ms=10_000))


def _remove_follower(name):
    """Build a reassignment that drops the follower of partition 0, and so increments its leader epoch."""
    structs = messages.AlterPartitionReassignmentsRequest.STRUCTS
    partition = structs["ReassignablePartition"](replicas=[_LEADER_ID])
    topic = structs["ReassignableTopic"](name=name, partitions=[partition])
    return fixed_step(version=0, message=messages.AlterPartitionReassignmentsRequest(topics=[topic]))


def _allow(*acls):
    creations = [
        messages.CreateAclsRequest.STRUCTS["AclCreation"](
            resource_type=resource_type,
            resource_name=name,
            resource_pattern_type=PatternType.LITERAL,
            principal=principal,
            host="*",
            operation=operation,
            permission_type=AclPermission.ALLOW,
        )
        for resource_type, name, principal, operation in acls
    ]
    return fixed_step(version=3, message=messages.CreateAclsRequest(creations=creations))


RESTRICT_RESOURCES = _allow(
    *(
        (resource_type, name, principal, AclOperation.DESCRIBE)
        for resource_type in (AclResourceType.TOPIC, AclResourceType.GROUP, AclResourceType.TRANSACTIONAL_ID)
        for name, principal in (("hidden", "User:other"), ("visible", "User:*"))
    )
)
RESTRICT_CLUSTER = _allow((AclResourceType.CLUSTER, "kafka-cluster", "User:*", AclOperation.CLUSTER_ACTION))
"""The real broker itself needs this permission."""

PHASES = (
    # With the internal topics, both clusters have the same coordinator.
    [create_topics("__consumer_offsets", "__transaction_state", partitions=1), create_topics(*TOPICS)],
    [RESTRICT_RESOURCES, _remove_follower("plain")],
    [delete_topics("plain", "other"), create_topics("plain")],
    [RESTRICT_CLUSTER],
)
"""The changes before each series of requests."""
