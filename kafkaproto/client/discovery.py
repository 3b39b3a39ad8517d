"""Finds and connects to the nodes of the intended cluster.

Every returned connection has been verified by `ClusterIdentity`. An advertised address is valid inside the cluster's
network, but from the client's machine it may lead nowhere, to another node or to another cluster. A node is therefore
looked for at these addresses, in this order:

1. its advertised addresses, unless they are wildcards;
2. for a controller, its entry in ``controller.quorum.voters``;
3. for a wildcard without such an entry, that port on the bootstrap host;
4. the bootstrap addresses, since one of them may be a port-forward to the node.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import TypeVar

import trio

from kafkaproto.client.address_book import BROKER, CONTROLLER, AddressBook
from kafkaproto.client.cluster_description import (
    BROKERS,
    CONTROLLERS,
    is_broker,
    raise_if_starting,
    read_description,
    try_description,
)
from kafkaproto.client.config import ClientConfig
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.client.connection import Connection, restart_if_closed
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ConnectionClosedError,
    ConnectionLostError,
    NodeUnreachableError,
    NoLeaderError,
    NotReadyError,
    UnsupportedByServerError,
    WrongNodeError,
)
from kafkaproto.client.identity import ClusterIdentity
from kafkaproto.client.node_configs import confirm_node_id, read_static_voters
from kafkaproto.client.pool import ConnectionPool
from kafkaproto.client.quorum_info import read_quorum
from kafkaproto.client.views import ClusterDescription
from kafkaproto.protocol.addresses import Address, AddressMap
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet

T = TypeVar("T")

_SMALLEST_REDUNDANT_QUORUM = 3
"""The smallest number of controllers that keeps a majority when the leader fails."""


class Discovery:
    """Connects to nodes by address or id, without retries. The ``bootstrap`` nodes have the given ``role``."""

    def __init__(
        self,
        bootstrap: Iterable[Address],
        role: str,
        config: ClientConfig,
        connect: Connector = open_stream,
        schema_set: SchemaSet | None = None,
    ) -> None:
        self.book = AddressBook(bootstrap, role, AddressMap.parse(config.connect_to))
        self.pool = ConnectionPool(config, connect, schema_set or SchemaSet.bundled(), self.book.bootstrap)
        self.identity = ClusterIdentity(self.pool, self.book.bootstrap)
        self.retired_ids: set[int] = set()
        """The ids of the controllers that the caller is removing. The last-resort search skips their addresses."""
        self._all_seeds_failed = False

    async def aclose(self) -> None:
        """Close all connections."""
        await self.pool.aclose()

    async def rebootstrap(self) -> None:
        """Start again from the bootstrap addresses (KIP-1102). They must still lead to the same cluster."""
        self.book.record_nodes(())
        await self.pool.retire_all()

    async def connect(self, address: Address, deadline: float) -> Connection:
        """Connect to an address. Raises ``ClusterIdError`` if it leads to another cluster."""

        async def connect_and_verify() -> Connection:
            connection = await self.pool.connect(address, deadline)
            await self.identity.verify(connection, deadline)
            return connection

        return await restart_if_closed(connect_and_verify)

    async def ask(
        self, address: Address, read: Callable[[Connection, float], Awaitable[T]], deadline: float
    ) -> tuple[Connection, T]:
        """Connect to an address, and return the connection and the result of ``read`` on it.

        If another task closes the connection first, ``read`` is repeated on a new one.
        """

        async def connect_and_read() -> tuple[Connection, T]:
            connection = await self.connect(address, deadline)
            return connection, await read(connection, deadline)

        return await restart_if_closed(connect_and_read)

    async def connect_to_any(self, deadline: float) -> Connection:
        """Connect to the first usable seed."""
        return await self._try_seeds(self.connect, deadline)

    async def describe(
        self, deadline: float, *, include_fenced_brokers: bool = False
    ) -> tuple[Connection, ClusterDescription]:
        """Ask the first usable seed to describe the cluster, and return the connection and the description.

        Raises ``NotReadyError`` in the states in which Kafka's clients wait too.
        """
        describe_at = partial(self._describe_at, include_fenced_brokers=include_fenced_brokers)
        connection, cluster = await self._try_seeds(describe_at, deadline)
        if not cluster.nodes:
            raise NotReadyError(connection.address, "no node is listed")
        self.book.record_nodes(cluster.nodes)
        if self.book.role != CONTROLLER:
            return connection, cluster

        if cluster.controller_id < 0:
            raise NoLeaderError(connection.address, "no controller is active")
        if cluster.node(cluster.controller_id) is None:
            reason = f"the active controller {cluster.controller_id} is not registered under this listener"
            raise NotReadyError(connection.address, reason)
        self.book.record_leader(cluster.controller_id, address=None)

        if self._needs_voters():
            # The voters matter only for a later failover, so this call must not fail without them.
            with suppress(ClientError):
                _, quorum = await self.ask(connection.address, read_quorum, self.pool.shorten_deadline(deadline))
                self.book.record_quorum(quorum)
            # A lost response closes the connection.
            connection = await self.connect(connection.address, deadline)
        return connection, cluster

    def _needs_voters(self) -> bool:
        """Return whether the client must learn the voters in order to follow a failover.

        A secured client sends credentials only to bootstrap nodes and voters, so with one seed it has no alternative.
        """
        book = self.book
        can_fail_over = len(book.nodes) >= _SMALLEST_REDUNDANT_QUORUM
        knows_only_one_seed = len(book.seeds) == 1 and not book.voter_ids
        return self.pool.is_secured and can_fail_over and knows_only_one_seed

    async def learn_from(self, connection: Connection, deadline: float) -> None:
        """Learn the cluster id and the registered nodes, if this node returns them."""
        cluster = await try_description(connection, deadline)
        if cluster is not None:
            await self.identity.verify(connection, deadline, cluster.cluster_id)
            self.book.record_nodes(cluster.nodes)

    async def _describe_at(
        self, address: Address, deadline: float, *, include_fenced_brokers: bool
    ) -> tuple[Connection, ClusterDescription]:
        connection = await self.pool.connect(address, deadline)
        endpoint_type = BROKERS if self.book.role == BROKER else CONTROLLERS
        try:
            cluster = await read_description(
                connection, endpoint_type, deadline, include_fenced_brokers=include_fenced_brokers
            )
        except (AdminError, UnsupportedByServerError) as error:
            # Another cluster's rejection must not be reported as this one's.
            await self.identity.verify(connection, deadline)
            if isinstance(error, AdminError) and error.code == ErrorCode.UNSUPPORTED_VERSION:
                await raise_if_starting(connection, deadline)
            raise
        await self.identity.verify(connection, deadline, cluster.cluster_id)
        return connection, cluster

    async def _try_seeds(self, attempt: Callable[[Address, float], Awaitable[T]], deadline: float) -> T:
        """Call ``attempt`` with each seed and a deadline, and return the first successful result."""
        failures: dict[Address, ClientError] = {}
        for address in self._list_seeds():
            is_bootstrap = address in self.book.bootstrap
            seed_deadline = deadline if is_bootstrap else self.pool.shorten_deadline(deadline)
            try:
                result = await attempt(address, seed_deadline)
            except ConnectionClosedError:
                # The seed has not failed, so the router restarts the attempt.
                raise
            except ClientError as error:
                # An error from a bootstrap node is the call's error. An advertised address may belong to anything, so
                # it is skipped after any error.
                if is_bootstrap and not _is_connection_failure(error):
                    raise
                failures[address] = error
                self.book.demote(address)
            else:
                self._all_seeds_failed = False
                return result

        # One failed round may be no more than a dropped connection, so the last resort waits for the second.
        if self._all_seeds_failed:
            connection = await self._find_registered_seed(deadline)
            if connection is not None:
                return await attempt(connection.address, deadline)
        self._all_seeds_failed = True
        raise self._choose_failure(failures)

    def _list_seeds(self) -> list[Address]:
        """Return the seeds in the order in which to try them. A node that throttles the client comes late."""
        book = self.book
        seeds = sorted(book.seeds, key=self.pool.is_throttled)
        if self.identity.cluster_id is None:
            # Without a cluster id, an advertised address may be impossible to verify, so bootstrap addresses go first.
            seeds.sort(key=lambda address: address not in book.bootstrap)
        return seeds

    async def _find_registered_seed(self, deadline: float) -> Connection | None:
        """Connect to a registered controller, as a last resort when all seeds fail and the voters are not known.

        Only registrations can then lead to the next leader, and some may be stale. So a client with credentials never
        tries them, and the node at an address must confirm the registered id.
        """
        book = self.book
        if book.role == BROKER or book.voter_ids:
            return None
        if self.pool.is_secured or self.identity.cluster_id is None:
            return None

        for node in book.nodes:
            if node.id in self.retired_ids or node.address in book.seeds or not book.is_dialable(node.address):
                continue
            with suppress(ClientError):
                node_deadline = self.pool.shorten_deadline(deadline)
                await self._connect_as(CONTROLLER, node.id, node.address, node_deadline, confirm=False)
                connection, has_id = await self.ask(node.address, partial(_proves_node_id, node.id), node_deadline)
                if has_id:
                    return connection
        return None

    def _choose_failure(self, failures: dict[Address, ClientError]) -> ClientError:
        """Return the error to report when all seeds have failed.

        The error of a bootstrap address is preferred, or the leader's error if there are no bootstrap addresses. Among
        those, a retriable error is preferred.
        """
        book = self.book
        preferred_addresses = book.bootstrap or book.find_addresses(book.leader_id)

        def rank(address: Address) -> tuple[bool, bool]:
            is_preferred = address in preferred_addresses
            is_retriable = isinstance(failures[address], NodeUnreachableError)
            return is_preferred, is_retriable

        chosen_address = max(failures, key=rank)
        failure = failures[chosen_address]
        other_addresses = [address for address in book.bootstrap if address != chosen_address]
        if other_addresses and all(isinstance(failures.get(seed), NodeUnreachableError) for seed in book.bootstrap):
            # One address alone would make the outage of a whole cluster look like a problem of one connection.
            book.explain(failure)
            outage = f"no other bootstrap address responds either: {', '.join(map(str, other_addresses))}"
            failure.note = "; ".join(filter(None, [failure.note, outage]))
        return failure

    async def connect_to_node(
        self, role: str, node_id: int, advertised: Sequence[Address], deadline: float, *, confirm: bool = False
    ) -> Connection:
        """Connect to a node at any address that leads to it.

        With ``confirm``, the node at an address that several nodes advertise is asked for its id. If all addresses
        fail, the error of the first is raised.
        """
        # A firewalled address must leave time for the bootstrap addresses.
        halfway = (trio.current_time() + deadline) / 2
        try:
            return await self.connect_to_advertised(role, node_id, advertised, halfway, confirm=confirm)
        except ClientError:
            if role == self.book.role:
                candidates = [address for address in self.book.bootstrap if address not in advertised]
                connection = await self.search(candidates, partial(_proves_node_id, node_id), deadline)
                if connection is not None:
                    return connection
            raise

    async def connect_to_advertised(
        self, role: str, node_id: int, advertised: Sequence[Address], deadline: float, *, confirm: bool = False
    ) -> Connection:
        """Connect to a node as `connect_to_node` does, but without trying the bootstrap addresses."""
        failures: list[ClientError] = []
        for address in filter(self.book.is_dialable, advertised):
            must_confirm = confirm and self.book.is_shared(address)
            try:
                return await self._connect_as(role, node_id, address, deadline, confirm=must_confirm)
            except ClientError as error:
                failures.append(error)

        # A substitute is only a guess, so the node must always confirm its id.
        for address in await self._find_substitutes(role, node_id, advertised, deadline):
            try:
                return await self._connect_as(role, node_id, address, deadline, confirm=True)
            except ClientError as error:
                failures.append(error)

        if not failures:
            node_name = self.book.describe_node(role, node_id)
            failure = NotReadyError(self.book.seeds[0], f"no address is known for {node_name}")
            failure.note = f"add its address to the bootstrap {role}s"
            raise failure
        self.book.explain(failures[0])
        raise failures[0]

    async def search(
        self, addresses: Iterable[Address], matches: Callable[[Connection, float], Awaitable[bool]], deadline: float
    ) -> Connection | None:
        """Return a connection to one of the addresses for which ``matches`` is true, or ``None``.

        All addresses are tried concurrently, so that an unresponsive one does not delay the others. An address that
        fails counts as no match. A match cancels the other requests, which may close their connections.
        """
        search_deadline = self.pool.shorten_deadline(deadline)
        match: Connection | None = None

        async def examine(address: Address) -> None:
            nonlocal match
            with suppress(ClientError):
                connection, is_match = await self.ask(address, matches, search_deadline)
                if is_match:
                    match = connection
                    nursery.cancel_scope.cancel()

        async with trio.open_nursery() as nursery:
            for address in addresses:
                nursery.start_soon(examine, address)
        return match

    async def _connect_as(
        self, role: str, node_id: int, address: Address, deadline: float, *, confirm: bool
    ) -> Connection:
        """Connect to an address, and raise ``WrongNodeError`` if it turns out to lead to another node."""

        async def is_other_node(connection: Connection, deadline: float) -> bool:
            if role == CONTROLLER and is_broker(connection):
                return True
            # ``None`` means that the node does not reveal its id, which is accepted.
            return confirm and await confirm_node_id(connection, node_id, deadline) is False

        self.book.record_owner(address, role, node_id)
        connection, is_wrong = await self.ask(address, is_other_node, deadline)
        if is_wrong:
            raise WrongNodeError(address)
        return connection

    async def _find_substitutes(
        self, role: str, node_id: int, advertised: Sequence[Address], deadline: float
    ) -> list[Address]:
        """Return the addresses to try after the advertised ones: steps 2 and 3 in the module's docstring."""
        wildcard_ports = [address.port for address in advertised if not self.book.is_dialable(address)]
        static_address = None
        if role == CONTROLLER and self.book.role == CONTROLLER:
            static_address = await self._find_in_voter_list(node_id, self.pool.shorten_deadline(deadline))

        if static_address is None:
            substitutes = self.book.substitute_bootstrap_hosts(wildcard_ports)
        else:
            # The voter list names the first controller listener, and the client may be using another.
            substitutes = [static_address]
            substitutes.extend(Address(static_address.host, port) for port in wildcard_ports)
        return [address for address in dict.fromkeys(substitutes) if address not in advertised]

    async def _find_in_voter_list(self, node_id: int, deadline: float) -> Address | None:
        """Return a controller's address in a seed's ``controller.quorum.voters``, or ``None`` if it is unavailable."""
        # A node returns its settings only under its own id, and the seed's id is not known.
        possible_ids = sorted(self.book.voter_ids.union(node.id for node in self.book.nodes))
        if not possible_ids:
            return None

        async def read_voters() -> dict[int, Address]:
            connection = await self.connect_to_any(deadline)
            return await read_static_voters(connection, possible_ids, deadline)

        try:
            voters = await restart_if_closed(read_voters)
        except ClientError:
            return None

        address = voters.get(node_id)
        if address is None or not self.book.is_dialable(address):
            return None
        return address


async def _proves_node_id(node_id: int, connection: Connection, deadline: float) -> bool:
    return await confirm_node_id(connection, node_id, deadline) is True


def _is_connection_failure(error: ClientError) -> bool:
    """Return whether the error occurred while connecting or during the handshake.

    A response that is lost after the handshake is a failed attempt instead, and counts against ``retries``.
    """
    if isinstance(error, ConnectionLostError):
        return error.api.startswith(("ApiVersions", "Sasl"))
    return isinstance(error, NodeUnreachableError)
