"""Surveys the controllers directly when no leader can be reached, to learn which voters exist and which respond.

The survey starts at the *seeds*: the addresses that the client already knows, such as its bootstrap addresses.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.cluster_description import is_broker, try_description
from kafkaproto.client.connection import Connection
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, NotReadyError, UnsupportedByServerError, WrongNodeError
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.client.node_probe import Probe, parse_voters, select_source
from kafkaproto.client.raft_fetch import read_leader
from kafkaproto.client.views import Node, NodeApiVersions
from kafkaproto.common.constants import ConfigSource
from kafkaproto.config.values import whole_number
from kafkaproto.kraft.metadata.quorum import Voter, count_majority
from kafkaproto.protocol.addresses import Address, AddressMap
from kafkaproto.protocol.releases import KRAFT_VERSION
from kafkaupgrade.facts.cluster import Gap, Quorum
from kafkaupgrade.facts.node_settings import read_bootstrap_servers
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.observations import Responses, convert_static
from kafkaupgrade.inspection.probing import Prober

_ONLY_AT_LEADER = Unknown("only a leader returns the voters of a dynamic quorum; --from reads them from a directory")
_NO_LEADER = -1


@dataclass(frozen=True, slots=True)
class Survey:
    """The state of a quorum as its controllers report it."""

    quorum: Quorum
    candidate_ids: frozenset[int]
    """The ids of the voters, or of the controllers that may be voters."""
    responses: Responses
    """The response or failure of each candidate."""
    probe: Probe
    """The response of any one controller."""
    gaps: tuple[Gap, ...]
    """An entry for each controller that responded, but whose id is unknown."""


@dataclass(frozen=True, slots=True)
class _Responder:
    """A controller that responded."""

    probe: Probe
    node_id: int | None
    """The controller's id, or ``None`` if it could not be determined."""
    registered: tuple[Node, ...]
    """The registered controllers that it lists."""
    leader_id: int | None
    """The leader that it names, `_NO_LEADER`, or ``None`` if it does not reveal that."""


async def survey_voters(
    discovery: Discovery, inputs: Inputs, possible_ids: Collection[int], no_leader_reason: Unknown
) -> Survey | None:
    """Probe the seeds of ``discovery``, and the voters that they name. Returns ``None`` if no controller responds.

    ``possible_ids`` are ids that the seeds may have. ``no_leader_reason`` is reported unless the survey proves that
    there is no leader.
    """
    responders = await _query_controllers(discovery, list(discovery.book.seeds), possible_ids)
    if not responders:
        return None

    addresses, is_voter_set = _list_candidates(responders, discovery)
    seed_probes = {responder.node_id: responder.probe for responder in responders if responder.node_id is not None}
    remaining = {node_id: candidates for node_id, candidates in addresses.items() if node_id not in seed_probes}
    # Voters that do not respond are expected here, so they cause no warning.
    quiet_prober = Prober(replace(inputs, on_notice=lambda _: None))
    remaining_responses = await quiet_prober.ask(discovery, CONTROLLER, remaining)
    responses = Responses({**seed_probes, **remaining_responses.probes}, remaining_responses.failures)

    # A seed that knows no leader may be the only node that is cut off from it.
    other_addresses = [probe.address for probe in remaining_responses.probes.values()]
    witnesses = [*responders, *await _query_controllers(discovery, other_addresses, remaining.keys())]
    has_leader: bool | Unknown = no_leader_reason
    if _is_leaderless(witnesses, addresses, responses, AddressMap.parse(inputs.config.connect_to)):
        has_leader = False
    elif (leader := _find_leader(witnesses)) is not None:
        hint = f"controller {leader.node_id} says that it leads, so try --bootstrap-controller {leader.probe.address}"
        has_leader = Unknown(f"{no_leader_reason.reason}; {hint}")

    if is_voter_set:
        voters = tuple(Voter(node_id) for node_id in sorted(addresses))
        quorum = Quorum(voters=voters, is_dynamic=False, has_leader=has_leader)
    else:
        quorum = Quorum(voters=_ONLY_AT_LEADER, is_dynamic=_ONLY_AT_LEADER, has_leader=has_leader)

    return Survey(
        quorum=quorum,
        candidate_ids=frozenset({*addresses, *seed_probes}),
        responses=responses,
        probe=responders[0].probe,
        gaps=_list_identity_gaps(responders, responses),
    )


def _find_leader(responders: Sequence[_Responder]) -> _Responder | None:
    """Return a controller that names itself as the leader, if there is one."""
    for responder in responders:
        if responder.node_id is not None and responder.leader_id == responder.node_id:
            return responder
    return None


def _list_identity_gaps(responders: Sequence[_Responder], responses: Responses) -> tuple[Gap, ...]:
    """Return a gap for each seed that responded, but could not be matched to a node id."""
    identified_addresses = {probe.address for probe in responses.probes.values()}
    return tuple(
        Gap(f"which controller responds at {responder.probe.address}", Unknown("it does not describe its own configs"))
        for responder in responders
        if responder.probe.address not in identified_addresses
    )


async def _query_controllers(
    discovery: Discovery, addresses: Sequence[Address], possible_ids: Collection[int]
) -> list[_Responder]:
    """Probe the addresses concurrently, and return the controllers that responded, in the same order."""
    responders: dict[Address, _Responder] = {}

    async def ask(address: Address) -> None:
        # Without a leader, some controllers are expected to be down.
        with suppress(ClientError):
            responders[address] = await _query_controller(discovery, address, possible_ids)

    async with trio.open_nursery() as nursery:
        for address in addresses:
            nursery.start_soon(ask, address)
    return [responders[address] for address in addresses if address in responders]


