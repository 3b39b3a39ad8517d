"""Finds the active controller, for every admin call and for readers of the metadata log.

Any controller names the leader. A bootstrap address that leads is preferred to the leader's advertised address, since
the caller chose it: it may be a port-forward, or a rehearsal that has its original's cluster id.
"""

from __future__ import annotations

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.cluster_description import is_broker
from kafkaproto.client.connection import Connection
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, UnsupportedByServerError
from kafkaproto.client.quorum_info import read_quorum
from kafkaproto.client.raft_fetch import NO_EPOCH, NamedLeader, get_partition, read_leader, send_fetch
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

_NOT_LEADER = (ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_LEADER_OR_FOLLOWER)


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
        informant, leader = await self._ask_who_leads(deadline)
        self.epoch = leader.epoch
        connection = await self._locate(leader, informant, deadline)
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
        leader = await read_leader(connection, deadline)
        self._book.record_leader(leader.node_id, leader.address)
        if connection.address not in self._book.find_addresses(leader.node_id):
            await self._discovery.learn_from(connection, deadline)
        return connection, leader

    async def _locate(self, leader: NamedLeader, informant: Connection, deadline: float) -> Connection:
        book = self._book
        advertised = book.find_addresses(leader.node_id)
        # If other nodes advertise the same address, it may lead to one of them.
        ambiguous = {address for address in advertised if address in self._denied_by and book.is_shared(address)}
        given = [address for address in advertised if address in book.bootstrap and address not in ambiguous]
        if informant.address in given:
            return informant
        if informant.address in book.bootstrap and await self._leads(informant, deadline):
            return informant
        if not given:
            others = [address for address in book.bootstrap if address != informant.address]
            connection = await self._discovery.search(others, self._leads, deadline)
            if connection is not None:
                return connection
        return await self._discovery.connect_to_advertised(
            CONTROLLER, leader.node_id, given or advertised, deadline, confirm=bool(ambiguous)
        )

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
