"""The validation and leader endpoints shared by the Raft APIs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Protocol, TypeVar

from kafkaproto.constants import METADATA_TOPIC, METADATA_TOPIC_ID
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState

LAST_EPOCH_FROM_ELSEWHERE = 2**31 - 2**20
"""Epochs are int32. After a later one too few would be left for the elections here."""


class NodeEndpoint(Protocol):
    """Each response has a class of its own for this."""

    def __init__(self, *, node_id: int, host: str, port: int) -> None: ...


class Partition(Protocol):
    """So is what each response says of the log."""

    leader_id: int
    leader_epoch: int


E = TypeVar("E", bound=NodeEndpoint)


def respond_as_voter(
    node: NodeState, context: RequestContext, response_type: type[Message], decide: Callable[[Any], Partition]
) -> ControllerResult:
    """Handle Vote, BeginQuorumEpoch or EndQuorumEpoch, whose messages are alike.

    ``decide`` maps the request's partition to the response's, to which the leader is added.
    """
    request: Any = context.request.body
    response: Any = response_type()
    requested = [
        (topic.topic_name, [partition.partition_index for partition in topic.partitions]) for topic in request.topics
    ]
    rejection = check_metadata_partition(node, request.cluster_id, requested)
    if rejection is not None:
        response.error_code = int(rejection)
        return ControllerResult.reject(response)
    found = decide(request.topics[0].partitions[0])
    found.leader_id, found.leader_epoch = node.leader_id, node.epoch
    response.topics = [response.STRUCTS["TopicData"](topic_name=METADATA_TOPIC, partitions=[found])]
    if context.request.api_version >= 1:
        response.node_endpoints = leader_endpoints(node, response.STRUCTS["NodeEndpoint"])
    return ControllerResult.at_once(response)


def check_metadata_partition(
    node: NodeState, cluster_id: str | None, asked: Iterable[tuple[object, list[int]]]
) -> ErrorCode | None:
    """104 for another cluster's id, where null means any; 42 unless partition 0 of __cluster_metadata alone is asked
    for.  ``asked`` has each topic, by name or id, with its partitions.
    """
    if cluster_id is not None and cluster_id != node.cluster_id:
        return ErrorCode.INCONSISTENT_CLUSTER_ID
    return None if list(asked) in ([(METADATA_TOPIC, [0])], [(METADATA_TOPIC_ID, [0])]) else ErrorCode.INVALID_REQUEST


def check_new_epoch(node: NodeState, epoch: int) -> ErrorCode | None:
    """74 for an epoch that is over, and 42 for one that is too high."""
    if epoch < node.epoch:
        return ErrorCode.FENCED_LEADER_EPOCH
    return ErrorCode.INVALID_REQUEST if epoch > LAST_EPOCH_FROM_ELSEWHERE else None


def check_epoch(node: NodeState, epoch: int) -> ErrorCode | None:
    """74 for a past epoch, and 75 for an unknown one."""
    if epoch == node.epoch:
        return None
    return ErrorCode.FENCED_LEADER_EPOCH if epoch < node.epoch else ErrorCode.UNKNOWN_LEADER_EPOCH


def check_leader(node: NodeState, epoch: int) -> ErrorCode | None:
    """The same, and 6 if this node doesn't lead."""
    return check_epoch(node, epoch) or (None if node.leads else ErrorCode.NOT_LEADER_OR_FOLLOWER)


def leader_endpoints(node: NodeState, kind: type[E]) -> list[E]:
    """Where the leader is: one entry, or none if it is unknown."""
    address = node.leader_address
    return [] if address is None else [kind(node_id=node.leader_id, host=address[0], port=address[1])]
