"""The checks of ``kafkaproto check-fork``: whether a server implements API key 94 as KIP-1312 or KAFKA-20295 do.

API key 94 removes a controller's registration, so that a controller that no longer exists stops blocking feature
upgrades. Stock Kafka (KIP-1312) deletes the registration. The fork (KAFKA-20295) "marks" it instead: it writes the
registration again, with the additional feature ``DECOMMISSION_MARKER``.

A response alone proves nothing, so each removal is also verified in the metadata log. The checks run in order, and
those that change the cluster come last. Each check returns a description of its success, or raises an error that
determines its status.
"""

from __future__ import annotations

import itertools
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from enum import Enum
from typing import NamedTuple, Self

from kafkaproto.client.cluster import describe_cluster
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import ClientError, ProtocolError, UnsupportedByServerError, error_name
from kafkaproto.client.features import FeatureUpdate
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.registrations import get_feature_ranges
from kafkaproto.client.views import Node
from kafkaproto.messages import RegisterControllerRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import DECOMMISSION_MARKER, KRAFT_VERSION, METADATA_VERSION
from kafkaproto.tools.inspect.fork_probe import ForkProbe, Removal, connect_to_controller

_FIRST_TEST_ID = 9990
"""The test controller gets the lowest unused id from this one on."""

_UNSUPPORTED_RANGE = (0, 0)
"""The range of levels of a feature that a node does not list."""

_MARKER_RANGE = (1, 1)
"""The range of levels with which a marked registration lists ``DECOMMISSION_MARKER``."""

_INTERRUPTION_ADVICE = "run again, and suspect the server if this repeats"


class Status(Enum):
    """How a check ended."""

    PASSED = "ok"
    FAILED = "FAILED"
    NOT_CHECKED = "not checked"
    INTERRUPTED = "interrupted"


class Result(NamedTuple):
    """The outcome of one check. ``detail`` describes the observation, or why the check did not run."""

    name: str
    status: Status
    detail: str


class _MismatchError(Exception):
    """The server did not behave as expected."""


class _UncheckableError(Exception):
    """The cluster or the arguments lack a precondition of the check."""


class _Check(NamedTuple):
    """A named check. ``run`` returns the description of its success."""

    name: str
    run: Callable[[], Awaitable[str]]
    is_required: bool = False
    """Whether the later checks depend on this one."""


