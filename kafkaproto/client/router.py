"""The connections, routing and retries that all admin calls share.

As in Kafka (KIP-919), a client with bootstrap controllers finds the active controller with DescribeCluster. A client
with bootstrap servers sends its calls to any broker, which forwards them.

A lost connection or a retriable error is retried until the call's deadline. A write whose response was lost, or that
got NOT_CONTROLLER or a timeout, may still be committed: any later error of that call has ``outcome_unknown`` set.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from types import TracebackType
from typing import Self, TypeVar

import trio

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.connect import Connector, open_connection, open_stream, raise_if_sasl_required
from kafkaproto.client.connection import Connection
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ConfigError,
    ConnectionClosedError,
    ConnectionLostError,
    DeadlineError,
    NodeUnreachableError,
    NotReadyError,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.client.views import ClusterDescription, Node
from kafkaproto.messages import DescribeClusterRequest, DescribeClusterResponse, MetadataRequest, MetadataResponse
from kafkaproto.messages.base import Message
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.sets import SchemaSet

T = TypeVar("T")
R = TypeVar("R", bound=Message)

BROKERS, CONTROLLERS = 1, 2
"""The endpoint types of DescribeCluster."""

_SETUP_APIS = ("ApiVersions", "DescribeCluster", "Metadata", "SaslAuthenticate", "SaslHandshake")
_READS = (*_SETUP_APIS, "Describe", "Fetch", "List", "FindCoordinator")
_INCONCLUSIVE = (
    ErrorCode.NOT_CONTROLLER,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.UNKNOWN_SERVER_ERROR,
)
"""Errors that Kafka also returns for a write that is already appended."""


class RequestRouter:
    """Sends requests to the right node, with retries. `AdminClient` documents the arguments."""

    def __init__(
        self,
        *,
        bootstrap_controllers: str | Iterable[str] | None = None,
        bootstrap_servers: str | Iterable[str] | None = None,
        config: ClientConfig | None = None,
        connect: Connector = open_stream,
        schema_set: SchemaSet | None = None,
        on_retry: Callable[[ClientError], None] | None = None,
    ) -> None:
        if (bootstrap_controllers is None) == (bootstrap_servers is None):
            raise ConfigError("bootstrap", "give either controllers or servers")
        given = bootstrap_controllers if bootstrap_controllers is not None else bootstrap_servers
        assert given is not None
        self._endpoint_type = BROKERS if bootstrap_controllers is None else CONTROLLERS
        option = "bootstrap.servers" if bootstrap_controllers is None else "bootstrap.controllers"
        try:
            # The nodes to ask, in this order. Those that the cluster lists are added at the end.
            self._order = list(parse_addresses(given))
        except ValueError as error:
            raise ConfigError(option, str(error)) from None
        self._config = config or ClientConfig()
        self._connect = connect
        self._set = schema_set or SchemaSet.bundled()
        self._on_retry = on_retry
        self._bootstrap = tuple(self._order)
        self._cluster_id: str | None = None
        self._nodes: tuple[Node, ...] = ()
        self._active: Address | None = None
        self._connections: dict[Address, Connection] = {}
        self._connecting: defaultdict[Address, trio.Lock] = defaultdict(trio.Lock)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        connections = list(self._connections.values())
        self._connections.clear()
        for connection in connections:
            await connection.aclose()

    # -- calls

    async def request(self, message: Message, answer: type[R], *, final: Collection[int] = ()) -> R:
        """Send any request to the active controller, or to a broker if the client has bootstrap servers.

            await admin.request(CreateTopicsRequest(topics=[...]), CreateTopicsResponse)

        Raises ``AdminError`` for a top-level error code; the caller checks those of single topics and the like. Error
        codes in ``final`` are not retried.
        """
        return await self._call(
            lambda deadline: self._send(message, answer, deadline), final, find_written_api(message)
        )

    async def _send(self, message: Message, answer: type[R], deadline: float, results: str = "") -> R:
        """Send a request once. ``results`` names a list in the response whose errors are raised too."""
        connection = await self._for_writing(deadline)
        response = await connection.request(message, answer, deadline)
        name = message.NAME.removesuffix("Request")
        for part in (response, *getattr(response, results, ())):
            check(name, getattr(part, "error_code", 0), getattr(part, "error_message", None), connection)
        if ErrorCode.NOT_CONTROLLER in errors_of(response):
            check(name, ErrorCode.NOT_CONTROLLER, None, connection)
        return response

    # -- retries

    async def _call(
        self, attempt: Callable[[float], Awaitable[T]], final: Collection[int] = (), writes: str | None = None
    ) -> T:
        """Retry until success, a final error or the deadline. ``writes`` is the API by which the call changes state."""
        seconds = self._config.default_api_timeout_ms / 1000
        deadline = trio.current_time() + seconds
        backoff = self._config.retry_backoff_ms / 1000
        lost = in_doubt = False
        try:
            for tried in range(self._config.retries + 1):
                try:
                    return await self._on_open_connections(attempt, deadline)
                except ClientError as error:
                    # Another controller may be active now. The next attempt finds out.
                    self._active = None
                    if isinstance(error, AdminError):
                        error.after_lost_connection = lost
                    await self._check_sasl(error)
                    in_doubt = in_doubt or _may_have_written(error, writes)
                    if not is_retriable(error, final) or tried == self._config.retries:
                        raise
                    lost = lost or (isinstance(error, ConnectionLostError) and error.api not in _SETUP_APIS)
                    last = error
                if trio.current_time() + backoff >= deadline:
                    raise DeadlineError(seconds, last) from last
                if self._on_retry is not None:
                    self._on_retry(last)
                if not isinstance(last, NodeUnreachableError):
                    # This node's view may be stale, so ask the next one.
                    self._order.append(self._order.pop(0))
                await trio.sleep(backoff)
                backoff = min(backoff * 2, self._config.retry_backoff_max_ms / 1000)
        except ClientError as error:
            error.outcome_unknown = in_doubt
            raise
        raise AssertionError("unreachable")

    async def _on_open_connections(self, attempt: Callable[[float], Awaitable[T]], deadline: float) -> T:
        """One attempt, restarted if another call closes the connection that it waits for."""
        while True:
            with suppress(ConnectionClosedError):
                return await attempt(deadline)

    async def _check_sasl(self, error: ClientError) -> None:
        """Raise ``AuthenticationError`` if the connection ended because the listener requires SASL."""
        if isinstance(error, ConnectionLostError):
            connection = self._connections.get(error.address)
            if connection is not None and not connection.has_answered:
                await raise_if_sasl_required(self._connect, error.address, self._config)

    # -- routing

    async def _connected(self, address: Address, deadline: float) -> Connection:
        """The open connection to an address, or a new one after its handshake."""
        # Tasks that want the same node wait for one connection; different nodes don't wait for each other.
        async with self._connecting[address]:
            known = self._connections.get(address)
            if known is not None:
                await known.close_if_stale()
            if known is None or known.closed:
                known = await self._open(address, deadline)
                self._connections[address] = known
            return known

    async def _open(self, address: Address, deadline: float) -> Connection:
        def make(stream: trio.abc.Stream) -> Connection:
            return Connection(stream, address, self._config, self._set)

        return await open_connection(self._connect, address, self._config, make, deadline)

    async def _any(self, deadline: float) -> Connection:
        """A connection to the first reachable node. Unreachable ones move to the end of the list."""
        failure: NodeUnreachableError | None = None
        for address in tuple(self._order):
            try:
                return await self._connected(address, deadline)
            except NodeUnreachableError as error:
                failure = failure or error
                self._order.remove(address)
                self._order.append(address)
        assert failure is not None
        raise failure

    async def _listed(self, node_id: int, deadline: float) -> Connection:
        """A connection to the node with this id. Raises ``NotReadyError`` if it isn't listed."""
        node = (await self._describe(deadline)).node(node_id)
        if node is None:
            raise NotReadyError((await self._any(deadline)).address, f"no node {node_id} is listed")
        return await self._connected(node.address, deadline)

    async def _for_writing(self, deadline: float) -> Connection:
        """A connection to the node that takes changes: the active controller, or any broker."""
        if self._endpoint_type == BROKERS:
            connection = await self._any(deadline)
            _check_broker(connection)
            return connection
        if self._active is None:
            self._active = await self._find_active(deadline)
        return await self._connected(self._active, deadline)

    async def _find_active(self, deadline: float) -> Address:
        """Ask any controller which one is active."""
        cluster = await self._describe(deadline)
        active = cluster.node(cluster.controller_id)
        assert active is not None
        return active.address

    async def _describe(self, deadline: float, include_fenced_brokers: bool = False) -> ClusterDescription:
        connection = await self._any(deadline)
        if self._endpoint_type == BROKERS:
            _check_broker(connection)
            if not include_fenced_brokers and not _lists(connection, DescribeClusterRequest):
                # Brokers from before 2.8.
                return await self._describe_by_metadata(connection, deadline)
        elif connection.version_of(DescribeClusterRequest) == 0:
            raise UnsupportedByServerError(connection.address, "DescribeCluster", "only of brokers, not of controllers")
        if include_fenced_brokers and connection.version_of(DescribeClusterRequest) < 2:
            raise UnsupportedByServerError(connection.address, "DescribeCluster", "it can't list fenced brokers")
        request = DescribeClusterRequest(
            endpoint_type=self._endpoint_type, include_fenced_brokers=include_fenced_brokers
        )
        answer = await connection.request(request, DescribeClusterResponse, deadline)
        check("DescribeCluster", answer.error_code, answer.error_message, connection)
        nodes = (
            Node(broker.broker_id, broker.host, broker.port, broker.rack, broker.is_fenced) for broker in answer.brokers
        )
        return self._learn(connection, answer.cluster_id, answer.controller_id, nodes)

    async def _describe_by_metadata(self, connection: Connection, deadline: float) -> ClusterDescription:
        request = MetadataRequest(topics=[], allow_auto_topic_creation=False)
        answer = await connection.request(request, MetadataResponse, deadline)
        check("Metadata", answer.error_code, None, connection)
        nodes = (Node(broker.node_id, broker.host, broker.port, broker.rack) for broker in answer.brokers)
        return self._learn(connection, answer.cluster_id, answer.controller_id, nodes)

    def _learn(
        self, connection: Connection, cluster_id: str | None, controller_id: int, nodes: Iterable[Node]
    ) -> ClusterDescription:
        """Remember the cluster's nodes. Raises ``NotReadyError`` where Kafka's clients wait too."""
        cluster = ClusterDescription(cluster_id, controller_id, tuple(sorted(nodes, key=lambda node: node.id)))
        if connection.address not in self._bootstrap and self._cluster_id not in (None, cluster_id):
            # The host of a stale registration may have been reused.
            raise NotReadyError(connection.address, f"the cluster id is {cluster_id} instead of {self._cluster_id}")
        self._cluster_id, self._nodes = cluster_id, cluster.nodes
        self._order += [node.address for node in cluster.nodes if node.address not in self._order]
        if not cluster.nodes:
            raise NotReadyError(connection.address, "no node is listed")
        if self._endpoint_type == CONTROLLERS and cluster.node(controller_id) is None:
            who = "no controller is active"
            if controller_id >= 0:
                who = f"the active controller {controller_id} is not registered under this listener"
            raise NotReadyError(connection.address, who)
        return cluster


