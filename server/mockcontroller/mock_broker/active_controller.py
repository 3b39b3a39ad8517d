"""The connection to the active controller. When that is not active any more, another one is looked for.

DescribeCluster at any controller names the active one (KIP-919). Below metadata.version 3.7-IV0, or without permission,
the given addresses are tried in turn.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from dataclasses import replace

import trio

from kafkaproto.client import Address, AdminError, ClientConfig, Connection, UnsupportedByServerError
from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.cluster import ClusterAdmin
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.client.discovery import Discovery
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.sets import SchemaSet
from mockcontroller.mock_broker.mock_check import require_loopback, require_mock

logger = logging.getLogger("mockcontroller.broker")

_NO_DESCRIPTION = {int(ErrorCode.UNSUPPORTED_VERSION), int(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)}


class BrokerConnection(Connection):
    """A connection that uses no higher version of an API than ``max_versions`` allows, which has them by API key."""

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
        """The finalized level that the controller reports, or 0."""
        level = self.versions.finalized_features.get(METADATA_VERSION, 0)
        if 0 < level < CORDONED_LOG_DIRS_LEVEL:
            # It may have risen since. Once it is at that level, the exact one doesn't matter here.
            level = (await self.handshake()).finalized_features.get(METADATA_VERSION, 0)
        return level


class ActiveController:
    """Has one connection at a time. The client id in ``config`` is the broker's id, as in Kafka."""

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
        self._set = SchemaSet.bundled("static-configs")
        self._controllers = list(controllers)
        self._config = config
        self._max_versions = max_versions
        self._connector = connect
        self._mocks_only = mocks_only
        self._connection: BrokerConnection | None = None
        self.trouble = ""
        """The current reason for getting no response."""

    def note(self, trouble: str) -> None:
        """Log that reason, unless it is a repeat."""
        if trouble != self.trouble:
            logger.warning("%s; looking for the active controller", trouble)
            self.trouble = trouble

    async def connection(self) -> BrokerConnection:
        """The open connection to the active controller, whose versions are known.

        From then on ``cluster_id`` is known too. Raises any ``ClientError``. After a ``ConnectionLostError`` and the
        like it is worth trying again.
        """
        if self._connection is None or self._connection.closed:
            self._connection = await self._open(await self._find())
        return self._connection

    async def leave(self) -> None:
        """Close the connection, if there is one. The next one goes to whichever controller is active then."""
        if self._connection is not None:
            await self._connection.aclose()
            self._connection = None
            # If no controller names the active one, the next address is tried.
            self._controllers.append(self._controllers.pop(0))

    async def _find(self) -> Address | None:
        """The verified address of the active controller, or ``None`` if the controllers don't name it."""
        async with ClusterAdmin(
            bootstrap_controllers=[str(controller) for controller in self._controllers],
            config=self._config,
            connect=self._connect,
            on_retry=lambda error: self.note(str(error)),
        ) as admin:
            try:
                active = await admin.find_active_controller()
            except AdminError as error:
                if error.code not in _NO_DESCRIPTION or self.cluster_id is None:
                    raise
                return None
        # A heartbeat has no cluster id, so every later search must stay in this cluster.
        self._config = replace(self._config, expect_cluster_id=admin.known_cluster_id)
        self.cluster_id = self.cluster_id or admin.known_cluster_id
        return active.address

    async def _open(self, active: Address | None) -> BrokerConnection:
        discovery = Discovery(self._controllers, CONTROLLER, self._config, self._connect)
        address = active or discovery.book.bootstrap[0]

        def make(stream: trio.abc.Stream) -> BrokerConnection:
            return BrokerConnection(stream, address, self._config, self._set, self._max_versions)

        connection = await discovery.pool.open(address, make)
        if active is None:
            try:
                await discovery.identity.verify(connection, float("inf"))
            except BaseException:
                await connection.aclose()
                raise
        if self._mocks_only:
            # On every connection, since a real controller may take over the mock's quorum or its port.
            await require_mock(connection)
        return connection

    async def _connect(self, address: Address) -> trio.abc.Stream:
        if self._mocks_only:
            require_loopback(address)
        return await self._connector(address)
