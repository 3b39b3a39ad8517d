"""Finds the configs that a release rejects or ignores, by its measured rules and the tables in ``release_changes``."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial

from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import Violation
from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.node_rules import OLDEST_MEASURED, validate_node
from kafkaproto.config.repairs import repair_node_config, repair_value
from kafkaproto.constants import LISTENER_PREFIX, ConfigResourceType
from kafkaproto.protocol.releases import REGISTERING_RELEASES, is_since, release_number
from kafkaproto.secrets import HIDDEN
from mockcontroller.decisions import release_changes as changes
from mockcontroller.decisions.configs.findings import Finding
from mockcontroller.metadata.configs import Resource
from mockcontroller.upgrade.facts import DynamicConfigs, Properties
from mockcontroller.upgrade.members import Member
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.static_validation import hide_unknowns, validate_start
from mockcontroller.upgrade.successors import is_valid_for_successors, may_shadow_broker, may_shadow_topics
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
    since: str | None = None
    """The first release that rejects it, if a measured rule does."""


def find_static_hazards(situation: Situation, member: Member) -> list[Hazard]:
    """The hazards in the known values of a node's file, for the release that it starts with."""
    properties = member.config.next
    release = situation.get_next_release(member)
    if isinstance(properties, Unknown) or isinstance(release, Unknown):
        return []
    owner = Resource(ConfigResourceType.BROKER, str(member.node_id))
    hazards = _find_rejected_settings(owner, properties, release, situation.started or member)
    hazards += _check_broker_configs(situation, owner, properties, release, static=True)
    hazards += _check_requirements(owner, properties, release)
    if situation.is_outdated(member):
        return hazards
    # What a node ignores already is no reason to restart it.
    return [hazard for hazard in hazards if hazard.fatal]


def _find_rejected_settings(owner: Resource, properties: Properties, release: str, before: Member) -> list[Hazard]:
    """An invalid value hides the rules that read it, so the corrected file is validated again."""
    hazards: dict[str, Hazard] = {}
    while True:
        violations = validate_start(properties, release, before).violations
        fixes: dict[str, str | None] = {}
        for violation in violations:
            if violation.config not in hazards:
                hazard = _build_static_hazard(owner, hide_unknowns(properties), violation, release)
                hazards[violation.config] = hazard
                fixes.update(hazard.fix)
        if not fixes:
            return list(hazards.values())
        properties = {name: value for name, value in {**properties, **fixes}.items() if value is not None}


def _build_static_hazard(
    owner: Resource, values: Mapping[str, str | None], violation: Violation, release: str
) -> Hazard:
    since = _find_first_release(release, partial(_rejects_setting, values, violation.config))
    finding = Finding(owner, True, _explain(violation, since, "fails to start"))
    is_correctable = _has_been_applied("broker", violation.config, since)
    fix = repair_node_config(values, violation.config, release) if is_correctable else {}
    return Hazard(finding, fatal=True, fix=fix, since=since)


def _rejects_setting(values: Mapping[str, str | None], name: str, release: str) -> bool:
    def list_rejected(configs: Mapping[str, str | None]) -> set[str]:
        return {violation.config for violation in validate_node(configs, release).violations}

    rejected = list_rejected(values)
    text = values.get(name)
    if name in rejected or text is None or split_list(text):
        return name in rejected
    # Before lists were validated, an empty one failed the rule of another config that needs its entries.
    without_it = {key: value for key, value in values.items() if key != name}
    return not rejected <= list_rejected(without_it)


def _build_dynamic_hazard(situation: Situation, owner: Resource, violation: Violation, release: str) -> Hazard:
    is_topic = owner.type == ConfigResourceType.TOPIC
    part, name, text = "topic" if is_topic else "broker", violation.config, violation.value
    since = _find_first_release(release, partial(_is_invalid, part, name, text))
    finding = Finding(owner, False, _explain(violation, since, "fails to start" if is_topic else "ignores it"))
    # A topic's value must change in any case, since it stops the brokers.
    is_correctable = _has_been_applied(part, name, since) and (is_topic or _is_in_effect(situation, owner, since))
    fix = repair_value(part, name, text, release) if is_correctable else {}
    return Hazard(finding, fatal=is_topic, fix=fix, since=since)


def _has_been_applied(part: str, name: str, rejected_since: str) -> bool:
    """Whether an earlier release has the config and accepts the value, so that a correction can keep its effect.

    Otherwise only its author knows the intent: a retention of -1 may mean "forever", but its default deletes data.
    """
    earlier = [release for release in REGISTERING_RELEASES if not is_since(release, rejected_since)]
    return bool(earlier) and definitions(part, earlier[-1]).key_of(name) is not None


def _is_in_effect(situation: Situation, owner: Resource, ignored_since: str) -> bool:
    """Whether a node still applies the owner's value. If all ignore it, a correction would change what they do."""
    releases = _list_reader_releases(situation, owner)
    return any(isinstance(release, str) and not is_since(release, ignored_since) for release in releases)


def _may_be_in_effect(situation: Situation, owner: Resource, ignored_since: str) -> bool:
    releases = _list_reader_releases(situation, owner)
    return any(isinstance(release, Unknown) or not is_since(release, ignored_since) for release in releases)


def _list_reader_releases(situation: Situation, owner: Resource) -> Iterable[str | Unknown]:
    """The releases of the nodes that read the owner's configs."""
    if owner.type == ConfigResourceType.BROKER and owner.name:
        return [member.release for member in situation.members.values() if str(member.node_id) == owner.name]
    return situation.broker_releases


def _is_invalid(part: str, name: str, text: str, release: str) -> bool:
    return bool(definitions(part, release).violations(name, text, None))


