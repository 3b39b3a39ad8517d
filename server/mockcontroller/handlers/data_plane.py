"""The broker APIs that need records, group members or transactions, which the mock does not have.

They return retriable errors, so that clients wait for a real broker. The log says once how to start one.

* NOT_LEADER_OR_FOLLOWER (6) for records. With ``acks=0`` the connection is closed instead.
* NOT_COORDINATOR (16) for group membership and transactions.
* COORDINATOR_LOAD_IN_PROGRESS (14) for the producer id of an idempotent producer.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping

from kafkaproto.messages import InitProducerIdRequest, InitProducerIdResponse, ProduceRequest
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
        (ApiKey.PRODUCE, ApiKey.WRITE_TXN_MARKERS, ApiKey.SHARE_FETCH, ApiKey.SHARE_ACKNOWLEDGE),
        NOT_LEADER,
    ),
    **dict.fromkeys(
        (
            ApiKey.JOIN_GROUP, ApiKey.HEARTBEAT, ApiKey.SYNC_GROUP, ApiKey.CONSUMER_GROUP_HEARTBEAT,
            ApiKey.SHARE_GROUP_HEARTBEAT, ApiKey.ALTER_SHARE_GROUP_OFFSETS,
            ApiKey.INITIALIZE_SHARE_GROUP_STATE, ApiKey.READ_SHARE_GROUP_STATE, ApiKey.WRITE_SHARE_GROUP_STATE,
            ApiKey.DELETE_SHARE_GROUP_STATE, ApiKey.READ_SHARE_GROUP_STATE_SUMMARY,
            ApiKey.STREAMS_GROUP_HEARTBEAT, ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE,
            ApiKey.ADD_PARTITIONS_TO_TXN, ApiKey.ADD_OFFSETS_TO_TXN, ApiKey.END_TXN, ApiKey.TXN_OFFSET_COMMIT,
        ),
        NOT_COORDINATOR,
    ),
}  # fmt: skip
"""The error code of each rejected API."""

EMPTY = (ApiKey.LIST_GROUPS, ApiKey.LIST_TRANSACTIONS, ApiKey.DESCRIBE_LOG_DIRS)
"""Kept for compatibility. These APIs have their own handlers."""


def point_to_real_brokers(node: NodeState) -> None:
    """Log once how to start a real broker."""
    if not node.data_plane_missed:
        node.data_plane_missed = True
        logger.warning(
            "a client is waiting to produce or to join a group, which needs a real broker: "
            "start the mock with --real-brokers 1, or run "
            "real-kafka %s broker --bootstrap-controller %s",
            node.facts.full,
            Address(*node.raft.addresses[node.node_id]),
        )


def _reject(code: ErrorCode) -> Callable[[NodeState, RequestContext], ReadResult]:
    def reject(node: NodeState, context: RequestContext) -> ReadResult:
        point_to_real_brokers(node)
        return ReadResult(error_response(node.schema_set, context.request, code))

    return reject


def _reject_without_response(request: ProduceRequest) -> str | None:
    return None if request.acks else "the mock stores no records, and acks=0 allows no error response"


for _key, _code in REFUSED.items():
    _check = _reject_without_response if _key == ApiKey.PRODUCE else None
    reads(_key, listener="broker", refuses_at_once=_check)(_reject(_code))


@reads(ApiKey.INIT_PRODUCER_ID, listener="broker")
def init_producer_id(node: NodeState, context: RequestContext) -> ReadResult:
    """Make the producer retry."""
    request = context.request.body
    assert isinstance(request, InitProducerIdRequest)
    point_to_real_brokers(node)
    code = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS if request.transactional_id is None else NOT_COORDINATOR
    return ReadResult(InitProducerIdResponse(error_code=int(code), producer_epoch=-1))
