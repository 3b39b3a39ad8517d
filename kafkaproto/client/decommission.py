"""Decommissions a controller on any Kafka from 3.7 on, with the guards enforced by the client.

The active controller stores whatever a ControllerRegistration request contains. So where UnregisterController is
unavailable, a stale registration can be replaced by one that supports every feature level. The replacement has a new
incarnation id, which makes a controller that is still running register again with its real ranges.

The *marker* is an entry among a registration's features that identifies a decommissioned controller.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Mapping

import trio

from kafkaproto.client.cluster import describe_cluster
from kafkaproto.client.connection import Connection
from kafkaproto.client.decommission_guards import Guards, raise_as_guard_error
from kafkaproto.client.errors import AdminError, ClientError, GuardError, OutcomeUnknownError, UnsupportedByServerError
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.registrations import Registrations, get_feature_ranges, read_registrations
from kafkaproto.client.views import Decommission, NodeApiVersions
from kafkaproto.common.uuids import random_uuid
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
    RegisterControllerRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, METADATA_VERSION, RELEASES, release_facts

SILENCE_S = 10.0
"""How long the target must go without fetching. A running controller fetches at least twice a second."""
READ_BACK_S = 4.0
"""The delay before the registration is read back. A running controller registers again within 2 s."""

_MAX_LEVEL = 2**15 - 1
"""The highest feature level that the int16 field of a registration can hold."""
_MARKER_RANGE = (1, 1)
"""The lowest and highest level with which the decommission marker is registered."""
_STILL_RUNNING_REASON = "it registered again after the change, so it is running; stop it and retry"


def open_registration(old: RegisterControllerRecord, cluster_features: set[str]) -> RegisterControllerRecord:
    """Build the replacement for ``old``, which supports all levels of each feature that the client or cluster knows."""
    ranges = get_feature_ranges(old)
    client_features = release_facts(RELEASES[-1]).features
    for name in sorted({METADATA_VERSION, *client_features, *cluster_features}):
        # Level 0 disables a feature, and metadata.version can't be disabled.
        min_level = 1 if name == METADATA_VERSION else 0
        ranges[name] = (min_level, _MAX_LEVEL)

    # The marker is the last feature, even if it was already among the others.
    ranges.pop(DECOMMISSION_MARKER, None)
    ranges[DECOMMISSION_MARKER] = _MARKER_RANGE

    return RegisterControllerRecord(
        controller_id=old.controller_id,
        incarnation_id=random_uuid(random.SystemRandom()),
        zk_migration_ready=old.zk_migration_ready,
        end_points=old.end_points,
        features=[
            ControllerFeature(name=name, min_supported_version=min_level, max_supported_version=max_level)
            for name, (min_level, max_level) in ranges.items()
        ],
    )


async def reregister_controller(
    observer: MetadataObserver,
    target: int,
    *,
    dry_run: bool,
    assume_stopped: bool = False,
    on_progress: Callable[[str], object] | None = None,
) -> Decommission:
    """Check the guards, write the registration and read it back."""
    report = on_progress or (lambda line: None)
    observer.discovery.retired_ids.add(target)

    with raise_as_guard_error("the registration", permission="ALTER and CLUSTER_ACTION"):
        cluster = await describe_cluster(observer.router)
        report(f"Cluster ID: {cluster.cluster_id}")
        state = await read_registrations(observer, Registrations())

    report(f"Checks of controller {target}:")
    guards = Guards(observer, state, target, silence_s=SILENCE_S, assume_stopped=assume_stopped, report=report)
    quorum = await guards.check()

    # The checks take several seconds, in which the target may have registered again.
    old = state.controllers[target]
    with raise_as_guard_error("the registration", permission="ALTER and CLUSTER_ACTION"):
        state = await read_registrations(observer, state)
        leader_versions = await observer.ask_leader(_get_versions)
    if state.controllers.get(target) != old:
        raise GuardError("its registration changed during the checks, so it may be running")

    new = open_registration(old, _collect_cluster_features(leader_versions, state, quorum))
    api, record = await _replace_registration(observer, old, new, state, leader_versions, dry_run=dry_run)
    return Decommission(
        checks=tuple(guards.passed),
        api=api,
        record=record,
        not_checked=tuple(guards.not_checked),
        cluster_id=cluster.cluster_id,
    )


async def _replace_registration(
    observer: MetadataObserver,
    old: RegisterControllerRecord,
    new: RegisterControllerRecord,
    state: Registrations,
    leader_versions: NodeApiVersions,
    *,
    dry_run: bool,
) -> tuple[str | None, RegisterControllerRecord | None]:
    """Make the change, and return the name of the API that made it and the resulting registration.

    The name is ``None`` if no change was needed, and the registration is ``None`` if it was deleted.

    UnregisterController is tried first if the leader advertises it. ControllerRegistration is the fallback. It
    also replaces a marked registration whose ranges would block the leader's release without the patch.
    """
    target = old.controller_id
    can_unregister = ApiKey.UNREGISTER_CONTROLLER in leader_versions.apis
    if _get_max_levels(new) == _get_max_levels(old):
        # An earlier run has already replaced the registration.
        return None, old
    if dry_run:
        api = "UnregisterController" if can_unregister else "ControllerRegistration"
        return api, new

    if can_unregister and await _try_unregister(observer, target):
        stored = await _read_back(observer, target, state)
        is_deleted_or_marked = stored is None or DECOMMISSION_MARKER in get_feature_ranges(stored)
        if not is_deleted_or_marked:
            raise ClientError(_STILL_RUNNING_REASON)
        if stored is None or _admits_levels(stored, leader_versions):
            # If the registration was already marked, the request has changed nothing.
            return (None if stored == old else "UnregisterController"), stored

    await observer.router.request(_build_registration_request(new), ControllerRegistrationResponse)
    stored = await _read_back(observer, target, state)
    is_deleted_or_replaced = stored is None or get_feature_ranges(stored) == get_feature_ranges(new)
    if not is_deleted_or_replaced:
        raise ClientError(_STILL_RUNNING_REASON)
    return "ControllerRegistration", stored


async def _try_unregister(observer: MetadataObserver, target: int) -> bool:
    """Send UnregisterController, and return whether the cluster can serve it."""
    try:
        await observer.router.request(UnregisterControllerRequest(controller_id=target), UnregisterControllerResponse)
    except UnsupportedByServerError:
        return False
    except AdminError as error:
        if error.code == ErrorCode.UNSUPPORTED_VERSION:
            return False
        # After a lost response, an earlier attempt may have succeeded. Reading the registration back decides.
        may_be_repeat = error.outcome_unknown and error.code == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        if not may_be_repeat:
            raise
    return True


async def _read_back(observer: MetadataObserver, target: int, state: Registrations) -> RegisterControllerRecord | None:
    """Return the target's registration, after giving a running controller time to register again."""
    await trio.sleep(READ_BACK_S)
    try:
        state = await read_registrations(observer, state)
    except ClientError as error:
        raise OutcomeUnknownError(f"cannot read the registration back: {error}") from error
    return state.controllers.get(target)


