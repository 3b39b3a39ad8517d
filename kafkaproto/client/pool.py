"""A client's open connections, one per address.

Addresses are the names that TLS verifies. ``ClientConfig.connect_to`` only changes where they are dialled.
"""

from __future__ import annotations

import ssl
from collections import defaultdict
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import TypeVar

import trio

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.connect import Connector, open_connection, raise_if_sasl_required
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import AuthenticationError, ClientError, ConnectionLostError, NodeUnreachableError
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
        self._set = schema_set
        self._bootstrap = bootstrap
        self._map = AddressMap.parse(config.connect_to)
        self._connections: dict[Address, Connection] = {}
        self._connecting: defaultdict[Address, trio.Lock] = defaultdict(trio.Lock)

    async def aclose(self) -> None:
        """Close all connections. The pool can be used again."""
        connections = list(self._connections.values())
        self._connections.clear()
        for connection in connections:
            await connection.aclose()

    @property
    def is_secured(self) -> bool:
        """Whether a connection may present credentials."""
        return self.config.login is not None or self.config.tls is not None

    def make_node_deadline(self) -> float:
        """The deadline for asking one node once: one attempt at its advertised address, and one elsewhere."""
        return trio.current_time() + 2 * self.config.connection_setup_timeout_ms / 1000

    def shorten_deadline(self, deadline: float) -> float:
        """The deadline for a node that the call can do without. Its silence must leave time for the others."""
        now = trio.current_time()
        return now + min(self.config.connection_setup_timeout_ms / 1000, (deadline - now) / 3)

    async def dial(self, address: Address) -> trio.abc.Stream:
        """Open a stream without TLS to the address, or to the one that it is mapped to."""
        return await self._connect(self._map.to_local(address))

    async def connect(self, address: Address, deadline: float) -> Connection:
        """Return the open connection to an address, or a new one after its handshake."""

        def make(stream: trio.abc.Stream) -> Connection:
            return Connection(stream, address, self.config, self._set)

        # Tasks that want the same node wait for one connection; different nodes don't wait for each other.
        async with self._connecting[address]:
            connection = self._connections.get(address)
            if connection is not None:
                await connection.close_if_stale()
            if connection is None or connection.closed:
                connection = await self.open(address, make, deadline)
                self._connections[address] = connection
            return connection

    async def open(self, address: Address, make: Callable[[trio.abc.Stream], C], deadline: float = float("inf")) -> C:
        """Open a connection that the caller owns."""
        try:
            return await open_connection(self.dial, address, self.config, make, deadline)
        except AuthenticationError as error:
            # Without Kerberos, the canonical name matters only for the server's certificate.
            if self.config.resolve_canonical_names and address in self._bootstrap and _is_certificate_error(error):
                for name in await _find_canonical_names(address, deadline):
                    with suppress(NodeUnreachableError):
                        return await open_connection(self.dial, name, self.config, make, deadline)
            raise

    async def check_sasl(self, error: ClientError) -> None:
        """Raise ``AuthenticationError`` if the connection ended because the listener requires SASL."""
        if isinstance(error, ConnectionLostError):
            connection = self._connections.get(error.address)
            if connection is not None and not connection.has_answered:
                await raise_if_sasl_required(self.dial, error.address, self.config)


def _is_certificate_error(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, ssl.SSLCertVerificationError):
        error = error.__cause__
    return error is not None


async def _find_canonical_names(address: Address, deadline: float) -> list[Address]:
    """The other names of the host's IP addresses (KIP-235)."""
    names = []
    with trio.move_on_at(deadline):
        for ip in await _resolve(address.host):
            with suppress(OSError):
                name, _ = await trio.socket.getnameinfo((ip, address.port), 0)
                # As in Java, a name counts only if it resolves back to the address.
                if name != address.host and ip in await _resolve(name):
                    names.append(Address(name, address.port))
    return names


async def _resolve(host: str) -> list[str]:
    try:
        results = await trio.socket.getaddrinfo(host, None, type=trio.socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return []
    return [str(socket_address[0]) for *_, socket_address in results]
