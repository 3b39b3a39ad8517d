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
7. UNKNOWN_SERVER_ERROR (-1) for an invalid endpoint.
8. UNSUPPORTED_VERSION (35) for a feature whose range excludes the finalized level, which is 0 if there is none.
9. INVALID_REGISTRATION (119) if the request does not list metadata.version, from release 4.0 on.
10. UNSUPPORTED_VERSION (35) if the request does not list another finalized feature.

Unlike controllers, brokers are thus checked against the finalized feature levels.

A broker that registers again with the same incarnation id keeps its epoch. A new incarnation gets the offset of its
batch as its epoch. A duplicate listener name keeps its first position and takes the later address.

A broker that does not report its previous epoch had an unclean shutdown and may have lost data. Its partitions then
change in the same batch, before its registration (kafka-behaviour § 12).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import cast

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.controller_rules.release_changes import KRAFT_ONLY
from kafkaproto.kraft.metadata.brokers import BrokerRegistration
from kafkaproto.kraft.metadata.registrations import FeatureRange
from kafkaproto.messages import BrokerRegistrationRequest
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import DIRECTORY_ASSIGNMENT_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, is_since
from mockcontroller.decisions.broker_records import data_batch
from mockcontroller.decisions.partitions.bulk_changes import decide_after, fence_brokers
from mockcontroller.decisions.partitions.events import PartitionEvent
from mockcontroller.decisions.results import ControllerResult, DeferredResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.controller_registration import endpoints_of, unrecordable_listener
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

RESERVED_DIRECTORY_IDS = range(100)
"""Kafka reserves the lowest directory ids."""
CORDONED_LOG_DIRS_VERSION = 5
"""From this version on a registration includes the cordoned log directories (draft KIP)."""


@writes(ApiKey.BROKER_REGISTRATION, operation=AclOperation.CLUSTER_ACTION)
def broker_registration(node: NodeState, context: RequestContext) -> ControllerResult | DeferredResult:
    """Register a broker, and update the partitions of its previous incarnation."""
    # With --static-configs the body is of the overlay's class, which has the same fields and more.
    request = cast("BrokerRegistrationRequest", context.request.body)

    def register(*_: object) -> ControllerResult | DeferredResult:
        return decide_after(node, lambda: _find_event(node, request), lambda: _register(node, context, request))

    sessionless = node.sessions.list_absent(node.pending.brokers, node.epoch)
    absent_brokers = [broker for broker in sessionless if broker.broker_id != request.broker_id]
    if absent_brokers and _find_error(node, request) is None:
        # The absent brokers of a copied cluster leave first, so that this broker is the last in sync and can lead.
        return DeferredResult(lambda: fence_brokers(node, absent_brokers), register)
    return register()


def _register(node: NodeState, context: RequestContext, request: BrokerRegistrationRequest) -> ControllerResult:
    # The response class depends on the overlay too.
    response_type: Callable[..., Message] = node.schema_set.response(ApiKey.BROKER_REGISTRATION)
    code = _find_error(node, request)
    if code is not None:
        return ControllerResult.reject(response_type(error_code=int(code)))

    registration = _build_registration(node, request, context.request.api_version)
    records: list[Message] = []
    event = _find_event(node, request)
    if event is not None:
        records += event.build_records(node)
    records.append(registration.record(node.pending.features.metadata_version or 0))
    return ControllerResult.writes(response_type(broker_epoch=registration.epoch), data_batch(node, *records))


def _find_event(node: NodeState, request: BrokerRegistrationRequest) -> PartitionEvent | None:
    """Return the effect of the registration on the partitions of the previous incarnation, if any."""
    previous = node.pending.brokers.get(request.broker_id)
    if previous is not None and previous.incarnation_id == request.incarnation_id:
        return None
    if _find_error(node, request) is not None:
        return None
    was_clean_shutdown = previous is not None and request.previous_broker_epoch == previous.epoch
    return PartitionEvent.leaving(request.broker_id, crashed=not was_clean_shutdown)


