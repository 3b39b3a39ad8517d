"""The routing and retries that all admin calls share.

As in Kafka (KIP-919), a client with bootstrap controllers sends its calls to the active controller. A client with
bootstrap servers sends them to any broker, which forwards them.

A lost connection or a retriable error is retried until the call's deadline. A write whose response was lost, or that
got NOT_CONTROLLER or a timeout, may still be committed: any later error of that call has ``outcome_unknown`` set.
A retry waits while the node throttles the client, and after REBOOTSTRAP_REQUIRED it begins at a bootstrap address.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Self, TypeVar

import trio

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.cluster_description import BROKERS, CONTROLLERS, require_broker
from kafkaproto.client.config import ClientConfig, Settings
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.client.connection import (
    Connection,
    check,
    require_matching_types,
    require_valid_version,
    restart_if_closed,
)
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import (
    TIMED_OUT,
    AdminError,
    ClientError,
    ClusterIdError,
    ConfigError,
    ConnectionLostError,
    DeadlineError,
    NodeUnreachableError,
    NotReadyError,
    ProtocolError,
    ThrottledError,
)
from kafkaproto.client.leader import LeaderFinder
from kafkaproto.client.quorum_info import QuorumInfo, read_quorum
from kafkaproto.client.version_choice import choose_version
from kafkaproto.client.views import ClusterDescription, Node
from kafkaproto.client.write_journal import SETUP_APIS, find_written_api
from kafkaproto.common.event_loops import require_trio
from kafkaproto.messages.base import Message
from kafkaproto.protocol.addresses import Address, parse_addresses
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.error_fields import errors_of
from kafkaproto.sets import SchemaSet

T = TypeVar("T")
R = TypeVar("R", bound=Message)

_INCONCLUSIVE_ERRORS = (
    ErrorCode.NOT_CONTROLLER,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.UNKNOWN_SERVER_ERROR,
)
"""Errors that Kafka also returns for a write that is already appended."""
_WRONG_NODE_ERRORS = {
    BROKERS: (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_COORDINATOR),
    CONTROLLERS: (ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_CONTROLLER),
}
"""Errors that a retry at the same node would get again. A broker forwards, so its NOT_CONTROLLER is transient."""


class RequestRouter:
    """Sends requests to the right node, with retries. `AdminClient` documents the constructor's arguments.

    With ``finds_leader_by_fetch``, the leader is identified with Fetch instead of DescribeCluster. See `LeaderFinder`.
    """

    def __init__(
        self,
        *,
        bootstrap_controllers: str | Address | Iterable[str | Address] | None = None,
        bootstrap_servers: str | Address | Iterable[str | Address] | None = None,
        config: ClientConfig | Settings | None = None,
        connect: Connector = open_stream,
        schema_set: SchemaSet | None = None,
        on_retry: Callable[[ClientError], None] | None = None,
        finds_leader_by_fetch: bool = False,
    ) -> None:
        if bootstrap_controllers is not None and bootstrap_servers is None:
            role = CONTROLLER
            self.endpoint_type = CONTROLLERS
            self.bootstrap = _parse_bootstrap("bootstrap.controllers", bootstrap_controllers)
        elif bootstrap_servers is not None and bootstrap_controllers is None:
            role = BROKER
            self.endpoint_type = BROKERS
            self.bootstrap = _parse_bootstrap("bootstrap.servers", bootstrap_servers)
        else:
            raise ConfigError("bootstrap", "give either controllers or servers")

        if isinstance(config, Mapping):
            config = ClientConfig.from_mapping(config)
        self.config = config or ClientConfig()

        self.connector = connect
        self.schema_set = schema_set or SchemaSet.bundled()
        self.on_retry = on_retry
        self.discovery = Discovery(self.bootstrap, role, self.config, connect=connect, schema_set=self.schema_set)
        self.leader = LeaderFinder(self.discovery, by_fetch=finds_leader_by_fetch)

    async def __aenter__(self) -> Self:
        require_trio_client()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.discovery.aclose()

    @property
    def known_cluster_id(self) -> str | None:
        """The cluster id that connections are verified against, or ``None`` if it has not been learned."""
        return self.discovery.identity.cluster_id

    async def request(
        self,
        message: Message,
        answer: type[R],
        *,
        final: Collection[int] = (),
        version: int | None = None,
        node: int | None = None,
    ) -> R:
        """Send any request with retries, as `AdminClient.request` documents."""
        require_matching_types(message, answer)
        if version is not None:
            require_valid_version(type(message), version)
        if node is not None:
            if node < 0:
                raise ConfigError("node", f"expected a node id, got {node}")
            final = {*final, *_WRONG_NODE_ERRORS[self.endpoint_type]}

        async def attempt(deadline: float) -> R:
            if node is None:
                connection = await self.connect_for_writing(deadline)
            else:
                connection = await self.connect_to_listed(node, deadline)
            chosen_version = version
            if chosen_version is None:
                chosen_version = choose_version(message, connection.list_common_versions(type(message)))
            return await self.send_on(connection, message, answer, deadline, version=chosen_version)

        return await self.call_with_retries(attempt, final=final, writes=find_written_api(message))

    async def read(self, message: Message, answer: type[R]) -> R:
        """Send a request that changes nothing, with retries. Raises ``AdminError`` for a top-level error."""

        async def attempt(deadline: float) -> R:
            connection = await self.connect_for_writing(deadline)
            response = await connection.read(message, answer, deadline)
            _check_response(message, response, connection)
            return response

        return await self.call_with_retries(attempt)

    async def send(self, message: Message, response_class: type[R], deadline: float, results_field: str = "") -> R:
        """Send a request once, to the node that accepts changes. See `send_on`."""
        connection = await self.connect_for_writing(deadline)
        return await self.send_on(connection, message, response_class, deadline, results_field)

    async def send_on(
        self,
        connection: Connection,
        message: Message,
        response_class: type[R],
        deadline: float,
        results_field: str = "",
        *,
        version: int | None = None,
    ) -> R:
        """Send a request once, and raise ``AdminError`` for a top-level error.

        ``results_field`` may name a list in the response, whose entries are checked for errors too.
        """
        if find_written_api(message):
            self.require_verified(connection)
        response = await connection.request(message, response_class, deadline, version=version)
        _check_response(message, response, connection, results_field)
        return response

    def require_verified(self, connection: Connection) -> None:
        """Raise ``ClusterIdError`` if the node's cluster is not known, since a change must not be sent there."""
        if connection.address in self.discovery.identity.unverified:
            raise ClusterIdError(connection.address, "may belong to another cluster: no cluster id could be learned")

    def compute_deadline(self) -> float:
        """Return the deadline of a call that begins now."""
        require_trio_client()
        return trio.current_time() + self.config.default_api_timeout_ms / 1000

    async def call_with_retries(
        self, attempt: Callable[[float], Awaitable[T]], final: Collection[int] = (), writes: str | None = None
    ) -> T:
        """Call ``attempt`` with the call's deadline until it succeeds, fails with a final error or runs out of time.

        Error codes in ``final`` are not retried. ``writes`` names the API by which the call changes state, if any.
        """
        timeout_s = self.config.default_api_timeout_ms / 1000
        deadline = self.compute_deadline()
        backoff_s = self.config.retry_backoff_ms / 1000
        has_lost_response = False
        is_outcome_unknown = False
        last_error: ClientError | None = None
        book = self.discovery.book

        try:
            for retries_used in range(self.config.retries + 1):
                try:
                    return await restart_if_closed(partial(attempt, deadline))
                except ClientError as error:
                    # Another controller may be active now. The next attempt finds out.
                    self.leader.forget(error)
                    book.explain(error)
                    if isinstance(error, ConnectionLostError) and error.reason == TIMED_OUT:
                        # The node may hang, and a second wait for it would leave no time for another.
                        book.demote(error.address)
                    if isinstance(error, AdminError):
                        error.after_lost_connection = has_lost_response
                        if error.code == ErrorCode.REBOOTSTRAP_REQUIRED:
                            await self.discovery.rebootstrap()
                    await self.discovery.pool.check_sasl(error)

                    if may_have_written(error, writes):
                        is_outcome_unknown = True
                    if not is_retriable(error, final) or retries_used == self.config.retries:
                        raise
                    if isinstance(error, ConnectionLostError) and error.api not in SETUP_APIS:
                        has_lost_response = True
                    # A throttled attempt has no response, so the last response still gives the cause.
                    if last_error is None or not isinstance(error, ThrottledError):
                        last_error = error

                if trio.current_time() + backoff_s >= deadline:
                    raise DeadlineError(timeout_s, last_error) from last_error
                self._prepare_retry(last_error)
                await trio.sleep(backoff_s)
                backoff_s = min(backoff_s * 2, self.config.retry_backoff_max_ms / 1000)
        except ClientError as error:
            # This also covers the errors that the loop itself raises, such as DeadlineError.
            book.explain(error)
            error.outcome_unknown = is_outcome_unknown
            raise
        raise AssertionError("unreachable")

    def _prepare_retry(self, error: ClientError) -> None:
        """Report the error to ``on_retry``, and choose the node that the next attempt asks first."""
        if self.on_retry is not None:
            self.on_retry(error)
        if not isinstance(error, NodeUnreachableError):
            # This node's view may be stale, so ask the next one.
            book = self.discovery.book
            book.demote(book.seeds[0])

    async def connect_to_any(self, deadline: float) -> Connection:
        """Connect to the first reachable node. Raises ``WrongRoleError`` if a bootstrap server is a controller."""
        connection = await self.discovery.connect_to_any(deadline)
        if self.endpoint_type == BROKERS:
            require_broker(connection)
        return connection

    async def connect_to_listed(self, node_id: int, deadline: float) -> Connection:
        """Connect to the node with this id. Raises ``NotReadyError`` if the cluster does not list it."""
        responder, cluster = await self.discovery.describe(deadline)
        node = cluster.node(node_id)
        if node is None:
            raise NotReadyError(responder.address, f"no node {node_id} is listed")
        return await self.connect_to_node(node, deadline)

    async def connect_to_node(self, node: Node, deadline: float) -> Connection:
        book = self.discovery.book
        is_known_leader = node.id == book.leader_id and node in book.nodes
        if is_known_leader and node.address not in book.bootstrap:
            # As for any other call, a bootstrap address of the leader is preferred to its advertised address.
            self.leader.forget()
            connection = await self.leader.connect(deadline)
            # The lookup may have found a different leader.
            if node.id == book.leader_id:
                return connection

        # A static quorum works even if all its controllers advertise one address. Real brokers can't share an address.
        confirm = book.role == CONTROLLER
        return await self.discovery.connect_to_node(book.role, node.id, [node.address], deadline, confirm=confirm)

    async def connect_for_writing(self, deadline: float) -> Connection:
        """Connect to the node that accepts changes: the active controller, or any broker."""
        if self.endpoint_type == CONTROLLERS:
            return await self.leader.connect(deadline)
        return await self.connect_to_any(deadline)

    async def read_description(self, deadline: float, *, include_fenced_brokers: bool = False) -> ClusterDescription:
        _, cluster = await self.discovery.describe(deadline, include_fenced_brokers=include_fenced_brokers)
        return cluster

    async def read_quorum(self, deadline: float) -> QuorumInfo:
        connection = await self.connect_for_writing(deadline)
        quorum = await read_quorum(connection, deadline)
        self.discovery.book.record_quorum(quorum)
        return quorum

    async def read_log_end(self, deadline: float) -> QuorumInfo:
        """Return the quorum with a known high watermark. The records of every later change begin at or after it."""
        connection = await self.connect_for_writing(deadline)
        quorum = await self.read_quorum(deadline)
        if quorum.high_watermark < 0:
            raise NotReadyError(connection.address, "the new leader has no high watermark yet")
        return quorum

    def build_client_arguments(self) -> dict[str, Any]:
        """Return the keyword arguments that construct another client of the same cluster."""
        addresses = list(self.bootstrap)
        # The bootstrap nodes may have failed since the call began.
        if self.leader.last_address is not None:
            addresses.append(self.leader.last_address)
        return {
            "bootstrap_controllers": [str(address) for address in addresses],
            "config": replace(self.config, expect_cluster_id=self.discovery.identity.cluster_id),
            "connect": self.connector,
            "schema_set": self.schema_set,
            "on_retry": self.on_retry,
        }


