"""Finds the configs that a Kafka release rejects or ignores.

The sources are the config rules that were measured on each release, and the tables in ``release_changes``.

The ``owner`` of a config is the resource that sets it: a topic, one node, or all brokers. The successors of a removed
config are the configs that replace it.

The first of these that applies decides the fix of a rejected value:

1. A dynamic broker config that the brokers already ignore is left, since a correction would put it into effect.
2. A value that every release rejects is left to the operator, since its intent is unknown.
3. An empty entry or an empty config is removed, as is ``inter.broker.listener.name`` on a controller.
4. A number that is out of range becomes the nearest limit, or the default if it is negative.
5. Any other value is left to the operator.

``kafkaupgrade`` defines the terms *situation* and *member*.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial

from kafkaproto.common.constants import LISTENER_PREFIX, ConfigResourceType
from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import Violation
from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.node_rules import OLDEST_MEASURED, validate_node
from kafkaproto.config.repairs import repair_node_config, repair_value
from kafkaproto.config.values import TRIMMED
from kafkaproto.kraft.controller_rules import release_changes as changes
from kafkaproto.kraft.controller_rules.configs.findings import Finding
from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.protocol.releases import REGISTERING_RELEASES, is_since, release_number
from kafkaproto.schema.secrets import HIDDEN
from kafkaupgrade.checks.static_validation import hide_unknowns, validate_start
from kafkaupgrade.checks.successors import is_valid_for_successors, may_shadow_broker, may_shadow_topics
from kafkaupgrade.facts.cluster import Properties
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, require

_HANDLER_SUFFIX = ".callback.handler.class"
"""The suffix of the configs that can name one of the removed classes."""


@dataclass(frozen=True, slots=True)
class Hazard:
    """A config that a release rejects or ignores.

    A hazard is ``fatal`` if it stops a node. ``fix`` has the configs to set, where ``None`` deletes a config. The fix
    is empty if there is nothing to do, or if only the operator can choose the value.
    """

    finding: Finding
    fatal: bool
    fix: Mapping[str, str | None] = field(default_factory=dict)
    since: str | None = None
    """The first release that rejects the config, if a measured rule rejects it."""


def find_static_hazards(situation: Situation, member: Member) -> list[Hazard]:
    """Return the hazards among the known values of a node's file, for the release that the node starts with."""
    properties = member.config.next
    release = situation.get_next_release(member)
    if isinstance(properties, Unknown) or isinstance(release, Unknown):
        return []

    owner = Resource(ConfigResourceType.BROKER, str(member.node_id))
    hazards = _find_rejected_settings(owner, properties, release, before_start=situation.started or member)
    hazards += _check_broker_configs(situation, owner, properties, release, static=True)
    hazards += _check_requirements(owner, properties, release)
    if situation.is_outdated(member):
        return hazards
    # A config that the node already ignores does not justify a restart.
    return [hazard for hazard in hazards if hazard.fatal]


def _find_rejected_settings(
    owner: Resource, properties: Properties, release: str, before_start: Member
) -> list[Hazard]:
    """Return a hazard for each setting that keeps the node from starting with the release.

    An invalid value hides the rules that read it, so the corrected file is validated again until no new fix appears.
    ``before_start`` is the node as it was before it starts with these properties.
    """
    hazards: dict[str, Hazard] = {}
    while True:
        violations = validate_start(properties, release, before_start).violations
        fixes: dict[str, str | None] = {}
        for violation in violations:
            if violation.config not in hazards:
                hazard = _build_static_hazard(owner, hide_unknowns(properties), violation, release)
                hazards[violation.config] = hazard
                fixes.update(hazard.fix)
        if not fixes:
            return list(hazards.values())

        corrected = {**properties, **fixes}
        properties = {name: value for name, value in corrected.items() if value is not None}


def _build_static_hazard(
    owner: Resource, values: Mapping[str, str | None], violation: Violation, release: str
) -> Hazard:
    since = _find_first_rejecting_release(release, partial(_rejects_setting, values, violation.config))
    finding = Finding(owner, static=True, violation=_append_effect(violation, since, "fails to start"))
    if not _was_ever_applied("broker", violation.config, since):
        return Hazard(finding, fatal=True, since=since)
    fix = repair_node_config(values, violation.config, release)
    return Hazard(finding, fatal=True, fix=fix, since=since)


