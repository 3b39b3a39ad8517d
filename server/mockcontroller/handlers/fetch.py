"""Fetch, key 1, controller listener. KIP-595, KIP-630, KIP-1166.

Brokers and controllers fetch partition 0 of __cluster_metadata from the leader (kafka-behaviour, §8).

Errors of the whole request: CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER;
INCONSISTENT_CLUSTER_ID (104); INVALID_REQUEST (42) for anything but that partition.

Errors of the partition, in this order: 42 for a negative offset, epoch or waiting time; FENCED_LEADER_EPOCH (74) and
UNKNOWN_LEADER_EPOCH (75) for another epoch than the node's; NOT_LEADER_OR_FOLLOWER (6) where it doesn't lead; 42 for a
last epoch above its own.

Without a leader, the response waits for one, up to the request's max wait. A resigned real leader responds at once, but
only briefly; nodes retry without backoff, a thousand times a second.

Every response, even an error, has the leader and, from version 17, its endpoint; without them real nodes exit or spin.
A success has:

* a snapshot's id, for a node that begins at offset 0, or before the log does, or with a log that is lost;
* the diverging epoch, for a node whose log isn't a beginning of this one;
* records: whole batches, the first one however large it is;
* or nothing: at once if the node's high watermark is stale, otherwise after its max wait.

Records that the leader itself may still lose are not sent.  Left out: fetch sessions and limits of partitions, which no
node uses here.
"""

from __future__ import annotations

import logging
from functools import partial

import trio

from kafkaproto.constants import METADATA_TOPIC_ID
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
"""The field's default in versions that lack it."""

MOST_BYTES = 1_048_576
"""The size that 4.4 nodes request. Older ones request more, but many responses may be buffered at once."""

MOST_WAIT_S = 30.0
"""Real nodes wait 0.5 s. A vanished client holds its connection until the response is sent."""

_FIRST_VERSION_WITH_ENDPOINTS = 17
"""Version 16 has the field too, but only brokers fill it there."""

logger = logging.getLogger("mockcontroller.handlers")


@decides_itself(ApiKey.FETCH)
def fetch(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Records of the metadata log."""
    request = context.request.body
    assert isinstance(request, FetchRequest)
    requested = [(topic.topic_id, [partition.partition for partition in topic.partitions]) for topic in request.topics]
    rejection = check_metadata_partition(node, request.cluster_id, requested)
    if rejection is not None:
        return ControllerResult.reject(FetchResponse(error_code=int(rejection)))
    version = context.request.api_version
    wanted = request.topics[0].partitions[0]
    found = _find(node, version, request, wanted)
    if found is not None:
        return found

    async def happened() -> None:
        await node.raft.replication.growth.wait(min(request.max_wait_ms / 1000, MOST_WAIT_S))

    def then(node: NodeState, _: None) -> ControllerResult:
        found = _find(node, version, request, wanted, waited=True)
        return found if isinstance(found, ControllerResult) else _respond(node, version)

    return DeferredResult(happened, then)


@reads(ApiKey.FETCH, listener="broker", left_out="fetch sessions, and waits of more than 30 s")
def fetch_from_broker(node: NodeState, context: RequestContext) -> ReadResult | DeferredResult:
    """Records of topics, of which there are none."""
    return fetch_empty_partitions(node, context, MOST_WAIT_S)


def _find(
    node: NodeState, version: int, request: FetchRequest, wanted: FetchPartition, *, waited: bool = False
) -> ControllerResult | DeferredResult | None:
    """The response, a function that reads it, or ``None`` if there is nothing new."""
    offset, raft = wanted.fetch_offset, node.raft
    rejection = _rejection(node, request, wanted)
    nobody_leads = rejection is ErrorCode.NOT_LEADER_OR_FOLLOWER and raft.leader_id == NO_LEADER
    if nobody_leads and request.max_wait_ms and not waited:
        return None
    if rejection is not None:
        return _respond(node, version, error_code=int(rejection), high_watermark=-1)
    if offset == 0 or raft.log.begins_after(offset, wanted.last_fetched_epoch):
        newest = raft.replication.snapshots.newest()
        if newest is not None:
            return _respond(node, version, snapshot_id=SnapshotId(end_offset=newest.end_offset, epoch=newest.epoch))
    if 0 < wanted.last_fetched_epoch < raft.first_epoch and not 0 <= wanted.high_watermark < UNKNOWN_HIGH_WATERMARK:
        # A node that starts with a log that is lost. It drops that for a snapshot, and reads the voters in it; after
        # a diverging epoch it would drop its log too, but never learn where the controllers are.
        last = raft.log.end_of_epoch(node.epoch).epoch
        taken = raft.replication.snapshots.take(node.committed, last, node.now_ms)
        return _respond(node, version, snapshot_id=SnapshotId(end_offset=taken.end_offset, epoch=taken.epoch))
    common = raft.log.end_of_epoch(wanted.last_fetched_epoch)
    if common.epoch != wanted.last_fetched_epoch or common.offset < offset:
        if common.offset < wanted.high_watermark < UNKNOWN_HIGH_WATERMARK:
            logger.warning(
                "node %d has committed records that this log lacks, and will exit: an in-memory log is lost when its "
                "mock stops; restart the node, or keep the log with --data-dir",
                request.replica_state.replica_id,
            )
        return _respond(node, version, diverging_epoch=EpochEndOffset(epoch=common.epoch, end_offset=common.offset))
    replica_id = max(request.replica_id, request.replica_state.replica_id)
    if replica_id >= 0:
        raft.record_fetch(replica_id, wanted.replica_directory_id, offset, node.live_voters(), node.now_ms)
    most_bytes = min(request.max_bytes, MOST_BYTES)
    records = raft.log.read(offset, raft.acknowledged_end, most_bytes, node.schema_set)
    if not isinstance(records, bytes):
        return DeferredResult(
            partial(trio.to_thread.run_sync, records, limiter=raft.replication.readers),
            lambda node, records: _respond(node, version, records=records),
        )
    if records or not request.max_wait_ms or wanted.high_watermark < node.committed.end_offset:
        return _respond(node, version, records=records)
    return None


def _rejection(node: NodeState, request: FetchRequest, wanted: FetchPartition) -> ErrorCode | None:
    if min(request.max_wait_ms, wanted.fetch_offset, wanted.last_fetched_epoch, wanted.current_leader_epoch) < 0:
        return ErrorCode.INVALID_REQUEST
    rejection = check_leader(node, wanted.current_leader_epoch)
    if rejection is None and wanted.last_fetched_epoch > node.epoch:
        return ErrorCode.INVALID_REQUEST
    return rejection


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
    found = PartitionData(
        error_code=error_code,
        high_watermark=node.committed.end_offset if high_watermark is None else high_watermark,
        log_start_offset=node.raft.log.start_offset,
        current_leader=LeaderIdAndEpoch(leader_id=node.leader_id, leader_epoch=node.epoch),
        records=records,
    )
    if snapshot_id is not None:
        found.snapshot_id = snapshot_id
    if diverging_epoch is not None:
        found.diverging_epoch = diverging_epoch
    topic = FetchableTopicResponse(topic_id=METADATA_TOPIC_ID, partitions=[found])
    response = FetchResponse(responses=[topic])
    if version >= _FIRST_VERSION_WITH_ENDPOINTS:
        response.node_endpoints = leader_endpoints(node, NodeEndpoint)
    return ControllerResult.at_once(response)
