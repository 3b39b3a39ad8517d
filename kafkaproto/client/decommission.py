"""Decommissions a controller on any Kafka from 3.7 on, with the guards enforced by the client.

The active controller stores whatever a ControllerRegistration request contains. So where API key 94 is unavailable, a
stale registration can be replaced by one that supports every feature level. It gets a new incarnation id, which makes a
controller that is still running register again with its real ranges.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Self

import trio

from kafkaproto.client.connection import Connection
from kafkaproto.client.decommission_guards import Guards, checking
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    GuardError,
    OutcomeUnknownError,
    UnsupportedByServerError,
)
from kafkaproto.client.registrations import RegistrationReader, Registrations, get_feature_ranges
from kafkaproto.client.views import Decommission, NodeApiVersions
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
from kafkaproto.uuids import random_uuid

SILENCE_S = 10.0
"""How long the target must not fetch. A running controller fetches at least twice a second."""
READ_BACK_S = 4.0
"""The wait before the record is read back. A running controller registers again within 2 s."""

_MAX_LEVEL = 2**15 - 1


def open_registration(old: RegisterControllerRecord, cluster_features: set[str]) -> RegisterControllerRecord:
    """The replacement for ``old``, with open ranges for the features that we or the cluster know."""
    ranges = get_feature_ranges(old)
    for name in sorted({METADATA_VERSION, *release_facts(RELEASES[-1]).features, *cluster_features}):
        ranges[name] = (1 if name == METADATA_VERSION else 0, _MAX_LEVEL)
    ranges.pop(DECOMMISSION_MARKER, None)
    return RegisterControllerRecord(
        controller_id=old.controller_id,
        incarnation_id=random_uuid(random.SystemRandom()),
        zk_migration_ready=old.zk_migration_ready,
        end_points=old.end_points,
        features=[
            ControllerFeature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in {**ranges, DECOMMISSION_MARKER: (1, 1)}.items()
        ],
    )


class Decommissioner:
    """Implements ``decommission_controller(..., reregister=True)``. It takes the arguments of an admin client."""

    def __init__(self, bootstrap_controllers: str | Iterable[str], **options: Any) -> None:
        self._reader = RegistrationReader(bootstrap_controllers, **options)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._reader.discovery.aclose()

    async def run(
        self,
        target: int,
        *,
        dry_run: bool,
        assume_stopped: bool = False,
        on_progress: Callable[[str], object] | None = None,
    ) -> Decommission:
        """Check the guards, write the registration and read it back."""
        reader = self._reader
        report = on_progress or (lambda line: None)
        reader.discovery.retired_ids.add(target)
        with checking("the registration", "ALTER and CLUSTER_ACTION"):
            cluster_id = (await reader.describe_cluster()).cluster_id
            report(f"Cluster ID: {cluster_id}")
            state = await reader.catch_up(Registrations())
        report(f"Checks of controller {target}:")
        guards = Guards(reader, state, target, silence_s=SILENCE_S, assume_stopped=assume_stopped, report=report)
        quorum = await guards.check()
        old = state.controllers[target]
        with checking("the registration", "ALTER and CLUSTER_ACTION"):
            state = await reader.catch_up(state)
            leader = await reader.ask_leader(_get_versions)
        if state.controllers.get(target) != old:
            raise GuardError("its registration changed during the checks, so it may be running")
        features = {*leader.supported_features, *state.finalized}
        for voter in quorum.voters:
            if voter.replica_id in state.controllers:
                features.update(get_feature_ranges(state.controllers[voter.replica_id]))
        new = open_registration(old, features)
        has_key_94 = ApiKey.UNREGISTER_CONTROLLER in leader.apis
        api, record = await self._replace(old, new, state, has_key_94=has_key_94, dry_run=dry_run)
        return Decommission(
            checks=tuple(guards.passed),
            api=api,
            record=record,
            not_checked=tuple(guards.not_checked),
            cluster_id=cluster_id,
        )

    async def _replace(
        self,
        old: RegisterControllerRecord,
        new: RegisterControllerRecord,
        state: Registrations,
        *,
        has_key_94: bool,
        dry_run: bool,
    ) -> tuple[str | None, RegisterControllerRecord | None]:
        """Returns the API that made the change, and the stored record."""
        target = old.controller_id
        if _maxima(new) == _maxima(old):
            return None, old
        if dry_run:
            return "UnregisterController" if has_key_94 else "ControllerRegistration", new
        if has_key_94 and await self._try_key_94(target):
            stored = await self._read_back(target, state)
            if stored is None or DECOMMISSION_MARKER in get_feature_ranges(stored):
                return None if stored == old else "UnregisterController", stored
        else:
            await self._reader.request(_registration_request(new), ControllerRegistrationResponse)
            stored = await self._read_back(target, state)
            if stored is None or get_feature_ranges(stored) == get_feature_ranges(new):
                return "ControllerRegistration", stored
        raise ClientError("it registered again after the change, so it is running; stop it and retry")

    async def _try_key_94(self, target: int) -> bool:
        """Send UnregisterController. Returns false if the cluster cannot serve it."""
        try:
            await self._reader.request(UnregisterControllerRequest(controller_id=target), UnregisterControllerResponse)
        except UnsupportedByServerError:
            return False
        except AdminError as error:
            if error.code == ErrorCode.UNSUPPORTED_VERSION:
                return False
            # After a lost response, reading the registration back decides.
            if not (error.outcome_unknown and error.code == ErrorCode.CONTROLLER_ID_NOT_REGISTERED):
                raise
        return True

    async def _read_back(self, target: int, state: Registrations) -> RegisterControllerRecord | None:
        await trio.sleep(READ_BACK_S)
        try:
            return (await self._reader.catch_up(state)).controllers.get(target)
        except ClientError as error:
            raise OutcomeUnknownError(f"cannot read the registration back: {error}") from error


async def _get_versions(connection: Connection, deadline: float) -> NodeApiVersions:
    return connection.versions


def _maxima(record: RegisterControllerRecord) -> Mapping[str, int]:
    return {feature.name: feature.max_supported_version for feature in record.features}


def _registration_request(record: RegisterControllerRecord) -> ControllerRegistrationRequest:
    return ControllerRegistrationRequest(
        controller_id=record.controller_id,
        incarnation_id=record.incarnation_id,
        zk_migration_ready=record.zk_migration_ready,
        listeners=[
            Listener(name=point.name, host=point.host, port=point.port, security_protocol=point.security_protocol)
            for point in record.end_points
        ],
        features=[
            Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in get_feature_ranges(record).items()
        ],
    )
