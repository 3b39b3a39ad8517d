"""Inspects a running cluster from its metadata log, or from ordinary requests if the log cannot be read."""

from __future__ import annotations

from contextlib import aclosing
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

import trio

from kafkaproto.client import ClientConfig, fetch_activity
from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.cluster import describe_cluster
from kafkaproto.client.controller_lookup import make_observer
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, ClusterIdError, DeadlineError, NotReadyError
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.command_options import CONNECT_TO
from kafkaproto.common.event_loops import require_trio
from kafkaproto.kraft.log_reading.replay import pause_gc
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.timestamps import FutureTimestamps
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.binary_validation import BinaryValidation
from kafkaupgrade.inspection.bootstrap_survey import BootstrapSurvey
from kafkaupgrade.inspection.command_options import choose_registered_addresses
from kafkaupgrade.inspection.coordinators import add_coordinators
from kafkaupgrade.inspection.group_types import add_group_types
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.inspection_state import InspectionState
from kafkaupgrade.inspection.listeners import add_listener_attempts
from kafkaupgrade.inspection.log_follower import UnreadableLogError
from kafkaupgrade.inspection.log_history import LogHistory
from kafkaupgrade.inspection.log_inspection import LogInspection
from kafkaupgrade.inspection.observations import LEADER_CHANGE
from kafkaupgrade.inspection.partial_inspection import PartialInspection
from kafkaupgrade.inspection.probing import explain_failure
from kafkaupgrade.inspection.timestamps import TimestampSurvey, needs_timestamps
from kafkaupgrade.inspection.transient_errors import is_transient
from kafkaupgrade.inspection.unapplied_configs import add_unapplied_configs

_CONTROLLER_WAIT_S = 1.0
"""How long to retry the controllers after a broker has reached the leader.

The wait is short because controllers are often unreachable from outside the cluster.
"""
_FIRST_BROKER_WAIT_S = 4.0
"""How long one broker may take to reach the leader before another is asked."""
_MAX_OBSERVATIONS = 3
"""How often a cluster is observed if its leader changes each time. The last result then has a gap."""


class _RetryLimit:
    """An ``on_retry`` callback that reports each distinct error once, and ends the retries after a time limit."""

    def __init__(self, inputs: Inputs, config: ClientConfig, limit_s: float) -> None:
        self._on_notice = inputs.on_notice
        self._reported_errors: set[str] = set()
        self._call_timeout_s = config.default_api_timeout_ms / 1000
        self._limit_s = limit_s
        self._deadline: float | None = None

    def reset(self, limit_s: float) -> None:
        """Set a new time limit, which starts at the next error."""
        self._limit_s = limit_s
        self._deadline = None

    def __call__(self, error: ClientError) -> None:
        if self._deadline is None:
            self._deadline = trio.current_time() + self._limit_s
        if trio.current_time() >= self._deadline:
            raise DeadlineError(self._limit_s, error) from error

        if str(error) not in self._reported_errors:
            self._reported_errors.add(str(error))
            wait_s = min(self._limit_s, self._call_timeout_s)
            self._on_notice(f"{error}; trying again for up to {wait_s:g} s")


class _LogUnavailable(NamedTuple):
    """The reason why the metadata log could not be read from the controllers that a broker names."""

    reason: Unknown
    lacks_leader: bool = False
    controllers: Discovery | None = None
    """Leads to the controllers, if they accept the client's credentials."""


def inspect_cluster(**options: Any) -> ClusterFacts:
    """Inspect a running cluster. ``options`` are the fields of `Inputs`, with one of the two bootstrap lists.

    This blocks, and must not be called in a trio run. Raises ``ClientError`` if no node can be asked,
    ``DirectoryError`` if the log is invalid, and ``ToolError`` for an invalid ``server_properties`` or ``kafka_home``.
    """
    with pause_gc():
        return trio.run(partial(inspect_cluster_async, **options))


async def inspect_cluster_async(**options: Any) -> ClusterFacts:
    """Inspect a running cluster from within a trio run. See `inspect_cluster` for the options and errors."""
    inputs = Inputs(**options)
    if inputs.kafka_home is None:
        return await _inspect(inputs)
    with await trio.to_thread.run_sync(BinaryValidation, inputs) as validation:
        facts = await _inspect(validation.inputs)
        return await trio.to_thread.run_sync(validation.add_verdicts, facts)


async def _inspect(inputs: Inputs) -> ClusterFacts:
    async with aclosing(ClusterInspector(inputs)) as inspector:
        return await inspector.inspect()


