"""Finds out whether a controller is in use before it is retired, and whether it is still registered afterwards.

These reads work through controllers and through brokers. They need no more permission than the change itself, although
further permissions make them more exact.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial

import trio

from kafkaproto.client import fetch_activity
from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.cluster import describe_cluster
from kafkaproto.client.cluster_description import BROKERS, CONTROLLERS, read_description
from kafkaproto.client.endpoint_probe import VACATED, Occupant, probe_endpoint
from kafkaproto.client.errors import ClientError, GuardError, NotReadyError
from kafkaproto.client.fetching_brokers import explains_fetches, read_roles, select_broker_addresses
from kafkaproto.client.metadata_lag import wait_for_metadata
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo, Replica
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.views import Node
from kafkaproto.common.constants import STATIC_VOTERS
from kafkaproto.messages import RegisterBrokerRecord, UnregisterControllerRequest
from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION

FETCHING_REASON = "it is fetching from the leader, so it is running; stop it first"

_READ_BACK_TIMEOUT_S = 10.0
"""The time allowed for reading a registration back. The change has been made, whatever the read finds."""
_PUBLISH_S = 1.0
"""How long the active controller may go on listing a registration whose deletion it has committed."""
_POLL_S = 0.1


def reject_voter(quorum: QuorumInfo, controller_id: int) -> None:
    """Raise ``GuardError`` if the controller is a voter, with the way to remove it."""
    if all(voter.replica_id != controller_id for voter in quorum.voters):
        return
    role = "the active controller" if controller_id == quorum.leader_id else "a voter"
    if quorum.is_dynamic:
        raise GuardError(f"it is {role}; first remove it with kafka-metadata-quorum remove-controller")
    raise GuardError(f"it is {role}; first remove it from {STATIC_VOTERS} on every node")


async def require_unregister_api(router: RequestRouter) -> None:
    """Raise ``UnsupportedByServerError`` unless the node that accepts changes advertises API key 94."""

    async def attempt(deadline: float) -> None:
        connection = await router.connect_for_writing(deadline)
        connection.version_of(UnregisterControllerRequest)

    await router.call_with_retries(attempt)


async def is_registered(router: RequestRouter, controller_id: int) -> bool | None:
    """Return whether the active controller lists this id, or ``None`` through brokers, which list no controller."""
    if router.endpoint_type == BROKERS:
        return None

    async def attempt(deadline: float) -> bool:
        connection = await router.connect_for_writing(deadline)
        cluster = await read_description(connection, CONTROLLERS, deadline)
        return cluster.node(controller_id) is not None

    return await router.call_with_retries(attempt)


async def sees_registration_remain(router: RequestRouter, controller_id: int) -> bool:
    """Return whether the registration is seen to outlast UnregisterController. A failed read sees nothing."""
    with trio.move_on_after(_READ_BACK_TIMEOUT_S), suppress(ClientError):
        if router.endpoint_type == BROKERS:
            return await router.call_with_retries(partial(_can_only_mark, router))

        give_up_time = trio.current_time() + _PUBLISH_S
        while await is_registered(router, controller_id):
            if trio.current_time() >= give_up_time:
                return True
            await trio.sleep(_POLL_S)
    return False


async def _can_only_mark(router: RequestRouter, deadline: float) -> bool:
    """Return whether a broker shows a metadata.version that has no record for deleting a registration."""

    def is_too_low(levels: Mapping[str, int]) -> bool:
        return levels.get(METADATA_VERSION, CONTROLLER_UNREGISTRATION_LEVEL) < CONTROLLER_UNREGISTRATION_LEVEL

    connection = await router.connect_for_writing(deadline)
    if not is_too_low(connection.versions.finalized_features):
        return False
    # A plan unregisters right after it has raised the level, which this broker may not have applied yet.
    quorum = await router.read_log_end(deadline)
    try:
        versions = await wait_for_metadata(connection, quorum.high_watermark, deadline)
    except NotReadyError:
        return False
    return is_too_low(versions.finalized_features)


async def list_fetchers(router: RequestRouter, quorum: QuorumInfo, node_id: int) -> list[Replica]:
    """Return the observers with this id that go on fetching after ``quorum`` was described."""
    if not quorum.is_fetching(node_id):
        return []
    # A node that has just stopped must not count.
    await trio.sleep(fetch_activity.DETECTION_S)
    before = await describe_metadata_quorum(router)
    activity = await fetch_activity.watch_fetches(before, partial(describe_metadata_quorum, router))
    return [replica for replica in activity.after.observers if activity.find_fetching([replica], node_id)]


async def is_controller_among(router: RequestRouter, fetchers: Sequence[Replica]) -> bool:
    """Return whether one of these observers, which share an id, has the controller role.

    Raises ``ClientError`` if they may be a broker, whose registration or roles cannot be read.
    """
    node_id = fetchers[0].replica_id
    if router.endpoint_type == BROKERS:
        broker = (await describe_cluster(router)).node(node_id)
        if broker is None or len(fetchers) > 1:
            return True
        return CONTROLLER in await read_roles(router.discovery, node_id, [broker.address])

    controller = (await describe_cluster(router)).node(node_id)
    if controller is None:
        # A running controller registers itself.
        return False
    try:
        return await _is_controller_by_log(router, fetchers)
    except ClientError:
        if await probe_listed_node(router, controller) in VACATED:
            raise
        return True


async def _is_controller_by_log(router: RequestRouter, fetchers: Sequence[Replica]) -> bool:
    node_id = fetchers[0].replica_id
    broker = (await read_broker_registrations(router)).get(node_id)
    if broker is None or not explains_fetches(broker, fetchers):
        return True
    addresses = select_broker_addresses(router.discovery, node_id, broker.end_points)
    return CONTROLLER in await read_roles(router.discovery, node_id, addresses)


async def read_broker_registrations(router: RequestRouter) -> dict[int, RegisterBrokerRecord]:
    """Look for the brokers in the metadata log, since controllers list none. That needs CLUSTER_ACTION."""
    from kafkaproto.client.observer import MetadataObserver
    from kafkaproto.client.registrations import Registrations, read_registrations

    async with MetadataObserver(**router.build_client_arguments()) as observer:
        return (await read_registrations(observer, Registrations())).brokers


async def probe_listed_node(router: RequestRouter, node: Node) -> Occupant:
    """Find out what listens at a listed node's address, without sending credentials there."""
    return await probe_endpoint(
        router.discovery.pool,
        node.address,
        uses_tls=router.config.tls is not None,
        node_id=node.id,
        cluster_id=router.known_cluster_id,
    )
