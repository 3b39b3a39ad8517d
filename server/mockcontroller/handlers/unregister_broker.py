"""UnregisterBroker, key 64, version 0, both listeners.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. NOT_CONTROLLER (41) if the node is not active.
3. BROKER_ID_NOT_REGISTERED (102).
4. POLICY_VIOLATION (44) if 10,000 partitions or more would change, since the unregistration is one more record.

A live broker can be unregistered, and does not register again by itself. It stays a replica of its partitions, but
other replicas take over their leadership. A successful response has an empty error message.
"""

from __future__ import annotations

from itertools import chain

from kafkaproto.common.constants import AclOperation
from kafkaproto.messages import UnregisterBrokerRecord, UnregisterBrokerRequest, UnregisterBrokerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.bulk_changes import decide_after, iter_change_counts
from mockcontroller.decisions.partitions.events import PartitionEvent, handle_broker_fenced
from mockcontroller.decisions.record_limit import TOO_MANY_RECORDS, exceeds_record_limit
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.errors import error_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState


@writes(ApiKey.UNREGISTER_BROKER, operation=AclOperation.ALTER)
def unregister_broker(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Delete a broker's registration, and move its leaderships to other replicas."""
    request = context.request.body
    assert isinstance(request, UnregisterBrokerRequest)

    def find_event() -> PartitionEvent | None:
        """Return the event that moves the broker's leaderships, or ``None`` if the broker is not registered."""
        if request.broker_id not in node.pending.brokers:
            return None
        return PartitionEvent.leaving(request.broker_id)

    def decide(_: NodeState, is_too_large: bool) -> ControllerResult | DeferredResult:
        if is_too_large:
            return ControllerResult.reject(error_response(node.schema_set, context.request, *TOO_MANY_RECORDS))
        # Most of the partition changes are committed in batches before the broker is unregistered.
        return decide_after(node, find_event, decide=lambda: _unregister(node, request))

    event = find_event()
    if event is None or not event.is_large(node):
        return _unregister(node, request)
    # The last record is the unregistration itself.
    record_counts = chain(iter_change_counts(node, event), [1])
    return DeferredResult(lambda: exceeds_record_limit(record_counts), decide)


def _unregister(node: NodeState, request: UnregisterBrokerRequest) -> ControllerResult:
    """Write the remaining partition changes and the unregistration in one batch."""
    broker = node.pending.brokers.get(request.broker_id)
    if broker is None:
        message = f"broker {request.broker_id} is not registered"
        return ControllerResult.reject(
            UnregisterBrokerResponse(error_code=int(ErrorCode.BROKER_ID_NOT_REGISTERED), error_message=message)
        )
    record = UnregisterBrokerRecord(broker_id=broker.broker_id, broker_epoch=broker.epoch)
    batch = data_batch(node, *handle_broker_fenced(node, broker.broker_id), record)
    return ControllerResult.writes(UnregisterBrokerResponse(error_message=""), batch)
