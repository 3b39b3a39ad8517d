"""A store with many items of each kind, and requests that each name one item of it.

A request is a body and its version. The items are those of `store_requests`.
"""

from kafkaproto.common.constants import AclOperation, AclPermission, AclResourceType, ConfigResourceType, PatternType
from mockcontroller.broker_role.replicas import LOG_DIR
from tests.support.mocks import store_requests
from tests.support.mocks.requests import build_request

_FENCED_BROKER_ID = 12
"""The target of the reassignments. It never catches up, so they do not finish."""
_FIRST_NEW_NUMBER = 1_000_000
_ALLOW_ALL_TOPICS = {
    "resource_type": AclResourceType.TOPIC,
    "resource_name": "*",
    "principal": "User:*",
    "host": "*",
    "operation": AclOperation.ALL,
    "permission_type": AclPermission.ALLOW,
}
"""The ACL that lets the requests pass although each topic has an ACL for another principal."""


def iter_filling_requests(size, cluster_id, *, has_acls):
    """Yield the kind of listener and the request for each step that fills the store with ``size`` items of a kind."""
    numbers = range(size)
    yield "controller", store_requests.build_register_broker(_FENCED_BROKER_ID, cluster_id)
    yield "broker", store_requests.build_create_topics(numbers)
    yield "broker", store_requests.build_alter_configs(numbers, 1)
    yield "broker", store_requests.build_reassign(numbers, [_FENCED_BROKER_ID])
    yield "broker", store_requests.build_upsert_users(numbers)
    yield "broker", store_requests.build_alter_quotas(numbers, 1)
    if has_acls:
        yield "broker", _build("CreateAcls", 3, creations=[_ALLOW_ALL_TOPICS])
        yield "broker", store_requests.build_create_acls(numbers)
    for number in numbers:
        yield "broker", store_requests.build_commit_offset(number)


def build_one_item_requests(number):
    """Return requests for a broker listener by title. In this order, they leave the size of the store unchanged."""
    return {
        **_build_topic_requests(number),
        **_build_partition_requests(number),
        **_build_security_requests(number),
        **_build_group_requests(number),
    }


def _build(api, version, **fields):
    return build_request(api, **fields), version


def _build_topic_requests(number):
    name = store_requests.format_name(number)
    new_number = _FIRST_NEW_NUMBER + number
    new_name = store_requests.format_name(new_number)
    resource = {"resource_type": ConfigResourceType.TOPIC, "resource_name": name}
    default_broker = {"resource_type": ConfigResourceType.BROKER, "resource_name": ""}
    growth = {"name": new_name, "count": 2, "assignments": None}
    return {
        "CreateTopics": store_requests.build_create_topics([new_number]),
        "CreatePartitions": _build("CreatePartitions", 3, topics=[growth], timeout_ms=1000),
        "DeleteTopics": _build("DeleteTopics", 5, topic_names=[new_name], timeout_ms=1000),
        "Metadata": _build("Metadata", 12, topics=[{"name": name}], include_topic_authorized_operations=True),
        "DescribeTopicPartitions": _build("DescribeTopicPartitions", 0, topics=[{"name": name}]),
        "DescribeTopicPartitions, a page": _build("DescribeTopicPartitions", 0, response_partition_limit=1),
        "DescribeConfigs": _build("DescribeConfigs", 4, resources=[{**resource, "configuration_keys": None}]),
        "DescribeConfigs of brokers": _build("DescribeConfigs", 4, resources=[default_broker]),
        "AlterConfigs": _build("AlterConfigs", 2, resources=[resource]),
        "IncrementalAlterConfigs": store_requests.build_alter_configs([number], 2),
        "ListConfigResources": _build("ListConfigResources", 1, resource_types=[ConfigResourceType.GROUP]),
    }


