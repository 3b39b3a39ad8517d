"""The safety checks that run before a controller's registration is replaced.

Kafka makes no such checks, so the client must. Evidence that the controller is a voter or is running always rejects
the change. If the controller may be paused or may be a combined node, the change is rejected unless the operator
passes ``assume_stopped``.

A failure to read the quorum or a reachable voter's ``controller.quorum.voters`` also rejects the change. An unreachable
follower, or an inconclusive probe with no sign of a paused controller, is only reported as not checked.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.concurrency import gather_outcomes
from kafkaproto.client.connection import Connection
from kafkaproto.client.controller_status import FETCHING_REASON, reject_voter
from kafkaproto.client.endpoint_probe import VACATED, Occupant, identify_occupant, probe_endpoint
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ClusterIdError,
    GuardError,
    NodeUnreachableError,
    NotReadyError,
)
from kafkaproto.client.fetching_brokers import explains_fetches, read_roles, select_broker_addresses
from kafkaproto.client.node_configs import read_static_voters
from kafkaproto.client.node_probe import ask_node
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo, Replica
from kafkaproto.client.registrations import Registrations
from kafkaproto.common.constants import PROCESS_ROLES, STATIC_VOTERS, SecurityProtocol
from kafkaproto.messages import RegisterBrokerRecord
from kafkaproto.messages.register_controller_record import ControllerEndpoint
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

_MAX_LEADERS = 4
"""The checks restart after each leader change, and give up after this many leaders."""
_SAMPLE_DELAY_FRACTIONS = (0.15, 0.85)
"""The delay before each read of the quorum, as a fraction of the required silence.