def _check_response(request: Message, response: Message, connection: Connection, results_field: str = "") -> None:
    api = request.NAME.removesuffix("Request")
    results = getattr(response, results_field, ())
    for part in (response, *results):
        # Not every response has these fields.
        error_code = getattr(part, "error_code", 0)
        error_message = getattr(part, "error_message", None)
        check(api, error_code, error_message, connection)
    # NOT_CONTROLLER at any depth means that the request must be retried at the new active controller.
    if ErrorCode.NOT_CONTROLLER in errors_of(response):
        check(api, ErrorCode.NOT_CONTROLLER, message=None, connection=connection)


def _parse_bootstrap(option: str, value: str | Address | Iterable[str | Address]) -> Sequence[Address]:
    """Parse one or several bootstrap addresses. Raises a ``ConfigError`` that names ``option``."""
    entries = [value] if isinstance(value, str | Address) else value
    try:
        return parse_addresses(str(entry) if isinstance(entry, Address) else entry for entry in entries)
    except ValueError as error:
        raise ConfigError(option, str(error)) from None


def require_trio_client() -> None:
    """Raise ``RuntimeError``, which names the client for asyncio, unless trio runs the calling code."""
    require_trio("kafkaproto.client.AdminClient", "kafkaproto.client.asyncio.AdminClient")


