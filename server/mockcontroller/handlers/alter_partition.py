"""AlterPartition, key 56, versions 2–3, controller listener. KIP-497, KIP-704, KIP-903.

The leader of a partition proposes a new ISR. Errors of the whole request, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. NOT_CONTROLLER (41) if the node is not active.
3. STALE_BROKER_EPOCH (77) if the broker is not registered, or not with this epoch.

Errors of one partition, in this order:

1. UNKNOWN_TOPIC_ID (100), and UNKNOWN_TOPIC_OR_PARTITION (3) for a partition that the topic doesn't have.
2. NOT_CONTROLLER (41) for an epoch that is still to come. The broker then looks for a newer controller.
3. FENCED_LEADER_EPOCH (74) for an older epoch of the leader, INVALID_REQUEST (42) if another broker leads, and
   INVALID_UPDATE_VERSION (95) for an older epoch of the partition.
4. INVALID_REQUEST (42) for an ISR that isn't a part of the replicas or lacks the leader, and for a leader that recovers
   although it was done, or while others are in sync.
5. INELIGIBLE_REPLICA (107) for a replica whose broker is fenced, shuts down, or has another epoch.
6. NEW_LEADER_ELECTED (108) if the change was made, and ended a reassignment after which another broker leads.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.messages import AlterPartitionRequest, AlterPartitionResponse, PartitionRecord
from kafkaproto.messages import alter_partition_response as response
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
from mockcontroller.metadata.topics import apply_change
from mockcontroller.state.node import NodeState

FIRST_VERSION_WITH_EPOCHS = 3
ANY_EPOCH = -1


@writes(ApiKey.ALTER_PARTITION)
def alter_partition(node: NodeState, context: RequestContext) -> ControllerResult:
    """Change the ISRs that the leader may change."""
    request = context.request.body
    assert isinstance(request, AlterPartitionRequest)
    if current_broker(node, request.broker_id, request.broker_epoch) is None:
        return ControllerResult.reject(AlterPartitionResponse(error_code=int(ErrorCode.STALE_BROKER_EPOCH)))
    changes = PartitionChanges(node)
    answer = AlterPartitionResponse()
    records: list[Message] = []
    for topic in request.topics:
        results = []
        known = node.pending.topics.partitions(topic.topic_id)
        for requested in topic.partitions:
            if context.request.api_version < FIRST_VERSION_WITH_EPOCHS:
                requested.new_isr_with_epochs = [BrokerState(broker_id=replica) for replica in requested.new_isr]
            partition = known.get(requested.partition_index)
            if topic.topic_id not in node.pending.topics:
                code = ErrorCode.UNKNOWN_TOPIC_ID
            elif partition is None:
                code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            else:
                code = next(_faults(node, request.broker_id, partition, requested), ErrorCode.NONE)
            if partition is None or code:
                results.append(response.PartitionData(partition_index=requested.partition_index, error_code=int(code)))
                continue
            change = PartitionChange(
                isr=[epoch.broker_id for epoch in requested.new_isr_with_epochs],
                recovery_state=requested.leader_recovery_state,
                election=changes.election_of(topic.topic_id),
            )
            record = changes.change(TopicPartitionState(topic.topic_id, partition), change)
            if record is not None:
                records.append(record)
                partition = apply_change(partition, record)
            results.append(_result(request.broker_id, partition))
        answer.topics.append(response.TopicData(topic_id=topic.topic_id, partitions=results))
    return (
        ControllerResult.writes(answer, data_batch(node, *records))
        if records
        else ControllerResult.nothing_to_write(answer)
    )


def _faults(
    node: NodeState, broker_id: int, partition: PartitionRecord, requested: PartitionData
) -> Iterator[ErrorCode]:
    """The errors of one partition, in the order of the checks. The first one is returned."""
    if requested.leader_epoch > partition.leader_epoch or requested.partition_epoch > partition.partition_epoch:
        yield ErrorCode.NOT_CONTROLLER
    if requested.leader_epoch < partition.leader_epoch:
        yield ErrorCode.FENCED_LEADER_EPOCH
    if partition.leader != broker_id:
        yield ErrorCode.INVALID_REQUEST
    if requested.partition_epoch < partition.partition_epoch:
        yield ErrorCode.INVALID_UPDATE_VERSION
    isr = [epoch.broker_id for epoch in requested.new_isr_with_epochs]
    recovers = requested.leader_recovery_state == RECOVERING
    if len(set(isr)) < len(isr) or not set(isr) <= set(partition.replicas) or partition.leader not in isr:
        yield ErrorCode.INVALID_REQUEST
    if recovers and (len(isr) > 1 or partition.leader_recovery_state == RECOVERED):
        yield ErrorCode.INVALID_REQUEST
    if not all(_is_eligible(node, epoch) for epoch in requested.new_isr_with_epochs):
        yield ErrorCode.INELIGIBLE_REPLICA


def _is_eligible(node: NodeState, replica: BrokerState) -> bool:
    broker = node.pending.brokers.get(replica.broker_id)
    return broker is not None and broker.active and replica.broker_epoch in (ANY_EPOCH, broker.epoch)


def _result(broker_id: int, partition: PartitionRecord) -> response.PartitionData:
    if partition.leader != broker_id:
        return response.PartitionData(
            partition_index=partition.partition_id, error_code=int(ErrorCode.NEW_LEADER_ELECTED)
        )
    return response.PartitionData(
        partition_index=partition.partition_id,
        leader_id=partition.leader,
        leader_epoch=partition.leader_epoch,
        isr=partition.isr,
        leader_recovery_state=partition.leader_recovery_state,
        partition_epoch=partition.partition_epoch,
    )