class ForkChecks:
    """Runs all checks once against one cluster.

    ``unauthorized`` is a client whose principal lacks ALTER on the cluster. ``test_id`` is an unused node id, under
    which the checks register a stale controller.
    """

    def __init__(
        self,
        probe: ForkProbe,
        quorum: QuorumInfo,
        controllers: Sequence[Node],
        unauthorized: MetadataObserver | None,
        test_id: int,
    ) -> None:
        self._probe = probe
        self._active_id = quorum.leader_id
        self._epoch = quorum.leader_epoch
        self._controllers = controllers
        self._unauthorized = unauthorized
        self._test_id = test_id

        # The earlier checks set these for the later ones.
        self._supported_ranges: Mapping[str, tuple[int, int]] = {}
        """The lowest and highest level of each feature that the active controller supports."""
        self._stale_ranges: Mapping[str, tuple[int, int]] = {}
        """The feature ranges with which the stale controller is registered."""
        self._upgrade: FeatureUpdate | None = None
        """An upgrade that only the stale controller blocks, or ``None`` if no feature can be raised."""
        self._upgrade_obstacle = ""
        """Why the first candidate for that upgrade was rejected."""
        self._marks_registrations = False
        """Whether the server marks a removed registration, instead of deleting it."""

    @classmethod
    async def prepare(cls, reader: MetadataObserver, unauthorized: MetadataObserver | None) -> Self:
        """Inspect the cluster without changing it. Raises ``ClientError`` if it cannot be checked at all."""
        cluster = await describe_cluster(reader.router)
        quorum = await describe_metadata_quorum(reader.router)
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
        return cls(probe, quorum, controllers=cluster.nodes, unauthorized=unauthorized, test_id=test_id)

    async def run(self) -> AsyncIterator[Result]:
        """Run the checks in order, and yield each result as soon as it is known."""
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
            quorum = await describe_metadata_quorum(self._probe.reader.router)
        except ClientError as error:
            return Result(check.name, Status.INTERRUPTED, f"{error}; {_INTERRUPTION_ADVICE}")
        if quorum.leader_epoch != self._epoch:
            return Result(check.name, Status.INTERRUPTED, f"there was an election; {_INTERRUPTION_ADVICE}")
        return result

    async def _check_api(self) -> str:
        node_versions = await self._probe.read_versions()
        versions = node_versions.apis.get(ApiKey.UNREGISTER_CONTROLLER)
        if versions is None or versions.min > 0:
            raise _MismatchError("the active controller does not advertise its version 0")
        return "version 0 is advertised"

    async def _check_unknown_id(self) -> str:
        removal = await self._probe.remove(self._test_id)
        if removal.error_code == ErrorCode.UNSUPPORTED_VERSION:
            raise _MismatchError(
                f"{_format_error_code(ErrorCode.UNSUPPORTED_VERSION)} at this metadata.version; "
                "stock Kafka needs 4.4-IV2, and the fork 3.7-IV0"
            )
        negative_removal = await self._probe.remove(controller_id=-1)
        return _check_rejections(ErrorCode.CONTROLLER_ID_NOT_REGISTERED, [removal, negative_removal])

    async def _check_active_controller(self) -> str:
        return await self._expect_rejection(ErrorCode.INVALID_REQUEST, [self._active_id])

    async def _check_standby(self) -> str:
        """Check that a standby responds with NOT_CONTROLLER before it validates the id. Both ids sent are invalid."""
        connection = await self._connect_to_standby()
        if connection is None:
            raise _UncheckableError("no other controller is reachable")
        return await self._expect_rejection(ErrorCode.NOT_CONTROLLER, [self._test_id, self._active_id], connection)

    async def _check_authorization(self) -> str:
        """Check that authorization is tested first, with requests that are also invalid for their id or recipient."""
        if self._unauthorized is None:
            raise _UncheckableError("it needs --unauthorized-config")
        connections = [await connect_to_controller(self._probe.reader, self._probe.active, self._unauthorized)]
        standby = await self._connect_to_standby(self._unauthorized)
        if standby is not None:
            connections.append(standby)

        controller_ids = [self._test_id, self._active_id]
        details = [
            await self._expect_rejection(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, controller_ids, connection)
            for connection in connections
        ]
        if standby is None:
            return details[0]
        return f"{details[0]}, also at another controller"

    async def _connect_to_standby(self, client: MetadataObserver | None = None) -> Connection | None:
        """Connect to the first reachable controller that follows the active one, or return ``None``."""
        quorum = await describe_metadata_quorum(self._probe.reader.router)
        for node in self._controllers:
            if node.id != self._active_id and quorum.is_fetching(node.id):
                with suppress(ClientError):
                    return await connect_to_controller(self._probe.reader, node, client)
        return None

    async def _expect_rejection(
        self, expected: ErrorCode, controller_ids: list[int], connection: Connection | None = None
    ) -> str:
        """Try to remove each controller, and check that each request fails with the expected error."""
        removals = [await self._probe.remove(controller_id, connection) for controller_id in controller_ids]
        return _check_rejections(expected, removals)

    async def _register_stale_controller(self) -> str:
        """Register a controller that supports no level above the finalized ones, so that it blocks any upgrade."""
        supported = (await self._probe.read_versions()).supported_features
        finalized = (await self._probe.read_log()).finalized
        self._supported_ranges = supported
        # Choose the upgrade first, because the stale registration makes every candidate fail validation.
        await self._choose_upgrade(supported, finalized)

        stale_ranges = {}
        for feature, level in finalized.items():
            lowest_supported, _ = supported.get(feature, _UNSUPPORTED_RANGE)
            stale_ranges[feature] = (min(lowest_supported, level), level)
        self._stale_ranges = stale_ranges
        await self._register()
        return f"registered controller {self._test_id}, which supports no higher levels than the finalized ones"

    async def _choose_upgrade(self, supported: Mapping[str, tuple[int, int]], finalized: Mapping[str, int]) -> None:
        """Find a feature that the cluster would raise by one level, and set ``_upgrade`` and ``_upgrade_obstacle``.

        kraft.version is left out, since registrations do not decide it.
        """
        other_features = sorted(supported.keys() - {METADATA_VERSION, KRAFT_VERSION})
        for feature in (METADATA_VERSION, *other_features):
            update = FeatureUpdate(feature, finalized.get(feature, 0) + 1)
            error_code, message = await self._probe.upgrade(update, validate_only=True)
            if error_code == ErrorCode.NONE:
                self._upgrade = update
                return
            if error_code != ErrorCode.INVALID_UPDATE_VERSION:
                error_text = _format_error_code(error_code)
                raise _MismatchError(f"validating {_format_upgrade(update)} gave {error_text}: {message}")
            if not self._upgrade_obstacle:
                self._upgrade_obstacle = f"{_format_upgrade(update)} was rejected with: {message}"
        self._upgrade = None

    async def _register(self) -> None:
        error_code = await self._probe.register(self._test_id, self._stale_ranges)
        _expect_code(error_code, ErrorCode.NONE, f"registering {self._test_id}")
        log = await self._probe.read_log()
        registration = log.controllers.get(self._test_id)
        if registration is None or get_feature_ranges(registration) != self._stale_ranges:
            raise _MismatchError(f"controller {self._test_id} registered, but the log does not have its ranges")

    async def _check_upgrade_is_blocked(self) -> str:
        upgrade = self._require_upgrade()
        error_code, _ = await self._probe.upgrade(upgrade, validate_only=True)
        _expect_code(error_code, ErrorCode.INVALID_UPDATE_VERSION, _format_upgrade(upgrade))
        return f"{_format_error_code(error_code)} for {_format_upgrade(upgrade)}"

    async def _check_removal(self) -> str:
        """Remove the stale controller, and determine whether the server marks or deletes registrations."""
        log = await self._probe.read_log()
        stale = log.controllers[self._test_id]
        removal = await self._probe.remove(self._test_id)
        _check_success(removal)
        if len(removal.written) > 1:
            raise _MismatchError(f"the registrations of {sorted(removal.written)} were written, not only that one")

        marked = removal.written[self._test_id]
        self._marks_registrations = marked is not None
        if marked is not None:
            return _check_marked_registration(stale, marked, self._supported_ranges)
        if log.finalized[METADATA_VERSION] < CONTROLLER_UNREGISTRATION_LEVEL:
            raise _MismatchError("an UnregisterControllerRecord below 4.4-IV2, which older nodes can't read")
        return "an UnregisterControllerRecord deleted the registration"

    async def _check_repeat(self) -> str:
        if not self._marks_registrations:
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
        _expect_code(error_code, ErrorCode.NONE, _format_upgrade(upgrade))
        log = await self._probe.read_log()
        if log.finalized.get(upgrade.feature) != upgrade.level:
            raise _MismatchError(f"{_format_upgrade(upgrade)} succeeded, but the log does not have that level")
        return f"{_format_upgrade(upgrade)} is finalized"

    def _require_upgrade(self) -> FeatureUpdate:
        if self._upgrade is None:
            raise _UncheckableError(f"no feature could be raised before the checks; {self._upgrade_obstacle}")
        return self._upgrade

    async def _check_voter(self) -> str:
        """Try to remove the registration of a voter.

        Implementations differ, so both a rejection and a removal pass. The exception is the fork with a static quorum,
        which must reject the request.
        """
        quorum = await describe_metadata_quorum(self._probe.reader.router)
        log = await self._probe.read_log()
        registrations = dict(log.controllers)
        follower_ids = {voter.replica_id for voter in quorum.voters} - {self._active_id}
        voter_ids = follower_ids & registrations.keys()
        if not voter_ids:
            raise _UncheckableError("no other voter is registered")

        voter_id = min(voter_ids)
        removal = await self._probe.remove(voter_id)
        if removal.error_code != ErrorCode.NONE:
            return _check_rejections(ErrorCode.INVALID_REQUEST, [removal])

        # An earlier run may have marked the registration, and a repeated removal writes nothing.
        if not _is_marked(registrations[voter_id]):
            _check_success(removal)
        if self._marks_registrations and not quorum.is_dynamic:
            raise _MismatchError(f"{voter_id} was accepted, although it is in controller.quorum.voters")
        reference = "the fork's published change" if self._marks_registrations else "Kafka 4.4"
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
    """Check that each removal failed with the expected error and wrote nothing, and describe the result."""
    for removal in removals:
        _expect_code(removal.error_code, expected, f"removing {removal.controller_id}")
        if removal.written:
            raise _MismatchError(f"removing {removal.controller_id} was rejected, but changed a registration")
    controller_ids = " and ".join(str(removal.controller_id) for removal in removals)
    return f"{_format_error_code(expected)} for {controller_ids}"


