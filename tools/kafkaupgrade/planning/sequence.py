"""The plan stage, which orders the steps so that the invariants hold, and verifies each step in a `Simulation`.

Steps that add redundancy come before the first stop: voters are removed and repaired, nodes that are down are started,
and replicas are reassigned. Steps that cannot be undone come last.

``kafkaupgrade`` defines the terms *situation* and *layout*.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from kafkaproto.common.constants import MIN_INSYNC_REPLICAS
from kafkaproto.kraft.controller_rules.features import Update
from kafkaproto.kraft.controller_rules.release_changes import MINIMUM_LEVEL
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.checks.config_hazards import find_all_hazards
from kafkaupgrade.checks.finalization import select_downgrades, select_updates
from kafkaupgrade.checks.findings import Finding
from kafkaupgrade.checks.rules.min_isr import compare_min_isr
from kafkaupgrade.checks.rules.partitions import find_departed_brokers, find_only_copies, no_only_copy_is_given_up
from kafkaupgrade.checks.rules.quorum import list_displaced_voters
from kafkaupgrade.checks.rules.startup import needs_floor, needs_migration
from kafkaupgrade.facts.partitions import Layout
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown, collect_until_unknown, require
from kafkaupgrade.planning import (
    config_steps,
    decision_steps,
    feature_steps,
    membership_steps,
    restart_steps,
    strimzi,
    transitions,
)
from kafkaupgrade.planning.gate_access import describe_missing_access
from kafkaupgrade.planning.registration_removal import RegistrationRemoval
from kafkaupgrade.planning.simulation import Simulation
from kafkaupgrade.planning.steps import ConfigChange, Phase, Step
from kafkaupgrade.text.phrases import capitalize

_CHOSEN_BY_OPERATOR = "VALUE"
"""The placeholder that the simulation uses for a config value that the operator has yet to choose."""
_NO_MIGRATION = 0
"""The migration state of a cluster that is not migrating from ZooKeeper."""


def plan_steps(situation: Situation, present_findings: Sequence[Finding]) -> list[Step]:
    """Plan the steps to the goal, given the findings about the present cluster."""
    planner = _Planner(situation)
    steps = collect_until_unknown(partial(planner.iter_steps, present_findings), decision_steps.plan_early_end)
    steps = _warn_of_missing_access(situation, steps)
    if situation.is_strimzi:
        steps = strimzi.describe_as_resource_changes(situation, steps)

    # A fact that should have been readable may hide a hazard for any step.
    unreadable = [
        finding for finding in present_findings if finding.unknown is not None and not finding.unknown.inherent
    ]
    return [replace(step, findings=(*step.findings, *unreadable)) for step in steps]


def _warn_of_missing_access(situation: Situation, steps: list[Step]) -> list[Step]:
    """Say in the first gated step what any gate will lack, so that the operator does not find out halfway through."""
    gated_steps = [step for step in steps if step.restarts or step.health]
    if not gated_steps:
        return steps
    stopped_ids = {restart.node_id for step in gated_steps for restart in step.restarts if restart.ok_to_stop}
    warning = describe_missing_access(situation, stops_brokers=not stopped_ids.isdisjoint(situation.facts.brokers))
    if warning is None:
        return steps
    return [replace(step, open_question=warning) if step is gated_steps[0] else step for step in steps]


class _Planner:
    """Generates the steps of one plan, and advances a simulation past each step.

    The methods that yield steps are named after what those steps do. Each step is planned on the simulated result of
    the earlier steps, so the generators must be consumed in order.
    """

    def __init__(self, situation: Situation) -> None:
        self._simulation = Simulation(situation)
        self._connection = situation.connection
        self._ids_in_decisions: set[int] = set()
        """The nodes that the decisions at the beginning of the plan name."""
        self._has_restarted = False

    @property
    def _situation(self) -> Situation:
        """The simulated cluster after the steps so far."""
        return self._simulation.situation

    def iter_steps(self, present_findings: Sequence[Finding]) -> Iterator[Step]:
        """Yield all steps of the plan in order. Raises ``UnknownFactError`` at a step that needs an unknown fact."""
        decisions = [finding for finding in present_findings if finding.needs_operator]
        for finding in decisions:
            self._ids_in_decisions.update(finding.node_ids)
            yield decision_steps.plan_decision(finding)
        # A partition's only copy concerns just its topic, so the rest can still be planned. Any other decision may
        # change every later step.
        if any(finding.rule != no_only_copy_is_given_up.name for finding in decisions):
            return

        if not self._situation.is_copy:
            require("a leader", self._situation.facts.quorum.has_leader)
        if self._situation.is_downgrade:
            yield from self._downgrade()
        else:
            yield from self._upgrade()

    def _downgrade(self) -> Iterator[Step]:
        yield from self._restart(restart_steps.plan_starts(self._situation))
        if select_downgrades(self._situation):
            yield self._change_levels(feature_steps.plan_downgrade(self._situation))

    def _upgrade(self) -> Iterator[Step]:
        if needs_migration(self._situation):
            migration_step = restart_steps.plan_unfinished_migration(self._situation)
            if migration_step is not None:
                yield migration_step
                return

        yield from self._remove_gone_voters()
        yield from self._fix_dynamic_configs()
        if self._is_below_minimum_level:
            # Raising the level cannot be undone, so its gate tolerates no defect.
            yield from self._restore_redundancy()
        yield from self._raise_to_minimum_level()

        yield from self._repair_voters()
        yield from self._choose_static_configs()
        yield from self._restart_nodes()

        removal = RegistrationRemoval(self._simulation)
        yield from removal.unregister_brokers(self._ids_in_decisions)
        yield from removal.decommission_controllers()
        yield from self._finalize()
        yield from removal.delete_registrations()

    def _remove_gone_voters(self) -> Iterator[Step]:
        """Remove the voters that were declared gone from a dynamic quorum.

        Removing a dead voter never raises the majority, so it is always safe, and may make later restarts safe.
        """
        if self._situation.goal.gone.isdisjoint(self._situation.voter_ids) or not self._situation.is_dynamic:
            return
        for voter_id, voter in self._situation.voters.items():
            if not self._situation.is_gone(self._situation.facts.controllers[voter_id]):
                continue
            step = membership_steps.plan_voter_removal(self._situation, voter)
            yield self._simulation.apply_step(step, transitions.remove_voters(self._situation, [voter_id]))

    def _repair_voters(self) -> Iterator[Step]:
        """Make each controller that runs with a new directory a voter again."""
        for voter in list_displaced_voters(self._situation):
            step = membership_steps.plan_voter_repair(self._situation, voter)
            yield self._simulation.apply_step(step, transitions.repair_voter(self._situation, voter.voter_id))

    def _fix_dynamic_configs(self) -> Iterator[Step]:
        """Apply the fixes of all hazards among the dynamic configs."""
        # Kafka validates all of a topic's configs together, so one command must fix them all.
        fixes: dict[Resource, dict[str, str | None]] = {}
        reasons: dict[Resource, str] = {}
        for hazard in find_all_hazards(self._situation):
            if hazard.fix and not hazard.finding.static:
                reasons.setdefault(hazard.finding.resource, f"{capitalize(hazard.finding.reason)}.")
                fixes.setdefault(hazard.finding.resource, {}).update(hazard.fix)
        if not fixes:
            return

        steps = [
            replace(step, reason=reasons[step.config_change.resources[0]])
            for step in config_steps.plan_config_fixes(fixes, self._connection)
            if step.config_change is not None
        ]
        yield from self._simulation.apply_steps(steps, transitions.alter_configs(self._situation.facts, fixes))

    def _choose_static_configs(self) -> Iterator[Step]:
        """Ask the operator to set each config that a node needs to start, and that has no automatic fix."""
        for hazard in find_all_hazards(self._situation):
            node_id = hazard.finding.broker_id
            needs_choice = hazard.fatal and not hazard.fix
            if not needs_choice or node_id is None:
                continue
            name = hazard.finding.violation.config
            step = config_steps.plan_choice(self._situation, node_id, name)
            step = replace(step, reason=f"{capitalize(hazard.finding.reason)}.")
            outcome = transitions.edit_file(self._situation.facts, node_id, {name: _CHOSEN_BY_OPERATOR})
            yield self._simulation.apply_step(step, outcome)

    @property
    def _is_below_minimum_level(self) -> bool:
        return needs_floor(self._situation) and self._situation.level < MINIMUM_LEVEL

    def _raise_to_minimum_level(self) -> Iterator[Step]:
        """Raise metadata.version to the lowest level that the target release can read."""
        if self._is_below_minimum_level:
            updates = [Update(METADATA_VERSION, MINIMUM_LEVEL)]
            about = "Raise metadata.version with the current binaries."
            step = feature_steps.plan_raise(self._situation, updates, about, Phase.PREPARE)
            yield self._change_levels(self._require_health(step))
            # The old level stays in the log until a snapshot replaces its record.
            self._simulation.assume(transitions.change_log(self._situation.facts, has_legacy_level=True))

    def _list_movable_layouts(self) -> list[Layout]:
        """Return the layouts with a replica on a departed broker, and a complete copy on another broker."""
        if isinstance(self._situation.facts.partitions, Unknown):
            return []
        only_copies = set(find_only_copies(self._situation))
        departed_ids = find_departed_brokers(self._situation)
        hosted_layouts = dict.fromkeys(self._situation.partitions.find_layouts_on(departed_ids))
        return [layout for layout in hosted_layouts if layout not in only_copies]

    def _list_reassignable_layouts(self) -> list[Layout]:
        """Return the movable layouts that have a leader by now, without which a reassignment never completes."""
        return [layout for layout in self._list_movable_layouts() if layout.has_leader]

    def _reassign(self) -> Iterator[Step]:
        """Move the replicas of departed brokers to the remaining brokers."""
        layouts = self._list_reassignable_layouts()
        if not layouts:
            return

        departed_ids = find_departed_brokers(self._situation)
        step = membership_steps.plan_reassignment(self._situation, layouts, departed_ids)

        # Catching up changes the layouts, so they are listed again.
        self._simulation.assume(transitions.catch_up(self._situation))
        outcome = transitions.reassign(self._situation, self._list_reassignable_layouts(), departed_ids)
        yield self._simulation.apply_step(step, outcome)

    def _restore_redundancy(self) -> Iterator[Step]:
        """Reassign the replicas of departed brokers, and start the nodes that cannot wait for the rolling restart."""
        if needs_migration(self._situation) or needs_floor(self._situation):
            # Both need the present binaries, so the nodes that are down start without being upgraded.
            yield from self._restart(restart_steps.plan_starts(self._situation))
        elif self._list_movable_layouts() or restart_steps.has_incomplete_voter_list(self._situation):
            # A reassignment needs its leaders and its targets to be running, and a stop needs the other replicas.
            yield from self._restart(restart_steps.plan_rolling_restart(self._situation, edits={}, only_down=True))
        yield from self._reassign()

    def _restart_nodes(self) -> Iterator[Step]:
        """Take all steps that start or restart nodes, and the reassignment that precedes the first stop."""
        must_finalize_migration = needs_migration(self._situation)
        must_write_snapshots = needs_floor(self._situation)

        yield from self._restore_redundancy()
        yield from self._complete_voter_lists()

        if must_finalize_migration:
            yield from self._finalize_migration()

        edits: restart_steps.Edits = {}
        if must_write_snapshots:
            # The rolling restart restores the setting that forces the snapshots.
            edits = restart_steps.list_snapshot_settings(self._situation)
            yield from self._force_snapshots()

        yield from self._restart(restart_steps.plan_rolling_restart(self._situation, edits))
        self._forget_dropped_voters()
        yield from self._restart(restart_steps.plan_second_restart(self._situation))

    def _complete_voter_lists(self) -> Iterator[Step]:
        """Give each node of a static quorum every voter. The voters come last, since only they change the leader."""
        yield from self._restart(restart_steps.plan_voter_list_restarts(self._situation, of_voters=False))
        step = restart_steps.plan_voter_list_restarts(self._situation, of_voters=True)
        if step is not None:
            yield from self._restart(step)
            self._simulation.assume(transitions.admit_listed_voters(self._situation))

    def _finalize_migration(self) -> Iterator[Step]:
        """End the ZooKeeper migration by restarting the controllers without the migration configs."""
        yield from self._restart(self._require_health(restart_steps.plan_migration_restarts(self._situation)))
        outcome = transitions.change_log(self._situation.facts, migration_state=_NO_MIGRATION)
        self._simulation.assume(outcome)

    def _force_snapshots(self) -> Iterator[Step]:
        """Make the nodes write snapshots, so that none replays a metadata.version that the target cannot read."""
        yield from self._restart(restart_steps.plan_snapshot_restarts(self._situation))
        outcome = transitions.change_log(self._situation.facts, has_legacy_level=False, begins_with_snapshot=False)
        self._simulation.assume(outcome)

    def _restart(self, step: Step | None) -> Iterator[Step]:
        """Simulate a restart step and yield it with its findings, unless the step is ``None``."""
        if step is not None:
            self._has_restarted = True
            yield self._simulation.restart(step)

    def _forget_dropped_voters(self) -> None:
        """Remove the gone voters that no voter lists any more, since those lists define a static quorum."""
        quorum = self._situation.facts.quorum
        if quorum.is_dynamic is False and not isinstance(quorum.voters, Unknown):
            dropped_ids = self._situation.goal.gone - self._situation.listed_ids
            self._simulation.assume(transitions.remove_voters(self._situation, dropped_ids))

    def _finalize(self) -> Iterator[Step]:
        """Raise the feature levels, after preserving min.insync.replicas if the new levels would change it."""
        updates = select_updates(self._situation)
        if not updates:
            return

        min_isr = compare_min_isr(self._situation).pin
        if min_isr is not None:
            changes = {MIN_INSYNC_REPLICAS: str(min_isr)}
            command = remedies.alter_configs(ALL_BROKERS, changes, self._connection)
            about = f"Keep {MIN_INSYNC_REPLICAS} at {min_isr} by setting it cluster-wide."
            outcome = transitions.alter_configs(self._situation.facts, {ALL_BROKERS: changes})
            change = ConfigChange((ALL_BROKERS,), changes)
            reason = "The new feature levels could otherwise change it."
            step = Step(command, about, phase=Phase.FINALIZE, config_change=change, reason=reason)
            yield self._simulation.apply_step(step, outcome)

        # Even after a level that can be lowered again, older binaries do not start until there is a new snapshot.
        step = feature_steps.plan_finalization(self._situation, updates)
        yield self._change_levels(self._require_health(step, self._situation.goal.release))

    def _require_health(self, step: Step, release: str | None = None) -> Step:
        """Let a step depend on a healthy cluster, in which all nodes run this release or a later one."""
        return replace(step, health=self._simulation.gates.format_before_irreversible_step(release))

    def _change_levels(self, step: Step) -> Step:
        """Simulate a step that changes feature levels. A step that is still blocked changes nothing."""
        if step.obstacles:
            return self._simulation.apply_step(step, self._situation.facts)
        if self._has_restarted:
            # The leader judges a restarted node by its old registration until the node has loaded the metadata.
            step = replace(step, dry_run=remedies.as_dry_run(step.command))
        return self._simulation.apply_step(step, transitions.finalize(self._situation, step.updates))
