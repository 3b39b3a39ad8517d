"""Builds the requests of a quorum election."""

from __future__ import annotations

import uuid
from typing import Any

from kafkaproto.messages import (
    BeginQuorumEpochRequest,
    EndQuorumEpochRequest,
    VoteRequest,
    begin_quorum_epoch_request,
    end_quorum_epoch_request,
    vote_request,
)

SELF, OTHER, THIRD = 3000, 3001, 3002
LOG_END = 1_000_000
TOPIC = "__cluster_metadata"


def vote_of(candidate_id: int, epoch: int, **fields: Any) -> VoteRequest:
    candidate = vote_request.PartitionData(
        **{
            "replica_epoch": epoch,
            "replica_id": candidate_id,
            "replica_directory_id": uuid.UUID(int=candidate_id),
            "last_offset_epoch": 1,
            "last_offset": LOG_END,
            **fields,
        }
    )
    return VoteRequest(voter_id=SELF, topics=[vote_request.TopicData(topic_name=TOPIC, partitions=[candidate])])


def begin_of(leader_id: int, epoch: int) -> BeginQuorumEpochRequest:
    partition = begin_quorum_epoch_request.PartitionData(leader_id=leader_id, leader_epoch=epoch)
    return BeginQuorumEpochRequest(
        voter_id=SELF,
        topics=[begin_quorum_epoch_request.TopicData(topic_name=TOPIC, partitions=[partition])],
        leader_endpoints=[begin_quorum_epoch_request.LeaderEndpoint(name="CONTROLLER", host="there", port=9095)],
    )


def end_of(leader_id: int, epoch: int) -> EndQuorumEpochRequest:
    partition = end_quorum_epoch_request.PartitionData(leader_id=leader_id, leader_epoch=epoch)
    return EndQuorumEpochRequest(
        topics=[end_quorum_epoch_request.TopicData(topic_name=TOPIC, partitions=[partition])]
    )  # fmt: skip
