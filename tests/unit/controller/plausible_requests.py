"""Builds a plausible request for any API."""

from __future__ import annotations

import uuid

from kafkaproto.constants import AclOperation, AclPermission, AclResourceType, ConfigOperation, PatternType, UpgradeType
from kafkaproto.messages.base import ZERO_UUID

from .harness import Peer
from .large_messages import Plausible, Text


def plausible(peer: Peer) -> Plausible:
    """What lets a request get past the first checks, and a thing be found by it."""
    features = ["kraft.version", *peer.controller.state.pending.features]
    return {
        "cluster_id": lambda *_: peer.controller.cluster_id,
        "timeout_ms": lambda *_: 1000,
        "endpoint_type": lambda *_: 2,
        "host": lambda *_: "*",
        "port": lambda *_: 9093,
        "security_protocol": lambda *_: 0,
        "min_supported_version": lambda *_: 0,
        "max_supported_version": lambda *_: 2**15 - 1,
        "upgrade_type": lambda *_: UpgradeType.UPGRADE,
        "Feature.name": lambda place, _: features[place] if place < len(features) else f"a{place}",
        # ACLs
        "resource_type": lambda *_: AclResourceType.TOPIC,
        "resource_type_filter": lambda *_: AclResourceType.TOPIC,
        "resource_pattern_type": lambda *_: PatternType.LITERAL,
        "pattern_type": lambda *_: PatternType.LITERAL,
        "pattern_type_filter": lambda *_: PatternType.LITERAL,
        "operation": lambda *_: AclOperation.READ,
        "permission_type": lambda *_: AclPermission.ALLOW,
        "AccessControlEntryRecord.resource_name": lambda place, _: "*" if place % 2 else Text(f"a{place}"),
        "AccessControlEntryRecord.principal": lambda *_: "User:ANONYMOUS",
        "AccessControlEntryRecord.host": lambda place, _: f"10.{place}.0.0/16",
        "principal": lambda place, _: Text(f"User:{place}"),
        "principal_filter": lambda *_: None,
        "host_filter": lambda *_: None,
        # topics and their configs
        "CreatableTopic.name": lambda place, _: Text(f"new{place}"),
        "num_partitions": lambda *_: -1,
        "replication_factor": lambda *_: -1,
        "DeleteTopicState.topic_id": lambda *_: ZERO_UUID,
        "configuration_keys": lambda *_: None,
        "CreatableTopicConfig.name": lambda place, _: THROTTLED[place > 0],
        "CreatableTopicConfig.value": lambda _, size: _replicas(size, broker=1),
        "AlterableConfig.name": lambda place, _: THROTTLED[place > 0],
        "AlterableConfig.config_operation": lambda *_: ConfigOperation.APPEND,
        "AlterableConfig.value": lambda _, size: _replicas(size, broker=1),
        "ConfigRecord.name": lambda *_: THROTTLED[0],
        "ConfigRecord.value": lambda _, size: _replicas(size, broker=2),
        # brokers
        "broker_epoch": lambda place, _: place,
        "BrokerRegistrationRequest.broker_id": lambda *_: 2**31 - 1,
        "RegisterBrokerRecord.fenced": lambda *_: False,
        "RegisterBrokerRecord.log_dirs": _directories,
        "BrokerHeartbeatRequest.offline_log_dirs": lambda _, size: _directories(0, size),
    }


THROTTLED = "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"
"""Configs of topics whose values are lists."""


def _replicas(count: int, broker: int) -> Text:
    return Text(",".join(f"{partition}:{broker}" for partition in range(count)))


def _directories(broker: int, count: int) -> list[uuid.UUID]:
    return [uuid.UUID(int=(broker + 1) * 2**64 + one) for one in range(count)]
