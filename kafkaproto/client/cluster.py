"""The calls about a cluster's nodes, and what all admin calls share: which node gets one, and when it is tried again.

As in Kafka (KIP-919), a client with bootstrap controllers sends its calls to the active controller. Any controller can
tell which one that is, in its answer to DescribeCluster. A client with bootstrap servers sends them to any broker,
which passes them on.

After a lost connection or a retriable error code, most often NOT_CONTROLLER, the call is tried again until its time is
over. Another node is then asked who is active. Where the answer to a change was lost, the next try may find it made:
that is success.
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
    UnsupportedByServerError,
)
from kafkaproto.client.views import ClusterDescription, Node, NodeApiVersions
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
    MetadataRequest,
    MetadataResponse,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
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

_ONLY_ASK = ("ApiVersions", "DescribeCluster", "Metadata", "SaslAuthenticate", "SaslHandshake")


class ClusterAdmin:
    """An admin client with the calls about nodes. `AdminClient` has them too, and says what the arguments are."""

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

    async def describe_cluster(self, *, include_fenced_brokers: bool = False) -> ClusterDescription:
        """The cluster's id and its nodes: controllers if the client has bootstrap controllers, else brokers.

        Waits until there are nodes and, for controllers, until one is active. The errors are
        CLUSTER_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION if a controller is asked and metadata.version is below
        3.7-IV0, and MISMATCHED_ENDPOINT_TYPE if a broker is asked as a controller.
        """

        async def attempt(deadline: float) -> ClusterDescription:
            return await self._describe(deadline, include_fenced_brokers)

        return await self._call(attempt)

    async def api_versions(self, node: Node) -> NodeApiVersions:
        """What that node takes. There is only one try, since the question is about this node now."""
        deadline = trio.current_time() + self._config.default_api_timeout_ms / 1000
        return (await self._connected(node.address, deadline)).versions

    async def unregister_broker(self, broker_id: int) -> None:
        """Delete a broker's registration. The error can be BROKER_ID_NOT_REGISTERED."""
        request = UnregisterBrokerRequest(broker_id=broker_id)
        await self._change(request, UnregisterBrokerResponse, ErrorCode.BROKER_ID_NOT_REGISTERED)

    async def unregister_controller(self, controller_id: int) -> None:
        """Delete a controller's registration (KIP-1312, Kafka 4.4).

        The errors are CONTROLLER_ID_NOT_REGISTERED, INVALID_REQUEST for the active controller, and UNSUPPORTED_VERSION
        below metadata.version 4.4-IV2. Raises ``UnsupportedByServerError`` if the cluster does not have the request.
        """
        request = UnregisterControllerRequest(controller_id=controller_id)
        await self._change(request, UnregisterControllerResponse, ErrorCode.CONTROLLER_ID_NOT_REGISTERED)

    async def decommission_controller(self, controller_id: int) -> None:
        """Take a controller out of all decisions about features (KAFKA-20295).

        It is sent as UnregisterController (D14).

        Success means that the registration was deleted, or that it was marked and stays listed. The answer does not
        tell which. The errors are INVALID_REQUEST for the active controller and for voters,
        CONTROLLER_ID_NOT_REGISTERED, and UNSUPPORTED_VERSION below metadata.version 3.7-IV0 (4.4-IV2 on an unpatched
        4.4). Raises ``UnsupportedByServerError`` if the cluster does not have the request.
        """
        await self.unregister_controller(controller_id)

    async def request(self, message: Message, answer: type[R], *, final: Collection[int] = ()) -> R:
        """Send any request to the active controller, or to a broker if the client has bootstrap servers.

            await admin.request(CreateTopicsRequest(topics=[...]), CreateTopicsResponse)

        Raises ``AdminError`` if the answer as a whole has an error code. Those of single topics and the like are up to
        the caller. After an error code in ``final`` there is no other try, though the code allows one.
        """

        async def attempt(deadline: float) -> R:
            connection = await self._for_writing(deadline)
            got = await connection.request(message, answer, deadline)
            name = message.NAME.removesuffix("Request")
            check(name, getattr(got, "error_code", 0), getattr(got, "error_message", None), connection)
            if ErrorCode.NOT_CONTROLLER in errors_of(got):
                # Some answers have this error in each result. The node did nothing then, and another one can.
                check(name, ErrorCode.NOT_CONTROLLER, None, connection)
            return got

        return await self._call(attempt, final)

    async def _change(
        self,
        message: Message,
        answer: type[Message],
        refusal: ErrorCode,
        *,
        final: Collection[int] = (),
        is_made: Callable[[], Awaitable[bool]] | None = None,
    ) -> None:
        """Send a request whose change can be made only once, since a second one ends with this ``refusal``.

        After a lost answer the refusal means that the earlier try made the change. If it can mean something else too,
        ``is_made`` finds out.
        """
        try:
            await self.request(message, answer, final=final)
        except AdminError as error:
            if error.code != refusal or not error.after_lost_connection or (is_made and not await is_made()):
                raise

    # -- retries

    async def _call(self, attempt: Callable[[float], Awaitable[T]], final: Collection[int] = ()) -> T:
        """Try until there is success or a final error, or until the time is over."""
        seconds = self._config.default_api_timeout_ms / 1000
        deadline = trio.current_time() + seconds
        backoff = self._config.retry_backoff_ms / 1000
        lost = False
        for tried in range(self._config.retries + 1):
            try:
                return await self._on_open_connections(attempt, deadline)
            except ClientError as error:
                # Another controller may be active now. The next try finds out.
                self._active = None
                if isinstance(error, AdminError):
                    error.after_lost_connection = lost
                    again = error.retriable and error.code not in final
                else:
                    again = isinstance(error, NodeUnreachableError | NotReadyError)
                    await self._check_login(error)
                if not again or tried == self._config.retries:
                    raise
                lost = lost or (isinstance(error, ConnectionLostError) and error.api not in _ONLY_ASK)
                last = error
            if trio.current_time() + backoff >= deadline:
                raise DeadlineError(seconds, last) from last
            if self._on_retry is not None:
                self._on_retry(last)
            if not isinstance(last, NodeUnreachableError):
                # This node may not know the latest state, so the next one is asked.
                self._order.append(self._order.pop(0))
            await trio.sleep(backoff)
            backoff = min(backoff * 2, self._config.retry_backoff_max_ms / 1000)
        raise AssertionError("unreachable")

    async def _on_open_connections(self, attempt: Callable[[float], Awaitable[T]], deadline: float) -> T:
        """One try. If another call closes the connection for which this one waits, it takes the next connection."""
        while True:
            with suppress(ConnectionClosedError):
                return await attempt(deadline)

    async def _check_login(self, error: ClientError) -> None:
        """Raise ``AuthenticationError`` if the connection ended because it had no login."""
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
            if known is None or known.closed:
                known = await self._open(address, deadline)
                self._connections[address] = known
            return known

    async def _open(self, address: Address, deadline: float) -> Connection:
        def make(stream: trio.abc.Stream) -> Connection:
            return Connection(stream, address, self._config, self._set)

        return await open_connection(self._connect, address, self._config, make, deadline)

    async def _any(self, deadline: float) -> Connection:
        """A connection to the first node that can be reached.

        Those that can't be reached are tried last from now on.
        """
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
        """The description of the cluster. Its nodes are remembered.

        Raises ``NotReadyError`` in those cases in which Kafka's clients wait too.
        """
        cluster = ClusterDescription(cluster_id, controller_id, tuple(sorted(nodes, key=lambda node: node.id)))
        self._order += [node.address for node in cluster.nodes if node.address not in self._order]
        if not cluster.nodes:
            raise NotReadyError(connection.address, "no node is listed")
        if self._endpoint_type == CONTROLLERS and cluster.node(controller_id) is None:
            who = "no controller is active"
            if controller_id >= 0:
                who = f"the active controller {controller_id} is not registered under this listener"
            raise NotReadyError(connection.address, who)
        return cluster


def _lists(connection: Connection, request: type[Message]) -> bool:
    return request.schema().api_key in connection.versions.apis


def _check_broker(connection: Connection) -> None:
    """Find out at once if a controller was given as a bootstrap server.

    Brokers take Metadata, and controllers don't.
    """
    if ApiKey.METADATA not in connection.versions.apis:
        raise UnsupportedByServerError(
            connection.address, "Metadata", "it is a controller, not a broker; give it as a bootstrap controller"
        )


def report_retries(say: Callable[[str], object], config: ClientConfig) -> Callable[[ClientError], None]:
    """For ``on_retry``: says why there is another try.

    Each cause is told only once, since there are some sixty tries in a minute.
    """
    told = set()

    def tell(error: ClientError) -> None:
        if str(error) not in told:
            told.add(str(error))
            say(f"{error}; trying again for up to {config.default_api_timeout_ms / 1000:g} s")

    return tell


def check(api: str, code: int, message: str | None, connection: Connection) -> None:
    """Raise ``AdminError`` if the answer of that api has an error code."""
    if code:
        raise AdminError(api, code, message, connection.address)
