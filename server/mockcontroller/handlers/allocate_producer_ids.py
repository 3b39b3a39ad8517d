"""AllocateProducerIds, key 67, version 0, controller listener. KIP-730.

Allocates the next block of 1000 producer ids to a broker. The first block begins at 0. Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. NOT_CONTROLLER (41) if the node is not active.
3. STALE_BROKER_EPOCH (77) if the broker is not registered, or not with this epoch.
4. UNKNOWN_SERVER_ERROR (-1) if no id is left.
"""

from __future__ import annotations

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import AllocateProducerIdsRequest, AllocateProducerIdsResponse, ProducerIdsRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import current_broker, data_batch
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

BLOCK_SIZE = 1000
PRODUCER_ID_MAX = 2**63 - 1


@writes(ApiKey.ALLOCATE_PRODUCER_IDS, operation=AclOperation.CLUSTER_ACTION)
def allocate_producer_ids(node: NodeState, context: RequestContext) -> ControllerResult:
    """Allocate the next block of producer ids."""
    request = context.request.body
    assert isinstance(request, AllocateProducerIdsRequest)
    if current_broker(node, request.broker_id, request.broker_epoch) is None:
        return _reject(ErrorCode.STALE_BROKER_EPOCH)

    first_id = max(node.pending.producer_ids.next_id, 0)
    if first_id > PRODUCER_ID_MAX - BLOCK_SIZE:
        return _reject(ErrorCode.UNKNOWN_SERVER_ERROR)

    record = ProducerIdsRecord(
        broker_id=request.broker_id, broker_epoch=request.broker_epoch, next_producer_id=first_id + BLOCK_SIZE
    )
    response = AllocateProducerIdsResponse(producer_id_start=first_id, producer_id_len=BLOCK_SIZE)
    return ControllerResult.writes(response, data_batch(node, record))


def _reject(code: ErrorCode) -> ControllerResult:
    return ControllerResult.reject(AllocateProducerIdsResponse(error_code=int(code)))
