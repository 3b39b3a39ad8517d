"""Builds the requests that fill a server's store with numbered topics, ACLs, users, quotas and groups.

Each function returns a request's body and its version.
"""

from kafkaproto.common.constants import (
    AclOperation,
    AclPermission,
    AclResourceType,
    ConfigOperation,
    ConfigResourceType,
    PatternType,
)
from tests.support.mocks.broker_requests import build_broker_registration
from tests.support.mocks.requests import build_request

_SCRAM_SHA_256 = 1


def format_name(number):
    """Return the name of the topic, user or group with this number."""
    return f"item-{number}"


def build_register_broker(broker_id, cluster_id):
    return build_broker_registration(broker_id, cluster_id=cluster_id), 4


def build_create_topics(numbers, broker_id=None):
    """Create topics with one partition and one replica, which the server places unless a broker is given."""
    placement = {"num_partitions": 1, "replication_factor": 1}
    if broker_id is not None:
        assignment = {"partition_index": 0, "broker_ids": [broker_id]}
        placement = {"num_partitions": -1, "replication_factor": -1, "assignments": [assignment]}
    return build_request("CreateTopics", topics=[{"name": format_name(number), **placement} for number in numbers]), 7


def build_create_acls(numbers):
    """Allow each user to read the topic of the same name."""
    rule = {
        "resource_type": AclResourceType.TOPIC,
        "host": "*",
        "operation": AclOperation.READ,
        "permission_type": AclPermission.ALLOW,
    }
    acls = [{"resource_name": name, "principal": f"User:{name}", **rule} for name in map(format_name, numbers)]
    return build_request("CreateAcls", creations=acls), 3


def build_acl_filter(**fields):
    """Return the fields of a filter that matches every ACL. ``fields`` narrow it."""
    return {
        "resource_type_filter": AclResourceType.ANY,
        "resource_name_filter": None,
        "pattern_type_filter": PatternType.ANY,
        "principal_filter": None,
        "host_filter": None,
        "operation": AclOperation.ANY,
        "permission_type": AclPermission.ANY,
        **fields,
    }


def build_describe_principal(number):
    return build_request("DescribeAcls", **build_acl_filter(principal_filter=f"User:{format_name(number)}")), 3


def build_upsert_users(numbers):
    credential = {"mechanism": _SCRAM_SHA_256, "iterations": 4096, "salt": b"salt", "salted_password": bytes(32)}
    upsertions = [{"name": format_name(number), **credential} for number in numbers]
    return build_request("AlterUserScramCredentials", upsertions=upsertions), 0


def build_describe_user(number):
    return build_request("DescribeUserScramCredentials", users=[{"name": format_name(number)}]), 0


def build_alter_quotas(numbers, value):
    """Set the producer byte rate of users, or remove it if the value is ``None``."""
    operation = {"key": "producer_byte_rate", "value": float(value or 0), "remove": value is None}
    entities = [{"entity_type": "user", "entity_name": format_name(number)} for number in numbers]
    entries = [{"entity": [entity], "ops": [operation]} for entity in entities]
    return build_request("AlterClientQuotas", entries=entries), 1


def build_alter_configs(numbers, value):
    """Set the retention.ms of topics."""
    config = {"name": "retention.ms", "config_operation": ConfigOperation.SET, "value": str(value)}
    fields = {"resource_type": ConfigResourceType.TOPIC, "configs": [config]}
    resources = [{"resource_name": format_name(number), **fields} for number in numbers]
    return build_request("IncrementalAlterConfigs", resources=resources), 1


def build_reassign(numbers, replicas):
    """Move the first partition of topics, or cancel that if ``replicas`` is ``None``."""
    partition = {"partition_index": 0, "replicas": replicas}
    topics = [{"name": format_name(number), "partitions": [partition]} for number in numbers]
    return build_request("AlterPartitionReassignments", timeout_ms=60_000, topics=topics), 0


def build_commit_offset(number):
    """Commit an offset of the first topic for a group."""
    topic = {"name": format_name(0), "partitions": [{"partition_index": 0, "committed_offset": 1}]}
    return build_request("OffsetCommit", group_id=format_name(number), topics=[topic]), 8
