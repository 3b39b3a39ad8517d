"""The upgrade report: verdict, nodes, blockers, warnings, what was assumed or not checked, and the plan."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, format_level
from kafkaproto.tools.runner import visible
from mockcontroller.decisions.configs.audit import Finding
from mockcontroller.decisions.features.validation import LACKS_IT, Cause, Rejection, Update
from mockcontroller.decisions.quorum.decommission import PERMISSIVE_HIGHEST
from mockcontroller.decisions.release_changes import MINIMUM_LEVEL
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.blockers import Blocker, Report, Role, find_blockers
from mockcontroller.upgrade.cluster import Member, Upgrade, format_names
from mockcontroller.upgrade.document import Item, Section, escape_markdown, render_markdown, render_text
from mockcontroller.upgrade.hazards import Hazard, find_hazards, find_notices, needs_floor, needs_migration
from mockcontroller.upgrade.min_isr import check_min_isr
from mockcontroller.upgrade.plan import Planner, UpgradePlan
from mockcontroller.upgrade.steps import format_steps


class _Blockers(NamedTuple):
    """What stops a node from starting, what Kafka rejects besides, and both together."""

    startup: tuple[Blocker, ...]
    others: Report
    whole: Report


class UpgradeReport:
    """``blocked`` means that Kafka would reject the upgrade now, or that a node would not survive it."""

    def __init__(self, upgrade: Upgrade, *, plan: bool) -> None:
        self._upgrade = upgrade
        self._hazards = find_hazards(upgrade)
        startup, self._others, self._whole = self._find_blockers(upgrade)
        self._blockers = [
            *(self._describe([blocker]) for blocker in startup if not blocker.is_config),
            *map(Item, _describe_hazards(hazard for hazard in self._hazards if hazard.fatal)),
            *map(self._describe, self._group_others()),
        ]
        self.blocked, self.obstacles = self._whole.blocked, self._whole.obstacles
        self.warnings = list(self._warnings())
        self.unchecked = list(self._unchecked())
        self.steps = list(Planner(upgrade, self._hazards).steps()) if plan else None

    @property
    def verdict(self) -> str:
        result = "not blocked"
        if self.blocked:
            result = f"blocked by {_count(len(self._blockers), 'obstacle')}{self._others.or_more}"
        elif self.unchecked:
            result = "no blocker found, but the check is incomplete"
        if self.warnings:
            result += f"; {_count(len(self.warnings), 'warning')}"
        return f"Upgrade from {_level(self._upgrade.level)} to {_level(self._upgrade.target_level)}: {result}"

    def sections(self) -> list[Section]:
        """Everything after the verdict and the cluster id."""
        nodes = [self._node(member) for member in self._upgrade.members]
        rows = [
            (str(node["nodeId"]), node["kind"], _format_state(node), node["release"] or "unknown", _highest(member))
            for node, member in zip(nodes, self._upgrade.members, strict=True)
        ]
        sections = [
            Section("Nodes", rows=[("ID", "ROLE", "STATE", "RELEASE", "SUPPORTS UP TO"), *rows] if rows else ()),
            Section("Blockers", self._blockers, numbered=True),
            Section("Warnings", [*map(Item, self.warnings)]),
            Section("Not checked", [*map(Item, self.unchecked)]),
            Section("Assumed", [*map(Item, self._upgrade.assumptions)]),
        ]
        if self.steps is not None:
            sections.append(format_steps(self.steps))
        elif self.blocked or self.warnings:
            sections.append(Section("Steps", [Item("Add --plan for the commands, in a safe order.")]))
        return [section for section in sections if section.items or section.rows]

    def lines(self) -> Iterator[str]:
        yield self.verdict
        yield visible(self._describe_cluster_id())
        yield from render_text(self.sections())

    def markdown(self) -> Iterator[str]:
        yield f"**{escape_markdown(self.verdict)}**"
        yield ""
        yield escape_markdown(visible(self._describe_cluster_id()))
        yield from render_markdown(self.sections())

    def as_json(self) -> dict[str, Any]:
        upgrade = self._upgrade
        overridable = self._make_overridable()
        whole = self._find_blockers(overridable).whole
        value = {
            "verdict": self.verdict, **whole.as_json(), "complete": not self.unchecked,
            "clusterId": upgrade.cluster_id,
            "nodes": [self._node(member) for member in upgrade.members], "warnings": self.warnings,
            "notChecked": self.unchecked, "assumptions": list(upgrade.assumptions),
        }  # fmt: skip
        if self.steps is not None:
            value |= UpgradePlan.of(overridable, whole, self._hazards).as_json()
            value["plan"] = [step.as_json() for step in self.steps]
        return value

    def format_obstacles(self) -> list[Mapping[str, Any]]:
        """The ``obstacles`` of `as_json`, without planning its steps."""
        whole = self._find_blockers(self._make_overridable()).whole
        return [blocker.as_json() for blocker in whole.obstacles]

    def _make_overridable(self) -> Upgrade:
        """Some scripts insert their own address into the commands of ``obstacles`` and ``steps``, and others don't."""
        context = self._upgrade.context
        return replace(self._upgrade, context=replace(context, connection=context.connection.as_fallback()))

    def _node(self, member: Member) -> dict[str, Any]:
        kind = "broker" if member.is_broker else "voter" if member.is_voter else "non-voter"
        state = {True: "running", False: "not fetching", None: "unknown"}[member.running]
        if self._upgrade.is_gone(member):
            state = "gone"
        elif member.is_broker:
            state = "unfenced" if member.running else "fenced"
        elif member.decommissioned:
            state = "decommissioned"
        elif member.running and member.node_id == self._upgrade.leader_id:
            state = "active"
        age_ms = self._upgrade.fetch_ages_ms.get(member.node_id)
        return {
            "nodeId": member.node_id,
            "kind": kind,
            "state": state,
            "release": member.release,
            "lastFetchAgeMs": age_ms,
        }

    def _describe_cluster_id(self) -> str:
        if self._upgrade.cluster_id is None:
            return "Cluster ID: unverified, since the source does not show it."
        return f"Cluster ID: {self._upgrade.cluster_id}"

    def _find_blockers(self, upgrade: Upgrade) -> _Blockers:
        rejected = find_blockers(upgrade.features, upgrade.updates, upgrade.context)
        startup = {_subject(blocker): blocker for blocker in self._startup_blockers(upgrade)}
        others = tuple(blocker for blocker in rejected.obstacles if _subject(blocker) not in startup)
        return _Blockers(
            startup=tuple(startup.values()),
            others=replace(rejected, obstacles=others),
            whole=replace(rejected, obstacles=(*startup.values(), *others)),
        )

    def _startup_blockers(self, upgrade: Upgrade) -> Iterator[Blocker]:
        """What must be fixed before any node gets new binaries."""
        update, at = Update(METADATA_VERSION, upgrade.target_level), upgrade.context.connection
        if needs_migration(upgrade):
            remedy = "finalize it with the current release: Kafka 4.0 and later cannot"
            yield Blocker(update, Rejection(update, Cause.MIGRATION), None, remedy)
        if needs_floor(upgrade):
            remedy = "before changing binaries, wait for a new metadata snapshot on every node"
            if upgrade.level < MINIMUM_LEVEL:
                remedy += f" after running: {remedies.upgrade_feature(METADATA_VERSION, MINIMUM_LEVEL, at)}"
            yield Blocker(update, Rejection(update, Cause.LEVEL_FLOOR), None, remedy)
        for hazard in self._hazards:
            if hazard.fatal:
                command = remedies.alter_configs(hazard.finding.resource, hazard.fix, at)
                remedy = "change server.properties" if hazard.finding.static else command
                yield Blocker(update, hazard.finding, None, remedy)

    def _group_others(self) -> Iterable[list[Blocker]]:
        groups: dict[object, list[Blocker]] = {}
        for blocker in (blocker for group in self._others.groups() for blocker in group):
            found, key = blocker.found, blocker.in_the_way
            if isinstance(found, Rejection) and found.supported is not None:
                key = blocker.role, blocker.update, found.supported, blocker.node_id in self._upgrade.gone
            groups.setdefault(key, []).append(blocker)
        return groups.values()

    def _describe(self, group: Sequence[Blocker]) -> Item:
        upgrade, first = self._upgrade, group[0]
        found, feature = first.found, first.update.feature
        if isinstance(found, Finding) or first.role is None:
            advice, tool, arguments = first.remedy.partition("kafka-")
            text = f"{_capitalize(found.reason)}." if first.remedy else f"{first.update.refused(found.reason)}."
            text = f"{text} {_capitalize(advice)}{'.' * (bool(advice) and not tool)}".strip()
            return Item(text, [tool + arguments] if tool else [])
        ids = sorted(blocker.node_id for blocker in group if blocker.node_id is not None)
        if found.supported is None:
            text = f"{first.update.refused(found.reason)}."
        else:
            limits = " to ".join(format_level(feature, level) for level in found.supported)
            support = f"no level of {feature}" if found.supported == LACKS_IT else f"only {feature} {limits}"
            nodes = format_names("Broker" if found.cause is Cause.BROKER else "Controller", ids)
            text = f"{nodes} support{'s' * (len(ids) == 1)} {support}."
        if first.role is Role.BROKER and found.supported == LACKS_IT and feature != METADATA_VERSION:
            return Item(
                f"{text} A broker registers it only at a controller of 3.9 or later: restart after the controllers."
            )
        if first.role in (Role.STALE, Role.NO_VOTER):
            state = "Stale registration: not a voter, and not fetching. Decommission"
            if first.role is Role.NO_VOTER:
                state = f"Not a voter. If running, restart with Kafka {upgrade.target_release}; if not, decommission"
            if set(ids) & set(upgrade.features.static_voters):
                state += " after removal from controller.quorum.voters on every node"
            return Item(f"{text} {state}:", [remedies.decommission(node, upgrade.context.connection) for node in ids])
        if first.role is Role.STATIC and first.node_id not in upgrade.context.voters:
            return Item(f"{text} It is not a voter: remove it from that setting on every node.")
        if first.node_id in upgrade.gone and first.role is not Role.BROKER:
            return Item(f"{text} Permanently gone: the plan has the removal.")
        if first.role is Role.BROKER or (first.role is not Role.FENCED_BROKER and upgrade.context.is_running(ids[0])):
            return Item(f"{text} Restart with Kafka {upgrade.target_release}.")
        gone = ",".join(map(str, ids))
        return Item(f"{text} Start with Kafka {upgrade.target_release} or, if permanently gone, pass --gone {gone}.")

    def _warnings(self) -> Iterator[str]:
        upgrade = self._upgrade
        if warning := check_min_isr(upgrade).warning:
            yield warning
        yield from _describe_hazards(hazard for hazard in self._hazards if not hazard.fatal)
        if upgrade.image.features.is_migrating and not needs_migration(upgrade):
            yield "The ZooKeeper migration was never finalized. Kafka 4.x ignores that; ZooKeeper is out of date."
        if upgrade.raises(KRAFT_VERSION):
            if not upgrade.converts_quorum:
                yield (
                    f"Kafka {upgrade.final_release} accepts kraft.version=1, but the quorum stays static, so the plan "
                    "leaves it out. Keep controller.quorum.voters: without it the quorum elects no leader."
                )
            elif self.blocked:
                yield "Kafka's own kafka-features can raise kraft.version irreversibly even if the upgrade fails."
        yield from self._node_warnings()
        yield from find_notices(upgrade)

    def _node_warnings(self) -> Iterator[str]:
        upgrade = self._upgrade
        blocking = {blocker.node_id for blocker in self._whole.obstacles} | upgrade.gone
        if down := [
            member.node_id
            for member in upgrade.members
            if member.running is False and not member.decommissioned and member.node_id not in blocking
        ]:
            nodes = format_names("node", sorted(down))
            yield f"Down, but not blocking this upgrade: {nodes}. To remove one, pass --gone ID."
        topics = upgrade.image.topics
        if gone := {member.node_id for member in upgrade.members if member.is_broker and upgrade.is_gone(member)}:
            hosted = [
                name
                for topic_id, name in topics.items()
                if any(gone.intersection(partition.replicas) for partition in topics.partitions(topic_id).values())
            ]
            if hosted:
                yield f"Unregistering a broker does not move its replicas: reassign {format_names('topic', hosted)}."

    def _unchecked(self) -> Iterator[str]:
        upgrade = self._upgrade
        yield from upgrade.unchecked
        unknown = [member.node_id for member in upgrade.remaining if member.ranges is None]
        if unknown or not upgrade.context.voters:
            nodes = format_names("controller", unknown) if unknown else "the controllers"
            yield f"The release of {nodes}: there is no registration (none exist below 3.7-IV0) and no response."
        if unread := [member.node_id for member in upgrade.outdated if member.node_id not in upgrade.properties]:
            yield f"The static configs of {format_names('node', sorted(unread))}: pass --server-properties."
        if upgrade.converts_quorum and upgrade.context.is_connected is None and len(upgrade.context.voters) > 1:
            yield "Whether every voter is running, which raising kraft.version requires."
        yield from (omission.text for omission in self._whole.omissions)


