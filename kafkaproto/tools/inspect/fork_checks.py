"""The checks of ``kafkaproto check-fork``: whether a server implements API key 94 as KIP-1312 or KAFKA-20295 do.

A response alone proves nothing, so each check also reads the metadata log. They run in order, and those that change the
cluster come last.
"""

from __future__ import annotations

import itertools
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from enum import Enum
from typing import NamedTuple, Self

from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import ClientError, ProtocolError, UnsupportedByServerError, error_name
from kafkaproto.client.features import FeatureUpdate
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.registrations import RegistrationReader, get_feature_ranges
from kafkaproto.client.views import Node
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, KRAFT_VERSION, METADATA_VERSION
from kafkaproto.tools.inspect.fork_probe import ForkProbe, Removal, connect_to_controller

_FIRST_TEST_ID = 9990
_AFTER_INTERRUPTION = "run again, and suspect the server if this repeats"


class Status(Enum):
    """How a check ended."""

    PASSED = "ok"
    FAILED = "FAILED"
    NOT_CHECKED = "not checked"
    INTERRUPTED = "interrupted"


class Result(NamedTuple):
    """The outcome of one check. ``detail`` says what was seen, or why nothing was."""

    name: str
    status: Status
    detail: str


class _MismatchError(Exception):
    """The server did something else than expected."""


class _UncheckableError(Exception):
    """This cluster lacks what the check needs."""


class _Check(NamedTuple):
    name: str
    run: Callable[[], Awaitable[str]]
    is_required: bool = False
    """Whether the later checks depend on this one."""