def _rejects_setting(values: Mapping[str, str | None], name: str, release: str) -> bool:
    """Return whether the release rejects a node's configs because of the setting with this name."""
    rejected_names = _list_rejected_names(values, release)
    if name in rejected_names:
        return True
    text = values.get(name)
    is_empty_list = text is not None and not split_list(text)
    if not is_empty_list:
        return False

    # Before lists were validated, an empty list failed the rule of another config that needs its entries.
    other_values = {key: value for key, value in values.items() if key != name}
    rejected_only_with_setting = rejected_names - _list_rejected_names(other_values, release)
    return bool(rejected_only_with_setting)


def _list_rejected_names(values: Mapping[str, str | None], release: str) -> set[str]:
    return {violation.config for violation in validate_node(values, release).violations}


def _build_dynamic_hazard(situation: Situation, owner: Resource, violation: Violation, release: str) -> Hazard:
    """Build the hazard for an invalid dynamic config. Only a topic config is fatal: a broker config is ignored."""
    is_topic = owner.type == ConfigResourceType.TOPIC
    config_type = "topic" if is_topic else "broker"
    effect = "fails to start" if is_topic else "ignores it"
    since = _find_first_rejecting_release(release, partial(_is_invalid, config_type, violation.config, violation.value))
    finding = Finding(owner, static=False, violation=_append_effect(violation, since, effect))

    was_applied = _was_ever_applied(config_type, violation.config, since)
    # A topic's value must change in any case, since it stops the brokers.
    if was_applied and (is_topic or _is_in_effect(situation, owner, since)):
        fix = repair_value(config_type, violation.config, violation.value, release)
        return Hazard(finding, fatal=is_topic, fix=fix, since=since)
    return Hazard(finding, fatal=is_topic, since=since)


def _was_ever_applied(config_type: str, name: str, rejected_since: str) -> bool:
    """Return whether an earlier release defines the config and accepts its value.

    Only then can a correction keep the effect of the value. Otherwise only its author knows the intent: a retention
    of -1 may mean "forever", but the default retention deletes data.
    """
    earlier_releases = [release for release in REGISTERING_RELEASES if not is_since(release, rejected_since)]
    if not earlier_releases:
        return False
    return definitions(config_type, earlier_releases[-1]).key_of(name) is not None


def _is_in_effect(situation: Situation, owner: Resource, ignored_since: str) -> bool:
    """Return whether some node is known to still apply the owner's value.

    If all nodes ignore the value, a correction would change their behaviour.
    """
    releases = _list_reader_releases(situation, owner)
    return any(isinstance(release, str) and not is_since(release, ignored_since) for release in releases)


def _may_be_in_effect(situation: Situation, owner: Resource, ignored_since: str) -> bool:
    """Return whether some node applies the owner's value, or has an unknown release that might."""
    releases = _list_reader_releases(situation, owner)
    return any(isinstance(release, Unknown) or not is_since(release, ignored_since) for release in releases)


def _list_reader_releases(situation: Situation, owner: Resource) -> Iterable[str | Unknown]:
    """Return the releases of the nodes that read the owner's configs."""
    if owner.type == ConfigResourceType.BROKER and owner.name:
        return [member.release for member in situation.members.values() if str(member.node_id) == owner.name]
    return situation.broker_releases


def _is_invalid(config_type: str, name: str, text: str, release: str) -> bool:
    return bool(definitions(config_type, release).violations(name, text, metadata_version=None))


def _find_first_rejecting_release(release: str, is_rejected_by: Callable[[str], bool]) -> str:
    """Return the earliest release from which every release up to ``release`` rejects the input."""
    first_release = release
    for candidate in reversed(REGISTERING_RELEASES):
        if is_since(candidate, first_release):
            continue
        if not is_rejected_by(candidate):
            break
        first_release = candidate
    return first_release


def _append_effect(violation: Violation, since: str, effect: str) -> Violation:
    """Extend the violated rule by what Kafka does with such a value, and from which release on."""
    subject = "Kafka" if since == OLDEST_MEASURED else f"from {since} on, Kafka"
    return replace(violation, rules=(f"{violation.rule}; {subject} {effect} otherwise",))


def list_relevant_unknowns(properties: Properties, release: str, before_start: Member) -> Iterator[tuple[str, Unknown]]:
    """Yield the name and the reason for each config that could not be checked but could be a hazard for the release."""
    unknowns = dict(validate_start(properties, release, before_start).unknowns)
    for name, value in properties.items():
        if isinstance(value, Unknown) and _may_hide_hazard(name, release):
            unknowns[name] = value
    yield from sorted(unknowns.items())


def _may_hide_hazard(name: str, release: str) -> bool:
    """Return whether the config may waive a requirement of the release, or may name a class that it has removed."""
    first_releases = [requirement.release for requirement in changes.REQUIREMENTS if name.endswith(requirement.waiver)]
    if name.endswith(_HANDLER_SUFFIX):
        first_releases += [removal.release for removal in changes.REMOVED_CLASSES.values()]
    return any(is_since(release, first_release) for first_release in first_releases)