def _subject(blocker: Blocker) -> object:
    found = blocker.found
    return (found.resource, found.static, found.violation.config) if isinstance(found, Finding) else found.cause


def _describe_hazards(hazards: Iterable[Hazard]) -> Iterator[str]:
    """One line for all topics or nodes that have the same value."""
    owners: dict[tuple[str, str], list[str]] = {}
    for finding in (hazard.finding for hazard in hazards):
        is_topic = finding.resource.type == ConfigResourceType.TOPIC
        noun = "Topic" if is_topic else "server.properties of node" if finding.static else "Dynamic config of broker"
        owners.setdefault((noun, str(finding.violation)), []).append(finding.resource.name or "<default>")
    return (f"{format_names(noun, names)}: {text}." for (noun, text), names in owners.items())


def _format_state(node: dict[str, Any]) -> str:
    """A node that fetched a short while ago may only be paused."""
    if node["state"] == "not fetching" and node["lastFetchAgeMs"] is not None:
        return f"not fetching (last fetch {node['lastFetchAgeMs'] // 1000} s ago)"
    return str(node["state"])


def _level(level: int) -> str:
    return format_level(METADATA_VERSION, level)


def _highest(member: Member) -> str:
    if member.ranges is None:
        return "unknown"
    _, highest = member.ranges.get(METADATA_VERSION, LACKS_IT)
    return "any level" if highest == PERMISSIVE_HIGHEST else _level(highest)


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'s' * (number != 1)}"


def _capitalize(text: str) -> str:
    return text[:1].upper() + text[1:]