class ForkChecks:
    """One run of all checks. ``unauthorized`` is a client whose principal lacks ALTER on the cluster."""

    def __init__(
        self,
        probe: ForkProbe,
        quorum: QuorumInfo,
        controllers: Sequence[Node],
        unauthorized: RegistrationReader | None,
        test_id: int,
    ) -> None:
        self._probe = probe
        self._active_id = quorum.leader_id
        self._epoch = quorum.leader_epoch
        self._controllers = controllers
        self._unauthorized = unauthorized
        self._test_id = test_id
        self._supported_ranges: Mapping[str, tuple[int, int]] = {}
        self._stale_ranges: Mapping[str, tuple[int, int]] = {}
        self._upgrade: FeatureUpdate | None = None
        self._upgrade_obstacle = ""
        self._marks = False

    @classmethod
    async def prepare(cls, reader: RegistrationReader, unauthorized: RegistrationReader | None) -> Self:
        """Inspect the cluster without changing it. Raises ``ClientError`` if it can't be checked at all."""
        cluster = await reader.describe_cluster()
        quorum = await reader.describe_metadata_quorum()
        active = cluster.node(quorum.leader_id)
        if active is None:
            raise ClientError(f"the active controller {quorum.leader_id} is not listed by DescribeCluster")
        probe = ForkProbe(reader, active)
        if unauthorized is not None:
            try:
                await connect_to_controller(reader, active, unauthorized)
            except ClientError as error:
                raise ClientError(f"--unauthorized-config: {error}") from error
        log = await probe.read_log()
        replica_ids = {replica.replica_id for replica in (*quorum.voters, *quorum.observers)}
        used_ids = {*log.controllers, *log.brokers, *replica_ids}
        test_id = next(node_id for node_id in itertools.count(_FIRST_TEST_ID) if node_id not in used_ids)
        return cls(probe, quorum, cluster.nodes, unauthorized, test_id)

    async def run(self) -> AsyncIterator[Result]:
        """Yield each result as it is known."""
        checks = [
            _Check("API key 94", self._check_api, is_required=True),
            _Check("unknown id", self._check_unknown_id, is_required=True),
            _Check("active controller", self._check_active_controller, is_required=True),
            _Check("not the active controller", self._check_standby),
            _Check("authorization", self._check_authorization),
            _Check("stale registration", self._register_stale_controller, is_required=True),
            _Check("upgrade is blocked", self._check_upgrade_is_blocked),
            _Check("record", self._check_removal, is_required=True),
            _Check("repeat", self._check_repeat),
            _Check("re-registration", self._check_reregistration),
            _Check("upgrade is unblocked", self._check_upgrade_succeeds),
            _Check("voter", self._check_voter),
        ]
        reason_to_stop = ""
        for check in checks:
            if reason_to_stop:
                yield Result(check.name, Status.NOT_CHECKED, reason_to_stop)
                continue
            result = await self._run_undisturbed(check)
            if result.status is Status.INTERRUPTED:
                reason_to_stop = "the run was interrupted"
            elif check.is_required and result.status is not Status.PASSED:
                reason_to_stop = f"it depends on the check {check.name!r}"
            yield result

    async def _run_undisturbed(self, check: _Check) -> Result:
        """Run a check. Its verdict counts only if no response was lost, and the leader has not changed."""
        try:
            result = await _run_check(check)
            quorum = await self._probe.reader.describe_metadata_quorum()
        except ClientError as error:
            return Result(check.name, Status.INTERRUPTED, f"{error}; {_AFTER_INTERRUPTION}")
        if quorum.leader_epoch != self._epoch:
            return Result(check.name, Status.INTERRUPTED, f"there was an election; {_AFTER_INTERRUPTION}")
        return result

    # -- Rejections. A request that meets two conditions shows which one the server tests first.

    async def _check_api(self) -> str:
        versions = (await self._probe.read_versions()).apis.get(ApiKey.UNREGISTER_CONTROLLER)
        if versions is None or versions.min > 0:
            raise _MismatchError("the active controller does not advertise its version 0")
        return "version 0 is advertised"

    async def _check_unknown_id(self) -> str:
        removal = await self._probe.remove(self._test_id)
        if removal.error_code == ErrorCode.UNSUPPORTED_VERSION:
            raise _MismatchError(
                f"{_name(ErrorCode.UNSUPPORTED_VERSION)} at this metadata.version; "
                "stock Kafka needs 4.4-IV2, and the fork 3.7-IV0"
            )
        negative_removal = await self._probe.remove(-1)
        return _check_rejections(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, [removal, negative_removal])

    async def _check_active_controller(self) -> str:
        return await self._expect_rejection(ErrorCode.INVALID_REQUEST, [self._active_id])

    async def _check_standby(self) -> str:
        connection = await self._connect_to_standby()
        if connection is None:
            raise _UncheckableError("no other controller is reachable")
        return await self._expect_rejection(ErrorCode.NOT_CONTROLLER, [self._test_id, self._active_id], connection)

    async def _check_authorization(self) -> str:
        if self._unauthorized is None:
            raise _UncheckableError("it needs --unauthorized-config")
        connections = [await connect_to_controller(self._probe.reader, self._probe.active, self._unauthorized)]
        standby = await self._connect_to_standby(self._unauthorized)
        if standby is not None:
            connections.append(standby)
        expected = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        details = [
            await self._expect_rejection(expected, [self._test_id, self._active_id], connection)
            for connection in connections
        ]
        return details[0] if len(details) == 1 else f"{details[0]}, also at another controller"

    async def _connect_to_standby(self, client: RegistrationReader | None = None) -> Connection | None:
        quorum = await self._probe.reader.describe_metadata_quorum()
        for node in self._controllers:
            if node.id != self._active_id and quorum.is_fetching(node.id):
                with suppress(ClientError):
                    return await connect_to_controller(self._probe.reader, node, client)
        return None

    async def _expect_rejection(
        self, expected: ErrorCode, controller_ids: list[int], connection: Connection | None = None
    ) -> str:
        removals = [await self._probe.remove(controller_id, connection) for controller_id in controller_ids]
        return _check_rejections(expected, removals)

    # -- The life of a stale registration

    async def _register_stale_controller(self) -> str:
        supported = (await self._probe.read_versions()).supported_features
        finalized = (await self._probe.read_log()).finalized
        self._supported_ranges = supported
        self._upgrade = await self._find_possible_upgrade(supported, finalized)
        self._stale_ranges = {
            feature: (min(supported.get(feature, (0, 0))[0], level), level) for feature, level in finalized.items()
        }
        await self._register()
        return f"registered controller {self._test_id}, which supports no higher levels than the finalized ones"

    async def _find_possible_upgrade(
        self, supported: Mapping[str, tuple[int, int]], finalized: Mapping[str, int]
    ) -> FeatureUpdate | None:
        """Find a feature that nothing else blocks. kraft.version is left out, since registrations don't decide it."""
        other_features = sorted(supported.keys() - {METADATA_VERSION, KRAFT_VERSION})
        for feature in (METADATA_VERSION, *other_features):
            update = FeatureUpdate(feature, finalized.get(feature, 0) + 1)
            error_code, message = await self._probe.upgrade(update, validate_only=True)
            if error_code == ErrorCode.NONE:
                return update
            if error_code != ErrorCode.INVALID_UPDATE_VERSION:
                raise _MismatchError(f"validating {_describe(update)} gave {_name(error_code)}: {message}")
            self._upgrade_obstacle = self._upgrade_obstacle or f"{_describe(update)} was rejected with: {message}"
        return None

    async def _register(self) -> None:
        error_code = await self._probe.register(self._test_id, self._stale_ranges)
        _expect_code(error_code, ErrorCode.NONE, f"registering {self._test_id}")
        registration = (await self._probe.read_log()).controllers.get(self._test_id)
        if registration is None or get_feature_ranges(registration) != self._stale_ranges:
            raise _MismatchError(f"controller {self._test_id} registered, but the log does not have its ranges")

    async def _check_upgrade_is_blocked(self) -> str:
        upgrade = self._require_upgrade()
        error_code, _ = await self._probe.upgrade(upgrade, validate_only=True)
        _expect_code(error_code, ErrorCode.INVALID_UPDATE_VERSION, _describe(upgrade))
        return f"{_name(error_code)} for {_describe(upgrade)}"

    async def _check_removal(self) -> str:
        log = await self._probe.read_log()
        stale = log.controllers[self._test_id]
        removal = await self._probe.remove(self._test_id)
        _check_success(removal)
        if len(removal.written) > 1:
            raise _MismatchError(f"the registrations of {sorted(removal.written)} were written, not only that one")
        marked = removal.written[self._test_id]
        self._marks = marked is not None
        if marked is not None:
            return _check_marked_registration(stale, marked, self._supported_ranges)
        if log.finalized[METADATA_VERSION] < CONTROLLER_UNREGISTRATION_LEVEL:
            raise _MismatchError("an UnregisterControllerRecord below 4.4-IV2, which older nodes can't read")
        return "an UnregisterControllerRecord deleted the registration"

    async def _check_repeat(self) -> str:
        if not self._marks:
            return await self._expect_rejection(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, [self._test_id])
        removal = await self._probe.remove(self._test_id)
        _expect_code(removal.error_code, ErrorCode.NONE, f"removing {self._test_id} again")
        if removal.written:
            raise _MismatchError("the repeat wrote a registration")
        return "it succeeds, and writes nothing"

    async def _check_reregistration(self) -> str:
        await self._register()
        if self._upgrade is not None:
            await self._check_upgrade_is_blocked()
        await self._check_removal()
        effect = "is stored unmarked" if self._upgrade is None else "blocks the upgrade again"
        return f"a new incarnation {effect}, and can be removed again"

    async def _check_upgrade_succeeds(self) -> str:
        upgrade = self._require_upgrade()
        error_code, _ = await self._probe.upgrade(upgrade, validate_only=False)
        _expect_code(error_code, ErrorCode.NONE, _describe(upgrade))
        if (await self._probe.read_log()).finalized.get(upgrade.feature) != upgrade.level:
            raise _MismatchError(f"{_describe(upgrade)} succeeded, but the log does not have that level")
        return f"{_describe(upgrade)} is finalized"

    def _require_upgrade(self) -> FeatureUpdate:
        if self._upgrade is None:
            raise _UncheckableError(f"no feature could be raised before the checks; {self._upgrade_obstacle}")
        return self._upgrade

    # -- Guards

    async def _check_voter(self) -> str:
        quorum = await self._probe.reader.describe_metadata_quorum()
        registrations = dict((await self._probe.read_log()).controllers)
        follower_ids = {voter.replica_id for voter in quorum.voters} - {self._active_id}
        voter_ids = follower_ids & registrations.keys()
        if not voter_ids:
            raise _UncheckableError("no other voter is registered")
        voter_id = min(voter_ids)
        removal = await self._probe.remove(voter_id)
        if removal.error_code != ErrorCode.NONE:
            return _check_rejections(ErrorCode.INVALID_REQUEST, [removal])
        # An earlier run may have marked it, and a repeat writes nothing.
        if not _is_marked(registrations[voter_id]):
            _check_success(removal)
        if self._marks and not quorum.is_dynamic:
            raise _MismatchError(f"{voter_id} was accepted, although it is in controller.quorum.voters")
        reference = "the fork's published change" if self._marks else "Kafka 4.4"
        return f"{voter_id} was accepted, as in {reference}; later Kafka releases reject voters"


