"""BrokerHeartbeat, key 63, versions 0–2, controller listener. KIP-500, KIP-631, KIP-858, KIP-1066.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. NOT_CONTROLLER (41) if the node is not active.
3. STALE_BROKER_EPOCH (77) if the broker is not registered, or not with this epoch.

A broker that has read its own registration is unfenced unless it asks to stay fenced. It then becomes the leader of the
leaderless partitions for which it is eligible.

A broker that leads nothing may shut down at once. Otherwise its partitions get new leaders, and it may shut down when
the heartbeats of all other brokers show that they have read those changes (kafka-behaviour § 12).

Offline and cordoned log directories are recorded if the finalized metadata.version supports them.

A broker without a heartbeat for broker.session.timeout.ms is fenced.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.messages import BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationChangeRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL, DIRECTORY_ASSIGNMENT_LEVEL
from mockcontroller.decisions.broker_records import (
    FENCED,
    UNFENCED,
    current_broker,
    data_batch,
    fencing_record,
    shutdown_record,
)
from mockcontroller.decisions.partitions.bulk_changes import decide_after
from mockcontroller.decisions.partitions.events import (
    PartitionEvent,
    handle_broker_fenced,
    handle_broker_unfenced,
    handle_directories_offline,
    is_leader,
)
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

_UNKNOWN_OFFSET = -1


class BrokerControlState(Enum):
    """A broker's state after a heartbeat."""

    FENCED = 1
    UNFENCED = 2
    CONTROLLED_SHUTDOWN = 3
    SHUTDOWN_NOW = 4
    """Fenced, and free to shut down."""


@writes(ApiKey.BROKER_HEARTBEAT, operation=AclOperation.CLUSTER_ACTION)
def broker_heartbeat(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Extend the broker's session, and fence or unfence it."""
    request = context.request.body
    assert isinstance(request, BrokerHeartbeatRequest)
    # Checked first, since a large leadership change is written before the heartbeat is decided.
    was_leader = request.want_shut_down and is_leader(node, request.broker_id)
    return decide_after(
        node, lambda: _find_event(node, request), lambda: _process_heartbeat(node, request, was_leader=was_leader)
    )


def _find_event(node: NodeState, request: BrokerHeartbeatRequest) -> PartitionEvent | None:
    """Extend the broker's session, and return the effect that the heartbeat has on partitions, if any."""
    broker = current_broker(node, request.broker_id, request.broker_epoch)
    if broker is None:
        return None
    # The broker sends no other heartbeat while it waits for this response, so its session must not expire meanwhile.
    node.sessions.extend(broker)

    if request.want_shut_down or request.want_fence:
        return PartitionEvent.leaving(broker.broker_id) if broker.active else None
    if broker.fenced and request.current_metadata_offset >= node.pending.brokers.record_offset(broker.broker_id):
        return PartitionEvent.returning(broker.broker_id)
    failed_dirs = set(request.offline_log_dirs).intersection(broker.log_dirs)
    if failed_dirs:
        return PartitionEvent.directories_offline(broker.broker_id, failed_dirs)
    return None


def _process_heartbeat(node: NodeState, request: BrokerHeartbeatRequest, *, was_leader: bool) -> ControllerResult:
    broker = current_broker(node, request.broker_id, request.broker_epoch)
    if broker is None:
        return ControllerResult.reject(BrokerHeartbeatResponse(error_code=int(ErrorCode.STALE_BROKER_EPOCH)))

    is_caught_up = request.current_metadata_offset >= node.pending.brokers.record_offset(broker.broker_id)
    state = _choose_next_state(node, broker, request, is_caught_up=is_caught_up, was_leader=was_leader)
    records = [*_build_transition_records(node, broker, state), *_build_directory_records(node, broker, request)]

    # As in Kafka, how far a broker has read is forgotten when its registration changes, until its next heartbeat.
    metadata_offset = _UNKNOWN_OFFSET if records else request.current_metadata_offset
    session = node.sessions.record_heartbeat(broker, node.epoch, metadata_offset)
    if state is not BrokerControlState.CONTROLLED_SHUTDOWN:
        session.controlled_shutdown_offset = None
    elif session.controlled_shutdown_offset is None:
        # The broker may shut down once the other brokers have read the last of these records.
        session.controlled_shutdown_offset = node.pending.end_offset + len(records) - 1

    response = BrokerHeartbeatResponse(
        is_caught_up=is_caught_up,
        is_fenced=state in (BrokerControlState.FENCED, BrokerControlState.SHUTDOWN_NOW),
        should_shut_down=state is BrokerControlState.SHUTDOWN_NOW,
    )
    if not records:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, data_batch(node, *records))