def _check_marked_registration(
    stale: RegisterControllerRecord, marked: RegisterControllerRecord, supported_ranges: Mapping[str, tuple[int, int]]
) -> str:
    """Check a marked registration, and describe its encoding.

    Encoding A only adds the marker. Encoding A+G also widens ("opens") the feature ranges, so that controllers that do
    not know the marker allow upgrades too. Raises ``_MismatchError`` for any other encoding.
    """
    stale_ranges = get_feature_ranges(stale)
    marked_ranges = get_feature_ranges(marked)
    marker_range = marked_ranges.pop(DECOMMISSION_MARKER, None)
    if marker_range != _MARKER_RANGE:
        raise _MismatchError(f"the registration was written without {DECOMMISSION_MARKER} 1-1")

    # A running controller registers again if the incarnation id differs from its own, and that removes the marker.
    if marked.incarnation_id != stale.incarnation_id or marked.end_points != stale.end_points:
        raise _MismatchError("the marked registration has another incarnation id or other endpoints")
    if marked_ranges == stale_ranges:
        return "the registration is marked, and keeps its ranges (encoding A)"

    for feature, (_, highest_supported) in supported_ranges.items():
        _, finalized_level = stale_ranges.get(feature, _UNSUPPORTED_RANGE)
        lowest, highest = marked_ranges.get(feature, _UNSUPPORTED_RANGE)
        # Open ranges are for unpatched controllers of later releases, so they must exceed this release's.
        is_open_range = lowest <= finalized_level and highest > highest_supported
        if not is_open_range:
            raise _MismatchError(
                f"the marked record has neither its old nor open ranges: {feature} is {lowest}-{highest}"
            )
    return "the registration is marked, with open ranges (encoding A+G)"


def _expect_code(error_code: int, expected: ErrorCode, action: str) -> None:
    if error_code != expected:
        raise _MismatchError(
            f"{action} gave {_format_error_code(error_code)} instead of {_format_error_code(expected)}"
        )


def _format_error_code(error_code: int) -> str:
    return f"{error_name(error_code)} ({error_code})"


def _format_upgrade(upgrade: FeatureUpdate) -> str:
    return f"{upgrade.feature}={upgrade.level}"