async def _run_check(check: _Check) -> Result:
    try:
        return Result(check.name, Status.PASSED, await check.run())
    except (_MismatchError, ProtocolError, UnsupportedByServerError) as error:
        return Result(check.name, Status.FAILED, str(error))
    except _UncheckableError as error:
        return Result(check.name, Status.NOT_CHECKED, str(error))


def _check_success(removal: Removal) -> None:
    _expect_code(removal.error_code, ErrorCode.NONE, f"removing {removal.controller_id}")
    if removal.controller_id not in removal.written:
        raise _MismatchError(f"removing {removal.controller_id} succeeded, but nothing was written")


def _is_marked(registration: RegisterControllerRecord) -> bool:
    return DECOMMISSION_MARKER in get_feature_ranges(registration)


def _check_rejections(expected: ErrorCode, removals: list[Removal]) -> str:
    """Describe rejections. Raises ``_MismatchError`` for another error code, or if anything was written."""
    for removal in removals:
        _expect_code(removal.error_code, expected, f"removing {removal.controller_id}")
        if removal.written:
            raise _MismatchError(f"removing {removal.controller_id} was rejected, but changed a registration")
    controller_ids = " and ".join(str(removal.controller_id) for removal in removals)
    return f"{_name(expected)} for {controller_ids}"


