"""The changes of topics and ACLs between the series of requests in the data plane comparison.

In its clusters, a resource without ACLs is open to everyone. An ACL that allows one operation therefore denies the
unrelated ones.
"""

from kafkaproto import messages
from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, PatternType
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.create_acls_request import AclCreation
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.delete_records_request import DeleteRecordsPartition, DeleteRecordsTopic
from tests.interop.three_brokers import BROKER_IDS
from tests.support.differential.steps import build_topic_deletion, fixed_step

TOPICS = ("plain", "other", "compacted", "hidden", "visible")
"""The client has no permission on "hidden", and only DESCRIBE on "visible". That also holds for such groups."""

_PARTITION_COUNT = 2
# The third broker has no replicas.
_LEADER_ID, _FOLLOWER_ID, _ = BROKER_IDS


def build_replicated_topics(*names, partitions=_PARTITION_COUNT):
    """Build the creation of topics whose partitions all have the same leader and follower."""
    compact = [CreatableTopicConfig(name="cleanup.policy", value="compact")]
    assignments = [
        CreatableReplicaAssignment(partition_index=index, broker_ids=[_LEADER_ID, _FOLLOWER_ID])
        for index in range(partitions)
    ]
    topics = [
        CreatableTopic(
            name=name,
            num_partitions=-1,
            replication_factor=-1,
            assignments=assignments,
            configs=compact if name == "compacted" else [],
        )
        for name in names
    ]
    return fixed_step(version=7, message=messages.CreateTopicsRequest(topics=topics, timeout_ms=30_000))


def build_follower_probe():
    """Build a no-op DeleteRecords, to which a leader responds once each follower has reported its log start offset."""
    partitions = [DeleteRecordsPartition(partition_index=index, offset=0) for index in range(_PARTITION_COUNT)]
    topics = [DeleteRecordsTopic(name=name, partitions=partitions) for name in TOPICS]
    return fixed_step(version=2, message=messages.DeleteRecordsRequest(topics=topics, timeout_ms=10_000))


def _build_follower_removal(name):
    """Build a reassignment that drops the follower of partition 0, and so increments its leader epoch."""
    partition = ReassignablePartition(partition_index=0, replicas=[_LEADER_ID])
    topic = ReassignableTopic(name=name, partitions=[partition])
    return fixed_step(version=0, message=messages.AlterPartitionReassignmentsRequest(topics=[topic]))


def _build_acl(resource_type, name, *, principal, operation):
    return AclCreation(
        resource_type=resource_type,
        resource_name=name,
        resource_pattern_type=PatternType.LITERAL,
        principal=principal,
        host="*",
        operation=operation,
        permission_type=AclPermission.ALLOW,
    )


def _build_resource_restrictions():
    acls = []
    for resource_type in (AclResourceType.TOPIC, AclResourceType.GROUP, AclResourceType.TRANSACTIONAL_ID):
        acls.append(_build_acl(resource_type, "hidden", principal="User:other", operation=AclOperation.DESCRIBE))
        acls.append(_build_acl(resource_type, "visible", principal="User:*", operation=AclOperation.DESCRIBE))
    return fixed_step(version=3, message=messages.CreateAclsRequest(creations=acls))


def _build_cluster_restriction():
    """Build the ACL that leaves only CLUSTER_ACTION, which the real brokers themselves need."""
    acl = _build_acl(
        AclResourceType.CLUSTER, "kafka-cluster", principal="User:*", operation=AclOperation.CLUSTER_ACTION
    )
    return fixed_step(version=3, message=messages.CreateAclsRequest(creations=[acl]))


def list_phases():
    """Return the changes that precede each series of requests."""
    # With these topics, the leader is also the coordinator in both clusters.
    internal_topics = build_replicated_topics("__consumer_offsets", "__transaction_state", partitions=1)
    return [
        [internal_topics, build_replicated_topics(*TOPICS)],
        [_build_resource_restrictions(), _build_follower_removal("plain")],
        [build_topic_deletion("plain", "other"), build_replicated_topics("plain")],
        [_build_cluster_restriction()],
    ]
