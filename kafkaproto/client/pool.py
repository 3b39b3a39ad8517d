"""A client's open connections, one per address.

Addresses are the names that TLS verifies. ``ClientConfig.connect_to`` only changes where they are dialled.
"""

from __future__ import annotations

import copy
import ssl
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Collection
from contextlib import aclosing, asynccontextmanager, suppress
from typing import TypeVar

import trio

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.connect import Connector, open_connection, raise_if_sasl_required
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AuthenticationError, ClientError, ConnectionLostError, NodeUnreachableError
from kafkaproto.client.host_names import find_canonical_names
from kafkaproto.client.sasl_mechanisms import KERBEROS_MECHANISM
from kafkaproto.protocol.addresses import Address, AddressMap
from kafkaproto.sets import SchemaSet

C = TypeVar("C", bound=Connection)


class ConnectionPool:
    """Opens, reuses and closes connections. It does not check which cluster they lead to."""

    def __init__(
        self, config: ClientConfig, connect: Connector, schema_set: SchemaSet, bootstrap: Collection[Address]
    ) -> None:
        self.config = config
        self._connect = connect
        self._schema_set = schema_set
        self._bootstrap = bootstrap
        self._address_map = AddressMap.parse(config.connect_to)
        self._connections: dict[Address, Connection] = {}
        self._connect_locks: defaultdict[Address, trio.Lock] = defaultdict(trio.Lock)
        # The last failure to connect. Each task gets its own copy, since a call adds notes to its error.
        self._failures: dict[Address, ClientError] = {}

    async def aclose(self) -> None:
        """Close all connections. The pool can be used again."""
        connections = list(self._connections.values())
        self._connections.clear()
        for connection in connections:
            await connection.aclose()

    async def retire_all(self) -> None:
        """Close each connection once it is idle. The next request to its address resolves the host name again."""
        for connection in list(self._connections.values()):
            await connection.retire()

    async def refresh(self, deadline: float) -> None:
        """Repeat the handshake on each open connection, and close those whose node does not respond in time.

        Afterwards, an open connection shows what a new one would: that its node runs, and its finalized levels.
        """

        async def repeat_handshake(connection: Connection) -> None:
            try:
                await connection.handshake(deadline)
            except ClientError:
                await connection.aclose()

        async with trio.open_nursery() as nursery:
            for connection in self._connections.values():
                if not connection.closed:
                    nursery.start_soon(repeat_handshake, connection)

    @property
    def is_secured(self) -> bool:
        """Whether a connection may present credentials."""
        return self.config.login is not None or self.config.tls is not None

    def make_node_deadline(self) -> float:
        """Return the deadline for one request to one node.

        It allows for two attempts to connect: one at the advertised address, and one at a substitute.
        """
        return trio.current_time() + 2 * self.config.connection_setup_timeout_ms / 1000

    def shorten_deadline(self, deadline: float) -> float:
        """Return the deadline for a node that is not essential to the call.

        If that node does not respond, two thirds of the remaining time are left for other nodes.
        """
        now = trio.current_time()
        setup_timeout_s = self.config.connection_setup_timeout_ms / 1000
        return now + min(setup_timeout_s, (deadline - now) / 3)

    async def dial(self, address: Address) -> trio.abc.Stream:
        """Open a stream without TLS to the address, or to the one that it is mapped to."""
        return await self._connect(self._address_map.to_local(address))

    async def connect(self, address: Address, deadline: float) -> Connection:
        """Return the open connection to an address, or a new one after its handshake."""
        connection = self._connections.get(address)
        if connection is not None:
            await connection.close_if_stale()
            if not connection.closed:
                return connection

        # Tasks that want the same node wait for one attempt; different nodes don't wait for each other.
        earlier_failure = self._failures.get(address)
        with trio.move_on_at(deadline) as wait:
            async with self._connect_locks[address]:
                # The attempt has its own errors for a timeout.
                wait.deadline = float("inf")
                connection = self._connections.get(address)
                if connection is not None and not connection.closed:
                    return connection
                failure = self._failures.get(address)
                if failure is not None and failure is not earlier_failure:
                    # If each task waited for a hung node in turn, the later ones would have no time for another node.
                    raise _copy_error(failure)
                return await self._open_shared(address, deadline)
        raise NodeUnreachableError(address, "no connection in time")

    async def _open_shared(self, address: Address, deadline: float) -> Connection:
        """Open the connection that all tasks share, and record a failure for the tasks that wait."""
        try:
            connection = self._connections[address] = await self._open_plain(address, deadline)
        except ClientError as error:
            # A task with a later deadline may still succeed.
            if trio.current_time() < deadline:
                self._failures[address] = _copy_error(error)
            raise
        return connection

    def is_throttled(self, address: Address) -> bool:
        """Return whether a request to this address would first wait for a throttle time."""
        connection = self._connections.get(address)
        return connection is not None and connection.is_throttled

    @asynccontextmanager
    async def connect_at_once(self, address: Address, deadline: float) -> AsyncIterator[Connection]:
        """Yield the connection of `connect`, or one for the block alone if that is throttled."""
        if not self.is_throttled(address):
            yield await self.connect(address, deadline)
            return
        async with aclosing(await self._open_plain(address, deadline)) as connection:
            yield connection

    async def _open_plain(self, address: Address, deadline: float) -> Connection:
        return await self.open(
            address, lambda stream: Connection(stream, address, self.config, self._schema_set), deadline
        )

    async def open(self, address: Address, make: Callable[[trio.abc.Stream], C], deadline: float = float("inf")) -> C:
        """Open a connection that the caller owns. ``make`` builds the connection object from the stream."""
        try:
            return await open_connection(self.dial, address, self.config, make, deadline)
        except AuthenticationError as error:
            # The host name matters only for the server's certificate, and for its Kerberos principal.
            uses_kerberos = self.config.login is not None and self.config.login.mechanism == KERBEROS_MECHANISM
            may_use_canonical_name = self.config.resolve_canonical_names and address in self._bootstrap
            if may_use_canonical_name and (uses_kerberos or _is_certificate_error(error)):
                for name in await find_canonical_names(address.host, deadline):
                    canonical_address = Address(name, address.port)
                    with suppress(NodeUnreachableError):
                        return await open_connection(self.dial, canonical_address, self.config, make, deadline)
            raise

    async def check_sasl(self, error: ClientError) -> None:
        """Raise ``AuthenticationError`` if the connection ended because the listener requires SASL."""
        if isinstance(error, ConnectionLostError):
            connection = self._connections.get(error.address)
            # A SASL listener serves ApiVersions, and closes the connection at the first other request.
            if connection is not None and not connection.has_answered:
                await raise_if_sasl_required(self.dial, error.address, self.config)


def _copy_error(error: ClientError) -> ClientError:
    duplicate = copy.copy(error)
    duplicate.__cause__ = error.__cause__
    return duplicate


def _is_certificate_error(error: BaseException) -> bool:
    """Return whether the error, or any of its causes, is a failed verification of the server's certificate."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, ssl.SSLCertVerificationError):
            return True
        cause = cause.__cause__
    return False