def _check_marked_registration(
    stale: RegisterControllerRecord, marked: RegisterControllerRecord, supported_ranges: Mapping[str, tuple[int, int]]
) -> str:
    """Describe the encoding of a marked registration. Raises ``_MismatchError`` if it is neither A nor A+G."""
    stale_ranges = get_feature_ranges(stale)
    marked_ranges = get_feature_ranges(marked)
    if marked_ranges.pop(DECOMMISSION_MARKER, None) != (1, 1):
        raise _MismatchError(f"the registration was written without {DECOMMISSION_MARKER} 1-1")
    # A running controller registers again if the incarnation id differs from its own, and that removes the marker.
    if (marked.incarnation_id, marked.end_points) != (stale.incarnation_id, stale.end_points):
        raise _MismatchError("the marked registration has another incarnation id or other endpoints")
    if marked_ranges == stale_ranges:
        return "the registration is marked, and keeps its ranges (encoding A)"
    for feature, (_, highest_supported) in supported_ranges.items():
        _, finalized_level = stale_ranges.get(feature, (0, 0))
        lowest, highest = marked_ranges.get(feature, (0, 0))
        # Open ranges are for unpatched controllers of later releases, so they must exceed this release's.
        if lowest > finalized_level or highest <= highest_supported:
            raise _MismatchError(
                f"the marked record has neither its old nor open ranges: {feature} is {lowest}-{highest}"
            )
    return "the registration is marked, with open ranges (encoding A+G)"


def _expect_code(error_code: int, expected: ErrorCode, action: str) -> None:
    if error_code != expected:
        raise _MismatchError(f"{action} gave {_name(error_code)} instead of {_name(expected)}")


def _name(error_code: int) -> str:
    return f"{error_name(error_code)} ({error_code})"


def _describe(upgrade: FeatureUpdate) -> str:
    return f"{upgrade.feature}={upgrade.level}"
