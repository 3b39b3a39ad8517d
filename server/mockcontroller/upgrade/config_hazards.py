"""Finds the configs that a release rejects or ignores, by the tables in ``release_changes``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from kafkaproto.config.definitions import Violation
from kafkaproto.config.values import whole_number
from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import is_since
from kafkaproto.secrets import HIDDEN
from mockcontroller.decisions import release_changes as changes
from mockcontroller.decisions.configs.audit import Finding
from mockcontroller.metadata.configs import Resource
from mockcontroller.upgrade.facts import DynamicConfigs, Properties
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.unknown import Unknown, require

_HANDLER_SUFFIX = ".callback.handler.class"
"""The configs that can name one of the removed classes."""


@dataclass(frozen=True, slots=True)
class Hazard:
    """A config that a release rejects or ignores.

    It is ``fatal`` if it stops a node. ``fix`` has the configs to set, or with ``None`` to delete. It is empty if there
    is nothing to do, or if only the operator can choose the value.
    """

    finding: Finding
    fatal: bool
    fix: Mapping[str, str | None] = field(default_factory=dict)


def find_static_hazards(situation: Situation, member: Member) -> list[Hazard]:
    """The hazards in the known values of a node's file, for the release that it starts with."""
    properties = member.config.next
    release = situation.get_next_release(member)
    if isinstance(properties, Unknown) or isinstance(release, Unknown):
        return []
    owner = Resource(ConfigResourceType.BROKER, str(member.node_id))
    hazards = [*_check_broker_configs(situation, owner, properties, release, static=True)]
    hazards += _check_requirements(owner, properties, release)
    if situation.is_outdated(member):
        return hazards
    # What a node ignores already is no reason to restart it.
    return [hazard for hazard in hazards if hazard.fatal]


def list_relevant_unknowns(properties: Properties, release: str) -> Iterator[tuple[str, Unknown]]:
    """The unknown values that could be a hazard for this release."""
    for name, value in sorted(properties.items()):
        if not isinstance(value, Unknown):
            continue
        releases = [requirement.release for requirement in changes.REQUIREMENTS if name.endswith(requirement.waiver)]
        if name in changes.BOUNDS:
            releases.append(changes.BOUNDS[name].release)
        if name.endswith(_HANDLER_SUFFIX):
            releases += [removal.release for removal in changes.REMOVED_CLASSES.values()]
        if any(is_since(release, first) for first in releases):
            yield name, value


def find_topic_bound_hazards(situation: Situation) -> list[Hazard]:
    """The topic configs below a minimum of the releases that the nodes start with."""
    configs = _get_dynamic_configs(situation)
    hazards: list[Hazard] = []
    for name, bound in changes.BOUNDS.items():
        fatal = any(_starts_with(situation, member, bound.release) for member in situation.starting_members)
        if not fatal and not is_since(situation.goal.release or "0", bound.release):
            continue
        for owner in _list_topics(configs, name):
            hazards += _check_bound(owner, name, configs[owner][name], fatal=fatal, static=False)
    return hazards


def _starts_with(situation: Situation, member: Member, first: str) -> bool:
    release = situation.get_next_release(member)
    return member.broker is not None and isinstance(release, str) and is_since(release, first)


def find_dynamic_hazards(situation: Situation) -> list[Hazard]:
    """The other hazards among the dynamic configs, for the target release."""
    release = situation.goal.release
    if release is None:
        return []
    configs = _get_dynamic_configs(situation)
    hazards: list[Hazard] = []
    for name, removal in sorted(changes.REMOVED_TOPIC_CONFIGS.items()):
        if is_since(release, removal.release):
            topics = _list_topics(configs, name)
            hazards += [
                _check_removed(situation, topic, configs[topic], name, removal, static=False) for topic in topics
            ]
    for owner_name in ("", *map(str, situation.members)):
        owner = Resource(ConfigResourceType.BROKER, owner_name)
        hazards += _check_broker_configs(situation, owner, configs.get(owner, {}), release, static=False)
    return hazards


def find_all_hazards(situation: Situation) -> list[Hazard]:
    """Every hazard that is known."""
    hazards = []
    if not isinstance(situation.facts.dynamic_configs, Unknown):
        hazards += [*find_topic_bound_hazards(situation), *find_dynamic_hazards(situation)]
    for member in situation.members.values():
        hazards += find_static_hazards(situation, member)
    return hazards


def _list_topics(configs: DynamicConfigs, name: str) -> list[Resource]:
    return [owner for owner in configs.find_owners(name) if owner.type == ConfigResourceType.TOPIC]


