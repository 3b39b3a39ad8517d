"""BrokerRegistration, key 62, versions 0–4, controller listener. KIP-500, KIP-584, KIP-858, KIP-966.

With ``--static-configs`` there are versions up to 6 (draft KIP). Version 5 adds cordoned log directories, and version 6
static configs, which are not validated here. Both are kept from metadata.version 30 on.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. NOT_CONTROLLER (41) if the node is not active.
3. INCONSISTENT_CLUSTER_ID (104) for the id of another cluster.
4. DUPLICATE_BROKER_REGISTRATION (101) if a broker with this id and another incarnation is alive.
5. BROKER_ID_NOT_REGISTERED (102) for a broker that migrates from ZooKeeper.
6. INVALID_REGISTRATION (119) from metadata.version 17 on, if there are no log directories, or if one is reserved, is
   duplicated, or belongs to another broker.
7. UNKNOWN_SERVER_ERROR (-1) for an invalid endpoint. A real controller also resigns; the mock does not.
8. UNSUPPORTED_VERSION (35) for a feature whose range excludes the finalized level, which is 0 if there is none.
9. INVALID_REGISTRATION (119) if metadata.version is not named.
10. UNSUPPORTED_VERSION (35) if another finalized feature is not named.

So brokers, unlike controllers, are checked against what is finalized.

The same incarnation keeps its epoch; any other gets the offset of its batch. A duplicate listener name keeps its first
position and takes the later address.

A broker that does not report its previous epoch had an unclean shutdown and may have lost data. Its partitions then
change in the same batch, before its registration (kafka-behaviour § 12).
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from typing import cast

from kafkaproto.constants import AclOperation
from kafkaproto.messages import BrokerRegistrationRequest
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, is_since
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.bulk_changes import decide_after, fence_brokers
from mockcontroller.decisions.partitions.events import PartitionEvent
from mockcontroller.decisions.release_changes import KRAFT_ONLY
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.controller_registration import endpoints_of, unrecordable_listener
from mockcontroller.handlers.registry import writes
from mockcontroller.metadata.brokers import BrokerRegistration
from mockcontroller.metadata.registrations import FeatureRange
from mockcontroller.state.node import NodeState

RESERVED_DIRECTORY_IDS = range(100)
"""Kafka reserves the lowest directory ids."""
CORDONED_LOG_DIRS_VERSION = 5
"""From this version on a registration includes the cordoned log directories (draft KIP)."""


@writes(ApiKey.BROKER_REGISTRATION, operation=AclOperation.CLUSTER_ACTION)
def broker_registration(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Write a RegisterBrokerRecord."""
    request = context.request.body
    # With --static-configs it is the overlay's class, which has the same fields and more.
    request = cast("BrokerRegistrationRequest", request)

    def register(*_: object) -> ControllerResult | DeferredResult:
        return decide_after(node, lambda: _find_event(node, request), lambda: _register(node, context, request))

    absent = node.sessions.list_absent(node.pending.brokers, node.epoch)
    absent = [broker for broker in absent if broker.broker_id != request.broker_id]
    if absent and not any(_faults(node, request)):
        # The absent brokers of a copied cluster leave first, so that this one is the last in sync and can lead.
        return DeferredResult(lambda: fence_brokers(node, absent), register)
    return register()


def _register(node: NodeState, context: RequestContext, request: BrokerRegistrationRequest) -> ControllerResult:
    code = next(_faults(node, request), None)
    if code is not None:
        return ControllerResult.reject(_response(node, error_code=int(code)))
    registration = _registration(node, request, context.request.api_version)
    level = node.pending.features.metadata_version or 0
    event = _find_event(node, request)
    records = [*(event.build_records(node) if event else ()), registration.record(level)]
    return ControllerResult.writes(_response(node, broker_epoch=registration.epoch), data_batch(node, *records))


def _find_event(node: NodeState, request: BrokerRegistrationRequest) -> PartitionEvent | None:
    """The effect on the partitions of the previous incarnation, if any."""
    before = node.pending.brokers.get(request.broker_id)
    if (before is not None and before.incarnation_id == request.incarnation_id) or any(_faults(node, request)):
        return None
    clean = before is not None and request.previous_broker_epoch == before.epoch
    return PartitionEvent.leaving(request.broker_id, crashed=not clean)


def _response(node: NodeState, **fields: int) -> Message:
    return node.schema_set.response(ApiKey.BROKER_REGISTRATION)(**fields)


def _registration(node: NodeState, request: BrokerRegistrationRequest, version: int) -> BrokerRegistration:
    before = node.pending.brokers.get(request.broker_id)
    amended = before if before is not None and before.incarnation_id == request.incarnation_id else None
    return BrokerRegistration(
        request.broker_id,
        node.pending.end_offset if amended is None else amended.epoch,
        request.incarnation_id,
        endpoints_of(request.listeners),
        tuple(
            FeatureRange(feature.name, feature.min_supported_version, feature.max_supported_version)
            for feature in request.features
        ),
        request.rack,
        fenced=amended is None or amended.fenced,
        in_controlled_shutdown=amended is not None and amended.in_controlled_shutdown,
        log_dirs=tuple(request.log_dirs),
        cordoned_log_dirs=(
            tuple(getattr(request, "cordoned_log_dirs", ())) if version >= CORDONED_LOG_DIRS_VERSION else None
        ),
        static_configs=tuple((config.name, config.value) for config in getattr(request, "static_configs", ())),
    )


def _faults(node: NodeState, request: BrokerRegistrationRequest) -> Iterator[ErrorCode]:
    """The request's errors in the order of the checks. The first is returned."""
    if request.cluster_id != node.cluster_id:
        yield ErrorCode.INCONSISTENT_CLUSTER_ID
    before = node.pending.brokers.get(request.broker_id)
    if (
        before is not None
        and before.incarnation_id != request.incarnation_id
        and node.sessions.alive(before, node.epoch)
    ):
        yield ErrorCode.DUPLICATE_BROKER_REGISTRATION
    if request.is_migrating_zk_broker:
        yield ErrorCode.BROKER_ID_NOT_REGISTERED
    if node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL) and not _valid_directories(node, request):
        yield ErrorCode.INVALID_REGISTRATION
    if unrecordable_listener(request.listeners) is not None:
        yield ErrorCode.UNKNOWN_SERVER_ERROR
    finalized = {**node.pending.features, KRAFT_VERSION: node.pending.quorum.kraft_version}
    for feature in request.features:
        if not feature.min_supported_version <= finalized.get(feature.name, 0) <= feature.max_supported_version:
            yield ErrorCode.UNSUPPORTED_VERSION
    named = {feature.name for feature in request.features}
    if METADATA_VERSION not in named and is_since(node.config.release, KRAFT_ONLY):
        # Kafka 3.9 assumes level 1 instead, which the next check rejects.
        yield ErrorCode.INVALID_REGISTRATION
    if any(level > 0 and name not in named for name, level in finalized.items()):
        yield ErrorCode.UNSUPPORTED_VERSION


def _valid_directories(node: NodeState, request: BrokerRegistrationRequest) -> bool:
    directories = set(request.log_dirs)
    return (
        bool(directories)
        and all(_number(directory) not in RESERVED_DIRECTORY_IDS for directory in directories)
        and len(directories) == len(request.log_dirs)
        and all(
            other.broker_id == request.broker_id or directories.isdisjoint(other.log_dirs)
            for other in node.pending.brokers.values()
        )
    )


def _number(directory: uuid.UUID) -> int:
    return directory.int
