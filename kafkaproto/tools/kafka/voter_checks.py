"""The checks before the removal of a voter, which neither Kafka nor its tools make.

A check raises ``GuardError`` if it knows the removal to be harmful. It warns of what it cannot read.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.errors import GuardError
from kafkaproto.client.fetch_activity import FetchActivity, watch_fetches
from kafkaproto.client.quorum import describe_metadata_quorum
from kafkaproto.client.quorum_info import QuorumInfo, Replica
from kafkaproto.client.router import RequestRouter
from kafkaproto.client.running_nodes import NodeSurvey, survey_nodes, watch_node
from kafkaproto.common.constants import AUTO_JOIN, PROCESS_ROLES, QUORUM_BOOTSTRAP_SERVERS, STATIC_VOTERS
from kafkaproto.config import node_listeners
from kafkaproto.config.values import ConfigError
from kafkaproto.kraft.diagnosis.advice import AFTER_STOP_GATE
from kafkaproto.kraft.diagnosis.leader_search import (
    ACCEPT_BOOTSTRAP_SERVERS,
    BootstrapList,
    LeaderSearch,
    Reach,
    choose_list,
    format_list_setting,
)
from kafkaproto.kraft.metadata.quorum import count_majority
from kafkaproto.protocol.addresses import Address, parse_addresses, parse_voter_list
from kafkaproto.tools.kafka.controller_checks import skip_if_quorum_is_unreadable
from kafkaproto.tools.output_format import format_ids
from kafkaproto.tools.runner import print_error

_CONFIG_NAMES = [
    AUTO_JOIN,
    PROCESS_ROLES,
    QUORUM_BOOTSTRAP_SERVERS,
    STATIC_VOTERS,
    node_listeners.LISTENERS,
    node_listeners.OF_CONTROLLERS,
]


@dataclass(frozen=True, slots=True)
class _Removal:
    """A voter that is to be removed, and what is known of the cluster."""

    voter_id: int
    is_running: bool
    quorum: QuorumInfo
    fetching_ids: list[int]
    """The other voters that run."""
    observer_ids: list[int]
    """The observers that run."""
    survey: NodeSurvey


async def check_voter_removal(
    router: RequestRouter, voter_id: int, directory_id: uuid.UUID, tool: str, *, accepts_lists: bool
) -> None:
    """Check that the quorum keeps its leader, that the voter stays out, and that the other nodes can do without it."""
    with skip_if_quorum_is_unreadable(tool, f"what the removal of voter {voter_id} would cost"):
        quorum = await describe_metadata_quorum(router)
        is_voter = any(voter.replica_id == voter_id and voter.directory_id == directory_id for voter in quorum.voters)
        if not is_voter or not quorum.is_dynamic or len(quorum.voters) == 1:
            # The leader rejects such a removal, and says why.
            return

        removal = await _inspect(router, voter_id, reads_lists=not accepts_lists)
        # A node that does not respond delays the inspection, so the majority is watched last.
        await _check_majority(router, voter_id)
        # The remedy for auto-join stops the voter, after which the lists would cause only a warning.
        if not accepts_lists:
            _check_lists(removal, tool)
        if removal.is_running:
            _check_auto_join(removal, tool)


async def _inspect(router: RequestRouter, voter_id: int, *, reads_lists: bool) -> _Removal:
    sighting = await watch_node(router, voter_id)
    # The voter of a replaced disk does not run, although its node does.
    is_running = sighting is not None and voter_id in _list_fetching(sighting, sighting.after.voters)

    activity = await watch_fetches(await describe_metadata_quorum(router), partial(describe_metadata_quorum, router))
    quorum = activity.after
    fetching_ids = [node_id for node_id in _list_fetching(activity, quorum.voters) if node_id != voter_id]
    observer_ids = _list_fetching(activity, quorum.observers)

    asked_ids = {voter_id} if is_running else set()
    if reads_lists and (observer_ids or is_running):
        # A list may name a voter by the address that it binds, which only the voter's configs have.
        asked_ids.update(observer_ids, fetching_ids)
    survey = await survey_nodes(router, quorum, asked_ids, _CONFIG_NAMES) if asked_ids else NodeSurvey()
    return _Removal(voter_id, is_running, quorum, fetching_ids, observer_ids, survey)


def _list_fetching(activity: FetchActivity, replicas: Sequence[Replica]) -> list[int]:
    return sorted({replica.replica_id for replica in replicas if activity.find_fetching([replica], replica.replica_id)})


async def _check_majority(router: RequestRouter, voter_id: int) -> None:
    """Check that a majority of the other voters is live. A leader counts by the new voter set at once."""

    def list_remaining(activity: FetchActivity) -> list[int]:
        return [voter.replica_id for voter in activity.after.voters if voter.replica_id != voter_id]

    def list_live(activity: FetchActivity) -> list[int]:
        return [node_id for node_id in list_remaining(activity) if _is_live_voter(activity, node_id)]

    def keeps_majority(activity: FetchActivity) -> bool:
        return len(list_live(activity)) >= count_majority(list_remaining(activity))

    quorum = await describe_metadata_quorum(router)
    activity = await watch_fetches(quorum, partial(describe_metadata_quorum, router), until=keeps_majority)
    if activity.after.leader_epoch != quorum.leader_epoch and not keeps_majority(activity):
        # The election may have used up the time in which the voters could have fetched.
        activity = await watch_fetches(activity.after, partial(describe_metadata_quorum, router), until=keeps_majority)
    if keeps_majority(activity):
        return

    remaining_ids = list_remaining(activity)
    missing = format_ids("voter", set(remaining_ids).difference(list_live(activity)))
    raise GuardError(
        f"the quorum would lose its leader: it would need {count_majority(remaining_ids)} of "
        f"{format_ids('voter', remaining_ids)}, and lacks {missing} (not fetching, or not caught up). "
        "First start a missing voter and let it catch up, or remove it if it is gone for good"
    )


def _is_live_voter(activity: FetchActivity, voter_id: int) -> bool:
    # A node with a new disk fetches under the voter's id, but as an observer.
    replica = activity.find_fetching(activity.after.voters, voter_id)
    return replica is not None and activity.is_caught_up(replica)


def _check_auto_join(removal: _Removal, tool: str) -> None:
    """Check that a running voter would not join again. Its later stop would then cost a vote that seems to be gone."""
    voter_id = removal.voter_id
    if voter_id in removal.survey.failures:
        subject = f"whether controller {voter_id} has {AUTO_JOIN}=true, with which it would join again"
        print_error(tool, f"warning: cannot check {subject}: {removal.survey.failures[voter_id]}")
        return
    if removal.survey.configs[voter_id].get(AUTO_JOIN, "").strip().lower() != "true":
        return

    restart = f"set that config to false in its file, and restart it {AFTER_STOP_GATE}"
    if len(removal.fetching_ids) >= count_majority([voter.replica_id for voter in removal.quorum.voters]):
        way_on = f'First stop it, once "kafka-upgrade ok-to-stop --node-id {voter_id}" passes. Or {restart}'
    else:
        way_on = f"The quorum has no leader while it is stopped, so do not stop it for good. First {restart}"
    raise GuardError(f"it is running with {AUTO_JOIN}=true, so it would be a voter again within seconds. {way_on}")


def _check_lists(removal: _Removal, tool: str) -> None:
    """Check that each running observer, and the voter's own broker, can find the next leader without the voter."""
    survey = removal.survey
    lists = {node_id: _read_list(survey.configs.get(node_id)) for node_id in removal.observer_ids}
    search = LeaderSearch(
        _collect_controller_addresses(removal),
        voter_ids=removal.fetching_ids,
        observer_lists={node_id: lists[node_id] for node_id in lists if _may_be_controller(survey, node_id)},
    )
    reaches = {node_id: search.judge(node_id, known) for node_id, known in lists.items() if known is not None}
    own_configs = survey.configs.get(removal.voter_id, {})
    own_list = _read_list(own_configs)
    if BROKER in node_listeners.split_list(own_configs.get(PROCESS_ROLES, "")) and own_list is not None:
        # Its broker becomes an observer too, and may have no entry but the address of its own controller.
        reaches[removal.voter_id] = search.judge(None, own_list)
    correction = _format_correction(removal)

    if unread_ids := sorted(lists.keys() - reaches.keys()):
        reason = survey.failures.get(unread_ids[0], "the value is missing or invalid")
        subject = f"the {QUORUM_BOOTSTRAP_SERVERS} of {format_ids('node', unread_ids)}"
        print_error(tool, f"warning: cannot check whether {subject} has a voter that stays: {reason}")
    if uncertain_ids := [node_id for node_id, reach in reaches.items() if reach is Reach.UNCERTAIN]:
        print_error(
            tool,
            f"warning: the list of controllers of {format_ids('node', uncertain_ids)} has no known address of one. "
            f"That is fine if an entry leads to the voters, as a load balancer does. Otherwise set {correction}",
        )
    if stranded_ids := [node_id for node_id, reach in reaches.items() if reach is Reach.NONE]:
        finding = (
            f"{format_ids('node', stranded_ids)} could not find the next leader without controller {removal.voter_id}, "
            "and a broker that cannot is fenced."
        )
        remedy = f"set {correction} and restart each such node {AFTER_STOP_GATE}"
        if removal.is_running:
            override = f"If an entry of its list does reach another voter, pass {ACCEPT_BOOTSTRAP_SERVERS}"
            raise GuardError(f"{finding} First {remedy}. {override}")
        # Keeping a voter that is down would not help those nodes.
        print_error(tool, f"warning: {finding} Before the leader changes, {remedy}")


