"""Serves Fetch on a broker listener, where every partition is empty.

Like a broker whose session cache is full, the mock creates no fetch sessions, so clients send full requests.
"""

from __future__ import annotations

import trio

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import FetchRequest, FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.fetch_response import (
    EpochEndOffset,
    FetchableTopicResponse,
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionData,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.leader_hints import has_leader_hint
from mockcontroller.broker_role.metadata_cache import MetadataCache
from mockcontroller.broker_role.replicas import NO_EPOCH, TopicAccess
from mockcontroller.decisions.results import DeferredResult, ReadResult
from mockcontroller.exchange.fetch_sessions import is_incremental
from mockcontroller.exchange.pacing import collect_paced
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

_FOLLOWER_READ_VERSION = 11
_TOPIC_ID_VERSION = 13
_REPLICA_STATE_VERSION = 15

_RECHECK_S = 0.25
"""How often a long poll looks for metadata changes, such as a new leader or a deleted topic."""


def fetch_empty_partitions(node: NodeState, context: RequestContext, max_wait_s: float) -> ReadResult | DeferredResult:
    """Respond when the client's wait is over, or as soon as a partition has an error.

    ``max_wait_s`` limits the wait that the client asks for.
    """
    request = context.request.body
    assert isinstance(request, FetchRequest)
    if is_incremental(request):
        return ReadResult(FetchResponse(error_code=int(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)))

    async def poll() -> FetchResponse:
        deadline = trio.current_time() + min(request.max_wait_ms / 1000, max_wait_s)
        while True:
            reader = _PartitionReader(node, context, request)
            metadata_offset = node.committed.end_offset
            topics = await collect_paced(reader.read_topic(topic) for topic in request.topics if topic.partitions)

            # The result can only change with the metadata, so the partitions are not read again until then.
            while True:
                if not reader.must_wait or trio.current_time() >= deadline:
                    return FetchResponse(responses=topics, node_endpoints=reader.list_leaders())
                await trio.sleep_until(min(deadline, trio.current_time() + _RECHECK_S))
                if metadata_offset != node.committed.end_offset:
                    break

    return DeferredResult(poll, lambda _, response: ReadResult(response))


class _PartitionReader:
    """Reads the requested partitions once, and tracks whether the response may be sent at once."""

    def __init__(self, node: NodeState, context: RequestContext, request: FetchRequest) -> None:
        self._node = node
        self._context = context
        self._request = request
        self._version = context.request.api_version
        if self._version >= _REPLICA_STATE_VERSION:
            self._replica_id = request.replica_state.replica_id
        else:
            self._replica_id = request.replica_id
        self._is_follower = self._replica_id >= 0
        self._hinted_leader_ids: set[int] = set()
        self._has_read_partition = False
        self._has_error_or_divergence = False

    @property
    def must_wait(self) -> bool:
        """Whether the response is held back until the client's wait is over.

        As in Kafka, unknown and unauthorized partitions do not end the wait for the others.
        """
        return self._has_read_partition and not self._has_error_or_divergence and self._request.min_bytes > 0

    def list_leaders(self) -> list[NodeEndpoint]:
        """Return the endpoints of the leaders that the partition results name. Only consumers get these endpoints."""
        if self._is_follower or not self._hinted_leader_ids:
            return []
        endpoints = MetadataCache(self._node, self._context).alive
        brokers = self._node.committed.brokers
        return [
            NodeEndpoint(node_id=broker_id, host=endpoint.host, port=endpoint.port, rack=brokers[broker_id].rack)
            for broker_id, endpoint in endpoints.items()
            if broker_id in self._hinted_leader_ids
        ]

    def read_topic(self, topic: FetchTopic) -> FetchableTopicResponse:
        """Return the results for the requested partitions of a topic."""
        name: str | None = topic.topic
        if self._version >= _TOPIC_ID_VERSION:
            name = self._node.committed.topics.get(topic.topic_id)

        # A consumer needs READ on the topic, whereas a follower needs CLUSTER_ACTION on the cluster.
        topic_operation = None if self._is_follower else AclOperation.READ
        access = TopicAccess(self._node, self._context, name, topic_operation)
        if self._is_follower and not self._node.permits(self._context, AclOperation.CLUSTER_ACTION):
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
        code = self._check_position(access, requested)
        result.error_code = code
        result.aborted_transactions = None
        # The log is empty, so a client that has fetched any record has diverged from it.
        has_diverged = requested.last_fetched_epoch >= 0 and requested.fetch_offset > 0
        self._has_read_partition = True
        if code or has_diverged:
            self._has_error_or_divergence = True

        if not code:
            result.high_watermark = result.last_stable_offset = result.log_start_offset = 0
            if has_diverged:
                result.diverging_epoch = EpochEndOffset(epoch=requested.last_fetched_epoch, end_offset=0)
            elif self._request.isolation_level and not self._is_follower:
                # Only a read_committed consumer is sent the aborted transactions.
                result.aborted_transactions = []
        elif has_leader_hint(ApiKey.FETCH, self._version, code):
            result.current_leader = LeaderIdAndEpoch(leader_id=partition.leader, leader_epoch=partition.leader_epoch)
            self._hinted_leader_ids.add(partition.leader)
        return result

    def _check_position(self, access: TopicAccess, requested: FetchPartition) -> int:
        """Return the error code if this broker cannot serve the requested leader epoch and offset, and otherwise 0."""
        partition = access.partitions[requested.partition]
        epoch = max(requested.current_leader_epoch, NO_EPOCH)
        leader_only = self._is_follower or self._version < _FOLLOWER_READ_VERSION
        if code := access.check_replica(requested.partition, epoch, leader_only=leader_only):
            return code

        if self._is_follower and self._replica_id not in partition.replicas:
            if epoch == NO_EPOCH:
                return int(ErrorCode.NOT_LEADER_OR_FOLLOWER)
            return int(ErrorCode.UNKNOWN_LEADER_EPOCH)

        if requested.last_fetched_epoch < 0:
            in_range = requested.fetch_offset == 0
        else:
            # A follower learns epochs only from records, so an empty follower replica knows no epoch.
            latest_epoch = partition.leader_epoch if partition.leader == self._node.node_id else NO_EPOCH
            in_range = requested.fetch_offset >= 0 and requested.last_fetched_epoch <= latest_epoch
        return 0 if in_range else int(ErrorCode.OFFSET_OUT_OF_RANGE)
