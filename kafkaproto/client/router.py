"""The routing and retries that all admin calls share.

As in Kafka (KIP-919), a client with bootstrap controllers sends its calls to the active controller. A client with
bootstrap servers sends them to any broker, which forwards them.

A lost connection or a retriable error is retried until the call's deadline. A write whose response was lost, or that
got NOT_CONTROLLER or a timeout, may still be committed: any later error of that call has ``outcome_unknown`` set.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from contextlib import suppress
from types import TracebackType
from typing import Self, TypeVar, cast

import trio

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.arguments import ArgumentTypeError, diagnose_arguments, require_type
from kafkaproto.client.cluster_description import BROKERS, CONTROLLERS, require_broker
from kafkaproto.client.config import ClientConfig
from kafkaproto.client.config_overlay import amend_config
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.client.connection import Connection, check, is_message_class, require_valid_version
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ClusterIdError,
    ConfigError,
    ConnectionClosedError,
    ConnectionLostError,
    DeadlineError,
    NodeUnreachableError,
    NotReadyError,
    ProtocolError,
)
from kafkaproto.client.leader import LeaderFinder
from kafkaproto.client.quorum_info import QuorumInfo, read_quorum
from kafkaproto.client.version_choice import choose_version, pin_version
from kafkaproto.client.views import ClusterDescription, Node
from kafkaproto.client.write_journal import SETUP_APIS, find_written_api
from kafkaproto.event_loops import require_trio
from kafkaproto.messages.base import Message
from kafkaproto.messages.classes import class_of
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.schema.model import MessageKind
from kafkaproto.sets import SchemaSet

T = TypeVar("T")
R = TypeVar("R", bound=Message)

_INCONCLUSIVE = (
    ErrorCode.NOT_CONTROLLER,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.UNKNOWN_SERVER_ERROR,
)
"""Errors that Kafka also returns for a write that is already appended."""


class RequestRouter:
    """Sends requests to the right node, with retries. `AdminClient` documents the arguments."""

    _FINDS_LEADER_BY_FETCH = False

    @diagnose_arguments
    def __init__(
        self,
        *,
        bootstrap_controllers: str | Address | Iterable[str | Address] | None = None,
        bootstrap_servers: str | Address | Iterable[str | Address] | None = None,
        config: ClientConfig | Mapping[str, str | int | float | bool] | None = None,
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
        entries = [given] if isinstance(given, str | Address) else given
        texts = [str(entry) if isinstance(entry, Address) else entry for entry in entries]
        try:
            self._bootstrap = parse_addresses(texts)
        except ValueError as error:
            raise ConfigError(option, str(error)) from None
        # A mapping that has the settings as attributes is used like a ClientConfig.
        if isinstance(config, Mapping) and not hasattr(config, "request_timeout_ms"):
            config = ClientConfig.from_mapping(config)
        self._config = amend_config(cast("ClientConfig | None", config) or ClientConfig())
        self._connect = connect
        self._set = schema_set or SchemaSet.bundled()
        self._on_retry = on_retry
        role = BROKER if bootstrap_controllers is None else CONTROLLER
        self._discovery = Discovery(self._bootstrap, role, self._config, connect, self._set)
        self._leader = LeaderFinder(self._discovery, by_fetch=self._FINDS_LEADER_BY_FETCH)

    async def __aenter__(self) -> Self:
        _require_trio()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._discovery.aclose()

    @property
    def known_cluster_id(self) -> str | None:
        """The id that connections are verified against, or ``None`` if it has not been learned."""
        return self._discovery.identity.cluster_id

    # -- calls

    @diagnose_arguments
    async def request(
        self, message: Message, answer: type[R], *, final: Collection[int] = (), version: int | None = None
    ) -> R:
        """Send any request to the active controller, or to a broker if the client has bootstrap servers.

            await admin.request(CreateTopicsRequest(topics=[...]), CreateTopicsResponse)

        Without ``version``, it is sent in the highest common version that carries all its fields, or else in the
        highest. Raises ``UnsupportedVersionError`` if the message lacks ``version``, and ``UnsupportedByServerError``
        if the server does.

        Raises ``AdminError`` for a top-level error code; the caller checks those of single topics and the like. Error
        codes in ``final`` are not retried.
        """
        _require_pair(message, answer)
        require_type("version", version, int | None)
        if version is not None:
            require_valid_version(type(message), version)

        async def attempt(deadline: float) -> R:
            connection = await self._for_writing(deadline)
            chosen = version
            if chosen is not None:
                connection.require_version(type(message), chosen)
            else:
                lowest = connection.list_common_versions(type(message))[0]
                # A program may override ``version_of`` to limit the version.
                highest = connection.version_of(type(message))
                chosen = choose_version(message, range(min(lowest, highest), highest + 1))
            with pin_version(type(message), chosen):
                return await self._send_on(connection, message, answer, deadline)

        return await self._call(attempt, final, find_written_api(message))

    async def _send(self, message: Message, answer: type[R], deadline: float, results: str = "") -> R:
        """Send a request once. ``results`` names a list in the response whose errors are raised too."""
        return await self._send_on(await self._for_writing(deadline), message, answer, deadline, results)

    async def _send_on(
        self, connection: Connection, message: Message, answer: type[R], deadline: float, results: str = ""
    ) -> R:
        if find_written_api(message):
            self._require_verified(connection)
        response = await connection.request(message, answer, deadline)
        name = message.NAME.removesuffix("Request")
        for part in (response, *getattr(response, results, ())):
            check(name, getattr(part, "error_code", 0), getattr(part, "error_message", None), connection)
        if ErrorCode.NOT_CONTROLLER in errors_of(response):
            check(name, ErrorCode.NOT_CONTROLLER, None, connection)
        return response

    def _require_verified(self, connection: Connection) -> None:
        """A change must not go to a node whose cluster is not known."""
        if connection.address in self._discovery.identity.unverified:
            raise ClusterIdError(connection.address, "may belong to another cluster: no cluster id could be learned")

    # -- retries

    def _compute_deadline(self) -> float:
        """The deadline of a call that begins now."""
        _require_trio()
        return trio.current_time() + self._config.default_api_timeout_ms / 1000

    async def _call(
        self, attempt: Callable[[float], Awaitable[T]], final: Collection[int] = (), writes: str | None = None
    ) -> T:
        """Retry until success, a final error or the deadline. ``writes`` is the API by which the call changes state."""
        seconds = self._config.default_api_timeout_ms / 1000
        deadline = self._compute_deadline()
        backoff = self._config.retry_backoff_ms / 1000
        lost = in_doubt = False
        book = self._discovery.book
        try:
            for tried in range(self._config.retries + 1):
                try:
                    return await self._on_open_connections(attempt, deadline)
                except ClientError as error:
                    # Another controller may be active now. The next attempt finds out.
                    self._leader.forget(error)
                    book.explain(error)
                    if isinstance(error, AdminError):
                        error.after_lost_connection = lost
                    await self._discovery.pool.check_sasl(error)
                    in_doubt = in_doubt or may_have_written(error, writes)
                    if not is_retriable(error, final) or tried == self._config.retries:
                        raise
                    lost = lost or (isinstance(error, ConnectionLostError) and error.api not in SETUP_APIS)
                    last = error
                if trio.current_time() + backoff >= deadline:
                    raise DeadlineError(seconds, last) from last
                if self._on_retry is not None:
                    self._on_retry(last)
                if not isinstance(last, NodeUnreachableError):
                    # This node's view may be stale, so ask the next one.
                    book.demote(book.seeds[0])
                await trio.sleep(backoff)
                backoff = min(backoff * 2, self._config.retry_backoff_max_ms / 1000)
        except ClientError as error:
            book.explain(error)
            error.outcome_unknown = in_doubt
            raise
        raise AssertionError("unreachable")

    async def _on_open_connections(self, attempt: Callable[[float], Awaitable[T]], deadline: float) -> T:
        """One attempt, restarted if another call closes the connection that it waits for."""
        while True:
            with suppress(ConnectionClosedError):
                return await attempt(deadline)

    # -- routing

    async def _any(self, deadline: float) -> Connection:
        """A connection to the first reachable node."""
        return await self._discovery.connect_to_any(deadline)

    async def _listed(self, node_id: int, deadline: float) -> Connection:
        """A connection to the node with this id. Raises ``NotReadyError`` if it isn't listed."""
        responder, cluster = await self._discovery.describe(deadline)
        node = cluster.node(node_id)
        if node is None:
            raise NotReadyError(responder.address, f"no node {node_id} is listed")
        return await self._connect_to_node(node, deadline)

    async def _connect_to_node(self, node: Node, deadline: float) -> Connection:
        book = self._discovery.book
        if node.id == book.leader_id and node in book.nodes and node.address not in book.bootstrap:
            # A bootstrap address that leads takes precedence here too.
            self._leader.forget()
            connection = await self._leader.connect(deadline)
            if node.id == book.leader_id:
                return connection
        # A static quorum works although all its controllers advertise one address. Real brokers can't share one.
        confirm = book.role == CONTROLLER
        return await self._discovery.connect_to_node(book.role, node.id, [node.address], deadline, confirm=confirm)

    async def _for_writing(self, deadline: float) -> Connection:
        """A connection to the node that takes changes: the active controller, or any broker."""
        if self._endpoint_type == CONTROLLERS:
            return await self._leader.connect(deadline)
        connection = await self._any(deadline)
        require_broker(connection)
        return connection

    async def _describe(self, deadline: float, include_fenced_brokers: bool = False) -> ClusterDescription:
        _, cluster = await self._discovery.describe(deadline, include_fenced_brokers=include_fenced_brokers)
        return cluster

    async def _read_quorum(self, deadline: float) -> QuorumInfo:
        quorum = await read_quorum(await self._for_writing(deadline), deadline)
        self._discovery.book.record_quorum(quorum)
        return quorum


