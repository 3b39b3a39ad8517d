"""Finds what must be fixed before nodes start with a new release, by the tables in ``release_changes``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from kafkaproto.config.definitions import Violation
from kafkaproto.config.values import whole_number
from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions import release_changes as changes
from mockcontroller.decisions.configs.audit import Finding
from mockcontroller.metadata.configs import Resource
from mockcontroller.upgrade.cluster import Properties, Upgrade, format_names


@dataclass(frozen=True, slots=True)
class Hazard:
    """A config that the new release rejects or ignores.

    It is ``fatal`` if it stops a node. ``fix`` has the configs to set, or with ``None`` to delete. It is empty if there
    is nothing to do, or if only the operator can choose the value.
    """

    finding: Finding
    fatal: bool
    fix: Mapping[str, str | None] = field(default_factory=dict)


def needs_floor(upgrade: Upgrade) -> bool:
    """Whether a node of the target release would replay a metadata.version that it does not support."""
    if upgrade.level < changes.MINIMUM_LEVEL:
        return is_since(upgrade.target_release, changes.KRAFT_ONLY)
    return upgrade.image.features.has_legacy_record and upgrade.crosses(changes.KRAFT_ONLY)


def needs_migration(upgrade: Upgrade) -> bool:
    """Whether a ZooKeeper migration is unfinished, and a voter may still be able to finalize it."""
    voters = (member for member in upgrade.remaining if member.is_voter)
    return upgrade.image.features.is_migrating and any(voter.predates(changes.KRAFT_ONLY) for voter in voters)


def find_hazards(upgrade: Upgrade) -> list[Hazard]:
    """Check the dynamic configs, and the static configs of the nodes that get new binaries."""
    hazards: list[Hazard] = []
    remaining = {"", *(str(member.node_id) for member in upgrade.remaining)}
    for resource, configs in upgrade.image.configs.items():
        if _is_topic(resource) or (resource.type == ConfigResourceType.BROKER and resource.name in remaining):
            hazards += _check(upgrade, resource, configs, static=False)
    for node_id in sorted({member.node_id for member in upgrade.outdated} & upgrade.properties.keys()):
        resource = Resource(ConfigResourceType.BROKER, str(node_id))
        hazards += _check(upgrade, resource, upgrade.properties[node_id], static=True)
        hazards += _check_requirements(upgrade, resource, upgrade.properties[node_id])
    return hazards


def find_notices(upgrade: Upgrade) -> Iterator[str]:
    """The changes on the way that cannot be checked from outside a node."""
    for notice in changes.NOTICES:
        if not upgrade.crosses(notice.release):
            continue
        nodes = [node_id for node_id, values in upgrade.properties.items() if _prefixes(values, notice.config)]
        if not notice.config:
            yield f"From Kafka {notice.release} on, {notice.text}."
        elif nodes:
            yield f"{notice.config} is set on {format_names('node', nodes)}. From {notice.release} on, {notice.text}."


def _is_topic(resource: Resource) -> bool:
    return resource.type == ConfigResourceType.TOPIC


def _check(upgrade: Upgrade, resource: Resource, configs: Properties, *, static: bool) -> Iterator[Hazard]:
    removed = changes.REMOVED_TOPIC_CONFIGS if _is_topic(resource) else changes.REMOVED_BROKER_CONFIGS
    for name, raw in sorted(configs.items()):
        value = (raw or "").strip()
        change = changes.BOUNDS.get(name) or removed.get(name) or changes.REMOVED_CLASSES.get(value)
        if change is None or not is_since(upgrade.target_release, change.release):
            continue
        fix: Mapping[str, str | None]
        if isinstance(change, changes.Bound):
            number = whole_number(value, 64)
            if number is None or number >= change.lowest:
                continue
            stops = static or _is_topic(resource)
            rule = f"Kafka {change.release} and later need at least {change.lowest}, and " + (
                "fail to start otherwise" if stops else "ignore this value"
            )
            fatal = stops and (static or upgrade.has_fenced_broker or upgrade.crosses(change.release))
            fix = {name: str(change.replacement or change.lowest)}
        elif name in removed:
            # Some of the removed configs hold secrets.
            value = "[hidden]" if raw is None or name.endswith(".key") else value
            successors = [successor for successor in change.successors if successor not in configs]
            rule, fatal, fix = f"Kafka {change.release} removed it", False, {}
            if _is_topic(resource) and not is_since(upgrade.final_release, changes.IGNORES_REMOVED_CONFIGS):
                rule += f", and {upgrade.final_release} rejects other changes to the topic's configs while it is set"
                fix = {name: None}
            if successors:
                rule += f"; use {' and '.join(successors)}"
                if whole_number(value, 64) is not None and (static or not upgrade.crosses(changes.TIMESTAMP_BOUNDS)):
                    fix = {**dict.fromkeys(successors, value), name: None}
        else:
            rule = f"Kafka {change.release} removed this class, and fails to start with it"
            fatal, fix = True, {name: change.successors[0]}
        yield Hazard(Finding(resource, static, Violation(name, value, (rule,))), fatal, fix)


def _check_requirements(upgrade: Upgrade, resource: Resource, configs: Properties) -> Iterator[Hazard]:
    for rule in changes.REQUIREMENTS:
        waived = any(
            (configs[f"{at}{rule.waiver}"] or "true").lower() == "true" for at in _prefixes(configs, rule.waiver)
        )
        if waived or not is_since(upgrade.target_release, rule.release):
            continue
        for prefix in _prefixes(configs, rule.config):
            scopes = _prefixes(configs, rule.needs)
            if not any(prefix.startswith(scope) or scope.startswith(prefix) for scope in scopes):
                text = f"with {rule.config}, Kafka {rule.release} fails to start without it or {rule.waiver}=true"
                yield Hazard(Finding(resource, True, Violation(prefix + rule.needs, "null", (text,))), fatal=True)


def _prefixes(configs: Properties, name: str) -> list[str]:
    """The listener prefixes under which the config is set. The empty prefix stands for all listeners."""
    return [
        key.removesuffix(name)
        for key, value in configs.items()
        if value != "" and (key == name or (key.startswith("listener.name.") and key.endswith(f".{name}")))
    ]