The early read rejects a running target without the full wait.
"""
_UNREACHABLE_ERRORS = (ClusterIdError, NodeUnreachableError, NotReadyError)


class Guards:
    """Checks that the controller ``target`` may be decommissioned.

    Each result is passed to ``report`` as a line, and collected in ``passed`` or ``not_checked``. The target must not
    fetch for ``silence_s`` seconds.
    """

    def __init__(
        self,
        observer: MetadataObserver,
        state: Registrations,
        target: int,
        *,
        silence_s: float,
        assume_stopped: bool,
        report: Callable[[str], object],
    ) -> None:
        self.passed: list[str] = []
        self.not_checked: list[str] = []
        self._observer = observer
        self._discovery = observer.discovery
        self._state = state
        self._target = target
        self._silence_s = silence_s
        self._assume_stopped = assume_stopped
        self._report = report
        # The time of the target's last fetch. It is kept on trio's clock, so that it outlasts a leader change.
        self._last_fetch_time: float | None = None

    async def check(self) -> QuorumInfo:
        """Run all guards, and return the quorum. Raises ``GuardError``."""
        for _ in range(_MAX_LEADERS):
            quorum = await self._check_membership()
            self._record_passed(f"not the active controller (that is {quorum.leader_id})")
            self._record_passed("registered")
            voter_ids = _format_ids(voter.replica_id for voter in quorum.voters)
            self._record_passed(f"not a voter (the voters are {voter_ids})")
            await self._check_voter_lists(quorum)
            if await self._check_stopped(quorum):
                return quorum

            self._report("  the leader changed, so the checks start again")
            self.passed.clear()
            self.not_checked.clear()
        raise GuardError("cannot check whether it is running: the leader keeps changing")

    def _record_passed(self, text: str) -> None:
        self.passed.append(text)
        self._report(f"  ok: {text}")

    def _record_not_checked(self, text: str) -> None:
        self.not_checked.append(text)
        self._report(f"  not checked: {text}")

    def _reject_unless_assumed_stopped(self, reason: str) -> None:
        if not self._assume_stopped:
            raise GuardError(f"{reason}. If you know that the controller is stopped, pass --assume-stopped")
        self._record_not_checked(f"assumed to be stopped, although {reason}")

    async def _check_membership(self) -> QuorumInfo:
        """Check that the target is registered and is not a voter, record its last fetch, and return the quorum."""
        with raise_as_guard_error("the voters", permission="DESCRIBE"):
            quorum = await describe_metadata_quorum(self._observer.router)

        if self._target not in self._state.controllers:
            registered_ids = _format_ids(self._state.controllers)
            raise GuardError(f"it is not registered (the registered controllers are {registered_ids})")
        reject_voter(quorum, self._target)

        age_ms = quorum.find_fetch_age_ms(self._target)
        if age_ms is not None:
            self._last_fetch_time = trio.current_time() - age_ms / 1000
        return quorum

    async def _check_voter_lists(self, quorum: QuorumInfo) -> None:
        """Check that the target is not in ``controller.quorum.voters``.

        The setting is read at the leader, and at each other reachable voter, since any voter may lead next.
        """

        async def read_at_leader(connection: Connection, deadline: float) -> dict[int, dict[int, Address]]:
            leader_id = self._observer.leader_id
            return {leader_id: await read_static_voters(connection, [leader_id], deadline)}

        failures: dict[int, ClientError] = {}
        with raise_as_guard_error(STATIC_VOTERS, permission="DESCRIBE_CONFIGS"):
            voter_lists = await self._observer.ask_leader(read_at_leader)
            follower_ids = sorted({voter.replica_id for voter in quorum.voters} - voter_lists.keys())
            outcomes = await gather_outcomes(self._read_voter_list, follower_ids)
            for voter_id, outcome in zip(follower_ids, outcomes, strict=True):
                if isinstance(outcome, _UNREACHABLE_ERRORS):
                    failures[voter_id] = outcome
                elif isinstance(outcome, ClientError):
                    raise outcome
                else:
                    voter_lists[voter_id] = outcome

        listing_ids = [voter_id for voter_id, voters in voter_lists.items() if self._target in voters]
        if listing_ids:
            location = f"{STATIC_VOTERS} of controller {_format_ids(listing_ids)}"
            raise GuardError(f"it is in {location}; first remove it there and restart")

        self._record_passed(f"not in {STATIC_VOTERS} of controller {_format_ids(voter_lists)}")
        for voter_id, failure in failures.items():
            self._record_not_checked(f"{STATIC_VOTERS} of controller {voter_id}: {failure}")

    async def _read_voter_list(self, voter_id: int) -> dict[int, Address]:
        """Read the static voters of one voter, which may be down."""

        async def read(connection: Connection, deadline: float) -> dict[int, Address]:
            return await read_static_voters(connection, [voter_id], deadline)

        addresses = self._discovery.book.find_addresses(voter_id)
        return await ask_node(self._discovery, CONTROLLER, voter_id, addresses, read)

    async def _check_stopped(self, initial_quorum: QuorumInfo) -> bool:
        """Check that the target neither fetches nor responds at its endpoints.

        Returns false if the leader changes, since a new leader does not know about earlier fetches.
        """
        # If a broker fetches under the target's id: its process roles, or the reason why they can't be read.
        roles = None
        roles_error = None
        for fraction in _SAMPLE_DELAY_FRACTIONS:
            await trio.sleep(self._silence_s * fraction)
            quorum = await self._check_membership()
            if quorum.leader_epoch != initial_quorum.leader_epoch:
                return False

            fetchers = self._find_fetchers(initial_quorum, quorum)
            if not fetchers:
                continue
            broker = self._require_broker(fetchers)
            try:
                addresses = select_broker_addresses(self._discovery, self._target, broker.end_points)
                roles = await read_roles(self._discovery, self._target, addresses)
                roles_error = None
            except ClientError as error:
                roles = None
                roles_error = error
            if roles is not None and CONTROLLER in roles:
                raise GuardError(FETCHING_REASON)

        occupants = await self._probe_endpoints()
        if roles_error is not None:
            reason = f"a node is fetching as {self._target}, and it may be a combined broker and controller"
            self._reject_unless_assumed_stopped(f"{reason}: cannot read its {PROCESS_ROLES}: {roles_error}")
            return True

        if roles is None:
            fetch_evidence = self._describe_last_fetch()
        else:
            fetch_evidence = f"the node that fetches as {self._target} is a broker, with {PROCESS_ROLES}={roles}"
        evidence = "; ".join([fetch_evidence, *self._judge_endpoints(occupants)])
        self._record_passed(
            f"not fetching during {self._silence_s:g} s under leader {initial_quorum.leader_id} ({evidence})"
        )
        return True

    def _find_fetchers(self, before: QuorumInfo, after: QuorumInfo) -> list[Replica]:
        """Return the observers with the target's id that have fetched between two reads of the quorum."""
        earlier_fetches = {
            (replica.replica_id, replica.directory_id): replica.last_fetch_timestamp for replica in before.observers
        }
        fetchers = []
        for replica in after.observers:
            earlier_fetch = earlier_fetches.get((replica.replica_id, replica.directory_id))
            if replica.replica_id == self._target and replica.last_fetch_timestamp != earlier_fetch:
                fetchers.append(replica)
        return fetchers

    def _require_broker(self, fetchers: list[Replica]) -> RegisterBrokerRecord:
        """Return the broker that has taken over the target's id and explains the fetches, or raise ``GuardError``."""
        broker = self._state.brokers.get(self._target)
        if broker is None or not explains_fetches(broker, fetchers):
            raise GuardError(FETCHING_REASON)
        return broker

    async def _probe_endpoints(self) -> dict[Address, Occupant]:
        """Return what listens at each of the target's endpoints, or raise ``GuardError`` if the target responds.

        A controller that can't reach the leader does not fetch, but is still running.
        """
        occupants = {}
        for endpoint in self._state.controllers[self._target].end_points:
            address = Address(endpoint.host, endpoint.port)
            if self._discovery.book.is_dialable(address):
                occupants[address] = await self._probe(address, endpoint)
            else:
                occupants |= await self._probe_wildcard(address, endpoint)

        for address, occupant in occupants.items():
            if occupant is Occupant.TARGET:
                raise GuardError(f"it responds at {address}, so it is running; stop it first")
        return occupants

    async def _probe_wildcard(self, wildcard: Address, endpoint: ControllerEndpoint) -> dict[Address, Occupant]:
        """Probe the port of a wildcard endpoint on the bootstrap hosts, and return the result for one address.

        Those hosts are only a guess, so a closed port or another node there is no evidence about the target.
        """
        for address in self._discovery.book.substitute_bootstrap_hosts([wildcard.port]):
            occupant = await self._probe(address, endpoint)
            if occupant not in VACATED:
                return {address: occupant}
        return {wildcard: Occupant.UNKNOWN_HOST}

    async def _probe(self, address: Address, endpoint: ControllerEndpoint) -> Occupant:
        uses_tls = endpoint.security_protocol in (SecurityProtocol.SSL, SecurityProtocol.SASL_SSL)
        connection = self._discovery.identity.find_connection(address)
        if connection is not None:
            # A live node has this address, and the client is already authenticated there.
            return await identify_occupant(connection, self._target, self._discovery.identity.cluster_id)
        return await probe_endpoint(
            self._discovery.pool,
            address,
            uses_tls=uses_tls,
            node_id=self._target,
            cluster_id=self._discovery.identity.cluster_id,
        )

    def _judge_endpoints(self, occupants: dict[Address, Occupant]) -> list[str]:
        """Return the findings which show that the target is stopped, and report or reject the inconclusive ones."""
        evidence = []
        for address, occupant in occupants.items():
            finding = f"its endpoint {address} {occupant.value}"
            if occupant in VACATED:
                evidence.append(finding)
            elif occupant is Occupant.UNKNOWN_HOST:
                self._record_not_checked(finding)
            elif self._last_fetch_time is None:
                # Nothing links this listener to the controller: old addresses are often reused.
                self._record_not_checked(finding)
            else:
                # The kernel accepts connections for a paused process, which fails on a new level once it resumes.
                self._reject_unless_assumed_stopped(
                    f"it may be paused or cut off: {self._describe_last_fetch()}, and {finding}"
                )
        return evidence

    def _describe_last_fetch(self) -> str:
        if self._last_fetch_time is None:
            return "the leader knows no last fetch"
        return f"its last fetch was {trio.current_time() - self._last_fetch_time:.0f} s ago"


@contextmanager
def raise_as_guard_error(subject: str, permission: str) -> Iterator[None]:
    """Turn a failed read of ``subject`` into a ``GuardError``, which names ``permission`` if the read was denied."""
    try:
        yield
    except ClientError as error:
        is_denied = isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        hint = f" without {permission} permission on the cluster" if is_denied else ""
        cause = str(error).rstrip(". ")
        raise GuardError(f"cannot check {subject}{hint}: {cause}") from error


def _format_ids(node_ids: Iterable[int]) -> str:
    return ", ".join(map(str, sorted(node_ids)))
