"""Calls that delete the registration of a broker or controller, or decommission a controller.

API key 94, UnregisterController, has two implementations. Stock Kafka 4.4 deletes the controller's registration. *The
fork*, a Kafka build with the patch for KAFKA-20295, keeps the registration and marks it as decommissioned.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from kafkaproto.client.cluster import describe_cluster
from kafkaproto.client.cluster_description import BROKERS, CONTROLLERS, FENCED_BROKERS_FIRST_VERSION
from kafkaproto.client.connection import restart_if_closed
from kafkaproto.client.errors import ClientError, ConfigError, UnsupportedByServerError
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.verification import Verifier, send_and_verify, wait_for_change
from kafkaproto.client.views import Decommission
from kafkaproto.messages import (
    DescribeClusterRequest,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode


async def unregister_broker(router: RequestRouter, broker_id: int) -> None:
    """Delete a broker's registration."""

    async def observe(deadline: float) -> Verifier | None:
        if router.endpoint_type == CONTROLLERS:
            return await _observe_log(router, broker_id, deadline)

        connection = await router.connect_to_any(deadline)
        can_list_fenced = connection.version_of(DescribeClusterRequest) >= FENCED_BROKERS_FIRST_VERSION
        cluster = await router.read_description(deadline, include_fenced_brokers=can_list_fenced)
        if cluster.node(broker_id) is not None:
            return lambda: _wait_until_unlisted(router, broker_id, include_fenced_brokers=can_list_fenced)
        if can_list_fenced:
            return None
        # The broker may be registered but fenced, so the state proves nothing.
        raise UnsupportedByServerError(connection.address, "DescribeCluster", "it can't list fenced brokers")

    request = UnregisterBrokerRequest(broker_id=broker_id)
    await send_and_verify(router, request, UnregisterBrokerResponse, ErrorCode.BROKER_ID_NOT_REGISTERED, observe)


async def unregister_controller(router: RequestRouter, controller_id: int) -> None:
    """Delete a controller's registration (KIP-1312, Kafka 4.4)."""
    await _unregister_controller(router, controller_id, on_warning=None)


async def _unregister_controller(
    router: RequestRouter, controller_id: int, on_warning: Callable[[str], object] | None
) -> None:
    """Send UnregisterController. With ``on_warning``, first check whether the controller is in use."""

    async def observe(deadline: float) -> Verifier | None:
        if on_warning is not None:
            await _warn_if_in_use(router, controller_id, on_warning, deadline)
        if router.endpoint_type == BROKERS:
            raise ClientError("brokers don't list controllers")
        if any(node.id == controller_id for node in router.discovery.book.nodes):
            return lambda: _wait_until_unlisted(router, controller_id)
        return None

    # Finding the active controller again refreshes the list of registered controllers.
    router.leader.forget()
    router.discovery.retired_ids.add(controller_id)
    request = UnregisterControllerRequest(controller_id=controller_id)
    await send_and_verify(
        router, request, UnregisterControllerResponse, ErrorCode.CONTROLLER_ID_NOT_REGISTERED, observe
    )


async def _warn_if_in_use(
    router: RequestRouter, controller_id: int, warn: Callable[[str], object], deadline: float
) -> None:
    """Call ``warn`` if the controller is a voter or is running, or if that can't be checked.

    The server does not reject such a target: the fork marks dynamic voters and running observers, and stock 4.4
    unregisters them. A failed check raises no error.
    """
    try:
        quorum = await restart_if_closed(partial(router.read_quorum, deadline))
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


async def decommission_controller(
    router: RequestRouter,
    controller_id: int,
    *,
    reregister: bool = False,
    dry_run: bool = False,
    assume_stopped: bool = False,
    on_progress: Callable[[str], object] | None = None,
    on_warning: Callable[[str], object] | None = None,
) -> Decommission | None:
    """Exclude a controller from all feature decisions (KAFKA-20295), with API key 94."""
    if not reregister:
        if dry_run:
            raise ConfigError("dry_run", "requires reregister")
        if assume_stopped:
            raise ConfigError("assume_stopped", "requires reregister")
        await _unregister_controller(router, controller_id, on_warning)
        return None

    if router.endpoint_type == BROKERS:
        raise ConfigError("reregister", "requires bootstrap controllers: brokers can't check the guards")
    from kafkaproto.client.decommission import reregister_controller
    from kafkaproto.client.observer import MetadataObserver

    async with MetadataObserver(**router.build_client_arguments()) as observer:
        return await reregister_controller(
            observer, controller_id, dry_run=dry_run, assume_stopped=assume_stopped, on_progress=on_progress
        )


async def _wait_until_unlisted(router: RequestRouter, node_id: int, *, include_fenced_brokers: bool = False) -> bool:
    async def verify() -> bool:
        cluster = await describe_cluster(router, include_fenced_brokers=include_fenced_brokers)
        return cluster.node(node_id) is None

    return await wait_for_change(verify)


async def _observe_log(router: RequestRouter, broker_id: int, deadline: float) -> Verifier:
    """Return a verifier that looks for the broker's unregistration after the current end of the log.

    Controllers don't list brokers, so only the log shows this change.
    """
    quorum = await router.read_log_end(deadline)

    async def verify() -> bool:
        from kafkaproto.client.observer import MetadataObserver
        from kafkaproto.client.registrations import Registrations, read_registrations

        state = Registrations(end_offset=quorum.high_watermark, epoch=quorum.leader_epoch)
        async with MetadataObserver(**router.build_client_arguments()) as observer:
            new_state = await read_registrations(observer, state)
            has_loaded_snapshot = new_state is not state
            if has_loaded_snapshot:
                raise ClientError("a snapshot has replaced that part of the log")
        return broker_id in state.unregistered_brokers

    return verify
