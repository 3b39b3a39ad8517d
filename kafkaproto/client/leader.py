"""Finds the active controller, for every admin call and for readers of the metadata log.

Any controller reports which node is the leader. A bootstrap address of the leader is preferred to its advertised
address, since the caller chose it: it may be a port-forward, or lead to a copy of the cluster with the same cluster id.
"""

from __future__ import annotations

from contextlib import suppress

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.cluster_description import BROKER_GIVEN_AS_CONTROLLER, is_broker, raise_if_starting
from kafkaproto.client.connection import Connection
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ConnectionLostError,
    UnsupportedByServerError,
    WrongRoleError,
)
from kafkaproto.client.quorum_info import read_quorum
from kafkaproto.client.raft_fetch import NO_EPOCH, ReportedLeader, get_partition, read_leader, send_fetch
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode

_NOT_LEADER_ERRORS = (ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_LEADER_OR_FOLLOWER)
_HEAD_START_S = 2.0
"""How long an unresponsive bootstrap address may delay the attempt at the advertised address."""
_LEADER_CHECK_ATTEMPTS = 2


class LeaderFinder:
    """Finds the leader, and caches its address until `forget` is called.

    The leader is identified with DescribeCluster, as in Kafka's admin client (KIP-919). With ``by_fetch``, which log
    readers use, it is identified with Fetch. That also returns the epoch, and needs neither ALTER permission nor
    metadata.version 3.7-IV0.
    """

    def __init__(self, discovery: Discovery, *, by_fetch: bool) -> None:
        self.address: Address | None = None
        """The address at which the leader was reached, or ``None`` if the leader must be looked for."""
        self.last_address: Address | None = None
        """The address at which a leader was last reached. `forget` keeps it."""
        self.epoch = NO_EPOCH
        """The epoch of the last known leader. It stays ``NO_EPOCH`` without ``by_fetch``."""
        self._discovery = discovery
        self._book = discovery.book
        self._by_fetch = by_fetch
        # The addresses at which a node has responded that it is not the leader.
        self._denied_by: set[Address] = set()

    def forget(self, cause: ClientError | None = None) -> None:
        """Look for the leader again at the next `connect`. ``cause`` is the error of the failed attempt, if any."""
        self.address = None
        if isinstance(cause, AdminError) and cause.code in _NOT_LEADER_ERRORS:
            self._denied_by.add(cause.address)

    async def connect(self, deadline: float) -> Connection:
        """Connect to the leader."""
        if self.address is not None:
            return await self._discovery.connect(self.address, deadline)

        responder, leader = await self._identify_leader(deadline)
        self.epoch = leader.epoch
        connection = await self._connect_to_leader(leader, responder, deadline)
        self.address = connection.address
        self.last_address = connection.address
        return connection

    async def _identify_leader(self, deadline: float) -> tuple[Connection, ReportedLeader]:
        """Ask any controller for the leader, and return the connection to that controller and its report."""
        if not self._by_fetch:
            connection, cluster = await self._discovery.describe(deadline)
            active_controller = cluster.node(cluster.controller_id)
            assert active_controller is not None, "describe waits for a registered leader"
            return connection, ReportedLeader(active_controller.id, active_controller.address)

        connection = await self._discovery.connect_to_any(deadline)
        if is_broker(connection):
            raise WrongRoleError(connection.address, "Fetch of the metadata log", BROKER_GIVEN_AS_CONTROLLER)

        try:
            leader = await read_leader(connection, deadline)
        except AdminError as error:
            if error.code == ErrorCode.UNKNOWN_SERVER_ERROR:
                await raise_if_starting(connection, deadline)
            raise

        self._book.record_leader(leader.node_id, leader.address)
        if connection.address not in self._book.find_addresses(leader.node_id):
            # The registrations may have an address of the leader that the Fetch response lacks.
            await self._discovery.learn_from(connection, deadline)
        return connection, leader

    async def _connect_to_leader(self, leader: ReportedLeader, responder: Connection, deadline: float) -> Connection:
        """Connect to the leader that ``responder`` has reported, at a bootstrap address if possible."""
        book = self._book
        advertised = book.find_addresses(leader.node_id)
        # If other nodes advertise the same address, it may lead to one of them.
        ambiguous = {address for address in advertised if address in self._denied_by and book.is_shared(address)}
        advertised_bootstrap = [
            address for address in advertised if address in book.bootstrap and address not in ambiguous
        ]

        # The responder may be the leader, under its advertised address or under another.
        if responder.address in advertised_bootstrap:
            return responder
        if responder.address in book.bootstrap:
            connection = await self._connect_if_leader(responder.address, deadline)
            if connection is not None:
                return connection

        # Unless the caller has given the leader's own address, another bootstrap address may forward to it.
        possible_forwards: list[Address] = []
        if not advertised_bootstrap:
            possible_forwards = [address for address in book.bootstrap if address != responder.address]

        # Of several listeners, the one that has just responded is known to work.
        candidates = sorted(advertised_bootstrap or advertised, key=lambda address: address != responder.address)
        return await self._connect_to_forward_or_advertised(
            leader.node_id, possible_forwards, advertised=candidates, deadline=deadline, confirm=bool(ambiguous)
        )

    async def _connect_to_forward_or_advertised(
        self,
        leader_id: int,
        possible_forwards: list[Address],
        *,
        advertised: list[Address],
        deadline: float,
        confirm: bool,
    ) -> Connection:
        """Connect to a port-forward that leads to the leader, or else to one of the leader's advertised addresses.

        With ``confirm``, the node at an address that several nodes advertise is asked for its id.
        """
        with trio.move_on_after(_HEAD_START_S) as head_start:
            connection = await self._discovery.search(possible_forwards, self._is_leader, deadline)
            if connection is not None:
                return connection

        try:
            return await self._discovery.connect_to_advertised(
                CONTROLLER, leader_id, advertised, deadline, confirm=confirm
            )
        except ClientError:
            if head_start.cancelled_caught:
                # A slow port-forward gets its full time once the advertised address has failed.
                connection = await self._discovery.search(possible_forwards, self._is_leader, deadline)
                if connection is not None:
                    return connection
            raise

    async def _connect_if_leader(self, address: Address, deadline: float) -> Connection | None:
        """Return a connection to the address if the node there proves to be the leader, or else ``None``.

        A lost response is retried only once, since a node that never responds to the check must not block the call.
        """
        for _ in range(_LEADER_CHECK_ATTEMPTS):
            connection = await self._discovery.connect(address, deadline)
            with suppress(ConnectionLostError):
                is_leader = await self._is_leader(connection, self._discovery.pool.shorten_deadline(deadline))
                return connection if is_leader else None
        return None

    async def _is_leader(self, connection: Connection, deadline: float) -> bool:
        """Return whether the node serves Fetch or DescribeQuorum without an error, as only the leader does."""
        if is_broker(connection):
            # A broker would forward DescribeQuorum to the leader.
            return False
        if self._by_fetch:
            response = await send_fetch(connection, deadline, epoch=self.epoch)
            return not get_partition(response, connection).error_code

        try:
            quorum = await read_quorum(connection, deadline)
        except (AdminError, UnsupportedByServerError):
            return False
        self._book.record_quorum(quorum)
        return True
