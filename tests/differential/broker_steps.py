"""Random requests as admin clients send them to a broker: what it answers itself, and what it forwards."""

from __future__ import annotations

import random
import uuid
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from kafkaproto.messages import (
    AlterPartitionReassignmentsRequest,
    CreateAclsRequest,
    CreatePartitionsRequest,
    DeleteAclsRequest,
    DescribeAclsRequest,
    DescribeClientQuotasRequest,
    DescribeClusterRequest,
    DescribeTopicPartitionsRequest,
    ElectLeadersRequest,
    ListConfigResourcesRequest,
    ListGroupsRequest,
    ListPartitionReassignmentsRequest,
    MetadataRequest,
    alter_partition_reassignments_request,
    create_acls_request,
    create_partitions_request,
    delete_acls_request,
    describe_client_quotas_request,
    describe_topic_partitions_request,
    elect_leaders_request,
    list_partition_reassignments_request,
    metadata_request,
)
from kafkaproto.messages.base import ZERO_UUID, Message
from tests.property.random_acls import random_acl

from .config_steps import BAD_TOPICS, TOPICS
from .steps import MAKERS, NODE_ID, Maker, Step, View
from .steps import random_step as step_of

_TIMEOUTS_MS = (30_000, 30_000, 30_000, 0, -1)
_WITH_IDS = 12
_CREATION_IS_ASKED = 4


def random_step(source: random.Random) -> Step:
    """A request of any api that is compared."""
    (api_key,) = source.choices(list(WEIGHTS), list(WEIGHTS.values()))
    return step_of(source, api_key, _MAKERS)


def _names(source: random.Random) -> list[str]:
    """Of topics, most of them such as there may be."""
    count = source.choice([0, 1, 1, 1, 2, 3])
    return [source.choice(TOPICS if source.random() < 0.85 else BAD_TOPICS) for _ in range(count)]


def _metadata(source: random.Random, version: int) -> Callable[[View], Message]:
    names = None if source.random() < 0.3 and version else _names(source)
    by_id = [version >= _WITH_IDS and source.random() < 0.3 for _ in names or ()]
    flags: dict[str, Any] = {
        name: source.random() < 0.4
        for name, first, last in (
            ("include_topic_authorized_operations", 8, 13), ("include_cluster_authorized_operations", 8, 10)
        )
        if first <= version <= last
    }  # fmt: skip
    if version >= _CREATION_IS_ASKED:
        flags["allow_auto_topic_creation"] = source.random() < 0.2

    def topic(view: View, name: str, by_id: bool) -> metadata_request.MetadataRequestTopic:
        if by_id:
            topic_id = view.topic_ids.get(name, uuid.UUID(int=99 << 70 | 7))
            return metadata_request.MetadataRequestTopic(name=None, topic_id=topic_id)
        return metadata_request.MetadataRequestTopic(name=name, topic_id=ZERO_UUID)

    def make(view: View) -> Message:
        asked = None if names is None else [topic(view, *one) for one in zip(names, by_id, strict=True)]
        return MetadataRequest(topics=asked, **flags)

    return make


def _describe_topic_partitions(source: random.Random, _version: int) -> Message:
    cursor = None
    if source.random() < 0.2:
        cursor = describe_topic_partitions_request.Cursor(
            topic_name=source.choice(TOPICS), partition_index=source.choice([0, 1, 5, -1])
        )
    topics = [describe_topic_partitions_request.TopicRequest(name=one) for one in _names(source)]
    limit = source.choice([2000, 2000, 1, 2, 0, -1, 5000])
    return DescribeTopicPartitionsRequest(topics=topics, response_partition_limit=limit, cursor=cursor)


def _describe_cluster(source: random.Random, version: int) -> Message:
    return DescribeClusterRequest(
        include_cluster_authorized_operations=source.random() < 0.4,
        endpoint_type=source.choice([1, 1, 1, 1, 2, 0, 3, -1]) if version >= 1 else 1,
        include_fenced_brokers=version >= 2 and source.random() < 0.5,
    )


def _list_config_resources(source: random.Random, version: int) -> Message:
    kinds = [2, 4, 8, 16, 32, 2, 4, 8, 16, 32, 1, 0]
    return ListConfigResourcesRequest(
        resource_types=source.sample(kinds, source.choice([0, 1, 1, 2, 3])) if version else []
    )


def _describe_client_quotas(source: random.Random, _version: int) -> Message:
    components = [
        describe_client_quotas_request.ComponentData(
            entity_type=source.choice(["user", "user", "client-id", "ip", "", "nope"]),
            match_type=source.choice([0, 0, 1, 2, 2, 3]),
            match=source.choice([None, None, "alice", "c", "127.0.0.1"]),
        )
        for _ in range(source.choice([0, 1, 1, 2]))
    ]
    return DescribeClientQuotasRequest(components=components, strict=source.random() < 0.3)


def _create_partitions(source: random.Random, _version: int) -> Message:
    topics = [
        create_partitions_request.CreatePartitionsTopic(
            name=name,
            count=source.choice([1, 2, 3, 4, 5, 0, -1]),
            assignments=None
            if source.random() < 0.7
            else [
                create_partitions_request.CreatePartitionsAssignment(broker_ids=[source.choice([NODE_ID, 7])])
                for _ in range(source.choice([0, 1, 1, 2]))
            ],
        )
        for name in _names(source)
    ]
    return CreatePartitionsRequest(
        topics=topics, timeout_ms=source.choice(_TIMEOUTS_MS), validate_only=source.random() < 0.3
    )


