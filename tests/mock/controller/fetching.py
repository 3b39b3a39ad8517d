"""Fetches the metadata log as brokers and controllers do."""

from __future__ import annotations

import uuid
from typing import Any

from kafkaproto.common.constants import METADATA_TOPIC_ID
from kafkaproto.messages import FetchRequest, FetchResponse
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic, ReplicaState
from kafkaproto.messages.fetch_response import PartitionData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.batch import RecordBatch, iter_batches
from mockcontroller.state.raft import NO_LEADER
from tests.support.mocks.controller_harness import Peer

# The node that fetches, unless a test names another.
FOLLOWER = 9991
FOLLOWER_DIRECTORY = uuid.UUID(int=0x1234)

_FETCH_VERSION = 18
"""The first version in which the fetcher reports its high watermark."""
_NO_HIGH_WATERMARK = -1


def build_fetch_request(
    epoch: int,
    offset: int = 0,
    last_epoch: int = 0,
    *,
    replica_id: int = FOLLOWER,
    directory_id: uuid.UUID = FOLLOWER_DIRECTORY,
    high_watermark: int = _NO_HIGH_WATERMARK,
    **fields: Any,
) -> FetchRequest:
    """Build a Fetch from ``offset``, by a node that knows the leader's ``epoch`` and has records up to ``last_epoch``.

    ``fields`` override those of the request. It does not wait for records unless they include ``max_wait_ms``.
    """
    partition = FetchPartition(
        current_leader_epoch=epoch,
        fetch_offset=offset,
        last_fetched_epoch=last_epoch,
        replica_directory_id=directory_id,
        high_watermark=high_watermark,
    )
    default_fields = {
        "max_bytes": 1_048_576,
        "replica_state": ReplicaState(replica_id=replica_id),
        "topics": [FetchTopic(topic_id=METADATA_TOPIC_ID, partitions=[partition])],
    }
    return FetchRequest(**(default_fields | fields))


async def fetch(peer: Peer, epoch: int, offset: int = 0, last_epoch: int = 0, **fields: Any) -> PartitionData:
    """Send a Fetch from `build_fetch_request`, and return the result for the metadata partition.

    Checks that the response has the leader's endpoint whenever it names a leader.
    """
    request = build_fetch_request(epoch, offset, last_epoch, **fields)
    response = await peer.send(FetchResponse, request, _FETCH_VERSION)
    assert response.error_code == ErrorCode.NONE
    (topic,) = response.responses
    (partition,) = topic.partitions
    leader_id = partition.current_leader.leader_id
    if leader_id != NO_LEADER:
        assert [endpoint.node_id for endpoint in response.node_endpoints] == [leader_id]
    return partition


def decode_batches(partition: PartitionData) -> list[RecordBatch]:
    """Decode the record batches of a fetch result."""
    return list(iter_batches(partition.records or b""))


async def catch_up(peer: Peer, **fields: Any) -> int:
    """Fetch the whole log as a new node does, and return the offset after it."""
    state = peer.controller.state
    offset = 0
    last_epoch = 0
    while batches := decode_batches(await fetch(peer, state.epoch, offset, last_epoch, **fields)):
        offset = batches[-1].last_offset + 1
        last_epoch = batches[-1].leader_epoch
    # The offset of a fetch acknowledges the records before it.
    await fetch(peer, state.epoch, offset, last_epoch, **fields)
    return offset