def is_retriable(error: ClientError, final: Collection[int] = ()) -> bool:
    """Return whether a retry may succeed after this error. Error codes in ``final`` count as not retriable."""
    if isinstance(error, AdminError):
        # Kafka does not count REBOOTSTRAP_REQUIRED as retriable, since a retry must go to a bootstrap address.
        may_succeed = error.retriable or error.code == ErrorCode.REBOOTSTRAP_REQUIRED
        return may_succeed and error.code not in final
    return isinstance(error, NodeUnreachableError | NotReadyError)


def may_have_written(error: ClientError, api: str | None) -> bool:
    """Return whether a request of this API may have made its change in spite of the error."""
    if isinstance(error, AdminError):
        return error.api == api and error.code in _INCONCLUSIVE_ERRORS
    return isinstance(error, ConnectionLostError | ProtocolError) and error.api == api


def report_retries(say: Callable[[str], object], config: ClientConfig) -> Callable[[ClientError], None]:
    """Return an ``on_retry`` callback that passes a line to ``say`` once for each distinct error message."""
    reported_messages = set()

    def report(error: ClientError) -> None:
        message = str(error)
        if message not in reported_messages:
            reported_messages.add(message)
            say(f"{message}; trying again for up to {config.default_api_timeout_ms / 1000:g} s")

    return report
