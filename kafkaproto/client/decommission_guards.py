"""The checks before a controller's registration is replaced. Kafka makes none, so the client must.

Evidence that the controller is a voter or is running always rejects it. If it may be paused or a combined node, it is
rejected unless the operator assumes that it is stopped. Other gaps are reported as not checked.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress

import trio

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.connection import Connection
from kafkaproto.client.endpoint_probe import Occupant, identify_occupant, probe_endpoint
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ClusterIdError,
    ConnectionLostError,
    GuardError,
    NodeUnreachableError,
    NotReadyError,
)
from kafkaproto.client.node_configs import read_own_setting, read_static_voters
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum_info import QuorumInfo, Replica
from kafkaproto.client.registrations import Registrations
from kafkaproto.constants import PROCESS_ROLES, STATIC_VOTERS, SecurityProtocol
from kafkaproto.messages import RegisterBrokerRecord
from kafkaproto.messages.register_controller_record import ControllerEndpoint
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

_MAX_LEADERS = 4
_SAMPLE_SHARES = (0.15, 0.85)
"""The waits before each look at the quorum. The early one rejects a running target without the full wait."""
_OUT_OF_REACH = (ClusterIdError, NodeUnreachableError, NotReadyError)
_VACATED = (Occupant.NOTHING, Occupant.OTHER_NODE)
_FETCHING = "it is fetching from the leader, so it is running; stop it first"


class Guards:
    """Checks one controller, and passes a line for each result to ``report``."""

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
        # On trio's clock, so that it outlasts a leader change.
        self._last_fetch_time: float | None = None

    async def check(self) -> QuorumInfo:
        """Run all guards, and return the quorum. Raises ``GuardError``."""
        for _ in range(_MAX_LEADERS):
            quorum = await self._check_membership()
            self._pass(f"not the active controller (that is {quorum.leader_id})")
            self._pass("registered")
            self._pass(f"not a voter (the voters are {_join(voter.replica_id for voter in quorum.voters)})")
            await self._check_voter_lists(quorum)
            if await self._check_stopped(quorum):
                return quorum
            self._report("  the leader changed, so the checks start again")
            self.passed.clear()
            self.not_checked.clear()
        raise GuardError("cannot check whether it is running: the leader keeps changing")

    def _pass(self, text: str) -> None:
        self.passed.append(text)
        self._report(f"  ok: {text}")

    def _skip(self, text: str) -> None:
        self.not_checked.append(text)
        self._report(f"  not checked: {text}")

    def _doubt(self, reason: str) -> None:
        if not self._assume_stopped:
            raise GuardError(f"{reason}. If you know that the controller is stopped, pass --assume-stopped")
        self._skip(f"assumed to be stopped, although {reason}")

    # -- voters

    async def _check_membership(self) -> QuorumInfo:
        with checking("the voters", "DESCRIBE"):
            quorum = await self._observer.describe_metadata_quorum()
        if self._target == quorum.leader_id:
            raise GuardError("it is the active controller")
        if self._target not in self._state.controllers:
            raise GuardError(f"it is not registered (the registered controllers are {_join(self._state.controllers)})")
        for voter in quorum.voters:
            if voter.replica_id == self._target:
                if voter.directory_id.int:
                    raise GuardError("it is a voter; first remove it with kafka-metadata-quorum remove-controller")
                raise GuardError(f"it is a voter; first remove it from {STATIC_VOTERS} on every node")
        age_ms = quorum.find_fetch_age_ms(self._target)
        if age_ms is not None:
            self._last_fetch_time = trio.current_time() - age_ms / 1000
        return quorum

    async def _check_voter_lists(self, quorum: QuorumInfo) -> None:
        """Check the leader's setting, and that of each reachable voter, since it may lead next."""

        async def read_at_leader(connection: Connection, deadline: float) -> dict[int, dict[int, Address]]:
            leader_id = self._observer.leader_id
            return {leader_id: await read_static_voters(connection, [leader_id], deadline)}

        failures: dict[int, ClientError] = {}
        with checking(STATIC_VOTERS, "DESCRIBE_CONFIGS"):
            lists = await self._observer.ask_leader(read_at_leader)
            for voter_id in sorted({voter.replica_id for voter in quorum.voters} - lists.keys()):
                try:
                    lists[voter_id] = await self._read_voter_list(voter_id)
                except _OUT_OF_REACH as error:
                    failures[voter_id] = error
        listing_ids = [voter_id for voter_id, voters in lists.items() if self._target in voters]
        if listing_ids:
            where = f"{STATIC_VOTERS} of controller {_join(listing_ids)}"
            raise GuardError(f"it is in {where}; first remove it there and restart")
        self._pass(f"not in {STATIC_VOTERS} of controller {_join(lists)}")
        for voter_id, failure in failures.items():
            self._skip(f"{STATIC_VOTERS} of controller {voter_id}: {failure}")

    async def _read_voter_list(self, voter_id: int) -> dict[int, Address]:
        """Ask one voter, which may be down. Only a lost connection is retried, once."""
        deadline = self._discovery.pool.make_node_deadline()
        addresses = self._discovery.book.find_addresses(voter_id)

        async def read() -> dict[int, Address]:
            connection = await self._discovery.connect_to_node(CONTROLLER, voter_id, addresses, deadline, confirm=True)
            return await read_static_voters(connection, [voter_id], deadline)

        with suppress(ConnectionLostError):
            return await read()
        return await read()

    # -- liveness

    async def _check_stopped(self, first: QuorumInfo) -> bool:
        """Returns false if the leader changed, since a new one knows no earlier fetches."""
        roles = None
        roles_error = None
        for share in _SAMPLE_SHARES:
            await trio.sleep(self._silence_s * share)
            quorum = await self._check_membership()
            if quorum.leader_epoch != first.leader_epoch:
                return False
            fetchers = self._find_fetchers(first, quorum)
            if fetchers:
                broker = self._require_broker(fetchers)
                # A combined node fetches once for both roles, so only its config tells it from a broker.
                try:
                    roles, roles_error = await self._read_roles(broker), None
                except ClientError as error:
                    roles, roles_error = None, error
                if roles is not None and CONTROLLER in roles:
                    raise GuardError(_FETCHING)
        occupants = await self._check_endpoints()
        if roles_error is not None:
            reason = f"a node is fetching as {self._target}, and it may be a combined broker and controller"
            self._doubt(f"{reason}: cannot read its {PROCESS_ROLES}: {roles_error}")
            return True
        fetch_evidence = self._describe_last_fetch()
        if roles is not None:
            fetch_evidence = f"the node that fetches as {self._target} is a broker, with {PROCESS_ROLES}={roles}"
        evidence = [fetch_evidence, *self._judge_endpoints(occupants)]
        self._pass(f"not fetching during {self._silence_s:g} s under leader {first.leader_id} ({'; '.join(evidence)})")
        return True

    def _find_fetchers(self, before: QuorumInfo, after: QuorumInfo) -> list[Replica]:
        earlier = {(node.replica_id, node.directory_id): node.last_fetch_timestamp for node in before.observers}
        namesakes = [node for node in after.observers if node.replica_id == self._target]
        return [
            node for node in namesakes if node.last_fetch_timestamp != earlier.get((self._target, node.directory_id))
        ]

    def _require_broker(self, fetchers: list[Replica]) -> RegisterBrokerRecord:
        """Reject the target unless a broker that has taken over its id can explain the fetches."""
        broker = self._state.brokers.get(self._target)
        if broker is None or len(fetchers) > 1:
            raise GuardError(_FETCHING)
        if broker.fenced and fetchers[0].directory_id not in broker.log_dirs:
            raise GuardError(_FETCHING)
        return broker

    async def _read_roles(self, broker: RegisterBrokerRecord) -> str:
        protocol = self._discovery.pool.config.security_protocol
        addresses = [Address(end.host, end.port) for end in broker.end_points if end.security_protocol == protocol]
        if not addresses:
            raise ClientError(f"broker {self._target} has no {protocol.name} listener")
        deadline = self._discovery.pool.make_node_deadline()
        connection = await self._discovery.connect_to_node(BROKER, self._target, addresses, deadline)
        roles = await read_own_setting(connection, [self._target], PROCESS_ROLES, deadline)
        if not roles:
            raise ClientError(f"{connection.address} returns an empty value")
        return roles

    async def _check_endpoints(self) -> dict[Address, Occupant]:
        """A controller that can't reach the leader does not fetch, but is still running."""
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
        """The bootstrap hosts are only a guess, so another node there says nothing about this one."""
        for address in self._discovery.book.substitute_bootstrap_hosts([wildcard.port]):
            occupant = await self._probe(address, endpoint)
            if occupant not in _VACATED:
                return {address: occupant}
        return {wildcard: Occupant.UNKNOWN_HOST}

    async def _probe(self, address: Address, endpoint: ControllerEndpoint) -> Occupant:
        uses_tls = endpoint.security_protocol in (SecurityProtocol.SSL, SecurityProtocol.SASL_SSL)
        known = self._discovery.identity.find_connection(address)
        if known is not None:
            # A live node has this address, and the client is already authenticated there.
            return await identify_occupant(known, self._target, self._discovery.identity.cluster_id)
        return await probe_endpoint(
            self._discovery.pool,
            address,
            uses_tls=uses_tls,
            node_id=self._target,
            cluster_id=self._discovery.identity.cluster_id,
        )

    def _judge_endpoints(self, occupants: dict[Address, Occupant]) -> list[str]:
        """Raise the doubts, and return the evidence."""
        evidence = []
        for address, occupant in occupants.items():
            finding = f"its endpoint {address} {occupant.value}"
            if occupant in _VACATED:
                evidence.append(finding)
            elif occupant is Occupant.UNKNOWN_HOST:
                self._skip(finding)
            elif self._last_fetch_time is None:
                # Nothing links this listener to the controller: old addresses are often reused.
                self._skip(finding)
            else:
                # The kernel accepts connections for a paused process, which fails on a new level once it resumes.
                self._doubt(f"it may be paused or cut off: {self._describe_last_fetch()}, and {finding}")
        return evidence

    def _describe_last_fetch(self) -> str:
        if self._last_fetch_time is None:
            return "the leader knows no last fetch"
        return f"its last fetch was {trio.current_time() - self._last_fetch_time:.0f} s ago"


@contextmanager
def checking(subject: str, permission: str) -> Iterator[None]:
    """Turn a failed read into a ``GuardError``, which names the permission if that was missing."""
    try:
        yield
    except ClientError as error:
        denied = isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        hint = f" without {permission} permission on the cluster" if denied else ""
        raise GuardError(f"cannot check {subject}{hint}: {str(error).rstrip('. ')}") from error


def _join(node_ids: Iterable[int]) -> str:
    return ", ".join(map(str, sorted(node_ids)))
