"""The APIs of messages, groups and transactions, at a broker's listener. The mock has none of these.

The answers are those of a real broker that leads no partition and coordinates no group. So clients look for one that
does: a real broker, once it has joined. Until then the log says once how to start one.

* NOT_LEADER_OR_FOLLOWER (6) for messages. A producer that wants no answer gets a closed connection.
* NOT_COORDINATOR (16) for what a coordinator has to do.
* COORDINATOR_LOAD_IN_PROGRESS (14) for a producer id without a transaction.
* LOG_DIR_NOT_FOUND (57) for a replica that is to be moved to another directory.
* No groups, transactions and log directories are listed.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping

from kafkaproto.messages import (
    AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
    FetchRequest,
    FetchResponse,
    InitProducerIdRequest,
    InitProducerIdResponse,
    ProduceRequest,
)
from kafkaproto.messages.alter_replica_log_dirs_response import (
    AlterReplicaLogDirPartitionResult,
    AlterReplicaLogDirTopicResult,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.fetch_response import FetchableTopicResponse, PartitionData
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.handlers")

NOT_LEADER, NOT_COORDINATOR = ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_COORDINATOR

REFUSED: Mapping[ApiKey, ErrorCode] = {
    **dict.fromkeys(
        (
            ApiKey.PRODUCE, ApiKey.LIST_OFFSETS, ApiKey.DELETE_RECORDS, ApiKey.OFFSET_FOR_LEADER_EPOCH,
            ApiKey.WRITE_TXN_MARKERS, ApiKey.DESCRIBE_PRODUCERS, ApiKey.SHARE_FETCH, ApiKey.SHARE_ACKNOWLEDGE,
        ),
        NOT_LEADER,
    ),
    **dict.fromkeys(
        (
            ApiKey.OFFSET_COMMIT, ApiKey.OFFSET_FETCH, ApiKey.OFFSET_DELETE, ApiKey.JOIN_GROUP, ApiKey.HEARTBEAT,
            ApiKey.LEAVE_GROUP, ApiKey.SYNC_GROUP, ApiKey.DESCRIBE_GROUPS, ApiKey.DELETE_GROUPS,
            ApiKey.CONSUMER_GROUP_HEARTBEAT, ApiKey.CONSUMER_GROUP_DESCRIBE,
            ApiKey.SHARE_GROUP_HEARTBEAT, ApiKey.SHARE_GROUP_DESCRIBE, ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS,
            ApiKey.ALTER_SHARE_GROUP_OFFSETS, ApiKey.DELETE_SHARE_GROUP_OFFSETS,
            ApiKey.INITIALIZE_SHARE_GROUP_STATE, ApiKey.READ_SHARE_GROUP_STATE, ApiKey.WRITE_SHARE_GROUP_STATE,
            ApiKey.DELETE_SHARE_GROUP_STATE, ApiKey.READ_SHARE_GROUP_STATE_SUMMARY,
            ApiKey.STREAMS_GROUP_HEARTBEAT, ApiKey.STREAMS_GROUP_DESCRIBE,
            ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE,
            ApiKey.ADD_PARTITIONS_TO_TXN, ApiKey.ADD_OFFSETS_TO_TXN, ApiKey.END_TXN, ApiKey.TXN_OFFSET_COMMIT,
            ApiKey.DESCRIBE_TRANSACTIONS,
        ),
        NOT_COORDINATOR,
    ),
}  # fmt: skip
"""By API, the error that takes the place of what is asked for."""

EMPTY = (ApiKey.LIST_GROUPS, ApiKey.LIST_TRANSACTIONS, ApiKey.DESCRIBE_LOG_DIRS)
"""Apis that list what there is."""


def point_to_real_brokers(node: NodeState) -> None:
    """Say once how to start one."""
    if not node.data_plane_missed:
        node.data_plane_missed = True
        logger.warning(
            "clients want messages or groups, and this mock has none; a real broker that joins it has: "
            "real-kafka %s broker --bootstrap-controller %s",
            node.facts.full,
            Address(*node.raft.addresses[node.node_id]),
        )


def _reject(code: ErrorCode) -> Callable[[NodeState, RequestContext], ReadResult]:
    def refuse(node: NodeState, context: RequestContext) -> ReadResult:
        point_to_real_brokers(node)
        return ReadResult(error_response(node.schema_set, context.request, code))

    return refuse


def _list_nothing(node: NodeState, context: RequestContext) -> ReadResult:
    response: type[Message] = node.schema_set.response(context.request.api_key)
    return ReadResult(response())


def _reject_without_response(request: ProduceRequest) -> str | None:
    return None if request.acks else "no message can be written here, and the client wants no answer"


for _key, _code in REFUSED.items():
    _check = _reject_without_response if _key == ApiKey.PRODUCE else None
    reads(_key, listener="broker", refuses_at_once=_check)(_reject(_code))
for _key in EMPTY:
    reads(_key, listener="broker")(_list_nothing)


@reads(ApiKey.FETCH, listener="broker")
def fetch(node: NodeState, context: RequestContext) -> ReadResult:
    """Refuse each partition. An error of the whole request would be one of the client's session."""
    request = context.request.body
    assert isinstance(request, FetchRequest)
    point_to_real_brokers(node)
    response = FetchResponse()
    for topic in request.topics:
        partitions = [
            PartitionData(
                partition_index=partition.partition, error_code=int(NOT_LEADER), high_watermark=-1, records=b""
            )
            for partition in topic.partitions
        ]
        response.responses.append(
            FetchableTopicResponse(topic=topic.topic, topic_id=topic.topic_id, partitions=partitions)
        )
    return ReadResult(response)


@reads(ApiKey.INIT_PRODUCER_ID, listener="broker")
def init_producer_id(node: NodeState, context: RequestContext) -> ReadResult:
    """Let the producer try again."""
    request = context.request.body
    assert isinstance(request, InitProducerIdRequest)
    point_to_real_brokers(node)
    code = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS if request.transactional_id is None else NOT_COORDINATOR
    return ReadResult(InitProducerIdResponse(error_code=int(code), producer_epoch=-1))


@reads(ApiKey.ALTER_REPLICA_LOG_DIRS, listener="broker")
def alter_replica_log_dirs(node: NodeState, context: RequestContext) -> ReadResult:
    """Refuse each partition."""
    request = context.request.body
    assert isinstance(request, AlterReplicaLogDirsRequest)
    code = int(ErrorCode.LOG_DIR_NOT_FOUND)
    results = [
        AlterReplicaLogDirTopicResult(
            topic_name=topic.name,
            partitions=[
                AlterReplicaLogDirPartitionResult(partition_index=partition, error_code=code)
                for partition in topic.partitions
            ],
        )
        for directory in request.dirs
        for topic in directory.topics
    ]
    return ReadResult(AlterReplicaLogDirsResponse(results=results))