def _places(source: random.Random) -> list[tuple[str, list[int]]]:
    """Topics with some of their partitions."""
    return [(name, source.choice([[0], [0], [0, 1], [7], []])) for name in dict.fromkeys(_names(source))]


def _elect_leaders(source: random.Random, version: int) -> Message:
    asked = [elect_leaders_request.TopicPartitions(topic=one, partitions=them) for one, them in _places(source)]
    return ElectLeadersRequest(
        topic_partitions=None if source.random() < 0.2 else asked,
        timeout_ms=source.choice(_TIMEOUTS_MS),
        election_type=source.choice([0, 1]) if version else 0,
    )


def _alter_partition_reassignments(source: random.Random, version: int) -> Message:
    def target() -> list[int] | None:
        return source.choice([None, [NODE_ID], [NODE_ID], [7], [], [NODE_ID, NODE_ID], [-1]])

    request = AlterPartitionReassignmentsRequest(
        timeout_ms=source.choice(_TIMEOUTS_MS),
        topics=[
            alter_partition_reassignments_request.ReassignableTopic(
                name=name,
                partitions=[
                    alter_partition_reassignments_request.ReassignablePartition(partition_index=one, replicas=target())
                    for one in them
                ],
            )
            for name, them in _places(source)
        ],
    )
    if version:
        request.allow_replication_factor_change = source.random() < 0.5
    return request


def _list_partition_reassignments(source: random.Random, _version: int) -> Message:
    asked = [
        list_partition_reassignments_request.ListPartitionReassignmentsTopics(name=one, partition_indexes=them)
        for one, them in _places(source)
    ]
    return ListPartitionReassignmentsRequest(
        topics=None if source.random() < 0.5 else asked, timeout_ms=source.choice(_TIMEOUTS_MS)
    )


def _create_acls(source: random.Random, _version: int) -> Message:
    creations = []
    for _ in range(source.choice([0, 1, 1, 1, 2, 3])):
        acl = random_acl(source)
        made = create_acls_request.AclCreation(
            resource_type=acl.pattern.resource_type,
            resource_name=acl.pattern.name,
            resource_pattern_type=acl.pattern.type,
            principal=acl.principal,
            host=acl.host,
            operation=acl.operation,
            permission_type=acl.permission,
        )
        if source.random() < 0.1:
            name, value = source.choice(_ODD)
            setattr(made, name, value)
        creations.append(made)
    return CreateAclsRequest(creations=creations)


_ODD: Sequence[tuple[str, object]] = (
    ("resource_type", 0), ("resource_type", 1), ("resource_type", 99), ("resource_name", ""), ("principal", "alice"),
    ("principal", ""), ("resource_pattern_type", 1), ("resource_pattern_type", 2), ("operation", 0), ("operation", 1),
    ("permission_type", 1), ("host", ""),
)  # fmt: skip
"""What an ACL can't have."""


def _acl_filter(source: random.Random) -> dict[str, Any]:
    """The fields that a filter of DescribeAcls and one of DeleteAcls have in common; most match something."""
    acl = random_acl(source)
    return {
        "resource_type_filter": source.choice([1, 1, 1, acl.pattern.resource_type, 0]),
        "resource_name_filter": source.choice([None, None, acl.pattern.name, ""]),
        "pattern_type_filter": source.choice([1, 1, 2, 3, 4, 0]),
        "principal_filter": source.choice([None, None, acl.principal, "alice"]),
        "host_filter": source.choice([None, None, acl.host, ""]),
        "operation": source.choice([1, 1, acl.operation, 0]),
        "permission_type": source.choice([1, 1, 2, 3, 0]),
    }


def _describe_acls(source: random.Random, _version: int) -> Message:
    return DescribeAclsRequest(**_acl_filter(source))


def _delete_acls(source: random.Random, _version: int) -> Message:
    return DeleteAclsRequest(
        filters=[
            delete_acls_request.DeleteAclsFilter(**_acl_filter(source)) for _ in range(source.choice([0, 1, 1, 2]))
        ]
    )


def _always(message: Callable[[], Message]) -> Maker:
    return lambda _source, _version: message()


_MAKERS: Mapping[int, Maker] = {
    **MAKERS,
    3: _metadata,
    16: _always(ListGroupsRequest),
    29: _describe_acls,
    30: _create_acls,
    31: _delete_acls,
    37: _create_partitions,
    43: _elect_leaders,
    45: _alter_partition_reassignments,
    46: _list_partition_reassignments,
    48: _describe_client_quotas,
    60: _describe_cluster,
    74: _list_config_resources,
    75: _describe_topic_partitions,
}

WEIGHTS: Mapping[int, int] = {
    3: 16, 16: 1, 18: 4, 19: 12, 20: 4, 29: 6, 30: 10, 31: 3, 32: 10, 33: 8, 37: 6, 38: 1, 39: 1, 40: 1, 41: 1, 43: 4,
    44: 16, 45: 4, 46: 3, 48: 4, 49: 6, 50: 2, 51: 6, 55: 3, 57: 6, 60: 5, 64: 1, 74: 4, 75: 8, 80: 1, 81: 1, 94: 2,
}  # fmt: skip
"""How often each api is asked, relative to the others."""

READS: Sequence[int] = (3, 16, 18, 29, 32, 41, 46, 48, 50, 55, 60, 74, 75)
"""Those that change nothing. A Metadata request may have topics created, which then are waited for."""
