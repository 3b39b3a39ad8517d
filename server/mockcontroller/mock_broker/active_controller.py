"""Keeps a connection to the active controller, and finds the new active controller after a leader change.

DescribeCluster at any controller names the active controller (KIP-919). Below metadata.version 3.7-IV0, or without
permission, the bootstrap addresses are tried in turn.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from dataclasses import replace

import trio

from kafkaproto.client import Address, AdminError, ClientConfig, Connection, UnsupportedByServerError
from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.cluster import find_active_controller
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.router import RequestRouter
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.sets import SchemaSet
from mockcontroller.mock_broker.mock_check import require_loopback, require_mock

logger = logging.getLogger("mockcontroller.broker")

_DESCRIBE_UNAVAILABLE_CODES = {int(ErrorCode.UNSUPPORTED_VERSION), int(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)}
"""The errors of DescribeCluster after which the bootstrap addresses are tried in turn."""


class BrokerConnection(Connection):
    """A connection whose request versions are capped by ``max_versions``, the highest allowed version by API key."""

    def __init__(
        self,
        stream: trio.abc.Stream,
        address: Address,
        config: ClientConfig,
        schema_set: SchemaSet,
        max_versions: Mapping[int, int],
    ) -> None:
        super().__init__(stream, address, config, schema_set)
        self._max_versions = max_versions

    def version_of(self, request: type[Message]) -> int:
        """Return the highest version of the request that both sides support and ``max_versions`` allows."""
        version = super().version_of(request)
        api_key = request.schema().api_key or 0
        highest = self._max_versions.get(api_key, version)
        lowest = self.versions.apis[api_key].min
        if lowest > highest:
            name = request.schema().name.removesuffix("Request")
            raise UnsupportedByServerError(
                self.address, name, f"its lowest version is {lowest}, and the highest allowed here is {highest}"
            )
        return min(version, highest)

    async def metadata_version(self) -> int:
        """Return the finalized metadata.version that the controller reports, or 0 if it reports none."""
        level = self.versions.finalized_features.get(METADATA_VERSION, 0)
        if 0 < level < CORDONED_LOG_DIRS_LEVEL:
            # The level may have risen since the last handshake. The broker only needs to know whether it has reached
            # CORDONED_LOG_DIRS_LEVEL, so a higher level is not refreshed.
            versions = await self.handshake()
            level = versions.finalized_features.get(METADATA_VERSION, 0)
        return level


class ActiveController:
    """Finds the active controller, and holds one connection to it at a time.

    The client id in ``config`` is the broker's id, as in Kafka. With ``mocks_only``, connecting to anything but a mock
    on loopback raises ``NotAMockError``.
    """

    def __init__(
        self,
        controllers: tuple[Address, ...],
        config: ClientConfig,
        *,
        cluster_id: str | None = None,
        max_versions: Mapping[int, int],
        connect: Connector = open_stream,
        mocks_only: bool = False,
    ) -> None:
        self.cluster_id = cluster_id or config.expect_cluster_id
        self._schema_set = SchemaSet.bundled("static-configs")
        self._controllers = list(controllers)
        self._config = config
        self._max_versions = max_versions
        self._connector = connect
        self._mocks_only = mocks_only
        self._connection: BrokerConnection | None = None
        self.trouble = ""
        """Why the active controller does not respond, or an empty string while it does."""

    def report_failure(self, trouble: str) -> None:
        """Record and log why the active controller does not respond, unless the reason is unchanged."""
        if trouble != self.trouble:
            logger.warning("%s; looking for the active controller", trouble)
            self.trouble = trouble

    async def connection(self) -> BrokerConnection:
        """Return an open connection to the active controller, connecting first if necessary.

        Afterwards the connection's versions and ``cluster_id`` are known. May raise any ``ClientError``; transient
        errors such as ``ConnectionLostError`` are worth a retry.
        """
        if self._connection is None or self._connection.closed:
            active_address = await self._find_active_address()
            self._connection = await self._open(active_address)
        return self._connection

    async def disconnect(self) -> None:
        """Close the connection, if any. The next connection goes to whichever controller is active then."""
        if self._connection is not None:
            await self._connection.aclose()
            self._connection = None
            # Rotate the addresses, so that the next address is tried if no controller names the active controller.
            self._controllers.append(self._controllers.pop(0))

    async def _find_active_address(self) -> Address | None:
        """Return the verified address of the active controller, or ``None`` if the controllers don't name it."""
        async with RequestRouter(
            bootstrap_controllers=[str(controller) for controller in self._controllers],
            config=self._config,
            connect=self._connect,
            on_retry=lambda error: self.report_failure(str(error)),
        ) as router:
            try:
                active = await find_active_controller(router)
            except AdminError as error:
                # Without DescribeCluster the broker cannot learn the cluster id, so it must already have one.
                if error.code not in _DESCRIBE_UNAVAILABLE_CODES or self.cluster_id is None:
                    raise
                return None

        # A heartbeat has no cluster id, so every later search must stay in this cluster.
        self._config = replace(self._config, expect_cluster_id=router.known_cluster_id)
        self.cluster_id = self.cluster_id or router.known_cluster_id
        return active.address

    async def _open(self, active_address: Address | None) -> BrokerConnection:
        """Connect to the active controller, or to the first bootstrap address if its address is unknown."""
        discovery = Discovery(self._controllers, CONTROLLER, self._config, self._connect)
        address = active_address or discovery.book.bootstrap[0]

        def create_connection(stream: trio.abc.Stream) -> BrokerConnection:
            return BrokerConnection(stream, address, self._config, self._schema_set, max_versions=self._max_versions)

        connection = await discovery.pool.open(address, create_connection)
        if active_address is None:
            # Unlike an address that discovery returned, a bootstrap address is not verified yet.
            try:
                await discovery.identity.verify(connection, float("inf"))
            except BaseException:
                await connection.aclose()
                raise

        if self._mocks_only:
            # Every connection is checked, since a real controller may take over the mock's quorum or its port.
            await require_mock(connection)
        return connection

    async def _connect(self, address: Address) -> trio.abc.Stream:
        if self._mocks_only:
            require_loopback(address)
        return await self._connector(address)
