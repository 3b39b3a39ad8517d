"""Calls about a cluster's nodes, and the verification of changes that are not idempotent."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection
from typing import Any, cast

import trio

from kafkaproto.client.arguments import diagnose_arguments
from kafkaproto.client.cluster_description import BROKERS, CONTROLLERS
from kafkaproto.client.config_overlay import amend_config
from kafkaproto.client.errors import (
    AdminError,
    ClientError,
    ConfigError,
    NotReadyError,
    OutcomeUnknownError,
    UnsupportedByServerError,
)
from kafkaproto.client.observation import Observation
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.views import ClusterDescription, Decommission, Node, NodeApiVersions
from kafkaproto.client.write_journal import find_written_api
from kafkaproto.messages import (
    DescribeClusterRequest,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.messages.base import Message
from kafkaproto.protocol.error_codes import ErrorCode

_PUBLISH_DELAYS_S = (0, 0.1, 0.3, 0.6, 1, 2)
"""The waits between reads, until a node has published a committed change."""

Verifier = Callable[[], Awaitable[bool]]
"""Returns whether the cluster's state now shows the change."""


class ClusterAdmin(RequestRouter):
    """The calls about nodes. `AdminClient` documents the arguments."""

    @diagnose_arguments
    async def describe_cluster(self, *, include_fenced_brokers: bool = False) -> ClusterDescription:
        """The cluster's id and its nodes: controllers if the client has bootstrap controllers, else brokers.

        Waits until there are nodes and, for controllers, until one is active. The errors are
        CLUSTER_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION if a controller is asked and metadata.version is below
        3.7-IV0, and MISMATCHED_ENDPOINT_TYPE if a broker is asked as a controller.
        """

        async def attempt(deadline: float) -> ClusterDescription:
            return await self._describe(deadline, include_fenced_brokers)

        return await self._call(attempt)

    @diagnose_arguments
    async def api_versions(self, node: Node | int) -> NodeApiVersions:
        """The supported APIs and features of a node, or of the node with this id. Not retried."""
        deadline = self._compute_deadline()
        if isinstance(node, int) and not hasattr(node, "address"):
            return (await self._listed(node, deadline)).versions
        node = cast("Node", node)
        if self.known_cluster_id is None and node not in self._discovery.book.nodes:
            # The caller chose this address, and there is no id to compare with.
            return (await self._discovery.pool.connect(node.address, deadline)).versions
        return (await self._connect_to_node(node, deadline)).versions

    @diagnose_arguments
    async def find_active_controller(self) -> Node:
        """The active controller, with the address at which this client reaches it. Needs bootstrap controllers."""
        if self._endpoint_type == BROKERS:
            raise ConfigError("find_active_controller", "requires bootstrap controllers")

        async def attempt(deadline: float) -> Node:
            connection = await self._for_writing(deadline)
            return Node(self._discovery.book.leader_id, *connection.address)

        return await self._call(attempt)

    @diagnose_arguments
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

    @diagnose_arguments
    async def unregister_controller(self, controller_id: int) -> None:
        """Delete a controller's registration (KIP-1312, Kafka 4.4).

        The errors are CONTROLLER_ID_NOT_REGISTERED, INVALID_REQUEST for the active controller, and UNSUPPORTED_VERSION
        below metadata.version 4.4-IV2. Raises ``UnsupportedByServerError`` if the cluster does not have the request.
        """
        await self._unregister_controller(controller_id, on_warning=None)

    async def _unregister_controller(self, controller_id: int, on_warning: Callable[[str], object] | None) -> None:
        async def observe(deadline: float) -> Verifier | None:
            if on_warning is not None:
                await self._warn_if_in_use(controller_id, on_warning, deadline)
            if self._endpoint_type == BROKERS:
                raise ClientError("brokers don't list controllers")
            listed = any(node.id == controller_id for node in self._discovery.book.nodes)
            return (lambda: self._is_unlisted(controller_id)) if listed else None

        # Finding the active controller again refreshes the list of registered ones.
        self._leader.forget()
        self._discovery.retired_ids.add(controller_id)
        request = UnregisterControllerRequest(controller_id=controller_id)
        await self._change(request, UnregisterControllerResponse, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, observe)

    async def _warn_if_in_use(self, controller_id: int, warn: Callable[[str], object], deadline: float) -> None:
        """The fork marks dynamic voters and running observers, and stock 4.4 unregisters them. Never raises."""
        try:
            quorum = await self._read_quorum(deadline)
        except UnsupportedByServerError:
            # A cluster without DescribeQuorum has no quorum to endanger.
            return
        except ClientError as error:
            warn(f"cannot check whether controller {controller_id} is a voter or is running: {error}")
            return
        findings = []
        if any(voter.replica_id == controller_id for voter in quorum.voters):
            findings.append("is a voter")
        if quorum.is_fetching(controller_id):
            findings.append("is fetching the metadata log")
        # Every release rejects the active controller.
        if findings and controller_id != quorum.leader_id:
            warn(
                f"node {controller_id} {' and '.join(findings)}. Once it is decommissioned, finalizing a level that it "
                "does not support can stop it. Restarting it before that undoes the mark."
            )

    @diagnose_arguments
    async def decommission_controller(
        self,
        controller_id: int,
        *,
        reregister: bool = False,
        dry_run: bool = False,
        assume_stopped: bool = False,
        on_progress: Callable[[str], object] | None = None,
        on_warning: Callable[[str], object] | None = None,
    ) -> Decommission | None:
        """Exclude a controller from all feature decisions (KAFKA-20295), with API key 94.

        The registration is deleted, or marked and still listed. The errors are INVALID_REQUEST for the active
        controller and, on the fork, for static voters, CONTROLLER_ID_NOT_REGISTERED, and UNSUPPORTED_VERSION below
        metadata.version 3.7-IV0 (4.4-IV2 on stock 4.4). Raises ``UnsupportedByServerError`` if the cluster does not
        have the API. ``on_warning`` is called before the request if the target is a voter or is fetching.

        With ``reregister``, a cluster that cannot serve key 94 gets a registration with ranges that the node never had,
        which Apache Kafka does not endorse. The client first checks that the controller is stopped and no voter
        (``GuardError``), and returns what it checked and wrote; ``dry_run`` writes nothing. This takes about 15 s, and
        needs bootstrap controllers and ALTER, DESCRIBE_CONFIGS and CLUSTER_ACTION on the cluster. ``on_progress`` gets
        a line for each check. ``assume_stopped`` overrides doubt, but never evidence that the controller is running.
        """
        if not reregister:
            if dry_run:
                raise ConfigError("dry_run", "requires reregister")
            if assume_stopped:
                raise ConfigError("assume_stopped", "requires reregister")
            await self._unregister_controller(controller_id, on_warning)
            return None
        if self._endpoint_type == BROKERS:
            raise ConfigError("reregister", "requires bootstrap controllers: brokers can't check the guards")
        from kafkaproto.client.decommission import Decommissioner

        async with Decommissioner(**self._arguments()) as decommissioner:
            return await decommissioner.run(
                controller_id, dry_run=dry_run, assume_stopped=assume_stopped, on_progress=on_progress
            )

    def _arguments(self) -> dict[str, Any]:
        """The arguments for another client of the same cluster."""
        addresses = list(self._bootstrap)
        if self._leader.address is not None:
            addresses.append(self._leader.address)
        return {
            "bootstrap_controllers": [str(address) for address in addresses],
            "config": amend_config(self._config, expect_cluster_id=self._discovery.identity.cluster_id),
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
        before = Observation(observe, self._config)
        final_codes = {*final, *retried_once}

        async def attempt(deadline: float) -> None:
            (await self._for_writing(deadline)).version_of(type(message))
            final_codes.update(retried_once)
            is_first_send = await before.read(deadline)
            if is_first_send and callable(before.state):
                final_codes.difference_update(retried_once)
            await self._send(message, answer, deadline, results)

        try:
            await self._call(attempt, final_codes, find_written_api(message))
        except AdminError as error:
            if error.code != rejection or not error.outcome_unknown:
                raise
            error.outcome_unknown = False
            if not await _verified(before.state, error):
                raise

    async def _eventually(self, verify: Verifier, failure: str = "the target is still listed") -> bool:
        """Wait until the state shows a change that the controller has. Raises ``ClientError`` after a few seconds."""
        for delay in _PUBLISH_DELAYS_S:
            await trio.sleep(delay)
            if await verify():
                return True
        raise ClientError(failure)

    async def _is_unlisted(self, node_id: int, *, include_fenced_brokers: bool = False) -> bool:
        async def verify() -> bool:
            return (await self.describe_cluster(include_fenced_brokers=include_fenced_brokers)).node(node_id) is None

        return await self._eventually(verify)

    async def _read_log_end(self, deadline: float) -> QuorumInfo:
        """The quorum, with a known high watermark. Every later change has its records from that offset on."""
        connection = await self._for_writing(deadline)
        quorum = await self._read_quorum(deadline)
        if quorum.high_watermark < 0:
            raise NotReadyError(connection.address, "the new leader has no high watermark yet")
        return quorum

    async def _observe_log(self, broker_id: int, deadline: float) -> Verifier:
        """Controllers don't list brokers, so note the end of the log and later look for the record after it."""
        quorum = await self._read_log_end(deadline)

        async def verify() -> bool:
            from kafkaproto.client.registrations import RegistrationReader, Registrations

            state = Registrations(quorum.high_watermark, quorum.leader_epoch)
            async with RegistrationReader(**self._arguments()) as reader:
                if await reader.catch_up(state) is not state:
                    raise ClientError("a snapshot has replaced that part of the log")
            return broker_id in state.unregistered_brokers

        return verify


async def _verified(verify: Verifier | ClientError | None, rejection: AdminError) -> bool:
    """Whether an earlier attempt made the change. Raises ``OutcomeUnknownError`` if the state can't be read."""
    if not isinstance(verify, ClientError):
        try:
            return verify is not None and await verify()
        except ClientError as error:
            verify = error
    raise build_unknown_outcome(rejection, verify)


def build_unknown_outcome(rejection: AdminError, reason: object) -> OutcomeUnknownError:
    """The error for a rejected retry, if ``reason`` keeps the state from showing what the earlier attempt did."""
    error = OutcomeUnknownError(
        f"a retry of {rejection.api} got {rejection.name} ({rejection.code}), so either an earlier attempt succeeded "
        f"or it would have got the same error, and the state does not show which ({reason})"
    )
    error.__cause__ = rejection
    return error
