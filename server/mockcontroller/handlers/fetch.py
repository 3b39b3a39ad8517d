"""Fetch, key 1, controller listener. KIP-595, KIP-630, KIP-1166.

Brokers and controllers fetch partition 0 of __cluster_metadata from the leader (kafka-behaviour, §8).

Errors of the whole request:

* CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER.
* INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
* INVALID_REQUEST (42) for any other partition.

Errors of the partition, in this order:

1. INVALID_REQUEST (42) for a negative offset, epoch or max wait.
2. FENCED_LEADER_EPOCH (74) for an older epoch than the node's, and UNKNOWN_LEADER_EPOCH (75) for a newer epoch.
3. NOT_LEADER_OR_FOLLOWER (6) if the node is not the leader.
4. INVALID_REQUEST (42) if the last fetched epoch is newer than the node's epoch.

While there is no leader, the response is held back for up to the request's max wait. A resigned real leader responds at
once, but that state is brief. Followers retry without backoff, a thousand times a second.

Every response, even an error, names the leader and, from version 17, its endpoint. Without them real nodes exit or
spin. A successful response has one of these:

* A snapshot id, if the follower fetches from offset 0 or from before the log start, or has records of a lost log.
* The diverging epoch, if the follower's log is not a prefix of the leader's.
* Records, in whole batches. The first batch is sent however large it is.
* No data. This is sent at once if the follower's high watermark is stale, and otherwise after its max wait.

Records that the leader itself may still lose are not sent. Fetch sessions and per-partition size limits are not
implemented, since no node uses them for the metadata log.
"""

from __future__ import annotations

import logging
from functools import partial

import trio

