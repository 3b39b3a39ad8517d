"""The replicas on a mock broker. All are empty, so every log starts and ends at offset 0."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeVar

from kafkaproto.constants import AclOperation, AclResourceType, ConfigResourceType
from kafkaproto.messages import PartitionRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.acls import AclPattern
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.state.node import NodeState

T = TypeVar("T")

LOG_DIR = "/tmp/kafka-logs"
"""The default of log.dir, which DescribeConfigs reports too. Nothing is written there."""
NO_EPOCH = -1


def respond_paced(results: Iterable[T], build: Callable[[list[T]], Message]) -> DeferredResult:
    """Build a response from lazy results without stalling other clients, since a request may name every partition."""
    return DeferredResult(lambda: collect_paced(results), lambda _, collected: ReadResult(build(collected)))


def is_broker(node: NodeState) -> bool:
    """Whether this node is registered as a broker, which ends when a real broker joins."""
    broker = node.committed.brokers.get(node.node_id)
    return broker is not None and node.is_own(broker)


def find_dynamic_config(node: NodeState, name: str) -> str:
    """The value that was set for this broker, or else for all brokers. Empty if there is none."""
    configs = node.committed.configs
    own = configs.get(Resource(ConfigResourceType.BROKER, str(node.node_id)), {})
    return own.get(name, configs.get(ALL_BROKERS, {}).get(name, ""))


class TopicAccess:
    """A client's access to the partitions of a topic. ``operation`` is the required permission, if any.

    ``name`` is ``None`` for an unknown topic id. The checks return an error code, or 0.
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
        """Check the permission, and that the partition exists."""
        return self.error_code or (0 if index in self.partitions else int(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION))

    def check_replica(self, index: int, epoch: int = NO_EPOCH, *, leader_only: bool = True) -> int:
        """Also check that this broker serves the partition, and the client's leader epoch."""
        if code := self.check_exists(index):
            return code
        partition = self.partitions[index]
        if self._broker_id not in partition.replicas:
            return int(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        if epoch not in (NO_EPOCH, partition.leader_epoch):
            is_stale = epoch < partition.leader_epoch
            return int(ErrorCode.FENCED_LEADER_EPOCH if is_stale else ErrorCode.UNKNOWN_LEADER_EPOCH)
        return int(ErrorCode.NOT_LEADER_OR_FOLLOWER) if leader_only and partition.leader != self._broker_id else 0
