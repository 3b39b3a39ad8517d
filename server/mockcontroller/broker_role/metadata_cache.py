"""The cluster as a broker shows it to the clients of one of its listeners."""

from __future__ import annotations

import uuid
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.constants import AclOperation, AclResourceType
from kafkaproto.messages import PartitionRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.partitions.change_builder import NO_LEADER
from mockcontroller.decisions.partitions.events import has_online_directory
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.acls import CLUSTER, AclPattern
from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from mockcontroller.metadata.brokers import BrokerRegistration
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.state.node import NodeState

INTERNAL_TOPICS = frozenset({"__consumer_offsets", "__transaction_state", "__share_group_state"})

_ON_CLUSTER = (
    AclOperation.CREATE, AclOperation.ALTER, AclOperation.DESCRIBE, AclOperation.CLUSTER_ACTION,
    AclOperation.DESCRIBE_CONFIGS, AclOperation.ALTER_CONFIGS, AclOperation.IDEMPOTENT_WRITE,
)  # fmt: skip
_ON_TOPIC = (
    AclOperation.READ, AclOperation.WRITE, AclOperation.CREATE, AclOperation.DELETE, AclOperation.ALTER,
    AclOperation.DESCRIBE, AclOperation.DESCRIBE_CONFIGS, AclOperation.ALTER_CONFIGS,
)  # fmt: skip
"""The operations that an ACL on CLUSTER or on a topic can name."""
_ALL_ON_CLUSTER, _ALL_ON_TOPIC = (sum(1 << operation for operation in group) for group in (_ON_CLUSTER, _ON_TOPIC))


def authorized_operations(node: NodeState, context: RequestContext, resource: AclPattern = CLUSTER) -> int:
    """The client's authorized operations, as a bit per operation id. Zero without DESCRIBE permission."""
    if node.authorizer is None:
        return _ALL_ON_CLUSTER if resource == CLUSTER else _ALL_ON_TOPIC
    if not node.permits(context, AclOperation.DESCRIBE, resource, quietly=True):
        return 0
    operations = _ON_CLUSTER if resource == CLUSTER else _ON_TOPIC
    return sum(1 << operation for operation in operations if node.permits(context, operation, resource, quietly=True))


def may_describe(node: NodeState, context: RequestContext, topic: str, *, quietly: bool = False) -> bool:
    """Whether the client may know that there is such a topic."""
    return node.authorizer is None or node.permits(
        context, AclOperation.DESCRIBE, AclPattern(AclResourceType.TOPIC, topic), quietly=quietly
    )


class Leader(NamedTuple):
    """A partition's leader, or the error if the client cannot reach one."""

    broker_id: int
    error_code: int


class LiveBrokers(dict[int, frozenset[uuid.UUID]]):
    """The online log directories of each broker that a client can reach."""

    def offline(self, partition: PartitionRecord) -> list[int]:
        """The replicas that cannot be reached."""
        return [
            replica
            for replica in partition.replicas
            if replica not in self or not has_online_directory(partition, replica, self[replica])
        ]


# Equal values are one object, which is what ``Topic.derive`` compares.
_intern_live_brokers = lru_cache(maxsize=64)(LiveBrokers)


class MetadataCache:
    """``brokers`` are the registered brokers with an endpoint for this listener, and ``alive`` the unfenced ones."""

    def __init__(self, node: NodeState, context: RequestContext) -> None:
        self._node = node
        registered, ours = node.committed.brokers, node.raft.broker_state.endpoints.get(node.node_id, ())
        listener = next((listener for listener in ours if listener.name == context.client.listener), None)
        endpoints = {broker_id: _endpoint(broker, listener) for broker_id, broker in registered.items()}
        self.brokers = {broker_id: endpoint for broker_id, endpoint in endpoints.items() if endpoint is not None}
        self.alive = {broker_id: there for broker_id, there in self.brokers.items() if not registered[broker_id].fenced}
        self.live = _intern_live_brokers(tuple((key, frozenset(registered[key].log_dirs)) for key in self.alive))

    @property
    def controller_id(self) -> int:
        """The broker reported as the controller. Any broker will do, since all of them forward."""
        return self._node.node_id if self._node.node_id in self.alive else next(iter(self.alive), NO_LEADER)

    def leader(self, partition: PartitionRecord) -> Leader:
        """The leader of a partition."""
        if partition.leader in self.alive:
            return Leader(partition.leader, 0)
        return Leader(NO_LEADER, int(ErrorCode.LEADER_NOT_AVAILABLE))

    def offline(self, partition: PartitionRecord) -> list[int]:
        """The replicas that can't be reached."""
        return self.live.offline(partition)


def _endpoint(broker: BrokerRegistration, ours: Endpoint | None) -> Endpoint | None:
    """Where clients of one of our listeners reach the broker.

    A real broker without a listener of that name is reported with its first one of the same security protocol. Brokers
    of a copied cluster are never reported, since clients would write to that cluster.
    """
    reached = [endpoint for endpoint in broker.endpoints if endpoint.host != LEFT_OUT_HOST]
    if ours is None:
        return next(iter(reached), None)
    alike = [endpoint for endpoint in reached if endpoint.security_protocol == ours.security_protocol]
    return next((endpoint for endpoint in reached if endpoint.name == ours.name), next(iter(alike), None))
