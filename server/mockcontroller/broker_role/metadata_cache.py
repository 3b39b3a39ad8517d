"""The cluster as a broker shows it to the clients of one of its listeners."""

from __future__ import annotations

import uuid
from functools import lru_cache
from typing import NamedTuple

from kafkaproto.common.constants import COORDINATOR_TOPICS, AclOperation, AclResourceType
from kafkaproto.kraft.metadata.acls import CLUSTER, AclPattern
from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import PartitionRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.partitions.change_builder import NO_LEADER
from mockcontroller.decisions.partitions.events import has_online_directory
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

INTERNAL_TOPICS = frozenset(COORDINATOR_TOPICS)

# The operations that an ACL on the cluster or on a topic can name.
_CLUSTER_OPERATIONS = (
    AclOperation.CREATE,
    AclOperation.ALTER,
    AclOperation.DESCRIBE,
    AclOperation.CLUSTER_ACTION,
    AclOperation.DESCRIBE_CONFIGS,
    AclOperation.ALTER_CONFIGS,
    AclOperation.IDEMPOTENT_WRITE,
)
_TOPIC_OPERATIONS = (
    AclOperation.READ,
    AclOperation.WRITE,
    AclOperation.CREATE,
    AclOperation.DELETE,
    AclOperation.ALTER,
    AclOperation.DESCRIBE,
    AclOperation.DESCRIBE_CONFIGS,
    AclOperation.ALTER_CONFIGS,
)
_ALL_CLUSTER_BITS = sum(1 << operation for operation in _CLUSTER_OPERATIONS)
_ALL_TOPIC_BITS = sum(1 << operation for operation in _TOPIC_OPERATIONS)


def authorized_operations(node: NodeState, context: RequestContext, resource: AclPattern = CLUSTER) -> int:
    """Return the client's authorized operations on the cluster or a topic, as a bit field indexed by operation id.

    The result is 0 if the client lacks the DESCRIBE permission.
    """
    if node.authorizer is None:
        return _ALL_CLUSTER_BITS if resource == CLUSTER else _ALL_TOPIC_BITS
    if not node.permits(context, AclOperation.DESCRIBE, resource, quietly=True):
        return 0
    operations = _CLUSTER_OPERATIONS if resource == CLUSTER else _TOPIC_OPERATIONS
    return sum(1 << operation for operation in operations if node.permits(context, operation, resource, quietly=True))


def may_describe(node: NodeState, context: RequestContext, topic: str, *, quietly: bool = False) -> bool:
    """Return whether the client has the DESCRIBE permission on the topic. A denial is logged unless ``quietly``."""
    if node.authorizer is None:
        return True
    return node.permits(context, AclOperation.DESCRIBE, AclPattern(AclResourceType.TOPIC, topic), quietly=quietly)


class Leader(NamedTuple):
    """A partition's leader, or the error if the client cannot reach one."""

    broker_id: int
    error_code: int


class LiveBrokers(dict[int, frozenset[uuid.UUID]]):
    """Maps the id of each broker that a client can reach to its online log directories."""

    def offline(self, partition: PartitionRecord) -> list[int]:
        """Return the replicas whose broker is unreachable or whose log directory is offline."""
        return [
            replica
            for replica in partition.replicas
            if replica not in self or not has_online_directory(partition, replica, self[replica])
        ]


# ``Topic.derive`` compares by identity, so equal values must be the same object.
_intern_live_brokers = lru_cache(maxsize=64)(LiveBrokers)


class MetadataCache:
    """The brokers and partition leaders that the client of one request can reach.

    * ``brokers`` maps the id of each registered broker to its endpoint for the client's listener. Brokers without such
      an endpoint are omitted.
    * ``alive`` is the unfenced subset of ``brokers``.
    * ``live`` holds the online log directories of the brokers in ``alive``.
    """

    def __init__(self, node: NodeState, context: RequestContext) -> None:
        self._node = node
        registrations = node.committed.brokers
        local_endpoints = node.raft.broker_state.endpoints.get(node.node_id, ())
        listener = next((endpoint for endpoint in local_endpoints if endpoint.name == context.client.listener), None)

        self.brokers: dict[int, Endpoint] = {}
        self.alive: dict[int, Endpoint] = {}
        for broker_id, broker in registrations.items():
            endpoint = choose_endpoint(broker, listener)
            if endpoint is None:
                continue
            self.brokers[broker_id] = endpoint
            if not broker.fenced:
                self.alive[broker_id] = endpoint

        log_dirs = tuple((broker_id, frozenset(registrations[broker_id].log_dirs)) for broker_id in self.alive)
        self.live = _intern_live_brokers(log_dirs)

    @property
    def controller_id(self) -> int:
        """The broker reported as the controller. Any broker will do, since all of them forward."""
        if self._node.node_id in self.alive:
            return self._node.node_id
        return next(iter(self.alive), NO_LEADER)

    def leader(self, partition: PartitionRecord) -> Leader:
        """Return the leader of a partition, or LEADER_NOT_AVAILABLE (5) if the client cannot reach it."""
        if partition.leader in self.alive:
            return Leader(partition.leader, error_code=0)
        return Leader(NO_LEADER, error_code=int(ErrorCode.LEADER_NOT_AVAILABLE))

    def offline(self, partition: PartitionRecord) -> list[int]:
        """Return the replicas whose broker is unreachable or whose log directory is offline."""
        return self.live.offline(partition)


def choose_endpoint(broker: BrokerRegistration, listener: Endpoint | None) -> Endpoint | None:
    """Return the endpoint of ``broker`` to advertise to the clients of a listener of this node, if it has any.

    A real broker without a listener of the same name is advertised with its first endpoint of the same security
    protocol. Brokers of a copied cluster, whose hosts are redacted, are never advertised, since clients would write to
    that cluster.
    """
    reachable = [endpoint for endpoint in broker.endpoints if endpoint.host != LEFT_OUT_HOST]
    if listener is None:
        return next(iter(reachable), None)

    for endpoint in reachable:
        if endpoint.name == listener.name:
            return endpoint
    for endpoint in reachable:
        if endpoint.security_protocol == listener.security_protocol:
            return endpoint
    return None