def _format_correction(removal: _Removal) -> str:
    """Return the line for server.properties that lists the voters which stay, each at its first listener."""
    addresses = removal.quorum.list_addresses()
    staying_ids = sorted(voter.replica_id for voter in removal.quorum.voters if voter.replica_id != removal.voter_id)
    return format_list_setting(next(iter(addresses.get(node_id, ())), None) for node_id in staying_ids)


def _read_list(configs: Mapping[str, str] | None) -> BootstrapList | None:
    """Return the list that is in effect with these configs, or ``None`` if it is unknown."""
    if configs is None:
        return None
    with suppress(ValueError):
        text = configs.get(QUORUM_BOOTSTRAP_SERVERS, "")
        servers = parse_addresses(text) if node_listeners.split_list(text) else ()
        return choose_list(servers, parse_voter_list(configs.get(STATIC_VOTERS, "")))
    return None


def _may_be_controller(survey: NodeSurvey, node_id: int) -> bool:
    if node_id in survey.configs:
        return CONTROLLER in node_listeners.split_list(survey.configs[node_id].get(PROCESS_ROLES, ""))
    return node_id in survey.controller_addresses


def _collect_controller_addresses(removal: _Removal) -> dict[int, list[Address]]:
    """Return each address that the voter set, a registration or its own configs have for a controller, by its id."""
    survey = removal.survey
    addresses_by_id = removal.quorum.list_addresses()
    for node_id, addresses in survey.controller_addresses.items():
        addresses_by_id.setdefault(node_id, []).extend(addresses)
    for node_id, configs in survey.configs.items():
        if _may_be_controller(survey, node_id):
            with suppress(ConfigError):
                bound = node_listeners.addresses(configs, node_listeners.LISTENERS)
                names = node_listeners.controller_listeners(configs)
                addresses_by_id.setdefault(node_id, []).extend(bound[name] for name in names if name in bound)
    return addresses_by_id