def _build_registration(node: NodeState, request: BrokerRegistrationRequest, version: int) -> BrokerRegistration:
    features = tuple(
        FeatureRange(feature.name, feature.min_supported_version, feature.max_supported_version)
        for feature in request.features
    )
    # Only the overlay's request class has these two fields.
    cordoned_log_dirs = None
    if version >= CORDONED_LOG_DIRS_VERSION:
        cordoned_log_dirs = tuple(getattr(request, "cordoned_log_dirs", ()))
    static_configs = tuple((config.name, config.value) for config in getattr(request, "static_configs", ()))

    registration = BrokerRegistration(
        broker_id=request.broker_id,
        epoch=node.pending.end_offset,
        incarnation_id=request.incarnation_id,
        endpoints=endpoints_of(request.listeners),
        features=features,
        rack=request.rack,
        fenced=True,
        in_controlled_shutdown=False,
        log_dirs=tuple(request.log_dirs),
        cordoned_log_dirs=cordoned_log_dirs,
        static_configs=static_configs,
    )

    previous = node.pending.brokers.get(request.broker_id)
    if previous is None or previous.incarnation_id != request.incarnation_id:
        return registration
    # The same incarnation amends its registration, and keeps its epoch and state.
    return registration._replace(
        epoch=previous.epoch, fenced=previous.fenced, in_controlled_shutdown=previous.in_controlled_shutdown
    )


def _find_error(node: NodeState, request: BrokerRegistrationRequest) -> ErrorCode | None:
    """Return the first error of the request, or ``None`` if the broker may register."""
    if request.cluster_id != node.cluster_id:
        return ErrorCode.INCONSISTENT_CLUSTER_ID
    previous = node.pending.brokers.get(request.broker_id)
    if (
        previous is not None
        and previous.incarnation_id != request.incarnation_id
        and node.sessions.is_alive(previous, node.epoch)
    ):
        return ErrorCode.DUPLICATE_BROKER_REGISTRATION
    if request.is_migrating_zk_broker:
        return ErrorCode.BROKER_ID_NOT_REGISTERED
    if node.pending.features.at_least(DIRECTORY_ASSIGNMENT_LEVEL) and not _has_valid_directories(node, request):
        return ErrorCode.INVALID_REGISTRATION
    if unrecordable_listener(request.listeners) is not None:
        return ErrorCode.UNKNOWN_SERVER_ERROR
    return _find_feature_error(node, request)


def _find_feature_error(node: NodeState, request: BrokerRegistrationRequest) -> ErrorCode | None:
    """Return the error if the broker does not support every finalized feature level."""
    finalized = {**node.pending.features, KRAFT_VERSION: node.pending.quorum.kraft_version}
    for feature in request.features:
        if not feature.min_supported_version <= finalized.get(feature.name, 0) <= feature.max_supported_version:
            return ErrorCode.UNSUPPORTED_VERSION

    listed_names = {feature.name for feature in request.features}
    if METADATA_VERSION not in listed_names and is_since(node.config.release, KRAFT_ONLY):
        # Kafka 3.9 assumes level 1 instead, which the next check rejects.
        return ErrorCode.INVALID_REGISTRATION
    if any(level > 0 and name not in listed_names for name, level in finalized.items()):
        return ErrorCode.UNSUPPORTED_VERSION
    return None


def _has_valid_directories(node: NodeState, request: BrokerRegistrationRequest) -> bool:
    """Return whether the broker has log directories, none of which is duplicated, reserved or another broker's."""
    directories = set(request.log_dirs)
    if not directories or len(directories) < len(request.log_dirs):
        return False
    if any(directory.int in RESERVED_DIRECTORY_IDS for directory in directories):
        return False
    other_brokers = (broker for broker in node.pending.brokers.values() if broker.broker_id != request.broker_id)
    return all(directories.isdisjoint(broker.log_dirs) for broker in other_brokers)