def _choose_next_state(
    node: NodeState,
    broker: BrokerRegistration,
    request: BrokerHeartbeatRequest,
    *,
    is_caught_up: bool,
    was_leader: bool,
) -> BrokerControlState:
    """Return the broker's state after this heartbeat. ``was_leader`` is whether it led any partition beforehand."""
    session = node.sessions.get_or_start(broker, node.epoch)
    if session is not None and session.controlled_shutdown_offset is not None:
        # A controlled shutdown is in progress.
        lowest_offset = node.sessions.lowest_offset(node.pending.brokers, node.epoch)
        if is_leader(node, broker.broker_id) or lowest_offset < session.controlled_shutdown_offset:
            return BrokerControlState.CONTROLLED_SHUTDOWN
        return BrokerControlState.SHUTDOWN_NOW

    if request.want_shut_down:
        must_hand_over = was_leader and not broker.fenced and not request.want_fence
        return BrokerControlState.CONTROLLED_SHUTDOWN if must_hand_over else BrokerControlState.SHUTDOWN_NOW
    if request.want_fence or (broker.fenced and not is_caught_up):
        return BrokerControlState.FENCED
    return BrokerControlState.UNFENCED


def _build_transition_records(
    node: NodeState, broker: BrokerRegistration, state: BrokerControlState
) -> Iterator[Message]:
    """Yield the records that move the broker to ``state``, including the partition changes."""
    # A broker that may shut down gets a fencing record even if it is already fenced.
    if state is BrokerControlState.SHUTDOWN_NOW or (state is BrokerControlState.FENCED and not broker.fenced):
        yield from handle_broker_fenced(node, broker.broker_id)
        yield fencing_record(broker, FENCED)
    elif state is BrokerControlState.UNFENCED and broker.fenced:
        yield fencing_record(broker, UNFENCED)
        yield from handle_broker_unfenced(node, broker.broker_id)
    elif state is BrokerControlState.CONTROLLED_SHUTDOWN and not broker.in_controlled_shutdown:
        yield shutdown_record(broker)
        yield from handle_broker_fenced(node, broker.broker_id)


def _build_directory_records(
    node: NodeState, broker: BrokerRegistration, request: BrokerHeartbeatRequest
) -> Iterator[Message]:
    """Yield the records for log directories that went offline, and for a change of the cordoned directories."""
    features = node.pending.features
    offline = set(request.offline_log_dirs)
    if features.at_least(DIRECTORY_ASSIGNMENT_LEVEL) and not offline.isdisjoint(broker.log_dirs):
        yield from handle_directories_offline(node, broker.broker_id, offline & set(broker.log_dirs))
        online = [directory for directory in broker.log_dirs if directory not in offline]
        yield BrokerRegistrationChangeRecord(broker_id=broker.broker_id, broker_epoch=broker.epoch, log_dirs=online)

    cordoned = request.cordoned_log_dirs
    if cordoned is None or not features.at_least(CORDONED_LOG_DIRS_LEVEL):
        return
    if broker.cordoned_log_dirs is None or set(cordoned) != set(broker.cordoned_log_dirs):
        yield BrokerRegistrationChangeRecord(
            broker_id=broker.broker_id, broker_epoch=broker.epoch, cordoned_log_dirs=list(cordoned)
        )
