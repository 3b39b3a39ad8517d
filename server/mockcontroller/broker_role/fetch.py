"""Fetch on a broker listener, where every partition is empty.

Like a broker whose session cache is full, the mock creates no fetch sessions, so clients send full requests.
"""

from __future__ import annotations

import trio

from kafkaproto.constants import AclOperation
from kafkaproto.messages import FetchRequest, FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import (
    EpochEndOffset,
    FetchableTopicResponse,
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionData,
)
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.metadata_cache import MetadataCache
from mockcontroller.broker_role.replicas import NO_EPOCH, TopicAccess
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

_FOLLOWER_READ_VERSION, _TOPIC_ID_VERSION, _REPLICA_STATE_VERSION, _LEADER_HINT_VERSION = 11, 13, 15, 16
_FULL_FETCH_EPOCHS = (0, -1)
_LEADER_ERRORS = (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.FENCED_LEADER_EPOCH)
_RECHECK_S = 0.25
"""How often a long poll looks for metadata changes, such as a new leader or a deleted topic."""


def fetch_empty_partitions(node: NodeState, context: RequestContext, max_wait_s: float) -> ReadResult | DeferredResult:
    """Respond when the client's wait is over, or as soon as a partition has an error."""
    request = context.request.body
    assert isinstance(request, FetchRequest)
    if request.session_epoch not in _FULL_FETCH_EPOCHS:
        return ReadResult(FetchResponse(error_code=int(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)))

    async def poll() -> FetchResponse:
        deadline = trio.current_time() + min(request.max_wait_ms / 1000, max_wait_s)
        while True:
            reader, offset = _Reader(node, context, request), node.committed.end_offset
            topics = await collect_paced(reader.read_topic(topic) for topic in request.topics if topic.partitions)
            while True:
                if not reader.must_wait or trio.current_time() >= deadline:
                    return FetchResponse(responses=topics, node_endpoints=reader.list_leaders())
                await trio.sleep_until(min(deadline, trio.current_time() + _RECHECK_S))
                if offset != node.committed.end_offset:
                    break

    return DeferredResult(poll, lambda _, response: ReadResult(response))


class _Reader:
    """One pass over the requested partitions."""

    def __init__(self, node: NodeState, context: RequestContext, request: FetchRequest) -> None:
        self._node, self._context, self._request = node, context, request
        self._version = context.request.api_version
        self._replica_id = (request.replica_state if self._version >= _REPLICA_STATE_VERSION else request).replica_id
        self._is_follower = self._replica_id >= 0
        self._leader_ids: set[int] = set()
        self._has_read = self._has_news = False

    @property
    def must_wait(self) -> bool:
        """As in Kafka, unknown and unauthorized partitions do not end the wait for the others."""
        return self._has_read and not self._has_news and self._request.min_bytes > 0

    def list_leaders(self) -> list[NodeEndpoint]:
        alive = MetadataCache(self._node, self._context).alive if self._leader_ids and not self._is_follower else {}
        brokers = self._node.committed.brokers
        return [
            NodeEndpoint(node_id=broker_id, host=endpoint.host, port=endpoint.port, rack=brokers[broker_id].rack)
            for broker_id, endpoint in alive.items()
            if broker_id in self._leader_ids
        ]

    def read_topic(self, topic: FetchTopic) -> FetchableTopicResponse:
        node, context = self._node, self._context
        name = node.committed.topics.get(topic.topic_id) if self._version >= _TOPIC_ID_VERSION else topic.topic
        access = TopicAccess(node, context, name, None if self._is_follower else AclOperation.READ)
        if self._is_follower and not node.permits(context, AclOperation.CLUSTER_ACTION):
            access.error_code = int(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        partitions = [self._read_partition(access, partition) for partition in topic.partitions]
        return FetchableTopicResponse(topic=topic.topic, topic_id=topic.topic_id, partitions=partitions)

    def _read_partition(self, access: TopicAccess, requested: FetchPartition) -> PartitionData:
        index = requested.partition
        code = access.check_exists(index)
        result = PartitionData(partition_index=index, error_code=code, high_watermark=-1, records=b"")
        if code:
            return result
        partition = access.partitions[index]
        result.aborted_transactions = None
        result.error_code = code = self._check(access, requested)
        diverges = requested.last_fetched_epoch >= 0 and requested.fetch_offset > 0
        self._has_read = True
        self._has_news |= bool(code) or diverges
        if not code:
            result.high_watermark = result.last_stable_offset = result.log_start_offset = 0
            if diverges:
                result.diverging_epoch = EpochEndOffset(epoch=requested.last_fetched_epoch, end_offset=0)
            elif self._request.isolation_level and not self._is_follower:
                result.aborted_transactions = []
        elif code in _LEADER_ERRORS and self._version >= _LEADER_HINT_VERSION:
            result.current_leader = LeaderIdAndEpoch(leader_id=partition.leader, leader_epoch=partition.leader_epoch)
            self._leader_ids.add(partition.leader)
        return result

    def _check(self, access: TopicAccess, requested: FetchPartition) -> int:
        partition, epoch = access.partitions[requested.partition], max(requested.current_leader_epoch, NO_EPOCH)
        leader_only = self._is_follower or self._version < _FOLLOWER_READ_VERSION
        if code := access.check_replica(requested.partition, epoch, leader_only=leader_only):
            return code
        if self._is_follower and self._replica_id not in partition.replicas:
            return int(ErrorCode.NOT_LEADER_OR_FOLLOWER if epoch == NO_EPOCH else ErrorCode.UNKNOWN_LEADER_EPOCH)
        if requested.last_fetched_epoch < 0:
            in_range = requested.fetch_offset == 0
        else:
            # A follower learns epochs only from records.
            known_epoch = partition.leader_epoch if partition.leader == self._node.node_id else NO_EPOCH
            in_range = requested.fetch_offset >= 0 and requested.last_fetched_epoch <= known_epoch
        return 0 if in_range else int(ErrorCode.OFFSET_OUT_OF_RANGE)
