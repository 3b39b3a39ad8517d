"""Adds what running nodes and the leader have shown to the facts: who runs, with which release and configs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from kafkaproto.client.node_probe import Probe
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import METADATA_VERSION
from mockcontroller.planner.liveness import FetchActivity
from mockcontroller.upgrade.facts import Broker, ClusterFacts, Controller, Gap, Properties, StaticConfig
from mockcontroller.upgrade.image_facts import build_controller
from mockcontroller.upgrade.node_settings import has_controller_role
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names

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
    """The nodes of one role that responded, and why the others that were asked did not."""

    probes: Mapping[int, Probe] = field(default_factory=dict)
    failures: Mapping[int, Unknown] = field(default_factory=dict)


def convert_static(probe: Probe) -> Properties | Unknown:
    if ApiKey.DESCRIBE_CONFIGS not in probe.versions.apis:
        return _NOT_DESCRIBED
    if probe.static is None:
        return _NEEDS_DESCRIBE_CONFIGS
    return {name: _SENSITIVE if value is None else value for name, value in probe.static.items()}


def add_static_configs(facts: ClusterFacts, *roles: Responses, otherwise: Unknown = _NOT_FETCHING) -> ClusterFacts:
    """Either listener of a combined node shows its configs."""
    configs = {}
    for node_id in {*facts.controllers, *facts.brokers}:
        candidates = [convert_static(role.probes[node_id]) for role in roles if node_id in role.probes]
        candidates += [role.failures[node_id] for role in roles if node_id in role.failures]
        known = (candidate for candidate in candidates if not isinstance(candidate, Unknown))
        properties = next(known, candidates[0] if candidates else otherwise)
        configs[node_id] = StaticConfig(properties, properties)
    return facts.with_static_configs(configs)


def compare_declared_voters(facts: ClusterFacts, reported_ids: Iterable[int]) -> ClusterFacts:
    """``--static-voters`` must not silently replace the voters that the leader of a static quorum has reported."""
    declared, reported = facts.quorum.declared_voter_ids, frozenset(reported_ids)
    if declared is None or declared == reported or facts.quorum.is_dynamic is True:
        return facts
    unknown = Unknown(f"the leader reports {format_names('voter', sorted(reported))}, unlike --static-voters")
    return replace(facts, gaps=(*facts.gaps, Gap("which controllers are voters", unknown, concerns_stops=True)))


def add_node_states(
    facts: ClusterFacts, activity: FetchActivity | Unknown, controllers: Responses, brokers: Responses
) -> ClusterFacts:
    """Set each node's state and real ranges. The static configs must have been added."""
    if isinstance(activity, FetchActivity):
        facts = _add_unregistered_observers(facts, activity)
    observed = [_observe_controller(facts, role, activity, controllers) for role in facts.controllers.values()]
    serving = [_observe_broker(broker, activity, brokers) for broker in facts.brokers.values()]
    return facts.with_controllers(*observed).with_brokers(*serving)


def _add_unregistered_observers(facts: ClusterFacts, activity: FetchActivity) -> ClusterFacts:
    """Kafka finalizes a level without asking such a node, which exits if it does not support it."""
    observer_ids = {observer.replica_id for observer in activity.after.observers}
    unregistered = observer_ids - facts.controllers.keys() - facts.brokers.keys()
    added = (build_controller(node_id) for node_id in unregistered if activity.is_fetching(node_id))
    return facts.with_controllers(*(replace(controller, ranges=_UNREGISTERED) for controller in added))


def _observe_controller(
    facts: ClusterFacts, controller: Controller, activity: FetchActivity | Unknown, responses: Responses
) -> Controller:
    node_id = controller.node_id
    probe = responses.probes.get(node_id)
    if probe is not None and METADATA_VERSION in probe.versions.supported_features:
        controller = replace(controller, ranges=probe.versions.supported_features)
    elif node_id in responses.failures and isinstance(controller.ranges, Unknown):
        controller = replace(controller, ranges=responses.failures[node_id])
    if node_id == facts.quorum.leader_id:
        return replace(controller, running=True, caught_up=True)
    if isinstance(activity, Unknown):
        return replace(controller, running=activity if probe is None else True, caught_up=activity)
    own_entries = [voter for voter in activity.after.voters if voter.replica_id == node_id]
    controller = replace(
        controller,
        has_reported=all(voter.last_fetch_timestamp >= 0 for voter in own_entries),
        last_fetch_age_ms=activity.find_silence_ms(node_id),
    )
    as_voter = activity.find_fetching(activity.after.voters, node_id)
    if as_voter is not None:
        return replace(controller, running=True, caught_up=activity.is_caught_up(as_voter))
    as_observer = activity.find_fetching(activity.after.observers, node_id)
    if as_observer is None:
        return replace(controller, running=probe is not None, caught_up=False)
    running = True if probe is not None else _is_fetching_as_controller(facts, node_id)
    if running is not True:
        return replace(controller, running=running, caught_up=running)
    controller = replace(controller, running=True, caught_up=activity.is_caught_up(as_observer))
    if own_entries and facts.quorum.is_dynamic is True:
        return replace(controller, new_directory_id=as_observer.directory_id)
    return controller


def _is_fetching_as_controller(facts: ClusterFacts, node_id: int) -> bool | Unknown:
    """The fetches may come from a broker that has taken over the id."""
    if node_id not in facts.brokers:
        return True
    has_role = has_controller_role(facts.get_static_config(node_id).current)
    if isinstance(has_role, Unknown):
        return Unknown(f"a broker has the same id, and its process.roles is unknown: {has_role.reason}")
    return has_role


def _observe_broker(broker: Broker, activity: FetchActivity | Unknown, responses: Responses) -> Broker:
    node_id = broker.node_id
    if isinstance(activity, FetchActivity):
        is_silent = not activity.is_fetching(node_id)
        broker = replace(broker, is_silent=is_silent, last_fetch_age_ms=activity.find_silence_ms(node_id))
    if broker.running is False or node_id in responses.probes:
        return broker
    if broker.last_fetch_age_ms is not None:
        return replace(broker, running=False)
    # Fetching alone proves nothing: a restarted broker fetches while its old registration is still unfenced.
    otherwise = activity if isinstance(activity, Unknown) else _NEVER_FETCHED
    return replace(broker, running=responses.failures.get(node_id, otherwise))
