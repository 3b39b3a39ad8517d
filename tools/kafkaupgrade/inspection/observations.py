"""Adds the responses of live nodes to the facts: which nodes run, and with which release and configs.

``kafkaupgrade`` defines the term *inherent*.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from kafkaproto.client.fetch_activity import FetchActivity
from kafkaproto.client.node_probe import Probe
from kafkaproto.common.wording import format_names
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts, Gap, Properties, StaticConfig
from kafkaupgrade.facts.image_facts import build_controller
from kafkaupgrade.facts.node_settings import has_controller_role
from kafkaupgrade.facts.roles import Broker, Controller
from kafkaupgrade.facts.unknown import Unknown

LEADER_CHANGE = Gap(
    "the state of the nodes", Unknown("the leader changed during each inspection"), affects_stop_safety=True
)
"""The gap of an inspection that spans an election. What it saw before may have ended, the old leader above all."""
NEEDS_DESCRIBE = Unknown("that needs DESCRIBE permission on the cluster")
_NEEDS_DESCRIBE_CONFIGS = Unknown(
    "the node did not describe them, which needs DESCRIBE_CONFIGS permission; or pass --server-properties"
)
_NOT_DESCRIBED = Unknown("controllers before 3.7 do not describe them; pass --server-properties", inherent=True)
_SENSITIVE = Unknown("the node does not reveal this value; pass --server-properties", inherent=True)
_NOT_FETCHING = Unknown("a node that does not fetch is not asked; pass --server-properties", inherent=True)
_NEVER_FETCHED = Unknown("the leader knows no fetch of it, although it is not fenced")
_UNREGISTERED = Unknown("it fetches the metadata log, but has no registration")


@dataclass(frozen=True, slots=True)
class Responses:
    """The results of probing the nodes of one role."""

    probes: Mapping[int, Probe] = field(default_factory=dict)
    """The response of each node that responded, by node id."""
    failures: Mapping[int, Unknown] = field(default_factory=dict)
    """The reason for each node that was probed and did not respond, by node id."""
    are_optional: bool = False
    """Whether a node that denies its static configs counts as not asked for them."""


def convert_static(probe: Probe) -> Properties | Unknown:
    """Return the static configs that a node described, with an ``Unknown`` for each value that it hides."""
    if ApiKey.DESCRIBE_CONFIGS not in probe.versions.apis:
        return _NOT_DESCRIBED
    if probe.static is None:
        return _NEEDS_DESCRIBE_CONFIGS

    properties: dict[str, str | Unknown] = {}
    for name, value in probe.static.items():
        properties[name] = _SENSITIVE if value is None else value
    return properties


def add_static_configs(facts: ClusterFacts, *roles: Responses, otherwise: Unknown = _NOT_FETCHING) -> ClusterFacts:
    """Add the static configs of every node from the responses. ``otherwise`` applies to nodes that were not probed."""
    configs = {}
    for node_id in {*facts.controllers, *facts.brokers}:
        properties = _choose_static_configs(node_id, roles, otherwise)
        configs[node_id] = StaticConfig(current=properties, next=properties)
    return facts.with_static_configs(configs)


def _choose_static_configs(node_id: int, roles: Sequence[Responses], otherwise: Unknown) -> Properties | Unknown:
    """Return the configs that the node described in any of its roles, or else the first reason why it did not."""
    candidates = []
    for role in roles:
        probe = role.probes.get(node_id)
        if probe is not None and (probe.static is not None or not role.are_optional):
            candidates.append(convert_static(probe))
    candidates += [role.failures[node_id] for role in roles if node_id in role.failures]
    for candidate in candidates:
        if not isinstance(candidate, Unknown):
            return candidate
    return candidates[0] if candidates else otherwise


def compare_declared_voters(facts: ClusterFacts, reported_ids: Iterable[int]) -> ClusterFacts:
    """Add a gap if ``--static-voters`` differs from the voters that the leader of a static quorum has reported."""
    declared = facts.quorum.declared_voter_ids
    reported = frozenset(reported_ids)
    if declared is None or declared == reported or facts.quorum.is_dynamic is True:
        return facts

    reason = Unknown(f"the leader reports {format_names('voter', sorted(reported))}, unlike --static-voters")
    gap = Gap("which controllers are voters", reason, affects_stop_safety=True)
    return replace(facts, gaps=(*facts.gaps, gap))


def add_node_states(
    facts: ClusterFacts, activity: FetchActivity | Unknown, controller_responses: Responses, broker_responses: Responses
) -> ClusterFacts:
    """Add whether each node runs, and the feature ranges that each controller reports.

    The static configs must have been added first, because they show whether a node has the controller role.
    """
    if isinstance(activity, FetchActivity):
        facts = _add_unregistered_observers(facts, activity)
    observed_controllers = [
        _observe_controller(facts, controller, activity, controller_responses)
        for controller in facts.controllers.values()
    ]
    observed_brokers = [_observe_broker(broker, activity, broker_responses) for broker in facts.brokers.values()]
    return facts.with_controllers(*observed_controllers).with_brokers(*observed_brokers)


def _add_unregistered_observers(facts: ClusterFacts, activity: FetchActivity) -> ClusterFacts:
    """Add the nodes that fetch the log without a registration, as controllers with unknown ranges.

    Kafka finalizes a level without checking such a node, and the node exits if it does not support the level.
    """
    unregistered_ids = list_unidentified_observers(facts, activity)
    controllers = [replace(build_controller(node_id), ranges=_UNREGISTERED) for node_id in unregistered_ids]
    return facts.with_controllers(*controllers)


def list_unidentified_observers(facts: ClusterFacts, activity: FetchActivity) -> list[int]:
    """Return the ids of the nodes that fetch the log, and that the facts have in neither role."""
    observer_ids = {observer.replica_id for observer in activity.after.observers}
    unidentified_ids = observer_ids - facts.controllers.keys() - facts.brokers.keys()
    return sorted(filter(activity.is_fetching, unidentified_ids))


def _observe_controller(
    facts: ClusterFacts, controller: Controller, activity: FetchActivity | Unknown, responses: Responses
) -> Controller:
    """Return the controller with its reported ranges, and with whether it runs and is caught up."""
    node_id = controller.node_id
    probe = responses.probes.get(node_id)
    if probe is not None and METADATA_VERSION in probe.versions.supported_features:
        controller = replace(controller, ranges=probe.versions.supported_features)
    elif node_id in responses.failures and isinstance(controller.ranges, Unknown):
        controller = replace(controller, ranges=responses.failures[node_id])

    if probe is not None:
        controller = replace(controller, address=probe.address)

    has_responded = probe is not None
    controller = replace(controller, responds=True if has_responded else responses.failures.get(node_id))
    if node_id == facts.quorum.leader_id:
        return replace(controller, running=True, caught_up=True)
    if isinstance(activity, Unknown):
        running = True if has_responded else activity
        return replace(controller, running=running, caught_up=activity)
    return _observe_follower(facts, controller, activity, has_responded=has_responded)


def _observe_follower(
    facts: ClusterFacts, controller: Controller, activity: FetchActivity, *, has_responded: bool
) -> Controller:
    """Return a controller other than the leader, with the state that its fetches show."""
    node_id = controller.node_id
    voter_entries = [voter for voter in activity.after.voters if voter.replica_id == node_id]
    controller = replace(
        controller,
        has_reported_kraft_version=all(voter.last_fetch_timestamp >= 0 for voter in voter_entries),
        last_fetch_age_ms=activity.find_silence_ms(node_id),
    )

    as_voter = activity.find_fetching(activity.after.voters, node_id)
    lacks_role = has_controller_role(facts.get_static_config(node_id).current) is False
    if as_voter is not None and not has_responded and lacks_role:
        # The leader takes a broker that has a voter's id for that voter, but it never votes.
        running = _is_fetching_as_controller(facts, node_id)
        if running is not True:
            return replace(controller, running=running, caught_up=running)
    if as_voter is not None:
        return replace(controller, running=True, caught_up=activity.is_caught_up(as_voter))

    as_observer = activity.find_fetching(activity.after.observers, node_id)
    if as_observer is None:
        return replace(controller, running=has_responded, caught_up=False)
    # Brokers also fetch as observers, so the fetches alone do not show that this controller runs.
    if not has_responded:
        running = _is_fetching_as_controller(facts, node_id)
        if running is not True:
            return replace(controller, running=running, caught_up=running)

    controller = replace(controller, running=True, caught_up=activity.is_caught_up(as_observer))
    # In a dynamic quorum, a voter that fetches as an observer has another directory id than the voter set has.
    if voter_entries and facts.quorum.is_dynamic is True:
        return replace(controller, new_directory_id=as_observer.directory_id)
    return controller


def _is_fetching_as_controller(facts: ClusterFacts, node_id: int) -> bool | Unknown:
    """Return whether the fetches with this id come from a controller, and not from a broker that took over the id."""
    if node_id not in facts.brokers:
        return True
    config = facts.get_static_config(node_id)
    has_role = has_controller_role(config.current)
    if has_role is False and config.is_from_file:
        return Unknown("a broker has the same id, and its file may already have the roles of its next start")
    if isinstance(has_role, Unknown):
        return Unknown(f"a broker has the same id, and its process.roles is unknown: {has_role.reason}")
    return has_role


def _observe_broker(broker: Broker, activity: FetchActivity | Unknown, responses: Responses) -> Broker:
    """Return the broker with its fetch activity, and with whether it runs."""
    node_id = broker.node_id
    if isinstance(activity, FetchActivity):
        is_fetching = activity.is_fetching(node_id)
        broker = replace(
            broker,
            is_fetching=is_fetching,
            is_silent=not is_fetching,
            is_lagging=activity.is_lagging(node_id),
            last_fetch_age_ms=activity.find_silence_ms(node_id),
        )

    if node_id in responses.probes:
        return replace(broker, address=responses.probes[node_id].address)
    if broker.running is False:
        return broker
    has_stopped_fetching = broker.last_fetch_age_ms is not None
    if has_stopped_fetching:
        return replace(broker, running=False)

    # Fetching alone proves nothing: a restarted broker fetches while its old registration is still unfenced.
    default_reason = activity if isinstance(activity, Unknown) else _NEVER_FETCHED
    return replace(broker, running=responses.failures.get(node_id, default_reason))
