"""Verifies that all of a client's connections lead to one cluster.

The intended cluster is the one with the expected id, or else the cluster of the first bootstrap node that responds.
Without an expected id, the client asks for the id only when it uses a second address, so a client that stays at one
node sends no extra request. With an expected id, the first connection is verified too.

If a client's only node fails before the id is known, the retry goes to whatever its address then leads to.
"""

from __future__ import annotations

from collections.abc import Collection
from weakref import WeakSet

from kafkaproto.client.cluster_description import is_broker, raise_if_starting, try_description
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import ClusterIdError, ConnectionClosedError, ConnectionLostError, NodeUnreachableError
from kafkaproto.client.pool import ConnectionPool
from kafkaproto.client.raft_fetch import confirm_cluster_id
from kafkaproto.protocol.addresses import Address


class ClusterIdentity:
    """Tracks the id of the intended cluster, and the connections that are known to lead there."""

    def __init__(self, pool: ConnectionPool, bootstrap: Collection[Address]) -> None:
        self.cluster_id = pool.config.expect_cluster_id
        """The id of the intended cluster, or ``None`` until it is learned."""
        self.origin: Address | None = None
        """The bootstrap node that defines the cluster, or ``None`` if the id was known beforehand."""
        self.unverified: set[Address] = set()
        """The advertised addresses that were used although no cluster id could be learned."""
        self._pool = pool
        self._bootstrap = bootstrap
        self._verified: WeakSet[Connection] = WeakSet()
        # The connections for which learning the cluster id has failed, and is not attempted again.
        self._already_asked: WeakSet[Connection] = WeakSet()

    async def verify(self, connection: Connection, deadline: float, reported_id: str | None = None) -> None:
        """Raise ``ClusterIdError`` unless the connection may be used.

        ``reported_id`` is the cluster id that the node has already returned, if any. It saves a request.
        """
        if self.cluster_id is None:
            await self._learn_cluster_id(connection, deadline, reported_id)
        if self.cluster_id is None or connection in self._verified:
            return

        if reported_id is None:
            reported_id = await _read_cluster_id(connection, deadline)
        if reported_id is None:
            await self._verify_by_fetch(connection, self.cluster_id, deadline)
        elif reported_id != self.cluster_id:
            raise self._build_error(connection, f"belongs to cluster {reported_id}, not to")

        self._verified.add(connection)
        self.unverified.discard(connection.address)

    def find_connection(self, address: Address) -> Connection | None:
        """Return an open and verified connection to this address, or ``None``."""
        for connection in self._verified:
            if connection.address == address and not connection.closed:
                return connection
        return None

    async def _verify_by_fetch(self, connection: Connection, cluster_id: str, deadline: float) -> None:
        """Verify a node that rejects DescribeCluster, by sending it a Fetch with the cluster id."""
        matches = await _confirm_at_controller(connection, cluster_id, deadline)
        if matches is None:
            await raise_if_starting(connection, deadline)
            reason = "rejects DescribeCluster (ALTER) and Fetch (CLUSTER_ACTION), so it can't be verified as part of"
            raise self._build_error(connection, reason)
        if not matches:
            raise self._build_error(connection, "belongs to another cluster, not to")

    def _build_error(self, connection: Connection, finding: str) -> ClusterIdError:
        """Build an error whose message is ``finding``, followed by a description of the intended cluster."""
        if self.origin is None:
            intended_cluster = f"the expected cluster {self.cluster_id}"
        elif self.cluster_id is None:
            intended_cluster = f"the cluster of {self.origin}"
        else:
            intended_cluster = f"cluster {self.cluster_id}, which was found at {self.origin}"
        return ClusterIdError(connection.address, f"{finding} {intended_cluster}")

    async def _learn_cluster_id(self, connection: Connection, deadline: float, reported_id: str | None) -> None:
        """Try to learn the intended cluster's id, before the connection is verified."""
        is_bootstrap = connection.address in self._bootstrap
        if is_bootstrap and self.origin in (None, connection.address):
            self._set_origin(connection, reported_id)
            return
        if connection in self._already_asked:
            return

        try:
            await self._learn_at_origin(connection, self._pool.shorten_deadline(deadline))
        except ConnectionClosedError:
            # The first node has not failed, so it still defines the cluster.
            raise
        except NodeUnreachableError as error:
            if is_bootstrap and error.address != connection.address:
                # The first node is gone without having named its cluster, and the caller chose this one as well.
                self._set_origin(connection, reported_id)
                return
            if isinstance(error, ConnectionLostError):
                # The caller retries a lost connection. After any other failure the cluster id stays unknown.
                raise

        if self.cluster_id is None:
            self._already_asked.add(connection)
            if not is_bootstrap:
                self.unverified.add(connection.address)

    def _set_origin(self, connection: Connection, cluster_id: str | None) -> None:
        self.origin = connection.address
        if cluster_id is not None and self.cluster_id is None:
            self.cluster_id = cluster_id
            self._verified.add(connection)

    async def _learn_at_origin(self, new_connection: Connection, deadline: float) -> None:
        """Ask the first bootstrap node for the cluster id, so that a connection to another node can be verified."""
        if not self._bootstrap:
            return

        origin_address = self.origin or next(iter(self._bootstrap))
        # The client may be turning to another node just because the first one throttles it.
        async with self._pool.connect_at_once(origin_address, deadline) as origin_connection:
            await self._learn_from(origin_connection, new_connection, deadline)

    async def _learn_from(self, origin_connection: Connection, new_connection: Connection, deadline: float) -> None:
        origin_id = await _read_cluster_id(origin_connection, deadline)
        self._set_origin(origin_connection, origin_id)
        if self.cluster_id is not None:
            return

        # A controller that does not return its cluster id still confirms or denies the id of the other node.
        candidate_id = await _read_cluster_id(new_connection, deadline)
        if candidate_id is None:
            return
        matches = await _confirm_at_controller(origin_connection, candidate_id, deadline)
        if matches is False:
            raise self._build_error(new_connection, f"belongs to cluster {candidate_id}, not to")
        if matches:
            self._set_origin(origin_connection, candidate_id)


async def _read_cluster_id(connection: Connection, deadline: float) -> str | None:
    description = await try_description(connection, deadline)
    return None if description is None else description.cluster_id


async def _confirm_at_controller(connection: Connection, cluster_id: str, deadline: float) -> bool | None:
    """Return whether the node has this cluster id, or ``None`` if it is a broker or does not reveal that."""
    if is_broker(connection):
        # A broker ignores the ClusterId of a Fetch, so its success would prove nothing.
        return None
    return await confirm_cluster_id(connection, cluster_id, deadline)