from kafkaproto.common.constants import METADATA_TOPIC_ID
from kafkaproto.messages import FetchRequest, FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition
from kafkaproto.messages.fetch_response import (
    EpochEndOffset,
    FetchableTopicResponse,
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionData,
    SnapshotId,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.fetch import fetch_empty_partitions
from mockcontroller.decisions.quorum.raft_responses import check_leader, check_metadata_partition, leader_endpoints
from mockcontroller.decisions.results import ControllerResult, DeferredResult, ReadResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import decides_itself, reads
from mockcontroller.state.node import NodeState
from mockcontroller.state.raft import NO_LEADER

UNKNOWN_HIGH_WATERMARK = 2**63 - 1
"""The default of the request's high watermark, which applies in versions that lack the field."""

MOST_BYTES = 1_048_576
"""The limit for the records of one response, which is the size that 4.4 nodes request.

Older nodes request more, but many responses may be buffered at once.
"""

MOST_WAIT_S = 30.0
"""The limit for a request's max wait, since a vanished client holds its connection until the response is sent.

Real nodes wait 0.5 s.
"""

_FIRST_VERSION_WITH_ENDPOINTS = 17
"""The first version whose response has the leader's endpoint. Version 16 has the field, but only brokers fill it."""

logger = logging.getLogger("mockcontroller.handlers")


@decides_itself(ApiKey.FETCH)
def fetch(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Return records of the metadata log, and wait for new records if the follower has all of them."""
    request = context.request.body
    assert isinstance(request, FetchRequest)
    partitions_by_topic = []
    for topic in request.topics:
        partitions_by_topic.append((topic.topic_id, [partition.partition for partition in topic.partitions]))
    code = check_metadata_partition(node, request.cluster_id, partitions_by_topic)
    if code is not None:
        return ControllerResult.reject(FetchResponse(error_code=int(code)))

    version = context.request.api_version
    partition = request.topics[0].partitions[0]
    result = _try_fetch(node, version, request, partition)
    if result is not None:
        return result

    async def wait_for_change() -> None:
        await node.raft.replication.growth.wait(min(request.max_wait_ms / 1000, MOST_WAIT_S))

    def retry(node: NodeState, _: None) -> ControllerResult:
        result = _try_fetch(node, version, request, partition, has_waited=True)
        # The request is not deferred a second time. After an empty response the follower fetches again.
        return result if isinstance(result, ControllerResult) else _respond(node, version)

    return DeferredResult(wait_for_change, retry)


@reads(ApiKey.FETCH, listener="broker", left_out="fetch sessions, and waits of more than 30 s")
def fetch_from_broker(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Serve a Fetch on a broker listener, where every partition is empty."""
    return fetch_empty_partitions(node, context, MOST_WAIT_S)


def _try_fetch(
    node: NodeState, version: int, request: FetchRequest, partition: FetchPartition, *, has_waited: bool = False
) -> ControllerResult | DeferredResult | None:
    """Return the response, a deferred result if the records are only on disk, or ``None`` if the request must wait."""
    raft = node.raft
    offset = partition.fetch_offset
    last_fetched_epoch = partition.last_fetched_epoch

    code = _check_partition(node, request, partition)
    if code is not None:
        is_leaderless = code is ErrorCode.NOT_LEADER_OR_FOLLOWER and raft.leader_id == NO_LEADER
        may_wait = request.max_wait_ms != 0 and not has_waited
        if is_leaderless and may_wait:
            return None
        return _respond(node, version, error_code=int(code), high_watermark=-1)

    needs_snapshot = offset == 0 or raft.log.begins_after(offset, last_fetched_epoch)
    if needs_snapshot:
        newest_snapshot = raft.replication.snapshots.newest()
        if newest_snapshot is not None:
            snapshot_id = SnapshotId(end_offset=newest_snapshot.end_offset, epoch=newest_snapshot.epoch)
            return _respond(node, version, snapshot_id=snapshot_id)

    has_lost_log = 0 < last_fetched_epoch < raft.first_epoch
    knows_high_watermark = 0 <= partition.high_watermark < UNKNOWN_HIGH_WATERMARK
    if has_lost_log and not knows_high_watermark:
        # The follower has just started, with records of a log that the mock has lost. A snapshot replaces them and
        # names the voters. A diverging epoch would also drop them, but the follower would never find the controllers.
        return _respond(node, version, snapshot_id=_take_snapshot(node))

    epoch_end = raft.log.end_of_epoch(last_fetched_epoch)
    has_diverged = epoch_end.epoch != last_fetched_epoch or epoch_end.offset < offset
    if has_diverged:
        loses_committed_records = epoch_end.offset < partition.high_watermark < UNKNOWN_HIGH_WATERMARK
        if loses_committed_records:
            _warn_of_lost_records(request.replica_state.replica_id)
        diverging_epoch = EpochEndOffset(epoch=epoch_end.epoch, end_offset=epoch_end.offset)
        return _respond(node, version, diverging_epoch=diverging_epoch)

    return _serve_records(node, version, request, partition)


def _serve_records(
    node: NodeState, version: int, request: FetchRequest, partition: FetchPartition
) -> ControllerResult | DeferredResult | None:
    """Record the progress of a follower whose log matches the leader's, and respond with the next records.

    Returns ``None`` if the request must wait for new records or a new high watermark.
    """
    raft = node.raft
    offset = partition.fetch_offset

    # Depending on the version, one of these fields has the replica id, and the other has the default -1.
    replica_id = max(request.replica_id, request.replica_state.replica_id)
    if replica_id >= 0:
        raft.record_fetch(replica_id, partition.replica_directory_id, offset, node.live_voters(), node.now_ms)

    max_bytes = min(request.max_bytes, MOST_BYTES)
    records_or_reader = raft.log.read(offset, raft.acknowledged_end, max_bytes, node.schema_set)
    if not isinstance(records_or_reader, bytes):
        # For batches that are only on disk, the log returns a blocking function that reads them.
        read_in_thread = partial(trio.to_thread.run_sync, records_or_reader, limiter=raft.replication.readers)
        return DeferredResult(read_in_thread, lambda node, records: _respond(node, version, records=records))

    records = records_or_reader
    is_follower_behind = bool(records) or partition.high_watermark < node.committed.end_offset
    if is_follower_behind or request.max_wait_ms == 0:
        return _respond(node, version, records=records)
    return None


def _check_partition(node: NodeState, request: FetchRequest, partition: FetchPartition) -> ErrorCode | None:
    non_negative_fields = (
        request.max_wait_ms,
        partition.fetch_offset,
        partition.last_fetched_epoch,
        partition.current_leader_epoch,
    )
    if min(non_negative_fields) < 0:
        return ErrorCode.INVALID_REQUEST
    code = check_leader(node, partition.current_leader_epoch)
    if code is not None:
        return code
    if partition.last_fetched_epoch > node.epoch:
        return ErrorCode.INVALID_REQUEST
    return None


def _take_snapshot(node: NodeState) -> SnapshotId:
    """Take a snapshot of the committed image, and return its id."""
    last_epoch = node.raft.log.last_epoch
    snapshot = node.raft.replication.snapshots.set_latest(node.committed, last_epoch, node.now_ms)
    return SnapshotId(end_offset=snapshot.end_offset, epoch=snapshot.epoch)


def _warn_of_lost_records(replica_id: int) -> None:
    logger.warning(
        "node %d has committed records that this log lacks, and will exit: an in-memory log is lost when its "
        "mock stops; restart the node, or keep the log with --data-dir",
        replica_id,
    )


def _respond(
    node: NodeState,
    version: int,
    *,
    error_code: int = 0,
    high_watermark: int | None = None,
    records: bytes = b"",
    snapshot_id: SnapshotId | None = None,
    diverging_epoch: EpochEndOffset | None = None,
) -> ControllerResult:
    """Build a response that names the leader. ``high_watermark`` defaults to the end of the committed records."""
    if high_watermark is None:
        high_watermark = node.committed.end_offset
    partition = PartitionData(
        error_code=error_code,
        high_watermark=high_watermark,
        log_start_offset=node.raft.log.start_offset,
        current_leader=LeaderIdAndEpoch(leader_id=node.leader_id, leader_epoch=node.epoch),
        records=records,
    )
    if snapshot_id is not None:
        partition.snapshot_id = snapshot_id
    if diverging_epoch is not None:
        partition.diverging_epoch = diverging_epoch

    topic = FetchableTopicResponse(topic_id=METADATA_TOPIC_ID, partitions=[partition])
    response = FetchResponse(responses=[topic])
    if version >= _FIRST_VERSION_WITH_ENDPOINTS:
        response.node_endpoints = leader_endpoints(node, NodeEndpoint)
    return ControllerResult.at_once(response)
