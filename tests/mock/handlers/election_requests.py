"""Builds the requests of a quorum election."""

from __future__ import annotations

import uuid

from kafkaproto.common.constants import METADATA_TOPIC
from kafkaproto.messages import (
    BeginQuorumEpochRequest,
    EndQuorumEpochRequest,
    VoteRequest,
    begin_quorum_epoch_request,
    end_quorum_epoch_request,
    vote_request,
)

LOCAL_VOTER_ID = 3000
"""The controller under test. The other two voters run elsewhere."""
SECOND_VOTER_ID = 3001
THIRD_VOTER_ID = 3002
LOG_END = 1_000_000
"""A candidate's log end offset, which is ahead of every test's log."""
LAST_RECORD_EPOCH = 1
"""The leader epoch of the last record in a candidate's log."""


def build_vote(candidate_id: int, epoch: int, **fields: object) -> VoteRequest:
    """Build the Vote request of a candidate. ``fields`` override those of its partition."""
    default_fields = {
        "replica_epoch": epoch,
        "replica_id": candidate_id,
        "replica_directory_id": uuid.UUID(int=candidate_id),
        "last_offset_epoch": LAST_RECORD_EPOCH,
        "last_offset": LOG_END,
    }
    candidate = vote_request.PartitionData(**(default_fields | fields))
    return VoteRequest(
        voter_id=LOCAL_VOTER_ID, topics=[vote_request.TopicData(topic_name=METADATA_TOPIC, partitions=[candidate])]
    )


def build_begin_epoch(leader_id: int, epoch: int) -> BeginQuorumEpochRequest:
    """Build the request by which a new leader announces its epoch."""
    partition = begin_quorum_epoch_request.PartitionData(leader_id=leader_id, leader_epoch=epoch)
    return BeginQuorumEpochRequest(
        voter_id=LOCAL_VOTER_ID,
        topics=[begin_quorum_epoch_request.TopicData(topic_name=METADATA_TOPIC, partitions=[partition])],
        leader_endpoints=[begin_quorum_epoch_request.LeaderEndpoint(name="CONTROLLER", host="there", port=9095)],
    )


def build_end_epoch(leader_id: int, epoch: int) -> EndQuorumEpochRequest:
    """Build the request by which a leader resigns."""
    partition = end_quorum_epoch_request.PartitionData(leader_id=leader_id, leader_epoch=epoch)
    return EndQuorumEpochRequest(
        topics=[end_quorum_epoch_request.TopicData(topic_name=METADATA_TOPIC, partitions=[partition])]
    )
