"""Calls about a cluster's nodes, and the verification of changes that are not idempotent.

API key 94, UnregisterController, has two implementations. Stock Kafka 4.4 deletes the controller's registration. *The
fork*, a Kafka build with the patch for KAFKA-20295, keeps the registration and marks it as decommissioned.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

import trio

from kafkaproto.client.arguments import check_arguments
from kafkaproto.client.cluster_description import BROKERS, CONTROLLERS, FENCED_BROKERS_FIRST_VERSION
from kafkaproto.client.connection import restart_if_closed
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
"""The delays between reads of the state, while waiting for a node to publish a committed change."""

Verifier = Callable[[], Awaitable[bool]]
"""A function that returns whether the cluster's current state shows a change."""


class ClusterAdmin(RequestRouter):
    """Adds the calls about nodes to the request router. `AdminClient` documents the constructor's arguments."""

    @check_arguments
    async def describe_cluster(self, *, include_fenced_brokers: bool = False) -> ClusterDescription:
        """Return the cluster's id and nodes.

        The nodes are controllers if the client has bootstrap controllers, and brokers otherwise. The call waits until
        there are nodes and, for controllers, until one is active. The errors are CLUSTER_AUTHORIZATION_FAILED,
        UNSUPPORTED_VERSION if a controller is asked and metadata.version is below 3.7-IV0, and
        MISMATCHED_ENDPOINT_TYPE if a broker is asked as a controller.
        """

        async def attempt(deadline: float) -> ClusterDescription:
            return await self._read_description(deadline, include_fenced_brokers=include_fenced_brokers)

        return await self._call_with_retries(attempt)

    @check_arguments
    async def api_versions(self, node: Node | int) -> NodeApiVersions:
        """Return the APIs and features that a node supports.

        ``node`` is a ``Node`` or a node id. The call is not retried.
        """
        deadline = self._compute_deadline()
        if isinstance(node, int):
            connection = await restart_if_closed(partial(self._connect_to_listed, node, deadline))
            return connection.versions

        if self.known_cluster_id is None and node not in self._discovery.book.nodes:
            # The caller chose this address, and there is no cluster id to verify it against.
            connection = await self._discovery.pool.connect(node.address, deadline)
        else:
            connection = await restart_if_closed(partial(self._connect_to_node, node, deadline))
        return connection.versions

    async def find_active_controller(self) -> Node:
        """Return the active controller, with the address at which this client reaches it.

        Requires bootstrap controllers.
        """
        if self._endpoint_type == BROKERS:
            raise ConfigError("find_active_controller", "requires bootstrap controllers")

        async def attempt(deadline: float) -> Node:
            connection = await self._connect_for_writing(deadline)
            return Node(self._discovery.book.leader_id, connection.address.host, connection.address.port)

        return await self._call_with_retries(attempt)

    @check_arguments
    async def unregister_broker(self, broker_id: int) -> None:
        """Delete a broker's registration. The error can be BROKER_ID_NOT_REGISTERED."""

        async def observe(deadline: float) -> Verifier | None:
            if self._endpoint_type == CONTROLLERS:
                return await self._observe_log(broker_id, deadline)

            connection = await self._connect_to_any(deadline)
            can_list_fenced = connection.version_of(DescribeClusterRequest) >= FENCED_BROKERS_FIRST_VERSION
            cluster = await self._read_description(deadline, include_fenced_brokers=can_list_fenced)
            if cluster.node(broker_id) is not None:
                return lambda: self._wait_until_unlisted(broker_id, include_fenced_brokers=can_list_fenced)
            if can_list_fenced:
                return None
            # The broker may be registered but fenced, so the state proves nothing.
            raise UnsupportedByServerError(connection.address, "DescribeCluster", "it can't list fenced brokers")

        request = UnregisterBrokerRequest(broker_id=broker_id)
        await self._send_and_verify(request, UnregisterBrokerResponse, ErrorCode.BROKER_ID_NOT_REGISTERED, observe)

    @check_arguments
    async def unregister_controller(self, controller_id: int) -> None:
        """Delete a controller's registration (KIP-1312, Kafka 4.4).

        The errors are CONTROLLER_ID_NOT_REGISTERED, INVALID_REQUEST for the active controller, and UNSUPPORTED_VERSION
        below metadata.version 4.4-IV2. Raises ``UnsupportedByServerError`` if the cluster does not have the request.
        """
        await self._unregister_controller(controller_id, on_warning=None)

    async def _unregister_controller(self, controller_id: int, on_warning: Callable[[str], object] | None) -> None:
        """Send UnregisterController. With ``on_warning``, first check whether the controller is in use."""

        async def observe(deadline: float) -> Verifier | None:
            if on_warning is not None:
                await self._warn_if_in_use(controller_id, on_warning, deadline)
            if self._endpoint_type == BROKERS:
                raise ClientError("brokers don't list controllers")
            if any(node.id == controller_id for node in self._discovery.book.nodes):
                return lambda: self._wait_until_unlisted(controller_id)
            return None

        # Finding the active controller again refreshes the list of registered controllers.
        self._leader.forget()
        self._discovery.retired_ids.add(controller_id)
        request = UnregisterControllerRequest(controller_id=controller_id)
        await self._send_and_verify(
            request, UnregisterControllerResponse, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, observe
        )

    async def _warn_if_in_use(self, controller_id: int, warn: Callable[[str], object], deadline: float) -> None:
        """Call ``warn`` if the controller is a voter or is running, or if that can't be checked.

        The server does not reject such a target: the fork marks dynamic voters and running observers, and stock 4.4
        unregisters them. A failed check raises no error.
        """
        try:
            quorum = await restart_if_closed(partial(self._read_quorum, deadline))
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

    @check_arguments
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

        The registration is either deleted, or marked and still listed. The errors are INVALID_REQUEST for the active
        controller and, on the fork, for static voters; CONTROLLER_ID_NOT_REGISTERED; and UNSUPPORTED_VERSION below
        metadata.version 3.7-IV0 (4.4-IV2 on stock 4.4). Raises ``UnsupportedByServerError`` if the cluster does not
        have the API. ``on_warning`` is called before the request if the target is a voter or is fetching.

        With ``reregister``, a cluster that cannot serve key 94 gets a registration with ranges that the node never had,
        which Apache Kafka does not endorse. The client first checks that the controller is stopped and is not a voter,
        and raises ``GuardError`` otherwise. It returns the checks and the written record; ``dry_run`` writes nothing.
        This takes about 15 s, and needs bootstrap controllers and ALTER, DESCRIBE_CONFIGS and CLUSTER_ACTION on the
        cluster. ``on_progress`` gets a line for each check. ``assume_stopped`` overrides an inconclusive check, but
        never evidence that the controller is running.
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

        async with Decommissioner(**self._build_client_arguments()) as decommissioner:
            return await decommissioner.run(
                controller_id, dry_run=dry_run, assume_stopped=assume_stopped, on_progress=on_progress
            )

    def _build_client_arguments(self) -> dict[str, Any]:
        """Return the keyword arguments that construct another client of the same cluster."""
        addresses = list(self._bootstrap)
        # The bootstrap nodes may have failed since the call began.
        if self._leader.last_address is not None:
            addresses.append(self._leader.last_address)
        return {
            "bootstrap_controllers": [str(address) for address in addresses],
            "config": replace(self._config, expect_cluster_id=self._discovery.identity.cluster_id),
            "connect": self._connect,
            "schema_set": self._schema_set,
            "on_retry": self._on_retry,
        }

    async def _send_and_verify(
        self,
        message: Message,
        response_class: type[Message],
        rejection: ErrorCode,
        observe: Callable[[float], Awaitable[Verifier | None]],
        *,
        final: Collection[int] = (),
        retried_once: Collection[int] = (),
        results_field: str = "",
    ) -> None:
        """Send a change that is not idempotent, and verify its outcome if a retry is rejected.

        The server returns the same ``rejection`` for an invalid target as for a repeat of a successful change, so only
        the cluster's state distinguishes the two. ``observe`` reads that state before the first attempt. It returns a
        `Verifier` for a valid target and ``None`` for an invalid target, and raises ``ClientError`` if the state is
        inconclusive.

        A broker repeats a forwarded request by itself if it loses the controller's response. So a broker's
        ``rejection`` is verified even if this client has not retried.

        Error codes in ``final`` are not retried. Codes in ``retried_once`` get one retry if there is a verifier.
        ``results_field`` may name a list in the response, whose entries are checked for errors too.
        """
        observation = Observation(observe, self._config)
        final_codes = {*final, *retried_once}

        async def attempt(deadline: float) -> None:
            connection = await self._connect_for_writing(deadline)
            # This raises if the server lacks the API, in which case there is no need to read the state.
            connection.version_of(type(message))

            # The retry loop reads ``final_codes`` after each failure. The codes in ``retried_once`` are final, except
            # for the first send of a change whose outcome can be verified.
            final_codes.update(retried_once)
            # ``read`` returns true only once, when it finishes reading the state.
            is_first_send = await observation.read(deadline)
            has_verifier = observation.state is not None and not isinstance(observation.state, ClientError)
            if is_first_send and has_verifier:
                final_codes.difference_update(retried_once)

            try:
                await self._send(message, response_class, deadline, results_field)
            except AdminError as error:
                if error.code == ErrorCode.NOT_LEADER_OR_FOLLOWER and self._endpoint_type == BROKERS:
                    # A broker forwards voter changes to a former leader until DescribeQuorum shows it the new one.
                    with suppress(ClientError):
                        await self._read_quorum(deadline)
                raise

        try:
            await self._call_with_retries(attempt, final=final_codes, writes=find_written_api(message))
        except AdminError as error:
            if error.code != rejection:
                raise
            if not error.outcome_unknown:
                if self._endpoint_type == BROKERS and await _verify_forwarded_change(observation.state, error):
                    return
                raise
            # The verification settles the outcome, or raises an error of its own.
            error.outcome_unknown = False
            if not await _verify_earlier_attempt(observation.state, error):
                raise

    async def _wait_for_change(self, verify: Verifier, failure: str = "the target is still listed") -> bool:
        """Return true once ``verify`` finds the change, which a node may publish some time after it is committed.

        Raises ``ClientError`` with the message ``failure`` after a few seconds.
        """
        for delay in _PUBLISH_DELAYS_S:
            await trio.sleep(delay)
            if await verify():
                return True
        raise ClientError(failure)

    async def _wait_until_unlisted(self, node_id: int, *, include_fenced_brokers: bool = False) -> bool:
        async def verify() -> bool:
            cluster = await self.describe_cluster(include_fenced_brokers=include_fenced_brokers)
            return cluster.node(node_id) is None

        return await self._wait_for_change(verify)

    async def _read_log_end(self, deadline: float) -> QuorumInfo:
        """Return the quorum with a known high watermark. The records of every later change begin at or after it."""
        connection = await self._connect_for_writing(deadline)
        quorum = await self._read_quorum(deadline)
        if quorum.high_watermark < 0:
            raise NotReadyError(connection.address, "the new leader has no high watermark yet")
        return quorum

    async def _observe_log(self, broker_id: int, deadline: float) -> Verifier:
        """Return a verifier that looks for the broker's unregistration after the current end of the log.

        Controllers don't list brokers, so only the log shows this change.
        """
        quorum = await self._read_log_end(deadline)

        async def verify() -> bool:
            from kafkaproto.client.registrations import RegistrationReader, Registrations

            state = Registrations(end_offset=quorum.high_watermark, epoch=quorum.leader_epoch)
            async with RegistrationReader(**self._build_client_arguments()) as reader:
                new_state = await reader.catch_up(state)
                has_loaded_snapshot = new_state is not state
                if has_loaded_snapshot:
                    raise ClientError("a snapshot has replaced that part of the log")
            return broker_id in state.unregistered_brokers

        return verify


