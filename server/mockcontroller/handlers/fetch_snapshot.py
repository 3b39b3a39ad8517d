"""FetchSnapshot, key 59, versions 0–1, controller listener. KIP-630, KIP-853.

A node reads the snapshot that a Fetch response named, in chunks that need not end at batch boundaries.

Errors: CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER; INCONSISTENT_CLUSTER_ID (104). Any other
invalid request gets UNKNOWN_SERVER_ERROR (-1) and no topics, as at real controllers of 4.2 and 4.4: another topic, an
unknown snapshot, a position outside of it, another epoch, and a node that doesn't lead. Nodes then fetch again.
"""

from __future__ import annotations

from functools import partial

import trio

from kafkaproto.constants import METADATA_TOPIC
from kafkaproto.messages import FetchSnapshotRequest, FetchSnapshotResponse
from kafkaproto.messages.fetch_snapshot_response import (
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionSnapshot,
    SnapshotId,
    TopicSnapshot,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.snapshot import SnapshotId as WantedId
from mockcontroller.decisions.quorum.raft_responses import check_leader, check_metadata_partition, leader_endpoints
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.fetch import MOST_BYTES
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.replication.snapshots import SnapshotChunk
from mockcontroller.state.node import NodeState


@decides_itself(ApiKey.FETCH_SNAPSHOT)
def fetch_snapshot(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Some bytes of a snapshot."""
    request = context.request.body
    assert isinstance(request, FetchSnapshotRequest)
    topics = [(topic.name, [partition.partition for partition in topic.partitions]) for topic in request.topics]
    rejection = check_metadata_partition(node, request.cluster_id, topics)
    if rejection is not None:
        other_cluster = rejection is ErrorCode.INCONSISTENT_CLUSTER_ID
        return _refuses(rejection if other_cluster else ErrorCode.UNKNOWN_SERVER_ERROR)
    requested = request.topics[0].partitions[0]
    if check_leader(node, requested.current_leader_epoch) is not None:
        return _refuses(ErrorCode.UNKNOWN_SERVER_ERROR)
    node.raft.record_voter_contact(request.replica_id, requested.replica_directory_id, node.live_voters())
    wanted = WantedId(requested.snapshot_id.end_offset, requested.snapshot_id.epoch)
    replication = node.raft.replication
    read = partial(
        replication.snapshots.read,
        wanted,
        requested.position,
        max(1, min(request.max_bytes, MOST_BYTES)),
        node.schema_set,
    )

    def then(node: NodeState, part: SnapshotChunk | None) -> ControllerResult:
        if part is None:
            return _refuses(ErrorCode.UNKNOWN_SERVER_ERROR)
        found = PartitionSnapshot(
            snapshot_id=SnapshotId(end_offset=wanted.end_offset, epoch=wanted.epoch),
            current_leader=LeaderIdAndEpoch(leader_id=node.leader_id, leader_epoch=node.epoch),
            size=part.size,
            position=requested.position,
            unaligned_records=part.data,
        )
        response = FetchSnapshotResponse(topics=[TopicSnapshot(name=METADATA_TOPIC, partitions=[found])])
        if context.request.api_version >= 1:
            response.node_endpoints = leader_endpoints(node, NodeEndpoint)
        return ControllerResult.at_once(response)

    return DeferredResult(partial(trio.to_thread.run_sync, read, limiter=replication.readers), then)


def _refuses(code: ErrorCode) -> ControllerResult:
    return ControllerResult.reject(FetchSnapshotResponse(error_code=int(code)))
