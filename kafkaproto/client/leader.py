"""Finds the active controller, for every admin call and for readers of the metadata log.

Any controller names the leader. A bootstrap address that leads is preferred to the leader's advertised address, since
the caller chose it: it may be a port-forward, or a rehearsal that has its original's cluster id.
"""

from __future__ import annotations

from contextlib import suppress

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.cluster_description import is_broker, raise_if_starting
from kafkaproto.client.connection import Connection
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, ConnectionLostError, UnsupportedByServerError
from kafkaproto.client.quorum_info import read_quorum
from kafkaproto.client.raft_fetch import NO_EPOCH, NamedLeader, get_partition, read_leader, send_fetch
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

_NOT_LEADER = (ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_LEADER_OR_FOLLOWER)
_HEAD_START_S = 2.0
"""How long a silent bootstrap address may delay the attempt at the advertised one."""


class LeaderFinder:
    """Finds the leader, and remembers it until `forget`.

    It asks with DescribeCluster, as Kafka's admin client does (KIP-919). A reader of the log asks ``by_fetch``, which
    also returns the epoch and needs neither ALTER permission nor metadata.version 3.7-IV0.
    """

    def __init__(self, discovery: Discovery, *, by_fetch: bool) -> None:
        self.address: Address | None = None
        self.epoch = NO_EPOCH
        self._discovery = discovery
        self._book = discovery.book
        self._by_fetch = by_fetch
        self._denied_by: set[Address] = set()

    def forget(self, cause: ClientError | None = None) -> None:
        """Look for the leader again at the next `connect`."""
        self.address = None
        if isinstance(cause, AdminError) and cause.code in _NOT_LEADER:
            self._denied_by.add(cause.address)

    async def connect(self, deadline: float) -> Connection:
        """Connect to the leader."""
        if self.address is not None:
            return await self._discovery.connect(self.address, deadline)
        responder, leader = await self._ask_who_leads(deadline)
        self.epoch = leader.epoch
        connection = await self._locate(leader, responder, deadline)
        self.address = connection.address
        return connection

    async def _ask_who_leads(self, deadline: float) -> tuple[Connection, NamedLeader]:
        if not self._by_fetch:
            connection, cluster = await self._discovery.describe(deadline)
            active = cluster.node(cluster.controller_id)
            assert active is not None, "describe waits for a registered leader"
            return connection, NamedLeader(active.id, active.address)
        connection = await self._discovery.connect_to_any(deadline)
        if is_broker(connection):
            reason = "it is a broker, not a controller; give it as a bootstrap server"
            raise UnsupportedByServerError(connection.address, "Fetch of the metadata log", reason)
        try:
            leader = await read_leader(connection, deadline)
        except AdminError as error:
            if error.code == ErrorCode.UNKNOWN_SERVER_ERROR:
                await raise_if_starting(connection, deadline)
            raise
        self._book.record_leader(leader.node_id, leader.address)
        if connection.address not in self._book.find_addresses(leader.node_id):
            await self._discovery.learn_from(connection, deadline)
        return connection, leader

    async def _locate(self, leader: NamedLeader, responder: Connection, deadline: float) -> Connection:
        book = self._book
        advertised = book.find_addresses(leader.node_id)
        # If other nodes advertise the same address, it may lead to one of them.
        ambiguous = {address for address in advertised if address in self._denied_by and book.is_shared(address)}
        given = [address for address in advertised if address in book.bootstrap and address not in ambiguous]
        if responder.address in given:
            return responder
        if responder.address in book.bootstrap:
            connection = await self._connect_if_leader(responder.address, deadline)
            if connection is not None:
                return connection
        others = [] if given else [address for address in book.bootstrap if address != responder.address]
        with trio.move_on_after(_HEAD_START_S) as head_start:
            if connection := await self._discovery.search(others, self._leads, deadline):
                return connection
        # Of several listeners, the one that has just responded is known to work.
        candidates = sorted(given or advertised, key=lambda address: address != responder.address)
        try:
            return await self._discovery.connect_to_advertised(
                CONTROLLER, leader.node_id, candidates, deadline, confirm=bool(ambiguous)
            )
        except ClientError:
            if head_start.cancelled_caught:
                # A slow port-forward gets its full time once the advertised address has failed.
                connection = await self._discovery.search(others, self._leads, deadline)
                if connection is not None:
                    return connection
            raise

    async def _connect_if_leader(self, address: Address, deadline: float) -> Connection | None:
        """One lost response is retried. A node that never responds to this must not block the call."""
        for _ in range(2):
            connection = await self._discovery.connect(address, deadline)
            with suppress(ConnectionLostError):
                leads = await self._leads(connection, self._discovery.pool.shorten_deadline(deadline))
                return connection if leads else None
        return None

    async def _leads(self, connection: Connection, deadline: float) -> bool:
        """Whether the node proves to be the leader, which alone responds to these requests without an error."""
        if is_broker(connection):
            # It would forward DescribeQuorum.
            return False
        if self._by_fetch:
            response = await send_fetch(connection, deadline, epoch=self.epoch)
            return not get_partition(response, connection).error_code
        try:
            self._book.record_quorum(await read_quorum(connection, deadline))
        except (AdminError, UnsupportedByServerError):
            return False
        return True
