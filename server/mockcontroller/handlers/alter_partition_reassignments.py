"""AlterPartitionReassignments, key 45, versions 0–1, both listeners. KIP-455, KIP-860.

A request with topics gets REQUEST_TIMED_OUT (7) unless its timeout is positive. Errors of one partition, in this order:

1. UNKNOWN_TOPIC_OR_PARTITION (3).
2. NO_REASSIGNMENT_IN_PROGRESS (85) if there is no reassignment to cancel.
3. INVALID_REPLICA_ASSIGNMENT (39) if cancelling would leave no replica in sync, and the topic forbids unclean
   elections.
4. INVALID_REPLICA_ASSIGNMENT (39) for no replicas, and for brokers that aren't registered, or are duplicated.
5. INVALID_REPLICATION_FACTOR (38) if the number of replicas changes, unless the request allows that. Version 0 always
   allows it.
6. UNKNOWN_SERVER_ERROR (-1) once the request has changed 10,000 partitions. Those changes are still written.

New replicas are added first, and old ones leave once the new ones are in sync (kafka-behaviour § 12). A reassignment
that only removes or reorders replicas completes at once.
"""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.common.constants import RECORDS_MAX
from kafkaproto.messages import AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, PartitionRecord
from kafkaproto.messages.alter_partition_reassignments_response import (
    ReassignablePartitionResponse,
    ReassignableTopicResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.change_builder import (
    Election,
    PartitionChange,
    cancel_reassignment,
    is_reassigning,
    reassign,
)
from mockcontroller.decisions.partitions.events import PartitionChanges, find_partition
from mockcontroller.decisions.partitions.replica_placement import ReplicaPlacer
from mockcontroller.decisions.record_limit import EXCESS_ITEM, log_excess
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.api_error import ApiError
from mockcontroller.exchange.errors import build_timeout_response
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.exchange.response_limit import ResponseBudget
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState


@writes(ApiKey.ALTER_PARTITION_REASSIGNMENTS)
def alter_partition_reassignments(node: NodeState, context: RequestContext) -> ControllerResult:
    """Start and cancel reassignments."""
    request = context.request.body
    assert isinstance(request, AlterPartitionReassignmentsRequest)
    if not request.topics:
        # This response has an empty error message, whereas other successful responses have null.
        return ControllerResult.nothing_to_write(AlterPartitionReassignmentsResponse())
    if request.timeout_ms <= 0:
        return ControllerResult.reject(build_timeout_response(node.schema_set, context.request))

    record_builder = PartitionChanges(node)
    placer = ReplicaPlacer(node)

    def build_record(topic_name: str, index: int, replicas: list[int] | None) -> Message | None:
        """Return the record that starts a reassignment, or cancels it for ``None``. Raises ``ApiError``."""
        state = find_partition(node, topic_name, index)
        if replicas is None:
            cancellation = _build_cancellation(state.partition, record_builder.election_of(state.topic_id))
            return record_builder.change(state, cancellation)
        # The old replicas keep leading until the new ones are in sync, so all new ones may be fenced.
        placer.check(index, replicas, leads=False)
        if not request.allow_replication_factor_change:
            _check_replication_factor(state.partition, replicas)
        return record_builder.change(state, reassign(state.partition, replicas))

    response = AlterPartitionReassignmentsResponse(
        error_message=None, allow_replication_factor_change=request.allow_replication_factor_change
    )
    records: list[Message] = []
    has_excess = False
    budget = ResponseBudget(node.schema_set, context)
    for topic in request.topics:
        results = []
        for requested in topic.partitions:
            result = ReassignablePartitionResponse(partition_index=requested.partition_index, error_message=None)
            try:
                record = build_record(topic.name, requested.partition_index, requested.replicas)
            except ApiError as error:
                result.error_code = int(error.code)
                result.error_message = error.text
                # The message may quote the topic's name.
                budget.add([result])
            else:
                if record is not None and len(records) < RECORDS_MAX:
                    records.append(record)
                elif record is not None:
                    result.error_code, result.error_message = EXCESS_ITEM
                    has_excess = True
            results.append(result)
        response.responses.append(ReassignableTopicResponse(name=topic.name, partitions=results))

    if has_excess:
        log_excess(context)
    if not records:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _build_cancellation(partition: PartitionRecord, election: Election) -> PartitionChange:
    """Build the change that cancels a reassignment, or raise ``ApiError`` if it cannot be cancelled."""
    if not is_reassigning(partition):
        raise ApiError(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS)
    if set(partition.isr) <= set(partition.adding_replicas) and election is not Election.UNCLEAN:
        message = "only new replicas are in sync, and unclean.leader.election.enable is false"
        raise ApiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)
    return cancel_reassignment(partition, election)


def _check_replication_factor(partition: PartitionRecord, replicas: Sequence[int]) -> None:
    """Raise ``ApiError`` if ``replicas`` would change the replication factor. Replicas being removed do not count."""
    current_factor = len(set(partition.replicas) - set(partition.removing_replicas))
    if len(replicas) != current_factor:
        message = (
            f"the partition has {current_factor} replicas, and the request forbids changing the replication factor"
        )
        raise ApiError(ErrorCode.INVALID_REPLICATION_FACTOR, message)