def _find_first_release(release: str, is_rejected: Callable[[str], bool]) -> str:
    """The release from which on, up to this one, all reject the input."""
    first = release
    for earlier in reversed(REGISTERING_RELEASES):
        if not is_since(earlier, first):
            if not is_rejected(earlier):
                break
            first = earlier
    return first


def _explain(violation: Violation, since: str, effect: str) -> Violation:
    releases = "Kafka" if since == OLDEST_MEASURED else f"from {since} on, Kafka"
    return replace(violation, rules=(f"{violation.rule}; {releases} {effect} otherwise",))


def list_relevant_unknowns(properties: Properties, release: str, before: Member) -> Iterator[tuple[str, Unknown]]:
    """The configs that could not be checked, and could be a hazard for this release."""
    unknowns = dict(validate_start(properties, release, before).unknowns)
    for name, value in properties.items():
        if not isinstance(value, Unknown):
            continue
        releases = [requirement.release for requirement in changes.REQUIREMENTS if name.endswith(requirement.waiver)]
        if name.endswith(_HANDLER_SUFFIX):
            releases += [removal.release for removal in changes.REMOVED_CLASSES.values()]
        if any(is_since(release, first) for first in releases):
            unknowns[name] = value
    yield from sorted(unknowns.items())


def find_topic_hazards(situation: Situation) -> list[Hazard]:
    """The topic configs that the target rejects. They are fatal if the release that a broker starts with does."""
    configs = _get_dynamic_configs(situation)
    next_releases = (situation.get_next_release(member) for member in situation.starting_members if member.broker)
    broker_releases = {release for release in next_releases if isinstance(release, str)}
    releases = [*sorted(broker_releases, key=release_number, reverse=True), *filter(None, [situation.goal.release])]
    hazards: dict[tuple[Resource, str], Hazard] = {}
    for release in filter(_is_measured, releases):
        for topic, violation in configs.find_invalid_topic_values(release):
            if (topic, violation.config) not in hazards:
                hazard = _build_dynamic_hazard(situation, topic, violation, release)
                hazards[topic, violation.config] = replace(hazard, fatal=release in broker_releases)
    return list(hazards.values())


def _is_measured(release: str) -> bool:
    return is_since(release, OLDEST_MEASURED)


def find_dynamic_hazards(situation: Situation) -> list[Hazard]:
    """The other hazards among the dynamic configs, for the target release."""
    release = situation.goal.release
    if release is None:
        return []
    configs = _get_dynamic_configs(situation)
    hazards: list[Hazard] = []
    for name, removal in sorted(changes.REMOVED_TOPIC_CONFIGS.items()):
        if is_since(release, removal.release):
            may_be_shadowed = may_shadow_topics(configs, situation.broker_members, name, removal)
            hazards += [
                _check_removed(
                    situation, topic, configs[topic], name, removal, static=False, may_be_shadowed=may_be_shadowed
                )
                for topic in _list_topics(configs, name)
            ]
    for owner_name in ("", *map(str, situation.members)):
        owner = Resource(ConfigResourceType.BROKER, owner_name)
        values = configs.get(owner, {})
        hazards += _check_broker_configs(situation, owner, values, release, static=False)
        for name, text in sorted(values.items()) if _is_measured(release) else ():
            violations = definitions("broker", release).violations(name, text, None)
            hazards += [_build_dynamic_hazard(situation, owner, violation, release) for violation in violations]
    return hazards


def find_all_hazards(situation: Situation) -> list[Hazard]:
    """Every hazard that is known."""
    hazards = []
    if not isinstance(situation.facts.dynamic_configs, Unknown):
        hazards += [*find_topic_hazards(situation), *find_dynamic_hazards(situation)]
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
        removal = changes.REMOVED_BROKER_CONFIGS.get(name)
        if removal is not None and is_since(release, removal.release):
            may_be_shadowed = not static and may_shadow_broker(
                _get_dynamic_configs(situation), situation.broker_members, owner, removal
            )
            yield _check_removed(
                situation, owner, configs, name, removal, static=static, may_be_shadowed=may_be_shadowed
            )
        elif not isinstance(value, Unknown):
            yield from _check_class(owner, name, value.strip(), release, static=static)


def _check_class(owner: Resource, name: str, value: str, release: str, *, static: bool) -> Iterator[Hazard]:
    removal = changes.REMOVED_CLASSES.get(value)
    if removal is not None and is_since(release, removal.release):
        text = f"Kafka {removal.release} removed this class, and fails to start with it"
        fix = {name: removal.successors[0]}
        yield Hazard(Finding(owner, static, Violation(name, value, (text,))), fatal=True, fix=fix)


def _check_removed(
    situation: Situation,
    owner: Resource,
    configs: Properties,
    name: str,
    removal: changes.Removal,
    *,
    static: bool,
    may_be_shadowed: bool,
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
        if may_be_shadowed:
            text += ", unless the inherited values are to apply"
    if successors and _may_be_in_effect(situation, owner, removal.release):
        # Dynamic configs are changed before the restarts, when the old binaries must know the successors.
        is_known = static or not situation.crosses(changes.TIMESTAMP_BOUNDS)
        is_applied = _is_in_effect(situation, owner, removal.release) and not may_be_shadowed
        can_move = is_known and is_applied and is_valid_for_successors(owner, value, removal)
        # A value that cannot move is not deleted either, since it would be lost.
        fix = {**dict.fromkeys(successors, value), name: None} if can_move else {}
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
        is_for_listener = key.startswith(LISTENER_PREFIX) and key.endswith(f".{name}")
        if value != "" and (key == name or is_for_listener):
            prefixes.append(key.removesuffix(name))
    return prefixes