async def _verify_forwarded_change(observed: Verifier | ClientError | None, rejection: AdminError) -> bool:
    """Return whether the change was made although a broker has rejected the client's only attempt.

    ``observed`` is as for `_verify_earlier_attempt`. If the state cannot show the outcome, the rejection stands, since
    it is usually genuine, and gets a note.
    """
    try:
        return await _verify_earlier_attempt(observed, rejection)
    except OutcomeUnknownError:
        rejection.note = "a broker also returns this error if it has made the change, and then repeated the request"
        return False


async def _verify_earlier_attempt(observed: Verifier | ClientError | None, rejection: AdminError) -> bool:
    """Return whether an attempt before the rejected retry made the change.

    ``observed`` is the result of reading the state before the first attempt. Raises ``OutcomeUnknownError`` if the
    state could not be read then, or can't be read now.
    """
    if observed is None:
        return False
    if isinstance(observed, ClientError):
        raise build_unknown_outcome(rejection, observed)

    try:
        return await observed()
    except ClientError as error:
        read_error = error
    raise build_unknown_outcome(rejection, read_error)


def build_unknown_outcome(rejection: AdminError, reason: ClientError) -> OutcomeUnknownError:
    """Build the error for a rejected retry. ``reason`` is why the state does not show what the earlier attempt did."""
    error = OutcomeUnknownError(
        f"a retry of {rejection.api} got {rejection.name} ({rejection.code}), so either an earlier attempt succeeded "
        f"or it would have got the same error, and the state does not show which ({reason})"
    )
    error.__cause__ = rejection
    return error
