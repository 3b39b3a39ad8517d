"""Asks the controllers themselves when no leader can be reached: which voters there are, and which respond."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.cluster_description import is_broker, try_description
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AdminError, ClientError, NotReadyError, UnsupportedByServerError, WrongNodeError
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.client.node_probe import Probe, select_source
from kafkaproto.client.raft_fetch import read_leader
from kafkaproto.client.views import Node
from kafkaproto.config.values import whole_number
from kafkaproto.constants import ConfigSource
from kafkaproto.protocol.addresses import Address, AddressMap
from kafkaproto.protocol.releases import KRAFT_VERSION
from mockcontroller.metadata.quorum import Voter
from mockcontroller.planner.inputs import Inputs
from mockcontroller.planner.observations import Responses, convert_static
from mockcontroller.planner.probing import Prober
from mockcontroller.storage.node_probe import parse_voters
from mockcontroller.upgrade.facts import Gap, Quorum
from mockcontroller.upgrade.node_settings import read_bootstrap_servers
from mockcontroller.upgrade.rules.quorum import count_majority
from mockcontroller.upgrade.unknown import Unknown

_ONLY_AT_LEADER = Unknown("only a leader returns the voters of a dynamic quorum; --from reads them from a directory")


@dataclass(frozen=True, slots=True)
class Survey:
    """``candidate_ids`` are the voters, or the controllers that may be. ``probe`` is that of any that responded."""

    quorum: Quorum
    candidate_ids: frozenset[int]
    responses: Responses
    probe: Probe
    gaps: tuple[Gap, ...]


@dataclass(frozen=True, slots=True)
class _Responder:
    probe: Probe
    node_id: int | None
    registered: tuple[Node, ...]
    knows_leader: bool | None
    """``None`` if it does not say."""


async def survey_voters(
    discovery: Discovery, inputs: Inputs, possible_ids: Collection[int], no_leader: Unknown
) -> Survey | None:
    """Ask the seeds of ``discovery``, and the voters that they name. ``None`` if no controller responds."""
    responders = await _ask_seeds(discovery, possible_ids)
    if not responders:
        return None
    addresses, is_voter_set = _list_candidates(responders, discovery)
    probes = {responder.node_id: responder.probe for responder in responders if responder.node_id is not None}
    others = {node_id: candidates for node_id, candidates in addresses.items() if node_id not in probes}
    asked = await Prober(replace(inputs, on_notice=lambda _: None)).ask(discovery, CONTROLLER, others)
    responses = Responses({**probes, **asked.probes}, asked.failures)
    is_leaderless = _is_leaderless(responders, addresses, responses, AddressMap.parse(inputs.config.connect_to))
    quorum = Quorum(
        voters=tuple(map(Voter, sorted(addresses))) if is_voter_set else _ONLY_AT_LEADER,
        is_dynamic=False if is_voter_set else _ONLY_AT_LEADER,
        has_leader=False if is_leaderless else no_leader,
    )
    known_addresses = {probe.address for probe in responses.probes.values()}
    gaps = tuple(
        Gap(f"which controller responds at {responder.probe.address}", Unknown("it does not describe its own configs"))
        for responder in responders
        if responder.probe.address not in known_addresses
    )
    return Survey(quorum, frozenset({*addresses, *probes}), responses, responders[0].probe, gaps)


async def _ask_seeds(discovery: Discovery, possible_ids: Collection[int]) -> list[_Responder]:
    responders: dict[Address, _Responder] = {}
    seeds = list(discovery.book.seeds)

    async def ask(address: Address) -> None:
        with suppress(ClientError):
            responders[address] = await _ask_seed(discovery, address, possible_ids)

    async with trio.open_nursery() as nursery:
        for address in seeds:
            nursery.start_soon(ask, address)
    return [responders[address] for address in seeds if address in responders]


async def _ask_seed(discovery: Discovery, address: Address, possible_ids: Collection[int]) -> _Responder:
    deadline = discovery.pool.make_node_deadline()
    connection = await discovery.connect(address, deadline)
    if is_broker(connection):
        raise WrongNodeError(address)
    description = await try_description(connection, deadline)
    registered = () if description is None else description.nodes
    node_ids = {*possible_ids, *(node.id for node in registered)}
    knows_leader = None
    try:
        node_ids.add((await read_leader(connection, deadline)).node_id)
        knows_leader = True
    except NotReadyError:
        knows_leader = False
    except AdminError:
        if description is not None:
            knows_leader = description.controller_id >= 0
    static = None
    with suppress(AdminError, UnsupportedByServerError, WrongNodeError):
        configs = await read_own_configs(connection, sorted(node_ids), None, deadline, synonyms=True)
        static = select_source(configs, ConfigSource.STATIC_BROKER_CONFIG)
    node_id = whole_number((static or {}).get("node.id") or "", 32)
    if node_id is None:
        owners = [node.id for node in registered if node.address == address]
        node_id = owners[0] if len(owners) == 1 else None
    return _Responder(Probe(address, connection.versions, static), node_id, registered, knows_leader)


def _list_candidates(responders: Sequence[_Responder], discovery: Discovery) -> tuple[dict[int, list[Address]], bool]:
    """The addresses of the possible voters, and whether those are exactly the voters."""
    listed: dict[int, Address] = {}
    named = set(discovery.book.bootstrap)
    registered: dict[int, Address] = {}
    is_dynamic = False
    for responder in responders:
        listed = parse_voters(responder.probe.static) | listed
        registered |= {node.id: node.address for node in responder.registered}
        is_dynamic |= responder.probe.versions.finalized_features.get(KRAFT_VERSION, 0) > 0
        servers = read_bootstrap_servers(convert_static(responder.probe))
        named.update(() if isinstance(servers, Unknown) else servers)
    candidates = {node_id: [address] for node_id, address in listed.items()}
    if listed and not is_dynamic:
        return candidates, True
    for node_id, address in registered.items():
        # A registration may be stale, so only an address that a config or the operator names gets credentials.
        is_safe = address in named or not discovery.pool.is_secured
        candidates.setdefault(node_id, [address] if is_safe else [])
    return candidates, False


def _is_leaderless(
    responders: Sequence[_Responder],
    addresses: Mapping[int, Sequence[Address]],
    responses: Responses,
    mappings: AddressMap,
) -> bool:
    """Whether there is no leader, rather than none that can be reached from here."""
    opinions = {responder.knows_leader for responder in responders} - {None}
    if opinions == {False}:
        return True
    # A voter goes on naming a dead leader until another is elected.
    if len(responses.probes.keys() & addresses.keys()) >= count_majority(addresses) or not all(addresses.values()):
        return False
    return _works_as_advertised(responders, addresses, mappings)


def _works_as_advertised(
    responders: Sequence[_Responder], addresses: Mapping[int, Sequence[Address]], mappings: AddressMap
) -> bool:
    """Silence proves something only where the voters' addresses work, which is not so behind one port-forward."""
    are_all_mapped = all(address in mappings for candidates in addresses.values() for address in candidates)
    for responder in responders:
        address = responder.probe.address
        is_its_own = responder.node_id is not None and address in addresses.get(responder.node_id, ())
        if is_its_own and (are_all_mapped or address not in mappings):
            return True
    return False
