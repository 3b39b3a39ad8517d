"""Rejects the broker APIs that need records, group members or transactions, which the mock does not have.

The errors are retriable, so that clients wait for a real broker. A single warning in the log explains how to reach one.

* NOT_LEADER_OR_FOLLOWER (6) for records. With ``acks=0`` the connection is closed instead.
* NOT_COORDINATOR (16) for group membership and transactions.
* COORDINATOR_LOAD_IN_PROGRESS (14) for the producer id of an idempotent producer.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping

from kafkaproto.messages import InitProducerIdRequest, InitProducerIdResponse, ProduceRequest
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.broker_role.registration import list_real_brokers
from mockcontroller.decisions.results import ReadResult
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import reads
from mockcontroller.state.node import NodeState

logger = logging.getLogger("mockcontroller.handlers")

NOT_LEADER = ErrorCode.NOT_LEADER_OR_FOLLOWER
NOT_COORDINATOR = ErrorCode.NOT_COORDINATOR

REFUSED: Mapping[ApiKey, ErrorCode] = {
    ApiKey.PRODUCE: NOT_LEADER,
    ApiKey.WRITE_TXN_MARKERS: NOT_LEADER,
    ApiKey.SHARE_FETCH: NOT_LEADER,
    ApiKey.SHARE_ACKNOWLEDGE: NOT_LEADER,
    ApiKey.JOIN_GROUP: NOT_COORDINATOR,
    ApiKey.HEARTBEAT: NOT_COORDINATOR,
    ApiKey.SYNC_GROUP: NOT_COORDINATOR,
    ApiKey.CONSUMER_GROUP_HEARTBEAT: NOT_COORDINATOR,
    ApiKey.SHARE_GROUP_HEARTBEAT: NOT_COORDINATOR,
    ApiKey.ALTER_SHARE_GROUP_OFFSETS: NOT_COORDINATOR,
    ApiKey.INITIALIZE_SHARE_GROUP_STATE: NOT_COORDINATOR,
    ApiKey.READ_SHARE_GROUP_STATE: NOT_COORDINATOR,
    ApiKey.WRITE_SHARE_GROUP_STATE: NOT_COORDINATOR,
    ApiKey.DELETE_SHARE_GROUP_STATE: NOT_COORDINATOR,
    ApiKey.READ_SHARE_GROUP_STATE_SUMMARY: NOT_COORDINATOR,
    ApiKey.STREAMS_GROUP_HEARTBEAT: NOT_COORDINATOR,
    ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE: NOT_COORDINATOR,
    ApiKey.ADD_PARTITIONS_TO_TXN: NOT_COORDINATOR,
    ApiKey.ADD_OFFSETS_TO_TXN: NOT_COORDINATOR,
    ApiKey.END_TXN: NOT_COORDINATOR,
    ApiKey.TXN_OFFSET_COMMIT: NOT_COORDINATOR,
}
"""The error code of each rejected API."""


def point_to_real_brokers(node: NodeState) -> None:
    """Log once how to reach a real broker, or how to start one."""
    if node.data_plane_missed:
        return
    node.data_plane_missed = True
    if node.raft.broker_state.is_replaced or list_real_brokers(node):
        logger.warning(
            "a client sent a request for records, a group or a transaction to the mock's own broker listener: "
            "it must go to the real broker that Metadata or FindCoordinator names, once that broker is up"
        )
    else:
        logger.warning(
            "a client is waiting to produce or to join a group, which needs a real broker: "
            "start the mock with --real-brokers 1, or run "
            "real-kafka %s broker --bootstrap-controller %s",
            node.facts.full,
            Address(*node.raft.addresses[node.node_id]),
        )


def _check_acks(request: ProduceRequest) -> str | None:
    """Return the reason to close the connection if the producer expects no response."""
    if request.acks == 0:
        return "the mock stores no records, and acks=0 allows no error response"
    return None


def _register_rejection(key: ApiKey, code: ErrorCode) -> None:
    """Register a handler that responds to every request of an API with the same error."""
    request_check = _check_acks if key == ApiKey.PRODUCE else None

    @reads(key, listener="broker", refuses_at_once=request_check)
    def reject(node: NodeState, context: RequestContext) -> ReadResult:
        point_to_real_brokers(node)
        return ReadResult(error_response(node.schema_set, context.request, code))


for _key, _code in REFUSED.items():
    _register_rejection(_key, _code)


@reads(ApiKey.INIT_PRODUCER_ID, listener="broker")
def init_producer_id(node: NodeState, context: RequestContext) -> ReadResult:
    """Return a retriable error, so that the producer waits for a real broker."""
    request = context.request.body
    assert isinstance(request, InitProducerIdRequest)
    point_to_real_brokers(node)
    code = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS if request.transactional_id is None else NOT_COORDINATOR
    return ReadResult(InitProducerIdResponse(error_code=int(code), producer_epoch=-1))
