"""Finds the nodes of the cluster that the caller means. Every connection that it returns has passed `ClusterIdentity`.

An advertised address is right inside the cluster's network. From the client's machine it may lead nowhere, to another
node or to another cluster. So a node is looked for at these addresses, in this order:

1. its advertised ones, unless they are wildcards;
2. for a controller, its entry in ``controller.quorum.voters``;
3. for a wildcard without such an entry, that port on the bootstrap host;
4. the bootstrap addresses, since one may be a port-forward to it.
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
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ConnectionClosedError,
    ConnectionLostError,
    NodeUnreachableError,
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
        """The controllers that the caller has declared stale."""
        self._all_seeds_failed = False

    async def aclose(self) -> None:
        await self.pool.aclose()

    async def connect(self, address: Address, deadline: float) -> Connection:
        """Connect to an address. Raises ``ClusterIdError`` if it leads to another cluster."""
        connection = await self.pool.connect(address, deadline)
        await self.identity.verify(connection, deadline)
        return connection

    # -- any node

    async def connect_to_any(self, deadline: float) -> Connection:
        """Connect to the first usable seed."""
        return await self._try_seeds(self.connect, deadline)

    async def describe(
        self, deadline: float, *, include_fenced_brokers: bool = False
    ) -> tuple[Connection, ClusterDescription]:
        """Ask the first usable seed for the cluster. Raises ``NotReadyError`` where Kafka's clients wait too."""
        describe_at = partial(self._describe_at, include_fenced_brokers=include_fenced_brokers)
        connection, cluster = await self._try_seeds(describe_at, deadline)
        if not cluster.nodes:
            raise NotReadyError(connection.address, "no node is listed")
        self.book.record_nodes(cluster.nodes)
        if self.book.role == CONTROLLER:
            if cluster.controller_id < 0:
                raise NotReadyError(connection.address, "no controller is active")
            if cluster.node(cluster.controller_id) is None:
                reason = f"the active controller {cluster.controller_id} is not registered under this listener"
                raise NotReadyError(connection.address, reason)
            self.book.record_leader(cluster.controller_id, None)
            if self._needs_voters():
                with suppress(ClientError):
                    self.book.record_quorum(await read_quorum(connection, self.pool.shorten_deadline(deadline)))
                # A lost response has closed the connection.
                connection = await self.connect(connection.address, deadline)
        return connection, cluster

    def _needs_voters(self) -> bool:
        """Whether the client could not follow a failover otherwise, since it sends credentials only to voters."""
        book = self.book
        survives_leader = len(book.nodes) >= _SMALLEST_REDUNDANT_QUORUM
        return self.pool.is_secured and survives_leader and len(book.seeds) == 1 and not book.voter_ids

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
        kind = BROKERS if self.book.role == BROKER else CONTROLLERS
        try:
            cluster = await read_description(connection, kind, deadline, include_fenced_brokers=include_fenced_brokers)
        except (AdminError, UnsupportedByServerError) as error:
            # Another cluster's rejection must not be reported as this one's.
            await self.identity.verify(connection, deadline)
            if isinstance(error, AdminError) and error.code == ErrorCode.UNSUPPORTED_VERSION:
                await raise_if_starting(connection, deadline)
            raise
        await self.identity.verify(connection, deadline, cluster.cluster_id)
        return connection, cluster

    async def _try_seeds(self, ask: Callable[[Address, float], Awaitable[T]], deadline: float) -> T:
        failures: dict[Address, ClientError] = {}
        for address in self._list_seeds():
            is_bootstrap = address in self.book.bootstrap
            try:
                result = await ask(address, deadline if is_bootstrap else self.pool.shorten_deadline(deadline))
            except ConnectionClosedError:
                raise
            except ClientError as error:
                # A given node's errors are the call's errors. Whatever has an advertised address is passed over.
                if is_bootstrap and not _failed_to_connect(error):
                    raise
                failures[address] = error
                self.book.demote(address)
            else:
                self._all_seeds_failed = False
                return result
        # One failed round may be no more than a dropped connection.
        if self._all_seeds_failed and (connection := await self._find_registered_seed(deadline)):
            return await ask(connection.address, deadline)
        self._all_seeds_failed = True
        raise self._choose_failure(failures)

    def _list_seeds(self) -> list[Address]:
        book = self.book
        if self.identity.cluster_id is None:
            # Advertised addresses may be unverifiable.
            return sorted(book.seeds, key=lambda address: address not in book.bootstrap)
        return list(book.seeds)

    async def _find_registered_seed(self, deadline: float) -> Connection | None:
        """The last resort of a client that has lost all its nodes before it learned the voters.

        Only registrations can then lead to the next leader, and some may be stale. So they get no credentials, and the
        node at an address must confirm the registered id.
        """
        book = self.book
        if book.role == BROKER or book.voter_ids or self.pool.is_secured or self.identity.cluster_id is None:
            return None
        for node in book.nodes:
            if node.id in self.retired_ids or node.address in book.seeds or not book.is_dialable(node.address):
                continue
            with suppress(ClientError):
                node_deadline = self.pool.shorten_deadline(deadline)
                connection = await self._connect_as(CONTROLLER, node.id, node.address, node_deadline, confirm=False)
                if await confirm_node_id(connection, node.id, node_deadline):
                    return connection
        return None

    def _choose_failure(self, failures: dict[Address, ClientError]) -> ClientError:
        """The error to report: that of a given address, else the leader's, and a retriable one if there is a choice."""
        book = self.book
        relevant = book.bootstrap or book.find_addresses(book.leader_id)

        def rank(address: Address) -> tuple[bool, bool]:
            return address not in relevant, not isinstance(failures[address], NodeUnreachableError)

        return failures[min(failures, key=rank)]

    # -- one particular node

    async def connect_to_node(
        self, role: str, node_id: int, advertised: Sequence[Address], deadline: float, *, confirm: bool = False
    ) -> Connection:
        """Connect to a node at any address that leads to it. Raises the error of the first address.

        With ``confirm``, the node at an address that several nodes advertise is asked for its id.
        """
        # A firewalled address must leave time for the bootstrap addresses.
        halfway = (trio.current_time() + deadline) / 2
        try:
            return await self.connect_to_advertised(role, node_id, advertised, halfway, confirm=confirm)
        except ClientError:

            async def is_wanted(connection: Connection, deadline: float) -> bool:
                return bool(await confirm_node_id(connection, node_id, deadline))

            if role == self.book.role:
                candidates = [address for address in self.book.bootstrap if address not in advertised]
                connection = await self.search(candidates, is_wanted, deadline)
                if connection is not None:
                    return connection
            raise

    async def connect_to_advertised(
        self, role: str, node_id: int, advertised: Sequence[Address], deadline: float, *, confirm: bool = False
    ) -> Connection:
        """Like `connect_to_node`, but without trying the bootstrap addresses."""
        failures: list[ClientError] = []
        for address in filter(self.book.is_dialable, advertised):
            is_doubtful = confirm and self.book.is_shared(address)
            try:
                return await self._connect_as(role, node_id, address, deadline, confirm=is_doubtful)
            except ClientError as error:
                failures.append(error)
        for address in await self._find_substitutes(role, node_id, advertised, deadline):
            try:
                return await self._connect_as(role, node_id, address, deadline, confirm=True)
            except ClientError as error:
                failures.append(error)
        if not failures:
            failure = NotReadyError(
                self.book.seeds[0], f"no address is known for {self.book.describe_node(role, node_id)}"
            )
            failure.note = f"add its address to the bootstrap {role}s"
            raise failure
        self.book.explain(failures[0])
        raise failures[0]

    async def search(
        self, addresses: Iterable[Address], matches: Callable[[Connection, float], Awaitable[bool]], deadline: float
    ) -> Connection | None:
        """Return a connection that ``matches``. All are tried at once, so that a silent one delays no other."""
        search_deadline = self.pool.shorten_deadline(deadline)
        match: Connection | None = None

        async def examine(address: Address) -> None:
            nonlocal match
            with suppress(ClientError):
                connection = await self.connect(address, search_deadline)
                if await matches(connection, search_deadline):
                    match = connection
                    nursery.cancel_scope.cancel()

        async with trio.open_nursery() as nursery:
            for address in addresses:
                nursery.start_soon(examine, address)
        return match

    async def _connect_as(
        self, role: str, node_id: int, address: Address, deadline: float, *, confirm: bool
    ) -> Connection:
        self.book.record_owner(address, role, node_id)
        connection = await self.connect(address, deadline)
        if role == CONTROLLER and is_broker(connection):
            raise WrongNodeError(address)
        if confirm and await confirm_node_id(connection, node_id, deadline) is False:
            raise WrongNodeError(address)
        return connection

    async def _find_substitutes(
        self, role: str, node_id: int, advertised: Sequence[Address], deadline: float
    ) -> list[Address]:
        wildcard_ports = [address.port for address in advertised if not self.book.is_dialable(address)]
        listed = None
        if role == self.book.role == CONTROLLER:
            listed = await self._find_in_voter_list(node_id, self.pool.shorten_deadline(deadline))
        if listed is None:
            substitutes = self.book.substitute_bootstrap_hosts(wildcard_ports)
        else:
            # The list names the first controller listener, and the client may be using another.
            substitutes = [listed, *(Address(listed.host, port) for port in wildcard_ports)]
        return [address for address in dict.fromkeys(substitutes) if address not in advertised]

    async def _find_in_voter_list(self, node_id: int, deadline: float) -> Address | None:
        possible_ids = sorted(self.book.voter_ids.union(node.id for node in self.book.nodes))
        if not possible_ids:
            return None
        try:
            voters = await read_static_voters(await self.connect_to_any(deadline), possible_ids, deadline)
        except ClientError:
            return None
        address = voters.get(node_id)
        if address is None or not self.book.is_dialable(address):
            return None
        return address


def _failed_to_connect(error: ClientError) -> bool:
    """A response that is lost after the handshake is a failed attempt instead, and counts against ``retries``."""
    if isinstance(error, ConnectionLostError):
        return error.api.startswith(("ApiVersions", "Sasl"))
    return isinstance(error, NodeUnreachableError)