def find_topic_hazards(situation: Situation) -> list[Hazard]:
    """Return the topic configs that the target release or a starting broker rejects.

    A hazard is fatal only if the release that some broker starts with rejects the config.
    """
    configs = _get_dynamic_configs(situation)
    next_releases = [situation.get_next_release(member) for member in situation.starting_members if member.broker]
    broker_releases = {release for release in next_releases if isinstance(release, str)}
    # The first hazard for a config is kept, so the brokers' releases come before the target.
    releases = sorted(broker_releases, key=release_number, reverse=True)
    if situation.goal.release:
        releases.append(situation.goal.release)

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
    """Return the removed topic configs, and the hazards among the dynamic broker configs, for the target release."""
    release = situation.goal.release
    if release is None:
        return []

    configs = _get_dynamic_configs(situation)
    hazards = list(_check_removed_topic_configs(situation, configs, release))
    # The empty name selects the cluster-wide configs.
    for owner_name in ("", *map(str, situation.members)):
        owner = Resource(ConfigResourceType.BROKER, owner_name)
        values = configs.get(owner, {})
        hazards += _check_broker_configs(situation, owner, values, release, static=False)
        if not _is_measured(release):
            continue
        for name, text in sorted(values.items()):
            violations = definitions("broker", release).violations(name, text, metadata_version=None)
            hazards += [_build_dynamic_hazard(situation, owner, violation, release) for violation in violations]
    return hazards


def find_all_hazards(situation: Situation) -> list[Hazard]:
    """Return the hazards among all dynamic and static configs that are known."""
    hazards = []
    if not isinstance(situation.facts.dynamic_configs, Unknown):
        hazards += find_topic_hazards(situation)
        hazards += find_dynamic_hazards(situation)
    for member in situation.members.values():
        hazards += find_static_hazards(situation, member)
    return hazards


def _list_topics_with(configs: DynamicConfigs, name: str) -> list[Resource]:
    return [owner for owner in configs.find_owners(name) if owner.type == ConfigResourceType.TOPIC]


def _get_dynamic_configs(situation: Situation) -> DynamicConfigs:
    return require("the dynamic configs", situation.facts.dynamic_configs)


def _check_removed_topic_configs(situation: Situation, configs: DynamicConfigs, release: str) -> Iterator[Hazard]:
    """Yield a hazard for each topic and each of its configs that the release has removed."""
    for name, removal in sorted(changes.REMOVED_TOPIC_CONFIGS.items()):
        if not is_since(release, removal.release):
            continue
        may_be_shadowed = may_shadow_topics(configs, situation.broker_members, name, removal)
        for topic in _list_topics_with(configs, name):
            yield _build_removal_hazard(
                situation,
                topic,
                configs[topic],
                name=name,
                removal=removal,
                static=False,
                may_be_shadowed=may_be_shadowed,
            )


def _check_broker_configs(
    situation: Situation, owner: Resource, configs: Properties, release: str, *, static: bool
) -> Iterator[Hazard]:
    """Yield a hazard for each broker config that the release has removed, or that names a removed class."""
    for name, value in sorted(configs.items()):
        removal = changes.REMOVED_BROKER_CONFIGS.get(name)
        if removal is not None and is_since(release, removal.release):
            may_be_shadowed = False
            if not static:
                dynamic_configs = _get_dynamic_configs(situation)
                may_be_shadowed = may_shadow_broker(dynamic_configs, situation.broker_members, owner, removal)
            yield _build_removal_hazard(
                situation, owner, configs, name=name, removal=removal, static=static, may_be_shadowed=may_be_shadowed
            )
        elif not isinstance(value, Unknown):
            yield from _check_removed_class(owner, name, value.strip(TRIMMED), release, static=static)


def _check_removed_class(owner: Resource, name: str, value: str, release: str, *, static: bool) -> Iterator[Hazard]:
    removal = changes.REMOVED_CLASSES.get(value)
    if removal is not None and is_since(release, removal.release):
        text = f"Kafka {removal.release} removed this class, and fails to start with it"
        finding = Finding(owner, static, Violation(name, value, rules=(text,)))
        yield Hazard(finding, fatal=True, fix={name: removal.successors[0]})


