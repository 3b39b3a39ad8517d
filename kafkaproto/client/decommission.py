"""Decommissions a controller on any Kafka from 3.7 on, with the guards enforced by the client.

The active controller stores whatever a ControllerRegistration request contains. So where API key 94 is unavailable, a
stale registration can be replaced by one that supports every feature level. It gets a new incarnation id, which makes a
controller that is still running register again with its real ranges.
"""

from __future__ import annotations

import random
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress

import trio

from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ConnectionLostError,
    GuardError,
    NodeUnreachableError,
    OutcomeUnknownError,
    UnsupportedByServerError,
)
from kafkaproto.client.quorum import QuorumInfo, Replica
from kafkaproto.client.registrations import RegistrationReader, Registrations
from kafkaproto.client.router import check
from kafkaproto.client.views import Decommission, Node, NodeApiVersions
from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    RegisterControllerRecord,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.controller_registration_request import Feature, Listener
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, METADATA_VERSION, RELEASES, release_facts
from kafkaproto.uuids import random_uuid

SILENCE_S = 10.0
"""How long the target must not fetch. A running controller fetches at least twice a second."""
READ_BACK_S = 4.0
"""The wait before the record is read back. A running controller registers again within 2 s."""

_MAX_LEVEL = 2**15 - 1
_MAX_LEADERS = 4
_STATIC_VOTERS = "controller.quorum.voters"


def open_registration(old: RegisterControllerRecord, cluster_features: set[str]) -> RegisterControllerRecord:
    """The replacement for ``old``, with open ranges for the features that we or the cluster know."""
    ranges = _ranges(old)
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


