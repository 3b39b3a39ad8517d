"""The replicas on a mock broker. All are empty, so every log starts and ends at offset 0."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeVar

from kafkaproto.common.constants import AclOperation, AclResourceType, ConfigResourceType
from kafkaproto.kraft.metadata.acls import AclPattern
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.messages import PartitionRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.pacing import collect_paced, collect_slice
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

T = TypeVar("T")

LOG_DIR = "/tmp/kafka-logs"
"""The default of log.dir, which DescribeConfigs reports too. Nothing is written there."""
NO_EPOCH = -1
"""The leader epoch of a request that does not state an epoch."""


def respond_paced(results: Iterable[T], build: Callable[[list[T]], Message]) -> ReadResult | DeferredResult:
    """Build a response from lazy results without stalling other clients, since a request may name every partition.

    The first time slice runs at once, because a background task costs more than most requests do.
    """
    remaining = iter(results)
    first_results: list[T] = []
    if collect_slice(remaining, first_results):
        return ReadResult(build(first_results))
    return DeferredResult(lambda: collect_paced(remaining), lambda _, rest: ReadResult(build(first_results + rest)))


def is_broker(node: NodeState) -> bool:
    """Return whether this node is registered as a broker. The registration ends when a real broker joins."""
    broker = node.committed.brokers.get(node.node_id)
    return broker is not None and node.is_own(broker)


def find_dynamic_config(node: NodeState, name: str) -> str:
    """Return the dynamic value of a config for this broker, or else the cluster default, or else an empty string."""
    configs = node.committed.configs
    broker_configs = configs.get(Resource(ConfigResourceType.BROKER, str(node.node_id)), {})
    cluster_defaults = configs.get(ALL_BROKERS, {})
    return broker_configs.get(name, cluster_defaults.get(name, ""))


class TopicAccess:
    """Checks a client's access to the partitions of a topic on this broker.

    ``name`` is ``None`` for an unknown topic id. ``operation`` is the required permission on the topic, if any.
    ``error_code`` is the error that applies to all partitions, or 0.
    """

    def __init__(
        self, node: NodeState, context: RequestContext, name: str | None, operation: AclOperation | None
    ) -> None:
        self._broker_id = node.node_id if is_broker(node) else None
        self.topic = None if name is None else node.committed.topics.find(name)
        self.partitions: dict[int, PartitionRecord] = {} if self.topic is None else self.topic.partitions
        self.error_code = 0
        if name is None:
            self.error_code = int(ErrorCode.UNKNOWN_TOPIC_ID)
        elif operation and not node.permits(context, operation, AclPattern(AclResourceType.TOPIC, name)):
            self.error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)

    def check_exists(self, index: int) -> int:
        """Return the error code if the client lacks the permission or the partition is unknown, and otherwise 0."""
        if self.error_code:
            return self.error_code
        if index not in self.partitions:
            return int(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        return 0

    def check_replica(self, index: int, epoch: int = NO_EPOCH, *, leader_only: bool = True) -> int:
        """Return the error code if this broker cannot serve the partition to the client, and otherwise 0.

        In addition to the checks of ``check_exists``, the broker must have a replica, and the client's leader ``epoch``
        must be current or ``NO_EPOCH``. With ``leader_only``, the broker must also be the leader.
        """
        if code := self.check_exists(index):
            return code

        partition = self.partitions[index]
        if self._broker_id not in partition.replicas:
            return int(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        if epoch != NO_EPOCH:
            if epoch < partition.leader_epoch:
                return int(ErrorCode.FENCED_LEADER_EPOCH)
            if epoch > partition.leader_epoch:
                return int(ErrorCode.UNKNOWN_LEADER_EPOCH)
        if leader_only and partition.leader != self._broker_id:
            return int(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        return 0