def _build_removal_hazard(
    situation: Situation,
    owner: Resource,
    configs: Properties,
    *,
    name: str,
    removal: changes.Removal,
    static: bool,
    may_be_shadowed: bool,
) -> Hazard:
    """Build the hazard for a removed config, with a fix that moves its value to the successors if that is safe.

    ``may_be_shadowed`` says whether an inherited config may take precedence over the removed config.
    """
    value = _redact_value(name, configs[name])
    unset_successors = [successor for successor in removal.successors if successor not in configs]
    is_topic = owner.type == ConfigResourceType.TOPIC
    blocks_changes = is_topic and not is_since(situation.final_release, changes.ALWAYS_IGNORES_REMOVED_CONFIGS)

    fix: dict[str, str | None] = {}
    must_preserve_value = bool(unset_successors) and _may_be_in_effect(situation, owner, removal.release)
    if must_preserve_value:
        # A value that cannot move is not deleted either, since it would be lost.
        if _can_move_value(situation, owner, value, removal, static=static, may_be_shadowed=may_be_shadowed):
            fix = {**dict.fromkeys(unset_successors, value), name: None}
    elif blocks_changes:
        fix = {name: None}

    text = _describe_removal(removal, unset_successors, blocks_changes=blocks_changes, may_be_shadowed=may_be_shadowed)
    finding = Finding(owner, static, Violation(name, value, rules=(text,)))
    return Hazard(finding, fatal=False, fix=fix)


def _redact_value(name: str, value: str | Unknown) -> str:
    """Return the trimmed value of a removed config, or a placeholder if the value is unknown or secret."""
    is_secret = name.endswith(".key")  # such as delegation.token.master.key
    if isinstance(value, Unknown) or is_secret:
        return HIDDEN
    return value.strip(TRIMMED)


def _can_move_value(
    situation: Situation, owner: Resource, value: str, removal: changes.Removal, *, static: bool, may_be_shadowed: bool
) -> bool:
    """Return whether the successors can take the value of a removed config without a change in behaviour."""
    # Dynamic configs are changed before the restarts, when the old binaries must know the successors.
    knows_successors = static or not situation.crosses(changes.TIMESTAMP_BOUNDS)
    is_applied = _is_in_effect(situation, owner, removal.release) and not may_be_shadowed
    return knows_successors and is_applied and is_valid_for_successors(owner, value, removal)


def _describe_removal(
    removal: changes.Removal, unset_successors: list[str], *, blocks_changes: bool, may_be_shadowed: bool
) -> str:
    """Describe which release removed a config, and what to use instead."""
    text = f"Kafka {removal.release} removed it"
    if blocks_changes:
        text += ", and 4.0 to 4.2.0 reject other changes to the topic's configs while it is set"
    if unset_successors:
        text += f"; use {' and '.join(unset_successors)}"
        if may_be_shadowed:
            text += ", unless the inherited values are to apply"
    return text


def _check_requirements(owner: Resource, configs: Properties, release: str) -> Iterator[Hazard]:
    """Yield a hazard for each config that the release requires alongside another config, but that is not set."""
    for requirement in changes.REQUIREMENTS:
        if not is_since(release, requirement.release) or _may_be_waived(configs, requirement.waiver):
            continue
        satisfied_prefixes = list_prefixes(configs, requirement.needs)
        for prefix in list_prefixes(configs, requirement.config):
            if any(_prefixes_overlap(prefix, satisfied) for satisfied in satisfied_prefixes):
                continue
            text = (
                f"with {requirement.config}, Kafka {requirement.release} fails to start without it or "
                f"{requirement.waiver}=true"
            )
            violation = Violation(config=prefix + requirement.needs, value="null", rules=(text,))
            yield Hazard(Finding(owner, static=True, violation=violation), fatal=True)


def _prefixes_overlap(first: str, second: str) -> bool:
    """Return whether one listener prefix includes the other, as the empty prefix includes every listener."""
    return first.startswith(second) or second.startswith(first)


def _may_be_waived(configs: Properties, waiver: str) -> bool:
    """Return whether the waiver is true or unknown under any listener prefix.

    `list_relevant_unknowns` reports an unknown waiver, so it is not reported as a hazard too.
    """
    values = [configs[prefix + waiver] for prefix in list_prefixes(configs, waiver)]
    return any(isinstance(value, Unknown) or value.strip(TRIMMED).lower() == "true" for value in values)


def list_prefixes(configs: Properties, name: str) -> list[str]:
    """Return the listener prefixes under which the config is set. The empty prefix applies to all listeners."""
    prefixes = []
    for key, value in configs.items():
        is_for_listener = key.startswith(LISTENER_PREFIX) and key.endswith(f".{name}")
        if value != "" and (key == name or is_for_listener):
            prefixes.append(key.removesuffix(name))
    return prefixes
