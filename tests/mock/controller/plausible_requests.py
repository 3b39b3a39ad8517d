"""Field values that let a generated request of any API pass validation, so that its handler does real work.

`large_messages.build_large_message` calls each factory with the index of an array item and the size of its arrays.
"""

from __future__ import annotations

import uuid

from kafkaproto.common.constants import (
    CONTROLLER_ENDPOINTS,
    AclOperation,
    AclPermission,
    AclResourceType,
    ConfigOperation,
    PatternType,
    SecurityProtocol,
    UpgradeType,
)
from kafkaproto.messages.base import ZERO_UUID
from tests.support.mocks.controller_harness import Peer
from tests.support.mocks.large_messages import FieldFactories, Text

# Topic configs whose values are lists.
LEADER_THROTTLE = "leader.replication.throttled.replicas"
FOLLOWER_THROTTLE = "follower.replication.throttled.replicas"

_MAX_INT16 = 2**15 - 1
_MAX_INT32 = 2**31 - 1
_DERIVED_FROM_ASSIGNMENT = -1
_FIRST_BROKER_ID = 0
_UNUSED_BROKER_ID = _MAX_INT32


def build_field_factories(peer: Peer) -> FieldFactories:
    """Return factories for values that pass the first validation and refer to resources that exist."""
    return {
        **_build_node_factories(peer),
        **_build_acl_factories(),
        **_build_topic_factories(),
        **_build_broker_factories(),
    }


def _build_node_factories(peer: Peer) -> FieldFactories:
    features = ["kraft.version", *peer.controller.state.pending.features]

    def choose_feature_name(index: int, _size: int) -> str:
        """Return the cluster's features first, since a node must support them to register."""
        if index < len(features):
            return features[index]
        return f"a{index}"

    return {
        "cluster_id": lambda *_: peer.controller.cluster_id,
        "timeout_ms": lambda *_: 1000,
        "endpoint_type": lambda *_: CONTROLLER_ENDPOINTS,
        "host": lambda *_: "*",
        "port": lambda *_: 9093,
        "security_protocol": lambda *_: SecurityProtocol.PLAINTEXT,
        "min_supported_version": lambda *_: 0,
        "max_supported_version": lambda *_: _MAX_INT16,
        "upgrade_type": lambda *_: UpgradeType.UPGRADE,
        "Feature.name": choose_feature_name,
    }


def _build_acl_factories() -> FieldFactories:
    return {
        "resource_type": lambda *_: AclResourceType.TOPIC,
        "resource_type_filter": lambda *_: AclResourceType.TOPIC,
        "resource_pattern_type": lambda *_: PatternType.LITERAL,
        "pattern_type": lambda *_: PatternType.LITERAL,
        "pattern_type_filter": lambda *_: PatternType.LITERAL,
        "operation": lambda *_: AclOperation.READ,
        "permission_type": lambda *_: AclPermission.ALLOW,
        "AccessControlEntryRecord.resource_name": _alternate_topic_and_wildcard,
        "AccessControlEntryRecord.principal": lambda *_: "User:ANONYMOUS",
        "AccessControlEntryRecord.host": lambda index, _: f"10.{index}.0.0/16",
        "principal": lambda index, _: Text(f"User:{index}"),
        # A null filter matches every ACL.
        "principal_filter": lambda *_: None,
        "host_filter": lambda *_: None,
    }


def _build_topic_factories() -> FieldFactories:
    return {
        "CreatableTopic.name": lambda index, _: Text(f"new{index}"),
        "num_partitions": lambda *_: _DERIVED_FROM_ASSIGNMENT,
        "replication_factor": lambda *_: _DERIVED_FROM_ASSIGNMENT,
        "DeleteTopicState.topic_id": lambda *_: ZERO_UUID,  # delete by name
        "configuration_keys": lambda *_: None,  # describe all configs
        "CreatableTopicConfig.name": _choose_throttle_config,
        "CreatableTopicConfig.value": lambda _, size: _format_replicas(size, broker_id=1),
        "AlterableConfig.name": _choose_throttle_config,
        "AlterableConfig.config_operation": lambda *_: ConfigOperation.APPEND,
        "AlterableConfig.value": lambda _, size: _format_replicas(size, broker_id=1),
        "ConfigRecord.name": lambda *_: LEADER_THROTTLE,
        # The stored list names another broker than the requests do, so every appended item is new.
        "ConfigRecord.value": lambda _, size: _format_replicas(size, broker_id=2),
    }


def _build_broker_factories() -> FieldFactories:
    """Return factories for unfenced brokers, each of which has its index as both id and epoch."""
    return {
        "broker_epoch": lambda index, _: index,
        "BrokerRegistrationRequest.broker_id": lambda *_: _UNUSED_BROKER_ID,
        "RegisterBrokerRecord.fenced": lambda *_: False,
        "RegisterBrokerRecord.log_dirs": _build_directory_ids,
        "BrokerHeartbeatRequest.offline_log_dirs": lambda _, size: _build_directory_ids(_FIRST_BROKER_ID, count=size),
    }


def _alternate_topic_and_wildcard(index: int, _size: int) -> str:
    if index % 2 == 0:
        return Text(f"a{index}")  # the name of a generated topic
    return "*"


def _choose_throttle_config(index: int, _size: int) -> str:
    return LEADER_THROTTLE if index == 0 else FOLLOWER_THROTTLE


def _format_replicas(count: int, broker_id: int) -> Text:
    return Text(",".join(f"{partition}:{broker_id}" for partition in range(count)))


def _build_directory_ids(broker_id: int, count: int) -> list[uuid.UUID]:
    """Build ids that no other broker has: the upper 64 bits identify the broker, and the lower ones the directory."""
    return [uuid.UUID(int=(broker_id + 1) * 2**64 + index) for index in range(count)]