def _get_dynamic_configs(situation: Situation) -> DynamicConfigs:
    return require("the dynamic configs", situation.facts.dynamic_configs)


def _check_broker_configs(
    situation: Situation, owner: Resource, configs: Properties, release: str, *, static: bool
) -> Iterator[Hazard]:
    for name, value in sorted(configs.items()):
        bound = changes.BOUNDS.get(name)
        removal = changes.REMOVED_BROKER_CONFIGS.get(name)
        if removal is not None and is_since(release, removal.release):
            yield _check_removed(situation, owner, configs, name, removal, static=static)
        elif isinstance(value, Unknown):
            continue
        elif bound is not None and is_since(release, bound.release):
            # A broker ignores an invalid dynamic value.
            yield from _check_bound(owner, name, value, fatal=static, static=static)
        else:
            yield from _check_class(owner, name, value.strip(), release, static=static)


def _check_bound(owner: Resource, name: str, value: str, *, fatal: bool, static: bool) -> Iterator[Hazard]:
    bound = changes.BOUNDS[name]
    number = whole_number(value.strip(), 64)
    if number is None or number >= bound.lowest:
        return
    effect = "ignore this value"
    if static or owner.type == ConfigResourceType.TOPIC:
        effect = "fail to start otherwise"
    text = f"Kafka {bound.release} and later need at least {bound.lowest}, and {effect}"
    fix = {name: str(bound.replacement or bound.lowest)}
    yield Hazard(Finding(owner, static, Violation(name, value.strip(), (text,))), fatal, fix)


def _check_class(owner: Resource, name: str, value: str, release: str, *, static: bool) -> Iterator[Hazard]:
    removal = changes.REMOVED_CLASSES.get(value)
    if removal is not None and is_since(release, removal.release):
        text = f"Kafka {removal.release} removed this class, and fails to start with it"
        fix = {name: removal.successors[0]}
        yield Hazard(Finding(owner, static, Violation(name, value, (text,))), fatal=True, fix=fix)


def _check_removed(
    situation: Situation, owner: Resource, configs: Properties, name: str, removal: changes.Removal, *, static: bool
) -> Hazard:
    raw = configs[name]
    # Some of the removed configs hold secrets.
    value = HIDDEN if isinstance(raw, Unknown) or name.endswith(".key") else raw.strip()
    text = f"Kafka {removal.release} removed it"
    fix: dict[str, str | None] = {}
    is_topic = owner.type == ConfigResourceType.TOPIC
    if is_topic and not is_since(situation.final_release, changes.ALWAYS_IGNORES_REMOVED_CONFIGS):
        text += ", and 4.0 to 4.2.0 reject other changes to the topic's configs while it is set"
        fix = {name: None}
    successors = [successor for successor in removal.successors if successor not in configs]
    if successors:
        text += f"; use {' and '.join(successors)}"
        # Dynamic configs are changed before the restarts, when the old binaries must know the successors.
        is_known = static or not situation.crosses(changes.TIMESTAMP_BOUNDS)
        if is_known and whole_number(value, 64) is not None:
            fix = {**dict.fromkeys(successors, value), name: None}
    return Hazard(Finding(owner, static, Violation(name, value, (text,))), fatal=False, fix=fix)


def _check_requirements(owner: Resource, configs: Properties, release: str) -> Iterator[Hazard]:
    for requirement in changes.REQUIREMENTS:
        if not is_since(release, requirement.release) or _may_be_waived(configs, requirement.waiver):
            continue
        scopes = list_prefixes(configs, requirement.needs)
        for prefix in list_prefixes(configs, requirement.config):
            if any(prefix.startswith(scope) or scope.startswith(prefix) for scope in scopes):
                continue
            text = (
                f"with {requirement.config}, Kafka {requirement.release} fails to start without it or "
                f"{requirement.waiver}=true"
            )
            yield Hazard(Finding(owner, True, Violation(prefix + requirement.needs, "null", (text,))), fatal=True)


def _may_be_waived(configs: Properties, waiver: str) -> bool:
    """An unknown waiver is among the relevant unknowns, so it is not reported as a hazard too."""
    values = [configs[prefix + waiver] for prefix in list_prefixes(configs, waiver)]
    return any(isinstance(value, Unknown) or value.lower() == "true" for value in values)


def list_prefixes(configs: Properties, name: str) -> list[str]:
    """The listener prefixes under which the config is set. The empty prefix stands for all listeners."""
    prefixes = []
    for key, value in configs.items():
        is_for_listener = key.startswith("listener.name.") and key.endswith(f".{name}")
        if value != "" and (key == name or is_for_listener):
            prefixes.append(key.removesuffix(name))
    return prefixes
