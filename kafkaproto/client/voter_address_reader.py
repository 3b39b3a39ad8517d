"""Reads the addresses that making a static quorum dynamic would exchange.

Only a node itself knows its listeners and its ``controller.quorum.voters``, so each voter is asked. The lists of the
brokers count as far as they can be read.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.cluster import describe_cluster
from kafkaproto.client.cluster_description import BROKERS
from kafkaproto.client.controller_lookup import make_observer, read_listed_voters
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, UnsupportedByServerError
from kafkaproto.client.fetching_brokers import select_broker_addresses
from kafkaproto.client.image_reader import ImageReader
from kafkaproto.client.node_probe import Probe, parse_voters, probe_members
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.router import RequestRouter
from kafkaproto.common.constants import PROCESS_ROLES, STATIC_VOTERS
from kafkaproto.config import node_listeners
from kafkaproto.config.values import ConfigError
from kafkaproto.kraft.controller_rules.release_changes import KRAFT_VERSION_UPGRADE
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.diagnosis.conversion import AddressMismatch, find_mismatch
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.releases import infer_release, is_since


class ConversionReading(NamedTuple):
    """What speaks against making a quorum dynamic. Both fields are empty if nothing does."""

    mismatches: Sequence[tuple[AddressMismatch, Advice]] = ()
    """The voters with a wrong address, each with its remedy."""
    failure: str = ""
    """The first reason why an address is unknown."""


async def inspect_conversion(router: RequestRouter, images: ImageReader) -> ConversionReading:
    """Return what speaks against raising kraft.version. Nothing does if that would not change the quorum."""
    try:
        quorum = await describe_metadata_quorum(router)
    except (AdminError, UnsupportedByServerError) as error:
        # A leader that returns would accept the unchecked change.
        if isinstance(error, AdminError) and error.retriable:
            raise
        return ConversionReading(failure=str(error))
    if quorum.is_dynamic:
        return ConversionReading()

    voter_ids = sorted(voter.replica_id for voter in quorum.voters)
    try:
        voters, failures = await _probe_voters(router, quorum)
    except ClientError as error:
        voters, failures = {}, dict.fromkeys(voter_ids, error)
    # A combined voter shows its configs at its broker listener too.
    nodes = voters | await _probe_brokers(router, images, excluded_ids=voters.keys())
    if quorum.leader_id in nodes and not _can_convert(nodes[quorum.leader_id]):
        return ConversionReading()
    voter_lists = {node_id: parse_voters(probe.static) for node_id, probe in nodes.items()}

    mismatches = []
    reasons = [str(error) for voter_id, error in failures.items() if voter_id not in nodes]
    for voter_id in voter_ids:
        properties = _get_properties(nodes.get(voter_id))
        listener = next(iter(node_listeners.controller_listeners(properties)), None)
        address = _find_advertised_address(properties, listener)
        listings = [(owner_id, listed[voter_id]) for owner_id, listed in voter_lists.items() if voter_id in listed]
        if address is None:
            reasons.append(
                f"voter {voter_id} does not describe its listeners, which needs DESCRIBE_CONFIGS permission on the "
                "cluster"
            )
            address = await _find_registered_address(images, voter_id)
        if not listings:
            reasons.append(f"no known {STATIC_VOTERS} has voter {voter_id}")
        if address is not None and (mismatch := find_mismatch(voter_id, [address], listings)):
            advice = mismatch.advise(listener, advertises_bound_address=_advertises_bound_address(properties))
            mismatches.append((mismatch, advice))
    return ConversionReading(mismatches, failure=next(iter(reasons), ""))


async def _probe_voters(router: RequestRouter, quorum: QuorumInfo) -> tuple[dict[int, Probe], dict[int, ClientError]]:
    await describe_cluster(router)
    listed = await router.call_with_retries(partial(read_listed_voters, router))

    async def probe(discovery: Discovery) -> tuple[dict[int, Probe], dict[int, ClientError]]:
        addresses = {voter.replica_id: discovery.book.find_addresses(voter.replica_id) for voter in quorum.voters}
        # A voter with a wrong advertised address responds only at its listed one.
        for voter_id, known in addresses.items():
            if voter_id in listed and listed[voter_id] not in known:
                known.append(listed[voter_id])
        return await probe_members(discovery, CONTROLLER, addresses)

    if router.endpoint_type != BROKERS:
        return await probe(router.discovery)
    async with await make_observer(router) as observer:
        # The controllers are often closed to the clients of the brokers, which one attempt shows for all.
        await observer.discovery.connect_to_any(observer.discovery.pool.make_node_deadline())
        return await probe(observer.discovery)


async def _probe_brokers(router: RequestRouter, images: ImageReader, excluded_ids: Collection[int]) -> dict[int, Probe]:
    """Return the probes of the unfenced brokers that can be found and reached."""
    addresses = {}
    with suppress(ClientError):
        addresses = await _list_brokers(router, images)
    addresses = {node_id: known for node_id, known in addresses.items() if node_id not in excluded_ids}
    probes, _ = await probe_members(router.discovery, BROKER, addresses)
    return probes


async def _list_brokers(router: RequestRouter, images: ImageReader) -> dict[int, list[Address]]:
    if router.endpoint_type == BROKERS:
        return {node.id: [node.address] for node in (await describe_cluster(router)).nodes}
    addresses = {}
    for node_id, broker in (await images.read()).brokers.items():
        if not broker.fenced:
            with suppress(ClientError):
                addresses[node_id] = select_broker_addresses(router.discovery, node_id, broker.endpoints)
    return addresses


async def _find_registered_address(images: ImageReader, voter_id: int) -> Address | None:
    """Return the address that a voter advertised when it last started, if the log has only one for it."""
    with suppress(ClientError):
        registration = (await images.read()).registrations.get(voter_id)
        if registration is not None and len(registration.endpoints) == 1:
            (endpoint,) = registration.endpoints
            return Address(endpoint.host, endpoint.port)
    return None


def _can_convert(leader: Probe) -> bool:
    release = infer_release(leader.versions.supported_features)
    return release is None or is_since(release, KRAFT_VERSION_UPGRADE)


def _get_properties(probe: Probe | None) -> dict[str, str]:
    if probe is None or probe.static is None:
        return {}
    return {name: value for name, value in probe.static.items() if value is not None}


def _find_advertised_address(properties: Mapping[str, str], listener: str | None) -> Address | None:
    """Return the advertised address of a listener, which defaults to its bound address."""
    with suppress(ConfigError):
        bound = node_listeners.addresses(properties, node_listeners.LISTENERS)
        advertised = node_listeners.addresses(properties, node_listeners.ADVERTISED)
        return (bound | advertised).get(listener or "")
    return None


def _advertises_bound_address(properties: Mapping[str, str]) -> bool:
    return properties.get(PROCESS_ROLES) == CONTROLLER and not properties.get(node_listeners.ADVERTISED)