class Decommissioner(RegistrationReader):
    """Implements ``decommission_controller(..., reregister=True)``."""

    async def run(self, target: int, *, dry_run: bool) -> Decommission:
        with _checking("the registration", "ALTER and CLUSTER_ACTION"):
            state = await self.catch_up(Registrations())
        for _ in range(_MAX_LEADERS):
            quorum = await self._check_voters(target, state)
            old = state.controllers[target]
            static_check = await self._check_static_voters(target, quorum)
            if silence_check := await self._check_silence(target, quorum, state):
                break
        else:
            raise GuardError("cannot check whether it is running: the leader keeps changing")
        with _checking("the registration", "ALTER and CLUSTER_ACTION"):
            state = await self.catch_up(state)
            leader = await self._call(self._leader_versions)
        if state.controllers.get(target) != old:
            raise GuardError("its registration changed during the checks, so it may be running")
        voters = sorted(voter.replica_id for voter in quorum.voters)
        checks = (
            f"not the active controller (that is {quorum.leader_id})",
            "registered",
            f"not a voter (the voters are {', '.join(map(str, voters))})",
            static_check,
            silence_check,
        )
        of_voters = (name for node, record in state.controllers.items() if node in voters for name in _ranges(record))
        new = open_registration(old, {*leader.supported_features, *state.finalized, *of_voters})
        if _maxima(new) == _maxima(old):
            return Decommission(checks, None, old)
        has_key_94 = ApiKey.UNREGISTER_CONTROLLER in leader.apis
        if dry_run:
            return Decommission(checks, "UnregisterController" if has_key_94 else "ControllerRegistration", new)
        if has_key_94 and await self._try_key_94(target):
            stored = await self._read_back(target, state)
            if stored is None or DECOMMISSION_MARKER in _ranges(stored):
                return Decommission(checks, None if stored == old else "UnregisterController", stored)
        else:
            await self.request(_registration_request(new), ControllerRegistrationResponse)
            stored = await self._read_back(target, state)
            if stored is None or _ranges(stored) == _ranges(new):
                return Decommission(checks, "ControllerRegistration", stored)
        raise ClientError("it registered again after the change, so it is running; stop it and retry")

    async def _leader_versions(self, deadline: float) -> NodeApiVersions:
        return (await self._for_writing(deadline)).versions

    async def _try_key_94(self, target: int) -> bool:
        """Send UnregisterController. Returns false if the cluster cannot serve it."""
        try:
            await self.request(UnregisterControllerRequest(controller_id=target), UnregisterControllerResponse)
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
            return (await self.catch_up(state)).controllers.get(target)
        except ClientError as error:
            raise OutcomeUnknownError(f"cannot read the registration back: {error}") from error

    # -- guards

    async def _check_voters(self, target: int, state: Registrations) -> QuorumInfo:
        with _checking("the voters", "DESCRIBE"):
            quorum = await self.describe_metadata_quorum()
        if target == quorum.leader_id:
            raise GuardError("it is the active controller")
        if target not in state.controllers:
            registered = ", ".join(map(str, sorted(state.controllers)))
            raise GuardError(f"it is not registered (the registered controllers are {registered})")
        for voter in quorum.voters:
            if voter.replica_id == target:
                static = f"from {_STATIC_VOTERS} on every node"
                how = "with kafka-metadata-quorum remove-controller" if voter.directory_id.int else static
                raise GuardError(f"it is a voter; first remove it {how}")
        return quorum

    async def _check_static_voters(self, target: int, quorum: QuorumInfo) -> str:
        """Check the leader's setting, and that of each reachable voter, since it may lead next."""

        async def ask_leader(deadline: float) -> tuple[int, set[int]]:
            connection = await self._for_writing(deadline)
            return self.leader_id, await _static_voters(connection, self.leader_id, deadline)

        voters = {voter.replica_id for voter in quorum.voters}
        with _checking(_STATIC_VOTERS, "DESCRIBE_CONFIGS"):
            settings = dict([await self._call(ask_leader)])
            for node in self._nodes:
                if node.id in voters - settings.keys():
                    with suppress(NodeUnreachableError):
                        settings[node.id] = await self._ask_static_voters(node)
        if listing := ", ".join(str(node_id) for node_id, ids in sorted(settings.items()) if target in ids):
            raise GuardError(f"it is in {_STATIC_VOTERS} of controller {listing}; first remove it there and restart")
        unreachable = ", ".join(map(str, sorted(voters - settings.keys())))
        note = f" (unreachable, not checked: {unreachable})" if unreachable else ""
        return f"not in {_STATIC_VOTERS} of controller {', '.join(map(str, sorted(settings)))}{note}"

    async def _ask_static_voters(self, node: Node) -> set[int]:
        """Ask one node, which may be down. Only a lost connection is retried, once."""
        deadline = trio.current_time() + self._config.connection_setup_timeout_ms / 1000
        with suppress(ConnectionLostError):
            return await _static_voters(await self._connected(node.address, deadline), node.id, deadline)
        return await _static_voters(await self._connected(node.address, deadline), node.id, deadline)

    async def _check_silence(self, target: int, first: QuorumInfo, state: Registrations) -> str | None:
        """Watch for fetches. Returns ``None`` if the leader changed, since a new one knows no earlier fetches."""
        before = {(node.replica_id, node.directory_id): node.last_fetch_timestamp for node in first.observers}
        note = ""
        # The early sample rejects a running target without the full wait.
        for share in (0.15, 0.85):
            await trio.sleep(SILENCE_S * share)
            quorum = await self._check_voters(target, state)
            if quorum.leader_epoch != first.leader_epoch:
                return None
            fetchers = [
                node
                for node in quorum.observers
                if node.replica_id == target and node.last_fetch_timestamp != before.get((target, node.directory_id))
            ]
            if fetchers:
                if len(fetchers) > 1 or not await self._is_broker_only(fetchers[0], state):
                    raise GuardError("it is fetching from the leader, so it is running; stop it first")
                note = f" (the node that fetches as {target} is a broker)"
        return f"not fetching during {SILENCE_S:g} s under leader {first.leader_id}{note}"

    async def _is_broker_only(self, fetcher: Replica, state: Registrations) -> bool:
        """Whether the fetches come from a broker that has taken over the controller's id."""
        broker = state.brokers.get(fetcher.replica_id)
        if broker is None or (broker.fenced and fetcher.directory_id not in broker.log_dirs):
            return False
        # A combined node fetches once for both roles. Only its controller listener tells it apart.
        node = next((node for node in self._nodes if node.id == broker.broker_id), None)
        if node is None:
            raise GuardError("cannot check whether it is running: a broker has its id, and it is not on this listener")
        if any(Address(endpoint.host, endpoint.port) == node.address for endpoint in broker.end_points):
            return True
        with _checking(f"whether it is running at {node.address}", "DESCRIBE_CONFIGS"):
            try:
                await self._ask_static_voters(node)
            except NodeUnreachableError:
                return True
            except AdminError as error:
                if error.code != ErrorCode.INVALID_REQUEST:
                    raise
                # A node with another id has that address now.
                return True
        return ApiKey.METADATA in self._connections[node.address].versions.apis


@contextmanager
def _checking(subject: str, permission: str) -> Iterator[None]:
    try:
        yield
    except ClientError as error:
        denied = isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        hint = f" without {permission} permission on the cluster" if denied else ""
        raise GuardError(f"cannot check {subject}{hint}: {str(error).rstrip('. ')}") from error


async def _static_voters(connection: Connection, node_id: int, deadline: float) -> set[int]:
    resource = DescribeConfigsResource(
        resource_type=ConfigResourceType.BROKER, resource_name=str(node_id), configuration_keys=[_STATIC_VOTERS]
    )
    response = await connection.request(DescribeConfigsRequest(resources=[resource]), DescribeConfigsResponse, deadline)
    for result in response.results:
        check("DescribeConfigs", result.error_code, result.error_message, connection)
        for config in result.configs:
            if config.name == _STATIC_VOTERS and not config.is_sensitive:
                with suppress(ValueError):
                    return {int(entry.partition("@")[0]) for entry in (config.value or "").split(",") if entry.strip()}
    raise ClientError(f"controller {node_id} does not return a readable value")


def _ranges(record: RegisterControllerRecord) -> dict[str, tuple[int, int]]:
    return {feature.name: (feature.min_supported_version, feature.max_supported_version) for feature in record.features}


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
            for name, (low, high) in _ranges(record).items()
        ],
    )