async def _get_versions(connection: Connection, deadline: float) -> NodeApiVersions:
    return connection.versions


def _collect_cluster_features(leader_versions: NodeApiVersions, state: Registrations, quorum: QuorumInfo) -> set[str]:
    """Return the names of the features that are finalized, or that the leader or another voter supports."""
    features = {*leader_versions.supported_features, *state.finalized}
    for voter in quorum.voters:
        if voter.replica_id in state.controllers:
            features.update(get_feature_ranges(state.controllers[voter.replica_id]))
    return features


def _get_max_levels(record: RegisterControllerRecord) -> Mapping[str, int]:
    return {feature.name: feature.max_supported_version for feature in record.features}


def _admits_levels(record: RegisterControllerRecord, versions: NodeApiVersions) -> bool:
    """Return whether the registration supports the highest level that a node has of each feature."""
    max_levels = _get_max_levels(record)
    return all(max_levels.get(name, 0) >= highest for name, (_, highest) in versions.supported_features.items())


def _build_registration_request(record: RegisterControllerRecord) -> ControllerRegistrationRequest:
    return ControllerRegistrationRequest(
        controller_id=record.controller_id,
        incarnation_id=record.incarnation_id,
        zk_migration_ready=record.zk_migration_ready,
        listeners=[
            Listener(
                name=endpoint.name, host=endpoint.host, port=endpoint.port, security_protocol=endpoint.security_protocol
            )
            for endpoint in record.end_points
        ],
        features=[
            Feature(name=name, min_supported_version=min_level, max_supported_version=max_level)
            for name, (min_level, max_level) in get_feature_ranges(record).items()
        ],
    )
