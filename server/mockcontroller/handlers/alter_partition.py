"""AlterPartition, key 56, versions 2–3, controller listener. KIP-497, KIP-704, KIP-903.

The leader of a partition proposes a new ISR. Errors of the whole request, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. NOT_CONTROLLER (41) if the node is not active.
3. STALE_BROKER_EPOCH (77) if the broker is not registered, or not with this epoch.

Errors of one partition, in this order:

1. UNKNOWN_TOPIC_ID (100), and UNKNOWN_TOPIC_OR_PARTITION (3) for a partition that the topic doesn't have.
2. NOT_CONTROLLER (41) for an epoch that is newer than the controller's. The broker then looks for a newer controller.
3. FENCED_LEADER_EPOCH (74) for an older leader epoch, INVALID_REQUEST (42) if another broker is the leader, and
   INVALID_UPDATE_VERSION (95) for an older partition epoch.
4. INVALID_REQUEST (42) for an ISR that has duplicates, is not a subset of the replicas or lacks the leader. The same
   for the state RECOVERING if the leader has already recovered, or if other replicas are in the ISR.
5. INELIGIBLE_REPLICA (107) for a replica whose broker is fenced, is shutting down, or has another epoch.
6. NEW_LEADER_ELECTED (108) if the change was made, and completed a reassignment that moved the leadership.
"""

from __future__ import annotations

from kafkaproto.kraft.metadata.topics import apply_change
from kafkaproto.messages import AlterPartitionRequest, AlterPartitionResponse, PartitionRecord, alter_partition_response
from kafkaproto.messages.alter_partition_request import BrokerState, PartitionData
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.broker_records import current_broker, data_batch
from mockcontroller.decisions.partitions.change_builder import RECOVERED, RECOVERING, PartitionChange
from mockcontroller.decisions.partitions.events import PartitionChanges, TopicPartitionState
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

FIRST_VERSION_WITH_EPOCHS = 3
"""From this version on, the proposed ISR includes the broker epoch of each replica."""
ANY_EPOCH = -1
"""The broker epoch that matches any registration. Replicas have it in older requests."""


@writes(ApiKey.ALTER_PARTITION)
def alter_partition(node: NodeState, context: RequestContext) -> ControllerResult:
    """Apply the valid ISR changes that a partition leader proposes."""
    request = context.request.body
    assert isinstance(request, AlterPartitionRequest)
    if current_broker(node, request.broker_id, request.broker_epoch) is None:
        return ControllerResult.reject(AlterPartitionResponse(error_code=int(ErrorCode.STALE_BROKER_EPOCH)))

    changes = PartitionChanges(node)
    response = AlterPartitionResponse()
    records: list[Message] = []
    for topic in request.topics:
        results = []
        partitions = node.pending.topics.partitions(topic.topic_id)
        for requested in topic.partitions:
            if context.request.api_version < FIRST_VERSION_WITH_EPOCHS:
                # The request is changed in place, so that the code below reads one field in every version.
                requested.new_isr_with_epochs = [BrokerState(broker_id=replica) for replica in requested.new_isr]

            partition = partitions.get(requested.partition_index)
            if topic.topic_id not in node.pending.topics:
                code = ErrorCode.UNKNOWN_TOPIC_ID
            elif partition is None:
                code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            else:
                code = _check_proposal(node, request.broker_id, partition, requested)
            if partition is None or code:
                results.append(_build_error_result(requested.partition_index, code))
                continue

            change = PartitionChange(
                isr=[replica.broker_id for replica in requested.new_isr_with_epochs],
                recovery_state=requested.leader_recovery_state,
                election=changes.election_of(topic.topic_id),
            )
            record = changes.change(TopicPartitionState(topic.topic_id, partition), change)
            if record is not None:
                records.append(record)
                partition = apply_change(partition, record)
            results.append(_build_result(request.broker_id, partition))
        response.topics.append(alter_partition_response.TopicData(topic_id=topic.topic_id, partitions=results))

    if not records:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _check_proposal(node: NodeState, broker_id: int, partition: PartitionRecord, requested: PartitionData) -> ErrorCode:
    """Return the first error of the change that a broker proposes for a partition, or ``ErrorCode.NONE``."""
    if requested.leader_epoch > partition.leader_epoch or requested.partition_epoch > partition.partition_epoch:
        return ErrorCode.NOT_CONTROLLER
    if requested.leader_epoch < partition.leader_epoch:
        return ErrorCode.FENCED_LEADER_EPOCH
    if partition.leader != broker_id:
        return ErrorCode.INVALID_REQUEST
    if requested.partition_epoch < partition.partition_epoch:
        return ErrorCode.INVALID_UPDATE_VERSION

    isr = [replica.broker_id for replica in requested.new_isr_with_epochs]
    has_duplicates = len(set(isr)) < len(isr)
    if has_duplicates or not set(isr).issubset(partition.replicas) or partition.leader not in isr:
        return ErrorCode.INVALID_REQUEST

    is_recovering = requested.leader_recovery_state == RECOVERING
    if is_recovering and (len(isr) > 1 or partition.leader_recovery_state == RECOVERED):
        return ErrorCode.INVALID_REQUEST
    if not all(_is_eligible(node, replica) for replica in requested.new_isr_with_epochs):
        return ErrorCode.INELIGIBLE_REPLICA
    return ErrorCode.NONE


def _is_eligible(node: NodeState, replica: BrokerState) -> bool:
    broker = node.pending.brokers.get(replica.broker_id)
    return broker is not None and broker.active and replica.broker_epoch in (ANY_EPOCH, broker.epoch)


def _build_error_result(index: int, code: ErrorCode) -> alter_partition_response.PartitionData:
    return alter_partition_response.PartitionData(partition_index=index, error_code=int(code))


def _build_result(broker_id: int, partition: PartitionRecord) -> alter_partition_response.PartitionData:
    """Build the result of an accepted change, from the partition's state after the change."""
    if partition.leader != broker_id:
        return _build_error_result(partition.partition_id, ErrorCode.NEW_LEADER_ELECTED)
    return alter_partition_response.PartitionData(
        partition_index=partition.partition_id,
        leader_id=partition.leader,
        leader_epoch=partition.leader_epoch,
        isr=partition.isr,
        leader_recovery_state=partition.leader_recovery_state,
        partition_epoch=partition.partition_epoch,
    )
