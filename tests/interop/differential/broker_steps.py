"""Generates random admin requests for a broker, both those that it handles itself and those that it forwards.

Each generator is named after its API. Value lists mix valid and invalid values, and repeat the more likely ones.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Mapping, Sequence

from kafkaproto.common.constants import BROKER_ENDPOINTS, CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    AlterPartitionReassignmentsRequest,
    CreatePartitionsRequest,
    DescribeClientQuotasRequest,
    DescribeClusterRequest,
    DescribeTopicPartitionsRequest,
    ElectLeadersRequest,
    ListConfigResourcesRequest,
    ListGroupsRequest,
    ListPartitionReassignmentsRequest,
    MetadataRequest,
    alter_partition_reassignments_request,
    create_partitions_request,
    describe_client_quotas_request,
    describe_topic_partitions_request,
    elect_leaders_request,
    list_partition_reassignments_request,
)
from kafkaproto.messages.base import ZERO_UUID, Message
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.protocol.api_keys import ApiKey
from tests.interop.differential import acl_steps
from tests.interop.differential.config_steps import BROKER, GROUP, LOGGER, METRICS, TOPIC, TOPICS, draw_topic_name
from tests.interop.differential.controller_steps import GENERATORS, draw_step
from tests.interop.differential.quorum_steps import INVALID_ENDPOINT_TYPES
from tests.support.differential.steps import NODE_ID, UNKNOWN_TOPIC_ID, Step, View

_TIMEOUTS_MS = (30_000, 30_000, 30_000, 0, -1)
# Versions of the Metadata API.
_FIRST_WITH_TOPIC_IDS = 12
_FIRST_WITH_AUTO_CREATION = 4
_VERSIONS_WITH_TOPIC_OPERATIONS = range(8, 14)
_VERSIONS_WITH_CLUSTER_OPERATIONS = range(8, 11)

_UNKNOWN_BROKER = 7
_INVALID_RESOURCE_TYPES = [1, 0]
_PREFERRED_ELECTION = 0
_UNCLEAN_ELECTION = 1

WEIGHTS: Mapping[int, int] = {
    ApiKey.METADATA: 16,
    ApiKey.LIST_GROUPS: 1,
    ApiKey.API_VERSIONS: 4,
    ApiKey.CREATE_TOPICS: 12,
    ApiKey.DELETE_TOPICS: 4,
    ApiKey.DESCRIBE_ACLS: 6,
    ApiKey.CREATE_ACLS: 10,
    ApiKey.DELETE_ACLS: 3,
    ApiKey.DESCRIBE_CONFIGS: 10,
    ApiKey.ALTER_CONFIGS: 8,
    ApiKey.CREATE_PARTITIONS: 6,
    ApiKey.CREATE_DELEGATION_TOKEN: 1,
    ApiKey.RENEW_DELEGATION_TOKEN: 1,
    ApiKey.EXPIRE_DELEGATION_TOKEN: 1,
    ApiKey.DESCRIBE_DELEGATION_TOKEN: 1,
    ApiKey.ELECT_LEADERS: 4,
    ApiKey.INCREMENTAL_ALTER_CONFIGS: 16,
    ApiKey.ALTER_PARTITION_REASSIGNMENTS: 4,
    ApiKey.LIST_PARTITION_REASSIGNMENTS: 3,
    ApiKey.DESCRIBE_CLIENT_QUOTAS: 4,
    ApiKey.ALTER_CLIENT_QUOTAS: 6,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: 2,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: 6,
    ApiKey.DESCRIBE_QUORUM: 3,
    ApiKey.UPDATE_FEATURES: 6,
    ApiKey.DESCRIBE_CLUSTER: 5,
    ApiKey.UNREGISTER_BROKER: 1,
    ApiKey.LIST_CONFIG_RESOURCES: 4,
    ApiKey.DESCRIBE_TOPIC_PARTITIONS: 8,
    ApiKey.ADD_RAFT_VOTER: 1,
    ApiKey.REMOVE_RAFT_VOTER: 1,
    ApiKey.UNREGISTER_CONTROLLER: 2,
}
"""The relative frequency of each API."""

READS: Sequence[ApiKey] = (
    ApiKey.METADATA,
    ApiKey.LIST_GROUPS,
    ApiKey.API_VERSIONS,
    ApiKey.DESCRIBE_ACLS,
    ApiKey.DESCRIBE_CONFIGS,
    ApiKey.DESCRIBE_DELEGATION_TOKEN,
    ApiKey.LIST_PARTITION_REASSIGNMENTS,
    ApiKey.DESCRIBE_CLIENT_QUOTAS,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    ApiKey.DESCRIBE_QUORUM,
    ApiKey.DESCRIBE_CLUSTER,
    ApiKey.LIST_CONFIG_RESOURCES,
    ApiKey.DESCRIBE_TOPIC_PARTITIONS,
)
"""The APIs that are safe to repeat. Metadata may create topics, which the test then waits for."""


def draw_broker_step(rng: random.Random) -> Step:
    """Draw a request for any of the compared APIs."""
    (api_key,) = rng.choices(list(WEIGHTS), list(WEIGHTS.values()))
    generators = {
        **GENERATORS,
        ApiKey.METADATA: _draw_metadata,
        ApiKey.LIST_GROUPS: _draw_list_groups,
        ApiKey.DESCRIBE_ACLS: acl_steps.draw_describe_acls,
        ApiKey.CREATE_ACLS: acl_steps.draw_create_acls,
        ApiKey.DELETE_ACLS: acl_steps.draw_delete_acls,
        ApiKey.CREATE_PARTITIONS: _draw_create_partitions,
        ApiKey.ELECT_LEADERS: _draw_elect_leaders,
        ApiKey.ALTER_PARTITION_REASSIGNMENTS: _draw_alter_partition_reassignments,
        ApiKey.LIST_PARTITION_REASSIGNMENTS: _draw_list_partition_reassignments,
        ApiKey.DESCRIBE_CLIENT_QUOTAS: _draw_describe_client_quotas,
        ApiKey.DESCRIBE_CLUSTER: _draw_describe_cluster,
        ApiKey.LIST_CONFIG_RESOURCES: _draw_list_config_resources,
        ApiKey.DESCRIBE_TOPIC_PARTITIONS: _draw_describe_topic_partitions,
    }
    return draw_step(rng, api_key, generators)


def _draw_topic_names(rng: random.Random) -> list[str]:
    count = rng.choice([0, 1, 1, 1, 2, 3])
    return [draw_topic_name(rng) for _ in range(count)]


def _draw_metadata(rng: random.Random, version: int) -> Message | Callable[[View], Message]:
    # Null requests all topics, but version 0 cannot encode it.
    if rng.random() < 0.3 and version >= 1:
        return MetadataRequest(topics=None, **_draw_metadata_flags(rng, version))
    topic_builders = [_draw_metadata_topic(rng, version, name) for name in _draw_topic_names(rng)]
    flags = _draw_metadata_flags(rng, version)
    return lambda view: MetadataRequest(topics=[build_topic(view) for build_topic in topic_builders], **flags)


def _draw_metadata_topic(rng: random.Random, version: int, name: str) -> Callable[[View], MetadataRequestTopic]:
    """Refer to a topic by its name, or by the id that it has on each side."""
    if version >= _FIRST_WITH_TOPIC_IDS and rng.random() < 0.3:
        return lambda view: MetadataRequestTopic(name=None, topic_id=view.topic_ids.get(name, UNKNOWN_TOPIC_ID))
    return lambda _view: MetadataRequestTopic(name=name, topic_id=ZERO_UUID)


def _draw_metadata_flags(rng: random.Random, version: int) -> dict[str, bool]:
    flags = {}
    if version in _VERSIONS_WITH_TOPIC_OPERATIONS:
        flags["include_topic_authorized_operations"] = rng.random() < 0.4
    if version in _VERSIONS_WITH_CLUSTER_OPERATIONS:
        flags["include_cluster_authorized_operations"] = rng.random() < 0.4
    if version >= _FIRST_WITH_AUTO_CREATION:
        flags["allow_auto_topic_creation"] = rng.random() < 0.2
    return flags


def _draw_describe_topic_partitions(rng: random.Random, _version: int) -> Message:
    cursor = None
    if rng.random() < 0.2:
        cursor = describe_topic_partitions_request.Cursor(
            topic_name=rng.choice(TOPICS), partition_index=rng.choice([0, 1, 5, -1])
        )
    topics = [describe_topic_partitions_request.TopicRequest(name=name) for name in _draw_topic_names(rng)]
    limit = rng.choice([2000, 2000, 1, 2, 0, -1, 5000])
    return DescribeTopicPartitionsRequest(topics=topics, response_partition_limit=limit, cursor=cursor)


def _draw_describe_cluster(rng: random.Random, version: int) -> Message:
    endpoint_types = [BROKER_ENDPOINTS] * 4 + [CONTROLLER_ENDPOINTS, *INVALID_ENDPOINT_TYPES]
    return DescribeClusterRequest(
        include_cluster_authorized_operations=rng.random() < 0.4,
        endpoint_type=rng.choice(endpoint_types) if version >= 1 else BROKER_ENDPOINTS,
        include_fenced_brokers=version >= 2 and rng.random() < 0.5,
    )


def _draw_list_config_resources(rng: random.Random, version: int) -> Message:
    resource_types = [TOPIC, BROKER, LOGGER, METRICS, GROUP] * 2 + _INVALID_RESOURCE_TYPES
    return ListConfigResourcesRequest(
        resource_types=rng.sample(resource_types, rng.choice([0, 1, 1, 2, 3])) if version >= 1 else []
    )


def _draw_describe_client_quotas(rng: random.Random, _version: int) -> Message:
    components = [
        describe_client_quotas_request.ComponentData(
            entity_type=rng.choice(["user", "user", "client-id", "ip", "", "nope"]),
            # 0 matches an exact name, 1 the default entity and 2 any name. 3 is invalid.
            match_type=rng.choice([0, 0, 1, 2, 2, 3]),
            match=rng.choice([None, None, "alice", "c", "127.0.0.1"]),
        )
        for _ in range(rng.choice([0, 1, 1, 2]))
    ]
    return DescribeClientQuotasRequest(components=components, strict=rng.random() < 0.3)


def _draw_create_partitions(rng: random.Random, _version: int) -> Message:
    def draw_assignments() -> list[create_partitions_request.CreatePartitionsAssignment] | None:
        if rng.random() < 0.7:
            return None
        return [
            create_partitions_request.CreatePartitionsAssignment(broker_ids=[rng.choice([NODE_ID, _UNKNOWN_BROKER])])
            for _ in range(rng.choice([0, 1, 1, 2]))
        ]

    topics = [
        create_partitions_request.CreatePartitionsTopic(
            name=name,
            count=rng.choice([1, 2, 3, 4, 5, 0, -1]),
            assignments=draw_assignments(),
        )
        for name in _draw_topic_names(rng)
    ]
    return CreatePartitionsRequest(topics=topics, timeout_ms=rng.choice(_TIMEOUTS_MS), validate_only=rng.random() < 0.3)


def _draw_partitions(rng: random.Random) -> dict[str, list[int]]:
    """Draw some partition indexes by topic name."""
    distinct_names = dict.fromkeys(_draw_topic_names(rng))
    return {name: rng.choice([[0], [0], [0, 1], [7], []]) for name in distinct_names}


def _draw_elect_leaders(rng: random.Random, version: int) -> Message:
    topics = [
        elect_leaders_request.TopicPartitions(topic=name, partitions=indexes)
        for name, indexes in _draw_partitions(rng).items()
    ]
    return ElectLeadersRequest(
        topic_partitions=None if rng.random() < 0.2 else topics,
        timeout_ms=rng.choice(_TIMEOUTS_MS),
        election_type=rng.choice([_PREFERRED_ELECTION, _UNCLEAN_ELECTION]) if version >= 1 else _PREFERRED_ELECTION,
    )


def _draw_alter_partition_reassignments(rng: random.Random, version: int) -> Message:
    def draw_replicas() -> list[int] | None:
        return rng.choice([None, [NODE_ID], [NODE_ID], [_UNKNOWN_BROKER], [], [NODE_ID, NODE_ID], [-1]])

    timeout_ms = rng.choice(_TIMEOUTS_MS)
    topics = []
    for name, indexes in _draw_partitions(rng).items():
        partitions = [
            alter_partition_reassignments_request.ReassignablePartition(partition_index=index, replicas=draw_replicas())
            for index in indexes
        ]
        topics.append(alter_partition_reassignments_request.ReassignableTopic(name=name, partitions=partitions))
    request = AlterPartitionReassignmentsRequest(timeout_ms=timeout_ms, topics=topics)
    if version >= 1:
        request.allow_replication_factor_change = rng.random() < 0.5
    return request


def _draw_list_partition_reassignments(rng: random.Random, _version: int) -> Message:
    topics = [
        list_partition_reassignments_request.ListPartitionReassignmentsTopics(name=name, partition_indexes=indexes)
        for name, indexes in _draw_partitions(rng).items()
    ]
    return ListPartitionReassignmentsRequest(
        topics=None if rng.random() < 0.5 else topics, timeout_ms=rng.choice(_TIMEOUTS_MS)
    )


def _draw_list_groups(_rng: random.Random, _version: int) -> Message:
    return ListGroupsRequest()