def _require_pair(message: Message, answer: type[Message]) -> None:
    """Raise ``TypeError`` unless this is a request whose response may be an instance of ``answer``."""
    request = type(message).schema()
    if request.kind is not MessageKind.REQUEST:
        raise ArgumentTypeError(f"message: expected a request, got {message.NAME}")
    if not is_message_class(answer):
        # Whatever ``isinstance`` accepts may describe the response, such as a base class or a union. The rest raises.
        isinstance(message, answer)
        return
    response = answer.schema()
    is_of_the_api = response.kind is MessageKind.RESPONSE and response.api_key == request.api_key
    # The codec never returns an instance of a subclass.
    if not is_of_the_api or answer is not class_of(response):
        raise ArgumentTypeError(f"answer: expected the class of the response to {message.NAME}, got {answer.__name__}")


def _require_trio() -> None:
    require_trio("kafkaproto.client.AdminClient", "kafkaproto.client.asyncio.AdminClient")


def is_retriable(error: ClientError, final: Collection[int] = ()) -> bool:
    if isinstance(error, AdminError):
        return error.retriable and error.code not in final
    return isinstance(error, NodeUnreachableError | NotReadyError)


def may_have_written(error: ClientError, api: str | None) -> bool:
    """Whether a request of this API may have made its change in spite of the error."""
    if isinstance(error, AdminError):
        return error.api == api and error.code in _INCONCLUSIVE
    return isinstance(error, ConnectionLostError | ProtocolError) and error.api == api


def report_retries(say: Callable[[str], object], config: ClientConfig) -> Callable[[ClientError], None]:
    """An ``on_retry`` callback that reports each distinct cause once."""
    told = set()

    def tell(error: ClientError) -> None:
        if str(error) not in told:
            told.add(str(error))
            say(f"{error}; trying again for up to {config.default_api_timeout_ms / 1000:g} s")

    return tell
