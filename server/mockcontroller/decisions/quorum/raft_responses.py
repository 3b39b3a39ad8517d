"""The validation and leader endpoints shared by the Raft APIs."""

from __future__ import annotations

import uuid
from collections.abc import Callable, Iterable
from typing import Any, Protocol, TypeVar

from kafkaproto.common.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.messages.base import ZERO_UUID, Message
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

LAST_EPOCH_FROM_ELSEWHERE = 2**31 - 2**20
"""The highest epoch that is accepted from another node. Epochs are int32, and local elections need some headroom."""

_FIRST_VERSION_WITH_ENDPOINTS = 1


class NodeEndpoint(Protocol):
    """The struct for a leader's endpoint. Each Raft response defines its own class with these fields."""

    def __init__(self, *, node_id: int, host: str, port: int) -> None: ...


class Partition(Protocol):
    """The struct for the metadata partition. Each Raft response defines its own class with these fields."""

    leader_id: int
    leader_epoch: int


E = TypeVar("E", bound=NodeEndpoint)


def respond_as_voter(
    node: NodeState, context: RequestContext, response_type: type[Message], decide: Callable[[Any], Partition]
) -> ControllerResult:
    """Handle Vote, BeginQuorumEpoch or EndQuorumEpoch, whose messages have the same structure.

    ``decide`` takes the request's partition and returns the response's partition. The leader and its epoch are added
    to that partition afterwards.
    """
    # The messages of the three APIs share field names, but no base class.
    request: Any = context.request.body
    response: Any = response_type()

    requested = []
    for topic in request.topics:
        indexes = [partition.partition_index for partition in topic.partitions]
        requested.append((topic.topic_name, indexes))
    error_code = check_metadata_partition(node, request.cluster_id, requested)
    if error_code is not None:
        response.error_code = int(error_code)
        return ControllerResult.reject(response)

    response_partition = decide(request.topics[0].partitions[0])
    response_partition.leader_id = node.leader_id
    response_partition.leader_epoch = node.epoch
    response.topics = [response.STRUCTS["TopicData"](topic_name=METADATA_TOPIC, partitions=[response_partition])]
    if context.request.api_version >= _FIRST_VERSION_WITH_ENDPOINTS:
        response.node_endpoints = leader_endpoints(node, response.STRUCTS["NodeEndpoint"])
    return ControllerResult.at_once(response)


def check_metadata_partition(
    node: NodeState, cluster_id: str | None, asked: Iterable[tuple[object, list[int]]]
) -> ErrorCode | None:
    """Return an error unless the request is for this cluster, and only for partition 0 of __cluster_metadata.

    A null cluster id matches any cluster. ``asked`` has each requested topic, by name or id, with its partitions.
    """
    if cluster_id is not None and cluster_id != node.cluster_id:
        return ErrorCode.INCONSISTENT_CLUSTER_ID
    requested = list(asked)
    if requested in ([(METADATA_TOPIC, [0])], [(METADATA_TOPIC_ID, [0])]):
        return None
    return ErrorCode.INVALID_REQUEST


def check_new_epoch(node: NodeState, epoch: int) -> ErrorCode | None:
    """Return an error if another node proposes an epoch that is older than this node's, or too high."""
    if epoch < node.epoch:
        return ErrorCode.FENCED_LEADER_EPOCH
    if epoch > LAST_EPOCH_FROM_ELSEWHERE:
        return ErrorCode.INVALID_REQUEST
    return None


def check_recipient(node: NodeState, voter_id: int, directory_id: uuid.UUID) -> ErrorCode | None:
    """Return an error if the request is meant for another voter.

    A negative id matches any node, whatever the directory id is, and the zero directory id matches any directory.
    """
    if voter_id < 0:
        return None
    if voter_id == node.node_id and directory_id in (ZERO_UUID, node.raft.directory_id(node.node_id, node.random)):
        return None
    return ErrorCode.INVALID_VOTER_KEY


def check_epoch(node: NodeState, epoch: int) -> ErrorCode | None:
    """Return an error unless the epoch is this node's current epoch."""
    if epoch == node.epoch:
        return None
    return ErrorCode.FENCED_LEADER_EPOCH if epoch < node.epoch else ErrorCode.UNKNOWN_LEADER_EPOCH


def check_leader(node: NodeState, epoch: int) -> ErrorCode | None:
    """Return an error unless this node is the leader in that epoch."""
    epoch_error = check_epoch(node, epoch)
    if epoch_error is not None:
        return epoch_error
    return None if node.leads else ErrorCode.NOT_LEADER_OR_FOLLOWER


def leader_endpoints(node: NodeState, kind: type[E]) -> list[E]:
    """Return a list with the leader's endpoint as a struct of class ``kind``, or an empty list if it is unknown."""
    address = node.leader_address
    if address is None:
        return []
    host, port = address
    return [kind(node_id=node.leader_id, host=host, port=port)]