class ClusterInspector:
    """Inspects a cluster any number of times. It keeps its connections, and follows the log, until `aclose`."""

    def __init__(self, inputs: Inputs) -> None:
        require_trio("kafkaupgrade's async functions", "their blocking forms in a thread")
        self._inputs = inputs
        self._state = InspectionState(inputs)
        config = inputs.for_controllers if inputs.bootstrap_servers is None else inputs.for_brokers
        self._client_retries = _RetryLimit(inputs, config, inputs.leader_wait_s)
        self._observer_retries = _RetryLimit(inputs, inputs.for_controllers, inputs.leader_wait_s)
        self._client = RequestRouter(
            bootstrap_controllers=inputs.bootstrap_controllers,
            bootstrap_servers=inputs.bootstrap_servers,
            config=config,
            connect=inputs.connect,
            on_retry=self._client_retries,
        )
        self._state.keep(self._client.discovery)
        self._bootstrap_survey = BootstrapSurvey(inputs)
        self._observers: dict[tuple[Address, ...], MetadataObserver] = {}
        """The readers of the log, by their initial addresses. Through a broker, the first is that of the leader."""
        self._broker_client: RequestRouter | None = None
        """A client of the brokers that an unreadable log names."""
        self._timestamps: FutureTimestamps | None = None
        """The result of the only survey, since each one makes the brokers read their disks."""

    @property
    def log_history(self) -> LogHistory | None:
        """The past records of the log, as of the last inspection that has read it."""
        return self._state.log_history

    async def aclose(self) -> None:
        """Close all connections."""
        async with aclosing(self._bootstrap_survey):
            await self._state.aclose()

    async def inspect(self) -> ClusterFacts:
        """Return the facts of one leader epoch. See `inspect_cluster` for the errors."""
        try:
            facts = await self._collect_facts()
        except ClusterIdError as error:
            # The error names one address, and the survey shows all.
            facts = await self._bootstrap_survey.add_findings(ClusterFacts.build_unknown(Unknown(str(error))))
            if not facts.bootstrap_groups:
                raise
            return facts
        return await self._bootstrap_survey.add_findings(facts)

    async def _collect_facts(self) -> ClusterFacts:
        facts = await self._observe()
        for _ in range(_MAX_OBSERVATIONS - 1):
            if LEADER_CHANGE not in facts.gaps:
                break
            # A node looks dead until it has found the new leader.
            await trio.sleep(fetch_activity.WATCH_S)
            facts = await self._observe()
        if self._inputs.coordinator_ids:
            facts = await add_coordinators(facts, self._get_broker_discovery(facts), self._inputs.coordinator_ids)
        if clients := self._inputs.listener_clients:
            facts = await add_listener_attempts(facts, self._inputs.listener_node_ids, clients, self._inputs.connect)
        if self._inputs.for_gate:
            return facts
        facts = await add_unapplied_configs(facts, self._get_broker_discovery(facts))
        facts = await add_group_types(facts, self._get_broker_discovery(facts), self._inputs.release_version)
        if needs_timestamps(facts, self._inputs.release_version):
            if self._timestamps is None:
                self._timestamps = await TimestampSurvey(facts, self._get_broker_discovery(facts)).run()
            facts = replace(facts, future_timestamps=self._timestamps)
        return facts

    def _get_broker_discovery(self, facts: ClusterFacts) -> Discovery:
        return self._state.get_broker_discovery(facts.cluster_id if isinstance(facts.cluster_id, str) else None)

    async def _observe(self) -> ClusterFacts:
        await self._state.refresh_connections()
        self._client_retries.reset(self._inputs.leader_wait_s)
        if self._inputs.bootstrap_controllers is None:
            return await self._inspect_through_brokers()
        return await self._inspect_through_controllers(self._inputs.bootstrap_controllers)

    def _reuse_observer(self, observer: MetadataObserver) -> MetadataObserver:
        """Return the earlier observer that began with the same addresses as this unused one, or else keep this one."""
        addresses = tuple(observer.discovery.book.seeds)
        if addresses not in self._observers:
            self._observers[addresses] = observer
            self._state.keep(observer.discovery)
        return self._observers[addresses]

    async def _inspect_through_controllers(self, bootstrap: str) -> ClusterFacts:
        """Read the log, and fall back to a partial inspection if permission is denied or there is no leader."""
        inputs = self._inputs
        retries = self._observer_retries
        observer = MetadataObserver(bootstrap, config=inputs.for_controllers, connect=inputs.connect, on_retry=retries)
        observer = self._reuse_observer(observer)
        try:
            retries.reset(inputs.leader_wait_s)
            # The id comes first, so that the next leader can be verified if this one fails during the read.
            await observer.cluster_id()
            retries.reset(inputs.leader_wait_s)
            return await LogInspection(observer, broker_discovery=None, state=self._state).run()
        except UnreadableLogError as error:
            return await self._inspect_registered_brokers(error, observer.router.known_cluster_id)
        except ClientError as error:
            is_denied = isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
            if not is_denied and not is_transient(error):
                raise
            no_log_reason = explain_failure(CONTROLLER, error)
            no_leader_reason = None if is_denied else no_log_reason
            facts = await PartialInspection(self._client, self._state, no_log_reason).run(no_leader_reason)
            if facts is None:
                # No controller responds, so the original error is all that there is to report.
                raise
            return facts

    async def _inspect_registered_brokers(self, unreadable: UnreadableLogError, cluster_id: str | None) -> ClusterFacts:
        """Ask the brokers that the readable records name, or only the controllers if none of those responds."""
        client = self._client
        reason = unreadable.reason
        # Without a cluster id, a registered address may lead to another cluster unnoticed.
        if self._broker_client is None and cluster_id is not None:
            self._broker_client = self._make_broker_client(unreadable.image, cluster_id)
        if self._broker_client is not None:
            try:
                await describe_cluster(self._broker_client)
                client = self._broker_client
            except ClientError as error:
                reason = Unknown(f"{reason.reason}, and {explain_failure(BROKER, error).reason}")
            self._client_retries.reset(self._inputs.leader_wait_s)

        facts = await PartialInspection(client, self._state, reason).run(no_leader_reason=None)
        if facts is None:
            raise NotReadyError(client.discovery.book.seeds[0], "the controllers have stopped responding")
        return facts

    def _make_broker_client(self, image: Image, cluster_id: str) -> RequestRouter | None:
        inputs = self._inputs
        # Another process may have the address of a fenced broker by now.
        endpoints = [broker.endpoints for broker in image.brokers.values() if not broker.fenced]
        addresses = choose_registered_addresses(endpoints, inputs.for_brokers)
        if not addresses:
            return None
        client = RequestRouter(
            bootstrap_servers=addresses,
            config=replace(inputs.for_brokers, expect_cluster_id=cluster_id),
            connect=inputs.connect,
            on_retry=self._client_retries,
        )
        self._state.keep(client.discovery)
        return client

    async def _inspect_through_brokers(self) -> ClusterFacts:
        """Read the log from the controllers that a broker names, and fall back to asking only the brokers."""
        # This raises if no broker responds, in which case there is nothing to fall back to.
        await describe_cluster(self._client)
        result = await self._try_log_inspection()
        if isinstance(result, ClusterFacts):
            return result

        no_leader_reason = result.reason if result.lacks_leader else None
        facts = await PartialInspection(self._client, self._state, result.reason, result.controllers).run(
            no_leader_reason
        )
        assert facts is not None, "a broker has responded"
        return facts

    async def _find_controllers(self) -> MetadataObserver:
        """Ask a broker for the controllers. Raises ``TooSlowError`` if no leader describes the quorum in time."""
        ask_broker = partial(make_observer, self._client, self._inputs.for_controllers, self._observer_retries)
        book = self._client.discovery.book
        with trio.fail_after(self._inputs.leader_wait_s):
            # A broker holds DescribeQuorum while it reaches no leader, and it may be the only one that is cut off.
            if len(book.seeds) > 1:
                with trio.move_on_after(_FIRST_BROKER_WAIT_S):
                    return await ask_broker()
                book.demote(book.seeds[0])
            return await ask_broker()

    async def _try_log_inspection(self) -> ClusterFacts | _LogUnavailable:
        """Find the controllers through a broker and read their log, or return why that failed."""
        inputs = self._inputs
        retries = self._observer_retries
        retries.reset(_CONTROLLER_WAIT_S)
        try:
            observer = self._reuse_observer(await self._find_controllers())
        except trio.TooSlowError:
            reason = Unknown(f"no leader described the quorum within {inputs.leader_wait_s:g} s")
            return _LogUnavailable(reason, lacks_leader=True)
        except ClientError as error:
            return _LogUnavailable(Unknown(str(error)), lacks_leader=isinstance(error, DeadlineError))

        # If a firewall drops the packets, each voter's address would take a whole connection timeout.
        timeout_s = inputs.for_controllers.connection_setup_timeout_ms / 1000 + 2 * _CONTROLLER_WAIT_S
        try:
            with trio.fail_after(timeout_s):
                await observer.cluster_id()
            retries.reset(inputs.leader_wait_s)
            return await LogInspection(observer, self._client.discovery, self._state).run()
        except trio.TooSlowError:
            remedy = f"if they have other addresses from here, pass {CONNECT_TO}"
            return _LogUnavailable(Unknown(f"no controller responded within {timeout_s:g} s; {remedy}"))
        except UnreadableLogError as error:
            return _LogUnavailable(error.reason)
        except ClientError as error:
            # A controller that denies the log, or is still starting, responds to other requests.
            controllers = observer.discovery if _has_responded(error) else None
            return _LogUnavailable(explain_failure(CONTROLLER, error), controllers=controllers)


def _has_responded(error: ClientError) -> bool:
    """Return whether the error, or the last one before a deadline, comes from a node that let the client in."""
    last_error = error.last if isinstance(error, DeadlineError) else error
    return isinstance(last_error, AdminError | NotReadyError)