def _build_partition_requests(number):
    name = store_requests.format_name(number)
    by_name = [{"name": name, "partitions": [{"partition_index": 0}]}]
    by_topic = [{"topic": name, "partitions": [{"partition": 0}]}]
    indexes_by_name = [{"name": name, "partition_indexes": [0]}]
    indexes_by_topic = [{"topic": name, "partitions": [0]}]
    directory = {"path": LOG_DIR, "topics": [{"name": name, "partitions": [0]}]}
    return {
        "Fetch": _build("Fetch", 12, topics=by_topic),
        "ListOffsets": _build("ListOffsets", 7, topics=by_name),
        "DeleteRecords": _build("DeleteRecords", 2, topics=by_name),
        "OffsetForLeaderEpoch": _build("OffsetForLeaderEpoch", 4, topics=by_topic),
        "DescribeProducers": _build("DescribeProducers", 0, topics=indexes_by_name),
        "DescribeLogDirs": _build("DescribeLogDirs", 4, topics=indexes_by_topic),
        "AlterReplicaLogDirs": _build("AlterReplicaLogDirs", 2, dirs=[directory]),
        "ElectLeaders": _build("ElectLeaders", 2, topic_partitions=indexes_by_topic),
        "ListPartitionReassignments": _build("ListPartitionReassignments", 0, topics=indexes_by_name),
        "AlterPartitionReassignments, a cancellation": store_requests.build_reassign([number], None),
        "AlterPartitionReassignments": store_requests.build_reassign([number], [_FENCED_BROKER_ID]),
    }


def _build_security_requests(number):
    name = store_requests.format_name(number)
    of_principal = store_requests.build_acl_filter(principal_filter=f"User:{name}")
    of_name = store_requests.build_acl_filter(resource_name_filter=name)
    of_topic = {**of_name, "resource_type_filter": AclResourceType.TOPIC, "pattern_type_filter": PatternType.MATCH}
    of_host = store_requests.build_acl_filter(host_filter="10.0.0.1")
    of_cluster = store_requests.build_acl_filter(resource_type_filter=AclResourceType.CLUSTER)
    user = {"entity_type": "user", "match": name}
    any_client = {"entity_type": "client-id", "match_type": 2, "match": None}
    return {
        "DescribeAcls of a principal": _build("DescribeAcls", 3, **of_principal),
        "DescribeAcls of a name": _build("DescribeAcls", 3, **of_name),
        "DescribeAcls of a topic": _build("DescribeAcls", 3, **of_topic),
        "DescribeAcls of a host": _build("DescribeAcls", 3, **of_host),
        "DescribeAcls of the cluster": _build("DescribeAcls", 3, **of_cluster),
        "DeleteAcls of a principal": _build("DeleteAcls", 3, filters=[of_principal]),
        "DeleteAcls of a name": _build("DeleteAcls", 3, filters=[of_name]),
        "CreateAcls": store_requests.build_create_acls([number]),
        "DescribeUserScramCredentials": store_requests.build_describe_user(number),
        "AlterUserScramCredentials": store_requests.build_upsert_users([number]),
        "DescribeClientQuotas of a user": _build("DescribeClientQuotas", 1, components=[user]),
        "DescribeClientQuotas of all clients": _build("DescribeClientQuotas", 1, components=[any_client]),
        "AlterClientQuotas, a removal": store_requests.build_alter_quotas([number], None),
        "AlterClientQuotas": store_requests.build_alter_quotas([number], 2),
    }


def _build_group_requests(number):
    name = store_requests.format_name(number)
    topics = [{"name": store_requests.format_name(0), "partitions": [{"partition_index": 0}]}]
    return {
        "FindCoordinator": _build("FindCoordinator", 4, coordinator_keys=[name]),
        "OffsetFetch": _build("OffsetFetch", 8, groups=[{"group_id": name, "topics": None}]),
        "DescribeGroups": _build("DescribeGroups", 5, groups=[name]),
        "ListGroups": _build("ListGroups", 5, states_filter=["Stable"]),
        "LeaveGroup": _build("LeaveGroup", 5, group_id=name, members=[{"member_id": "a"}]),
        "ConsumerGroupDescribe": _build("ConsumerGroupDescribe", 0, group_ids=[name]),
        "ShareGroupDescribe": _build("ShareGroupDescribe", 1, group_ids=[name]),
        "StreamsGroupDescribe": _build("StreamsGroupDescribe", 0, group_ids=[name]),
        "DescribeShareGroupOffsets": _build("DescribeShareGroupOffsets", 0, groups=[{"group_id": name}]),
        "DescribeTransactions": _build("DescribeTransactions", 0, transactional_ids=[name]),
        "OffsetDelete": _build("OffsetDelete", 0, group_id=name, topics=topics),
        "DeleteGroups": _build("DeleteGroups", 2, groups_names=[name]),
        "OffsetCommit": store_requests.build_commit_offset(number),
    }
