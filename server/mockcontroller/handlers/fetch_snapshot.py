"""FetchSnapshot, key 59, versions 0–1, controller listener. KIP-630, KIP-853.

A node reads the snapshot that a Fetch response named, in chunks that need not end at batch boundaries.

Errors:

* CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION on CLUSTER.
* INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
* UNKNOWN_SERVER_ERROR (-1), without any topics, for another topic, an unknown snapshot, a position outside the
  snapshot, another epoch, or a node that is not the leader. Real controllers of 4.2 and 4.4 do the same. The follower
  then fetches again.
"""

from __future__ import annotations

from functools import partial

import trio

from kafkaproto.common.constants import METADATA_TOPIC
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
from kafkaproto.records.snapshot import SnapshotId as StoredSnapshotId
from mockcontroller.decisions.quorum.raft_responses import check_leader, check_metadata_partition, leader_endpoints
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.fetch import MOST_BYTES
from mockcontroller.handlers.registry import decides_itself
from mockcontroller.replication.snapshots import SnapshotChunk
from mockcontroller.state.node import NodeState

_FIRST_VERSION_WITH_ENDPOINTS = 1


@decides_itself(ApiKey.FETCH_SNAPSHOT)
def fetch_snapshot(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Return one chunk of a snapshot."""
    request = context.request.body
    assert isinstance(request, FetchSnapshotRequest)
    partitions_by_topic = []
    for topic in request.topics:
        partitions_by_topic.append((topic.name, [partition.partition for partition in topic.partitions]))
    code = check_metadata_partition(node, request.cluster_id, partitions_by_topic)
    if code is ErrorCode.INCONSISTENT_CLUSTER_ID:
        return _reject(code)
    if code is not None:
        return _reject(ErrorCode.UNKNOWN_SERVER_ERROR)

    requested = request.topics[0].partitions[0]
    if check_leader(node, requested.current_leader_epoch) is not None:
        return _reject(ErrorCode.UNKNOWN_SERVER_ERROR)
    node.raft.record_voter_contact(request.replica_id, requested.replica_directory_id, node.live_voters())

    snapshot_id = StoredSnapshotId(requested.snapshot_id.end_offset, requested.snapshot_id.epoch)
    max_bytes = max(1, min(request.max_bytes, MOST_BYTES))
    replication = node.raft.replication
    read_chunk = partial(replication.snapshots.read, snapshot_id, requested.position, max_bytes, node.schema_set)

    def respond(node: NodeState, chunk: SnapshotChunk | None) -> ControllerResult:
        if chunk is None:
            return _reject(ErrorCode.UNKNOWN_SERVER_ERROR)
        partition = PartitionSnapshot(
            snapshot_id=SnapshotId(end_offset=snapshot_id.end_offset, epoch=snapshot_id.epoch),
            current_leader=LeaderIdAndEpoch(leader_id=node.leader_id, leader_epoch=node.epoch),
            size=chunk.size,
            position=requested.position,
            unaligned_records=chunk.data,
        )
        response = FetchSnapshotResponse(topics=[TopicSnapshot(name=METADATA_TOPIC, partitions=[partition])])
        if context.request.api_version >= _FIRST_VERSION_WITH_ENDPOINTS:
            response.node_endpoints = leader_endpoints(node, NodeEndpoint)
        return ControllerResult.at_once(response)

    # Reading a snapshot may block, so it runs in a thread.
    return DeferredResult(partial(trio.to_thread.run_sync, read_chunk, limiter=replication.readers), respond)


def _reject(code: ErrorCode) -> ControllerResult:
    return ControllerResult.reject(FetchSnapshotResponse(error_code=int(code)))
