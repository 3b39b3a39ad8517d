"""Plans an upgrade: prepare, restart with new binaries, remove stale nodes, finalize features, clean up.

Each step is applied to a copy of the metadata image, so the feature update is validated against the cluster that the
earlier steps leave behind, by the same code that the mock uses.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages import ConfigRecord, FeatureLevelRecord, UnregisterControllerRecord
from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION, KRAFT_VERSION, METADATA_VERSION, format_level
from mockcontroller.decisions.features.validation import FeatureContext, Update, can_downgrade
from mockcontroller.decisions.release_changes import FEATURE_EFFECTS, MINIMUM_LEVEL
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.metadata.brokers import Brokers
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.metadata.registrations import FeatureRange
from mockcontroller.upgrade import remedies
from mockcontroller.upgrade.blockers import Report, UpgradeContext, find_blockers
from mockcontroller.upgrade.cluster import Upgrade, format_names
from mockcontroller.upgrade.document import render_markdown, render_text
from mockcontroller.upgrade.hazards import Hazard, find_hazards, needs_floor, needs_migration
from mockcontroller.upgrade.min_isr import check_min_isr
from mockcontroller.upgrade.restarts import plan_migration, plan_rolling_restart, plan_second_restart, plan_snapshots
from mockcontroller.upgrade.steps import Phase, Step, format_steps

_MAX_SEPARATE_TOPICS = 3


@dataclass(frozen=True, slots=True)
class UpgradePlan:
    """The commands of an upgrade, as they would go without any manual step. ``whole`` has today's blockers.

    From the step ``loses_metadata`` on, metadata.version cannot be downgraded to its ``present`` level.
    """

    whole: Report
    steps: tuple[Step, ...]
    present: int
    loses_metadata: Step | None

    @classmethod
    def of(cls, upgrade: Upgrade, whole: Report, hazards: Sequence[Hazard]) -> UpgradePlan:
        steps = tuple(Planner(upgrade, hazards, manual=False).steps())
        losing = (
            step
            for step in steps
            if step.update is not None
            and step.update.feature == METADATA_VERSION
            and not can_downgrade(upgrade.features.facts, METADATA_VERSION, step.update.level, upgrade.level)
        )
        return cls(whole, steps, upgrade.level, next(losing, None))

    @property
    def blocked(self) -> bool:
        return self.whole.blocked

    def lines(self) -> Iterator[str]:
        yield from self.whole.lines()
        yield from render_text([format_steps(self.steps)])

    def markdown(self) -> Iterator[str]:
        yield from self.whole.markdown()
        yield from render_markdown([format_steps(self.steps)])

    def as_json(self) -> dict[str, Any]:
        return {
            **self.whole.as_json(),
            "steps": [step.as_json() for step in self.steps],
            "losesMetadataFromStep": self.loses_metadata and self.steps.index(self.loses_metadata) + 1,
        }


def plan_upgrade(situation: FeatureContext, updates: Sequence[Update], around: UpgradeContext) -> UpgradePlan:
    """Plan the commands that lead to these updates. The image is not modified."""
    upgrade = Upgrade(situation, around, tuple(updates))
    return UpgradePlan.of(upgrade, find_blockers(situation, updates, around), find_hazards(upgrade))


class Planner:
    """Makes one plan. Unless ``manual`` is set, it has only commands and assumes that no node restarts."""

    def __init__(self, upgrade: Upgrade, hazards: Sequence[Hazard], *, manual: bool = True) -> None:
        self._upgrade, self._hazards, self._manual = upgrade, hazards, manual
        self._at = upgrade.context.connection
        self._image = upgrade.image.clone()
        self._image.abort_transaction()
        self._features = replace(upgrade.features, image=self._image)
        self._listed = set(upgrade.features.static_voters).union(
            *(upgrade.listed_voters.get(voter, ()) for voter in upgrade.context.voters - upgrade.gone)
        )
        self._marked: list[int] = []

    def steps(self) -> Iterator[Step]:
        upgrade = self._upgrade
        if upgrade.target_level < upgrade.level:
            yield self._raise([Update(METADATA_VERSION, upgrade.target_level)])
            return
        if self._manual and needs_migration(upgrade):
            yield (step := plan_migration(upgrade))
            if not step.restarts:
                return
            self._image.features.migration_state = 0
        yield from self._prepare()
        if self._manual and (restart := plan_rolling_restart(upgrade, self._hazards)):
            self._restart(restart)
            yield from filter(None, (restart, plan_second_restart(upgrade, restart)))
        yield from self._remove_brokers()
        yield from self._remove_controllers()
        yield from self._finalize()
        if self._image.features.at_least(CONTROLLER_UNREGISTRATION_LEVEL):
            for node_id in self._marked:
                command = remedies.unregister_controller(node_id, self._at)
                yield Step(command, f"Delete the registration of controller {node_id}.", phase=Phase.CLEANUP)

    def _prepare(self) -> Iterator[Step]:
        if needs_floor(self._upgrade):
            if self._upgrade.level < MINIMUM_LEVEL:
                step = self._raise([Update(METADATA_VERSION, MINIMUM_LEVEL)])
                yield replace(step, about="Raise metadata.version with the current binaries.", phase=Phase.PREPARE)
            if self._manual:
                yield plan_snapshots(self._upgrade)
        # Kafka validates all of a topic's configs together, so one command must fix them all.
        fixes: dict[Resource, dict[str, str | None]] = {}
        for hazard in self._hazards:
            if hazard.fix and not hazard.finding.static:
                fixes.setdefault(hazard.finding.resource, {}).update(hazard.fix)
            elif hazard.fatal and not hazard.fix and self._manual:
                finding = hazard.finding
                yield Step("", f"Set {finding.violation.config} in server.properties of node {finding.broker_id}.")
        groups: dict[object, list[Resource]] = {}
        for resource, fix in fixes.items():
            groups.setdefault((resource.type, *fix.items()), []).append(resource)
            self._set_configs(resource, fix)
        for resources in groups.values():
            yield from self._alter(resources, fixes[resources[0]])

    def _alter(self, resources: Sequence[Resource], fix: Mapping[str, str | None]) -> Iterator[Step]:
        kind = "topic" if resources[0].type == ConfigResourceType.TOPIC else "broker"
        if kind == "topic" and len(resources) > _MAX_SEPARATE_TOPICS:
            names = [resource.name for resource in resources]
            yield Step(remedies.alter_topics(names, fix, self._at), f"Fix the configs of {format_names(kind, names)}.")
            return
        for resource in resources:
            owner = f"{kind} {resource.name}" if resource.name else "all brokers"
            yield Step(remedies.alter_configs(resource, fix, self._at), f"Fix the configs of {owner}.")

    def _set_configs(self, resource: Resource, values: Mapping[str, str | None]) -> None:
        for name, value in values.items():
            record = ConfigRecord(resource_type=resource.type, resource_name=resource.name, name=name, value=value)
            self._image.configs.set_value(record)

    def _restart(self, step: Step) -> None:
        upgrade, features = self._upgrade, self._features
        ranges = {update.feature: (0, update.level) for update in upgrade.updates}
        brokers, advertised = dict(self._image.brokers), dict(features.advertised)
        for member in upgrade.outdated:
            if member.is_broker:
                supported = tuple(FeatureRange(name, *limits) for name, limits in ranges.items())
                brokers[member.node_id] = brokers[member.node_id]._replace(features=supported)
            else:
                advertised[member.node_id] = ranges
        self._image.brokers = Brokers(brokers)
        self._listed -= {voter for restart in step.restarts for voter in restart.drop_voters}
        self._features = replace(
            features, advertised=advertised, release=upgrade.final_release, silent_voters=frozenset(),
            static_voters=tuple(voter for voter in features.static_voters if voter in self._listed),
        )  # fmt: skip

    def _remove_brokers(self) -> Iterator[Step]:
        brokers = dict(self._image.brokers)
        for member in self._upgrade.members:
            if member.is_broker and self._upgrade.is_gone(member):
                del brokers[member.node_id]
                command = remedies.unregister_broker(member.node_id, self._at)
                yield Step(command, f"Unregister broker {member.node_id}.", phase=Phase.STALE_NODES)
        self._image.brokers = Brokers(brokers)

    def _remove_controllers(self) -> Iterator[Step]:
        upgrade, image = self._upgrade, self._image
        for member in upgrade.members:
            node_id, gone = member.node_id, upgrade.is_gone(member)
            if member.is_broker or node_id in self._listed or not (gone or member.is_stale):
                continue
            if member.is_voter and image.quorum.kraft_version > 0:
                command = remedies.remove_voter(image.quorum, node_id, self._at)
                yield Step(command, f"Remove voter {node_id} from the quorum.", phase=Phase.STALE_NODES)
            if node_id not in image.registrations:
                continue
            blocks = upgrade.features.counts(node_id) and not member.supports(upgrade.updates)
            if blocks or (gone and not member.decommissioned):
                about = f"Decommission controller {node_id}. The command first checks for signs that it is running."
                yield Step(remedies.decommission(node_id, self._at), about, phase=Phase.STALE_NODES)
                image.registrations.unregister(UnregisterControllerRecord(controller_id=node_id))
                if upgrade.level < CONTROLLER_UNREGISTRATION_LEVEL:
                    self._marked.append(node_id)
            elif member.decommissioned:
                self._marked.append(node_id)

    def _finalize(self) -> Iterator[Step]:
        upgrade, level = self._upgrade, self._features.level
        omitted = {update.feature for update in upgrade.updates if update.level < level(update.feature)}
        if upgrade.raises(KRAFT_VERSION) and not upgrade.converts_quorum:
            omitted.add(KRAFT_VERSION)
        min_isr = check_min_isr(upgrade)
        if not min_isr.safe:
            omitted.add(ELIGIBLE_LEADER_REPLICAS_VERSION)
        elif min_isr.pin is not None:
            self._set_configs(ALL_BROKERS, pinned := {MIN_INSYNC_REPLICAS: str(min_isr.pin)})
            about = f"Keep {MIN_INSYNC_REPLICAS} at {min_isr.pin} by setting it cluster-wide."
            yield Step(remedies.alter_configs(ALL_BROKERS, pinned, self._at), about, phase=Phase.FINALIZE)
        raised = [update for update in upgrade.updates if update.level > level(update.feature)]
        if updates := [update for update in raised if update.feature not in omitted]:
            step = self._raise(updates)
            if upgrade.version is not None and not omitted:
                step = replace(step, command=remedies.upgrade_release(upgrade.version, self._at))
            yield step

    def _raise(self, updates: Sequence[Update]) -> Step:
        features = self._features
        updates = sorted(updates, key=lambda update: update.feature != METADATA_VERSION)
        before = features.level(updates[0].feature)
        parts, reversible = [], True
        for update in updates:
            name, old = update.feature, features.level(update.feature)
            effect = "" if old else FEATURE_EFFECTS.get(name, "")
            if not can_downgrade(features.facts, name, update.level, old) or name == ELIGIBLE_LEADER_REPLICAS_VERSION:
                reversible, effect = False, effect or f"cannot be downgraded to {format_level(name, old)}"
            parts.append(f"{name}={format_level(name, update.level)} {effect}".strip())
        obstacles = find_blockers(features, updates, self._upgrade.context).obstacles
        for update in () if obstacles else updates:
            self._image.features.set_level(FeatureLevelRecord(name=update.feature, feature_level=update.level), 0)
        command = remedies.upgrade_features({update.feature: update.level for update in updates}, self._at)
        return Step(
            command, "Finalize the features.", updates[0], before, obstacles, reversible, Phase.FINALIZE,
            tuple(updates), effects=tuple(parts),
        )  # fmt: skip
