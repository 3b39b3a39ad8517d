"""Finds out whether a node that is to leave the cluster still runs, and which configs the running nodes have.

Only a node itself knows its static configs. These reads work through controllers and through brokers, but reach the
nodes of the other role only if those accept the same client settings.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Collection, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from functools import partial

import trio

from kafkaproto.client import fetch_activity
from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.cluster import describe_cluster
from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.connection import Connection
from kafkaproto.client.controller_lookup import make_observer
from kafkaproto.client.controller_status import probe_listed_node, read_broker_registrations
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.endpoint_probe import VACATED
from kafkaproto.client.errors import ClientError
from kafkaproto.client.fetching_brokers import select_broker_addresses
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.client.node_probe import ask_node
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import RUNNING_MS, QuorumInfo
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import PROCESS_ROLES
from kafkaproto.config.node_listeners import split_list
from kafkaproto.protocol.addresses import Address


@dataclass(slots=True)
class NodeSurvey:
    """The configs that some nodes run with, and the addresses of the registered controllers, each by node id."""

    configs: dict[int, dict[str, str]] = field(default_factory=dict)
    failures: dict[int, ClientError] = field(default_factory=dict)
    """The reason for each node whose configs could not be read."""
    controller_addresses: dict[int, list[Address]] = field(default_factory=dict)


async def watch_node(router: RequestRouter, node_id: int) -> fetch_activity.FetchActivity | None:
    """Watch the quorum until a node with this id fetches again. Return ``None`` if none does."""
    quorum = await describe_metadata_quorum(router)
    age_ms = quorum.find_fetch_age_ms(node_id)
    if age_ms is not None and age_ms >= RUNNING_MS:
        return None

    # A node that has just stopped must not count. An unknown one is watched too, since the leader may be new.
    if age_ms is not None:
        await trio.sleep(fetch_activity.DETECTION_S)
        quorum = await describe_metadata_quorum(router)
    activity = await fetch_activity.watch_fetches(
        quorum, partial(describe_metadata_quorum, router), until=lambda activity: activity.is_fetching(node_id)
    )
    return activity if activity.is_fetching(node_id) else None


async def has_broker_role(router: RequestRouter, quorum: QuorumInfo, node_id: int) -> bool:
    """Return whether the node that fetches under this id is a broker, and not only a controller.

    Raises ``ClientError`` if it may be either, and does not show its roles.
    """
    # The roles need a further permission, and perhaps other client settings, so they are the last resort.
    if await _is_evidently_broker(router, quorum, node_id):
        return True
    survey = await survey_nodes(router, quorum, [node_id], [PROCESS_ROLES])
    if node_id in survey.failures:
        raise survey.failures[node_id]
    return BROKER in split_list(survey.configs[node_id].get(PROCESS_ROLES, ""))


async def _is_evidently_broker(router: RequestRouter, quorum: QuorumInfo, node_id: int) -> bool:
    """Return whether the listed nodes show that the node which fetches is a broker."""
    node = (await describe_cluster(router)).node(node_id)
    if router.endpoint_type == BROKERS:
        # Brokers list only those that are unfenced.
        return node is not None
    if _is_voter(quorum, node_id):
        return False
    # A running controller registers itself, and listens at that address.
    return node is None or (
        router.discovery.book.is_dialable(node.address) and await probe_listed_node(router, node) in VACATED
    )


async def survey_nodes(
    router: RequestRouter, quorum: QuorumInfo, node_ids: Collection[int], names: list[str]
) -> NodeSurvey:
    """Read the configs ``names`` of these running nodes, whatever their roles are. ``names`` has process.roles."""
    survey = NodeSurvey()
    # A combined voter shows its configs at either listener, and the client may reach only those of its own role.
    is_at_brokers = router.endpoint_type == BROKERS
    asked_ids = {node_id for node_id in node_ids if is_at_brokers or not _is_voter(quorum, node_id)}
    broker_ids = await _ask_brokers(router, survey, asked_ids, names) if asked_ids else set()
    for voter in quorum.voters:
        # A separate broker may have the id of a voter.
        if CONTROLLER not in split_list(survey.configs.get(voter.replica_id, {}).get(PROCESS_ROLES, "")):
            survey.configs.pop(voter.replica_id, None)
    remaining_ids = set(node_ids) - survey.configs.keys()
    await _ask_controllers(router, survey, quorum, remaining_ids, names, possible_broker_ids=broker_ids)
    return survey


async def _ask_brokers(router: RequestRouter, survey: NodeSurvey, node_ids: set[int], names: list[str]) -> set[int]:
    """Add the configs of the brokers among these nodes to the survey. Return the ids that may be brokers."""
    addresses: dict[int, Sequence[Address]] = {}
    try:
        if router.endpoint_type == BROKERS:
            # This list lacks the fenced brokers, so it rules out no id.
            brokers = (await describe_cluster(router)).nodes
            addresses = {broker.id: [broker.address] for broker in brokers if broker.id in node_ids}
        else:
            registered = await read_broker_registrations(router)
            node_ids = node_ids & registered.keys()
            for node_id in node_ids:
                try:
                    endpoints = registered[node_id].end_points
                    addresses[node_id] = select_broker_addresses(router.discovery, node_id, endpoints)
                except ClientError as error:
                    survey.failures[node_id] = error
    except ClientError as error:
        survey.failures |= dict.fromkeys(node_ids, error)
    await _ask_nodes(survey, router.discovery, BROKER, addresses, names)
    return node_ids


async def _ask_controllers(
    router: RequestRouter,
    survey: NodeSurvey,
    quorum: QuorumInfo,
    node_ids: set[int],
    names: list[str],
    possible_broker_ids: set[int],
) -> None:
    """Add the registered controllers to the survey, and the configs of those among these nodes."""
    failure = ClientError("it is listed neither as an unfenced broker nor as a controller that this client can ask")
    try:
        async with _open_controllers(router) as discovery:
            book = discovery.book
            book.record_quorum(quorum)
            survey.controller_addresses = {node.id: [node.address] for node in book.nodes}
            # A broker may have the id of a stale controller, and credentials must not go to that address.
            doubtful_ids = possible_broker_ids if discovery.pool.is_secured else set()
            safe_ids = {node.id for node in book.nodes if node.id not in doubtful_ids or node.address in book.bootstrap}
            addresses = {node_id: book.find_addresses(node_id) for node_id in node_ids & (book.voter_ids | safe_ids)}
            await _ask_nodes(survey, discovery, CONTROLLER, addresses, names)
    except ClientError as error:
        failure = error
    for node_id in node_ids - survey.configs.keys():
        survey.failures.setdefault(node_id, failure)


@asynccontextmanager
async def _open_controllers(router: RequestRouter) -> AsyncIterator[Discovery]:
    """Yield the way to the controllers, which knows their registrations."""
    if router.endpoint_type != BROKERS:
        await describe_cluster(router)
        yield router.discovery
        return
    async with await make_observer(router) as observer:
        # The controllers are often closed to the clients of the brokers, so this is not retried.
        await observer.discovery.describe(observer.discovery.pool.make_node_deadline())
        yield observer.discovery


def _is_voter(quorum: QuorumInfo, node_id: int) -> bool:
    return any(voter.replica_id == node_id for voter in quorum.voters)


async def _ask_nodes(
    survey: NodeSurvey, discovery: Discovery, role: str, addresses: Mapping[int, Sequence[Address]], names: list[str]
) -> None:
    """Ask these nodes at the same time, and add the configs or the first failure of each to the survey."""

    async def read(node_id: int, connection: Connection, deadline: float) -> dict[str, str]:
        configs = await read_own_configs(connection, [node_id], names, deadline)
        # A release hides the value of a config that it does not know, and ignores that config.
        return {config.name: config.value for config in configs if config.value is not None}

    async def ask(node_id: int) -> None:
        try:
            configs = await ask_node(discovery, role, node_id, addresses[node_id], partial(read, node_id))
        except ClientError as error:
            survey.failures.setdefault(node_id, error)
        else:
            survey.configs[node_id] = configs
            survey.failures.pop(node_id, None)

    async with trio.open_nursery() as nursery:
        for node_id in addresses:
            nursery.start_soon(ask, node_id)