async def _query_controller(discovery: Discovery, address: Address, possible_ids: Collection[int]) -> _Responder:
    """Ask the controller at this address for the registered controllers, its leader and its static configs."""
    deadline = discovery.pool.make_node_deadline()
    connection = await discovery.connect(address, deadline)
    if is_broker(connection):
        raise WrongNodeError(address)

    description = await try_description(connection, deadline)
    registered = () if description is None else description.nodes
    node_ids = {*possible_ids, *(node.id for node in registered)}

    leader_id = None
    try:
        leader = await read_leader(connection, deadline)
    except NotReadyError:
        leader_id = _NO_LEADER
    except AdminError:
        # The Fetch request was rejected, but DescribeCluster also names the leader, or -1 without one.
        if description is not None:
            leader_id = description.controller_id
    else:
        node_ids.add(leader.node_id)
        leader_id = leader.node_id

    static_configs = await _read_static_configs(connection, node_ids, deadline)
    node_id = _identify_node(address, static_configs, registered)
    probe = Probe(address, connection.versions, static_configs)
    return _Responder(probe, node_id=node_id, registered=registered, leader_id=leader_id)


async def _read_static_configs(
    connection: Connection, possible_ids: Collection[int], deadline: float
) -> Mapping[str, str | None] | None:
    """Return the node's static configs, or ``None`` if it does not describe them under any of these ids."""
    try:
        configs = await read_own_configs(connection, sorted(possible_ids), names=None, deadline=deadline, synonyms=True)
    except (AdminError, UnsupportedByServerError, WrongNodeError):
        return None
    return select_source(configs, ConfigSource.STATIC_BROKER_CONFIG)


def _identify_node(
    address: Address, static_configs: Mapping[str, str | None] | None, registered: Sequence[Node]
) -> int | None:
    """Return the node's own ``node.id``, or else the id of the only controller that registered this address."""
    if static_configs is not None:
        node_id = whole_number(static_configs.get("node.id") or "", bits=32)
        if node_id is not None:
            return node_id
    matching_ids = [node.id for node in registered if node.address == address]
    return matching_ids[0] if len(matching_ids) == 1 else None


def _list_candidates(responders: Sequence[_Responder], discovery: Discovery) -> tuple[dict[int, list[Address]], bool]:
    """Return the addresses of each possible voter, and whether those nodes are exactly the voter set."""
    static_voters: dict[int, Address] = {}
    registered: dict[int, Address] = {}
    trusted_addresses = set(discovery.book.bootstrap)
    for responder in responders:
        # If the voter lists differ, the first responder's address wins.
        static_voters = parse_voters(responder.probe.static) | static_voters
        registered |= {node.id: node.address for node in responder.registered}
        bootstrap_servers = read_bootstrap_servers(convert_static(responder.probe))
        if not isinstance(bootstrap_servers, Unknown):
            trusted_addresses.update(bootstrap_servers)

    candidates = {node_id: [address] for node_id, address in static_voters.items()}
    if static_voters and _is_static([responder.probe.versions for responder in responders]):
        return candidates, True

    for node_id, address in registered.items():
        if node_id not in candidates:
            # A registration may be stale, so only an address that a config or the operator names gets credentials.
            is_safe = address in trusted_addresses or not discovery.pool.is_secured
            candidates[node_id] = [address] if is_safe else []
    return candidates, False


def _is_static(responses: Sequence[NodeApiVersions]) -> bool:
    """Return whether the quorum is known to be static. A voter list alone may be left over from a conversion."""
    if any(versions.finalized_features.get(KRAFT_VERSION, 0) > 0 for versions in responses):
        return False
    for versions in responses:
        # A node that has started without a leader reports no finalized levels, or placeholders.
        has_levels = versions.has_loaded_metadata and bool(versions.finalized_features)
        if has_levels or KRAFT_VERSION not in versions.supported_features:
            return True
    return False


def _is_leaderless(
    responders: Sequence[_Responder],
    addresses: Mapping[int, Sequence[Address]],
    responses: Responses,
    mappings: AddressMap,
) -> bool:
    """Return whether the quorum has no leader, as opposed to a leader that cannot be reached from here."""
    named_ids = {responder.leader_id for responder in responders if responder.leader_id is not None}
    if named_ids == {_NO_LEADER}:
        return True

    # A voter keeps naming a dead leader until another is elected, so the evidence is that no majority responds.
    responding_ids = responses.probes.keys() & addresses.keys()
    has_majority = len(responding_ids) >= count_majority(addresses)
    were_all_probed = all(addresses.values())
    if has_majority or not were_all_probed:
        return False
    return _can_reach_advertised_addresses(responders, addresses, mappings)


def _can_reach_advertised_addresses(
    responders: Sequence[_Responder], addresses: Mapping[int, Sequence[Address]], mappings: AddressMap
) -> bool:
    """Return whether a responder shows that the voters' advertised addresses are reachable from here.

    Only then does a missing response mean that a voter is down. Through a single port-forward, for example, the other
    voters are unreachable whether they run or not.
    """
    are_all_mapped = all(address in mappings for address in chain.from_iterable(addresses.values()))
    for responder in responders:
        address = responder.probe.address
        is_advertised = responder.node_id is not None and address in addresses.get(responder.node_id, ())
        # Reaching one voter through an address mapping says nothing about voters that have no mapping.
        is_representative = are_all_mapped or address not in mappings
        if is_advertised and is_representative:
            return True
    return False