def find_written_api(message: Message) -> str | None:
    read_only = message.NAME.startswith(_READS) or getattr(message, "validate_only", False)
    return None if read_only else message.NAME.removesuffix("Request")


def is_retriable(error: ClientError, final: Collection[int] = ()) -> bool:
    if isinstance(error, AdminError):
        return error.retriable and error.code not in final
    return isinstance(error, NodeUnreachableError | NotReadyError)


def _may_have_written(error: ClientError, api: str | None) -> bool:
    if isinstance(error, AdminError):
        return error.api == api and error.code in _INCONCLUSIVE
    return isinstance(error, ConnectionLostError | ProtocolError) and error.api == api


def _lists(connection: Connection, request: type[Message]) -> bool:
    return request.schema().api_key in connection.versions.apis


def _check_broker(connection: Connection) -> None:
    """Fail fast if a controller was given as a bootstrap server: only brokers support Metadata."""
    if ApiKey.METADATA not in connection.versions.apis:
        raise UnsupportedByServerError(
            connection.address, "Metadata", "it is a controller, not a broker; give it as a bootstrap controller"
        )


def report_retries(say: Callable[[str], object], config: ClientConfig) -> Callable[[ClientError], None]:
    """An ``on_retry`` callback that reports each distinct cause once."""
    told = set()

    def tell(error: ClientError) -> None:
        if str(error) not in told:
            told.add(str(error))
            say(f"{error}; trying again for up to {config.default_api_timeout_ms / 1000:g} s")

    return tell


def check(api: str, code: int, message: str | None, connection: Connection) -> None:
    """Raise ``AdminError`` if the response of that API has an error code."""
    if code:
        raise AdminError(api, code, message, connection.address)
