"""Calls about a cluster's nodes, and the routing and retries that all admin calls share.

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
from typing import Any, Self, TypeVar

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
    OutcomeUnknownError,
    ProtocolError,
    UnsupportedByServerError,
)
from kafkaproto.client.views import ClusterDescription, Decommission, Node, NodeApiVersions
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

_SETUP_APIS = ("ApiVersions", "DescribeCluster", "Metadata", "SaslAuthenticate", "SaslHandshake")
_READS = (*_SETUP_APIS, "Describe", "Fetch", "List", "FindCoordinator")
_INCONCLUSIVE = (
    ErrorCode.NOT_CONTROLLER,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.UNKNOWN_SERVER_ERROR,
)
"""Errors that Kafka also returns for a write that is already appended."""
_STATE_READS = 5
"""How often reading the state may fail before a change is sent without it."""
_PUBLISH_DELAYS_S = (0, 0.1, 0.3, 0.6, 1, 2)
"""The waits between reads, until a node has published a committed change."""

Verifier = Callable[[], Awaitable[bool]]
"""Returns whether the cluster's state now shows the change."""


class ClusterAdmin:
    """The calls about nodes. `AdminClient` documents the arguments."""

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
        """What that node supports. Not retried."""
        deadline = trio.current_time() + self._config.default_api_timeout_ms / 1000
        return (await self._connected(node.address, deadline)).versions

    async def unregister_broker(self, broker_id: int) -> None:
        """Delete a broker's registration. The error can be BROKER_ID_NOT_REGISTERED."""

        async def observe(deadline: float) -> Verifier | None:
            if self._endpoint_type == CONTROLLERS:
                return await self._observe_log(broker_id, deadline)
            connection = await self._any(deadline)
            lists_fenced = connection.version_of(DescribeClusterRequest) >= 2
            if (await self._describe(deadline, lists_fenced)).node(broker_id):
                return lambda: self._is_unlisted(broker_id, include_fenced_brokers=lists_fenced)
            if lists_fenced:
                return None
            raise UnsupportedByServerError(connection.address, "DescribeCluster", "it can't list fenced brokers")

        request = UnregisterBrokerRequest(broker_id=broker_id)
        await self._change(request, UnregisterBrokerResponse, ErrorCode.BROKER_ID_NOT_REGISTERED, observe)

    async def unregister_controller(self, controller_id: int) -> None:
        """Delete a controller's registration (KIP-1312, Kafka 4.4).

        The errors are CONTROLLER_ID_NOT_REGISTERED, INVALID_REQUEST for the active controller, and UNSUPPORTED_VERSION
        below metadata.version 4.4-IV2. Raises ``UnsupportedByServerError`` if the cluster does not have the request.
        """

        async def observe(deadline: float) -> Verifier | None:
            if self._endpoint_type == BROKERS:
                raise ClientError("brokers don't list controllers")
            listed = any(node.id == controller_id for node in self._nodes)
            return (lambda: self._is_unlisted(controller_id)) if listed else None

        # Finding the active controller again refreshes the list of registered ones.
        self._active = None
        request = UnregisterControllerRequest(controller_id=controller_id)
        await self._change(request, UnregisterControllerResponse, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, observe)

    async def decommission_controller(
        self, controller_id: int, *, reregister: bool = False, dry_run: bool = False
    ) -> Decommission | None:
        """Exclude a controller from all feature decisions (KAFKA-20295), with API key 94.

        The registration is deleted, or marked and still listed. The errors are INVALID_REQUEST for the active
        controller and for voters, CONTROLLER_ID_NOT_REGISTERED, and UNSUPPORTED_VERSION below metadata.version 3.7-IV0
        (4.4-IV2 on stock 4.4). Raises ``UnsupportedByServerError`` if the cluster does not have the API.

        With ``reregister``, a cluster that cannot serve key 94 gets a registration with ranges that the node never had,
        which Apache Kafka does not endorse. The client first checks that the controller is stopped and no voter
        (``GuardError``), and returns what it checked and wrote; ``dry_run`` writes nothing. This takes about 15 s, and
        needs bootstrap controllers and ALTER, DESCRIBE_CONFIGS and CLUSTER_ACTION on the cluster.
        """
        if not reregister:
            if dry_run:
                raise ConfigError("dry_run", "requires reregister")
            await self.unregister_controller(controller_id)
            return None
        if self._endpoint_type == BROKERS:
            raise ConfigError("reregister", "requires bootstrap controllers: brokers can't check the guards")
        from kafkaproto.client.decommission import Decommissioner

        async with Decommissioner(**self._arguments()) as decommissioner:
            return await decommissioner.run(controller_id, dry_run=dry_run)

    async def request(self, message: Message, answer: type[R], *, final: Collection[int] = ()) -> R:
        """Send any request to the active controller, or to a broker if the client has bootstrap servers.

            await admin.request(CreateTopicsRequest(topics=[...]), CreateTopicsResponse)

        Raises ``AdminError`` for a top-level error code; the caller checks those of single topics and the like. Error
        codes in ``final`` are not retried.
        """
        return await self._call(lambda deadline: self._send(message, answer, deadline), final, _written_api(message))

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

    def _arguments(self) -> dict[str, Any]:
        """The arguments for another client of the same controllers."""
        return {
            "bootstrap_controllers": [str(address) for address in (*self._bootstrap, self._active) if address],
            "config": self._config,
            "connect": self._connect,
            "schema_set": self._set,
            "on_retry": self._on_retry,
        }

    # -- changes that are not idempotent

    async def _change(
        self,
        message: Message,
        answer: type[Message],
        rejection: ErrorCode,
        observe: Callable[[float], Awaitable[Verifier | None]],
        *,
        final: Collection[int] = (),
        retried_once: Collection[int] = (),
        results: str = "",
    ) -> None:
        """Send a request that gets the same ``rejection`` for an invalid target as for a repeat.

        Only the state tells the two apart. ``observe`` reads it before the first attempt: it returns ``None`` for an
        invalid target, and raises ``ClientError`` if it can't tell. Errors in ``retried_once`` get one retry if the
        state can show its outcome.
        """
        verify: Verifier | ClientError | None = None
        reads_left = _STATE_READS
        final_codes = {*final, *retried_once}

        async def attempt(deadline: float) -> None:
            nonlocal verify, reads_left
            (await self._for_writing(deadline)).version_of(type(message))
            final_codes.update(retried_once)
            if reads_left:
                reads_left -= 1
                now = trio.current_time()
                try:
                    # A read that hangs must leave time for the change.
                    verify = await observe(now + (deadline - now) / _STATE_READS)
                except ClientError as error:
                    if reads_left and self._config.retries >= _STATE_READS and _is_retriable(error):
                        raise
                    verify = error
                reads_left = 0
                if callable(verify):
                    final_codes.difference_update(retried_once)
            await self._send(message, answer, deadline, results)

        try:
            await self._call(attempt, final_codes, _written_api(message))
        except AdminError as error:
            if error.code != rejection or not error.outcome_unknown:
                raise
            error.outcome_unknown = False
            if not await _verified(verify, error):
                raise

    async def _eventually(self, verify: Verifier) -> bool:
        """Wait until the state shows a change that the controller has. Raises ``ClientError`` after a few seconds."""
        for delay in _PUBLISH_DELAYS_S:
            await trio.sleep(delay)
            if await verify():
                return True
        raise ClientError("the target is still listed")

    async def _is_unlisted(self, node_id: int, *, include_fenced_brokers: bool = False) -> bool:
        async def verify() -> bool:
            return (await self.describe_cluster(include_fenced_brokers=include_fenced_brokers)).node(node_id) is None

        return await self._eventually(verify)

    async def _observe_log(self, broker_id: int, deadline: float) -> Verifier:
        """Controllers don't list brokers, so note the end of the log and later look for the record after it."""
        from kafkaproto.client.quorum import read_quorum

        connection = await self._for_writing(deadline)
        quorum = await read_quorum(connection, deadline)
        if quorum.high_watermark < 0:
            raise NotReadyError(connection.address, "the new leader has no high watermark yet")

        async def verify() -> bool:
            from kafkaproto.client.registrations import RegistrationReader, Registrations

            state = Registrations(quorum.high_watermark, quorum.leader_epoch)
            async with RegistrationReader(**self._arguments()) as reader:
                if await reader.catch_up(state) is not state:
                    raise ClientError("a snapshot has replaced that part of the log")
            return broker_id in state.unregistered_brokers

        return verify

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
                    if not _is_retriable(error, final) or tried == self._config.retries:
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


def _written_api(message: Message) -> str | None:
    read_only = message.NAME.startswith(_READS) or getattr(message, "validate_only", False)
    return None if read_only else message.NAME.removesuffix("Request")


def _is_retriable(error: ClientError, final: Collection[int] = ()) -> bool:
    if isinstance(error, AdminError):
        return error.retriable and error.code not in final
    return isinstance(error, NodeUnreachableError | NotReadyError)


def _may_have_written(error: ClientError, api: str | None) -> bool:
    if isinstance(error, AdminError):
        return error.api == api and error.code in _INCONCLUSIVE
    return isinstance(error, ConnectionLostError | ProtocolError) and error.api == api


async def _verified(verify: Verifier | ClientError | None, rejection: AdminError) -> bool:
    """Whether an earlier attempt made the change. Raises ``OutcomeUnknownError`` if the state can't be read."""
    if not isinstance(verify, ClientError):
        try:
            return verify is not None and await verify()
        except ClientError as error:
            verify = error
    raise OutcomeUnknownError(
        f"a retry of {rejection.api} got {rejection.name} ({rejection.code}), so either an earlier attempt succeeded "
        f"or the target is invalid, and the state does not show which ({verify})"
    ) from rejection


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
