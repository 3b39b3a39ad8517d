"""The plan stage: orders the steps so that the invariants hold, and takes each in a `Simulation` to prove it.

Whatever adds redundancy comes before the first stop: voters are removed and repaired, nodes that are down are started,
and replicas are reassigned. Whatever cannot be undone comes last.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from kafkaproto.constants import ConfigResourceType
from kafkaproto.protocol.levels import CONTROLLER_UNREGISTRATION_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION
from mockcontroller.decisions.features.validation import Update
from mockcontroller.decisions.release_changes import MINIMUM_LEVEL
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.upgrade import feature_steps, remedies, restart_steps, transitions
from mockcontroller.upgrade.config_hazards import find_all_hazards
from mockcontroller.upgrade.facts import Controller
from mockcontroller.upgrade.finalization import select_downgrades, select_updates
from mockcontroller.upgrade.findings import Finding, Severity, report_needed_fact
from mockcontroller.upgrade.members import supports
from mockcontroller.upgrade.partitions import Layout
from mockcontroller.upgrade.rules.min_isr import compare_min_isr
from mockcontroller.upgrade.rules.partitions import find_departed_brokers, find_only_copies, no_only_copy_is_given_up
from mockcontroller.upgrade.rules.quorum import list_displaced_voters
from mockcontroller.upgrade.rules.startup import needs_floor, needs_migration
from mockcontroller.upgrade.simulation import Simulation
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.steps import Phase, Reassignment, Step, VoterRepair
from mockcontroller.upgrade.unknown import Unknown, UnknownFactError, collect_until_unknown, require
from mockcontroller.upgrade.wording import capitalize, format_names

_MAX_SEPARATE_TOPICS = 3
_SMALLEST_REDUNDANT_QUORUM = 3
_CHOSEN_BY_OPERATOR = "VALUE"


def plan_steps(situation: Situation, present: Sequence[Finding], *, commands_only: bool = False) -> list[Step]:
    """The steps to the goal, given the findings about the ``present`` cluster.

    With ``commands_only``, manual steps are not taken, and each command is judged as it would go without them.
    """
    planner = _Planner(situation, commands_only=commands_only)
    steps = collect_until_unknown(partial(planner.iter_steps, present), _plan_early_end)
    # What should have been readable may hide a hazard for any step.
    doubts = tuple(finding for finding in present if finding.unknown is not None and not finding.unknown.inherent)
    return [replace(step, findings=(*step.findings, *doubts)) for step in steps]


def _plan_early_end(error: UnknownFactError) -> Step:
    about = f"The plan ends here, since it needs {error.subject}. Resolve what was not checked, and make a new plan."
    return Step("", about, findings=(report_needed_fact(error),), needs_decision=True)


def _plan_decision(finding: Finding) -> Step:
    sentences = [finding.text]
    commands: tuple[str, ...] = ()
    if finding.advice is not None:
        sentences.append(f"{capitalize(finding.advice.text)}.")
        commands = finding.advice.commands
    return Step(
        command="",
        about=" ".join([*sentences, "Then make a new plan."]),
        obstacles=finding.obstacles,
        instructions=commands,
        findings=(finding,),
        needs_decision=True,
    )


class _Planner:
    def __init__(self, situation: Situation, *, commands_only: bool) -> None:
        self._simulation = Simulation(situation)
        self._is_manual = not commands_only
        self._at = situation.connection
        self._marked_ids: list[int] = []
        self._has_restarted = False

    @property
    def _now(self) -> Situation:
        return self._simulation.situation

    def iter_steps(self, present: Sequence[Finding]) -> Iterator[Step]:
        decisions = [finding for finding in present if finding.needs_operator]
        if not self._is_manual:
            decisions = [finding for finding in decisions if finding.severity is Severity.BLOCKER]
        yield from map(_plan_decision, decisions)
        # An only copy concerns just its topics, so the rest can be planned. The other decisions change everything.
        if any(finding.rule != no_only_copy_is_given_up.name for finding in decisions):
            return
        if not self._now.is_copy:
            require("a leader", self._now.facts.quorum.has_leader)
        if self._now.is_downgrade:
            if self._is_manual:
                yield from self._restart(restart_steps.plan_starts(self._now))
            if select_downgrades(self._now):
                yield self._change_levels(feature_steps.plan_downgrade(self._now))
            return
        if self._is_manual and needs_migration(self._now):
            unfinished = restart_steps.plan_unfinished_migration(self._now)
            if unfinished is not None:
                yield unfinished
                return
        yield from self._remove_gone_voters()
        yield from self._fix_dynamic_configs()
        yield from self._raise_to_floor()
        if self._is_manual:
            yield from self._repair_voters()
            yield from self._choose_static_configs()
            yield from self._restart_nodes()
        yield from self._unregister_brokers()
        yield from self._decommission_controllers()
        yield from self._finalize()
        yield from self._delete_registrations()

    # -- before the first stop

    def _remove_gone_voters(self) -> Iterator[Step]:
        """Removing a dead voter lowers the majority or leaves it, so it is always safe and may make restarts so."""
        if self._now.goal.gone.isdisjoint(self._now.voter_ids) or not self._now.is_dynamic:
            return
        for voter_id, voter in self._now.voters.items():
            if self._now.is_gone(self._now.facts.controllers[voter_id]):
                command = remedies.remove_controller(voter, self._at)
                about = f"Remove voter {voter_id} from the quorum."
                if len(self._now.voting_members) < _SMALLEST_REDUNDANT_QUORUM:
                    about += (
                        " Too few voters remain to survive a restart: to avoid that, add a controller before going on."
                    )
                step = Step(command, about, phase=Phase.STALE_NODES)
                yield self._simulation.take(step, transitions.remove_voters(self._now, [voter_id]))

    def _repair_voters(self) -> Iterator[Step]:
        for voter in list_displaced_voters(self._now):
            new_directory_id = self._now.facts.controllers[voter.voter_id].new_directory_id
            assert new_directory_id is not None
            about = (
                f"Make controller {voter.voter_id} a voter again: remove its old directory, then add it from its own "
                "machine, with its server.properties and your client settings in one file. Wait until it is listed as "
                "a voter."
            )
            step = Step(
                command="",
                about=about,
                repair=VoterRepair(voter.voter_id, voter.directory_id, new_directory_id),
                instructions=(remedies.remove_controller(voter, self._at), remedies.add_controller(self._at)),
            )
            yield self._simulation.take(step, transitions.repair_voter(self._now, voter.voter_id))

    def _fix_dynamic_configs(self) -> Iterator[Step]:
        # Kafka validates all of a topic's configs together, so one command must fix them all.
        fixes: dict[Resource, dict[str, str | None]] = {}
        for hazard in find_all_hazards(self._now):
            if hazard.fix and not hazard.finding.static:
                fixes.setdefault(hazard.finding.resource, {}).update(hazard.fix)
        if not fixes:
            return
        groups: dict[object, list[Resource]] = {}
        for resource, fix in sorted(fixes.items()):
            groups.setdefault((resource.type, *fix.items()), []).append(resource)
        steps: list[Step] = []
        for resources in groups.values():
            steps += self._plan_config_change(resources, fixes[resources[0]])
        yield from self._simulation.take_together(steps, transitions.alter_configs(self._now.facts, fixes))

    def _plan_config_change(self, resources: Sequence[Resource], fix: Mapping[str, str | None]) -> Iterator[Step]:
        noun = "topic" if resources[0].type == ConfigResourceType.TOPIC else "broker"
        if noun == "topic" and len(resources) > _MAX_SEPARATE_TOPICS:
            names = [resource.name for resource in resources]
            yield Step(remedies.alter_topics(names, fix, self._at), f"Fix the configs of {format_names(noun, names)}.")
            return
        for resource in resources:
            owner = f"{noun} {resource.name}" if resource.name else "all brokers"
            yield Step(remedies.alter_configs(resource, fix, self._at), f"Fix the configs of {owner}.")

    def _choose_static_configs(self) -> Iterator[Step]:
        """The configs that a node cannot start without, and whose values only the operator knows."""
        for hazard in find_all_hazards(self._now):
            node_id, name = hazard.finding.broker_id, hazard.finding.violation.config
            if hazard.fatal and not hazard.fix and node_id is not None:
                step = Step("", f"Set {name} in server.properties of node {node_id}.")
                outcome = transitions.edit_file(self._now.facts, node_id, {name: _CHOSEN_BY_OPERATOR})
                yield self._simulation.take(step, outcome)

    def _raise_to_floor(self) -> Iterator[Step]:
        if needs_floor(self._now) and self._now.level < MINIMUM_LEVEL:
            updates = [Update(METADATA_VERSION, MINIMUM_LEVEL)]
            about = "Raise metadata.version with the current binaries."
            yield self._change_levels(feature_steps.plan_raise(self._now, updates, about, Phase.PREPARE))
            self._simulation.assume(transitions.change_log(self._now.facts, has_legacy_level=True))

    def _list_movable(self) -> list[Layout]:
        """The partitions on departed brokers that another broker has a complete copy of."""
        if isinstance(self._now.facts.partitions, Unknown):
            return []
        only_copies = set(find_only_copies(self._now))
        hosted = dict.fromkeys(self._now.partitions.find_on(find_departed_brokers(self._now)))
        return [layout for layout in hosted if layout not in only_copies]

    def _reassign(self) -> Iterator[Step]:
        layouts = self._list_movable()
        if not layouts:
            return
        departed = find_departed_brokers(self._now)
        targets = tuple(member.node_id for member in self._now.broker_members)
        topics = self._now.partitions.list_topics(layouts)
        about = (
            f"Reassign the replicas of {format_names('topic', topics)} from {format_names('broker', sorted(departed))} "
            f"to {format_names('broker', targets)}, with Kafka's kafka-reassign-partitions. Wait until its --verify "
            "reports completion."
        )
        if any(len(layout.replicas - layout.removing) > len(targets) for layout in layouts):
            about += " Where too few brokers remain, add one first. A lower replication factor may cause outages."
        elif self._now.outdated:
            about += " The outages listed below assume that any of those brokers may receive a replica."
        step = Step("", about, reassignment=Reassignment(tuple(sorted(departed)), targets, topics))
        self._simulation.assume(transitions.catch_up(self._now))
        yield self._simulation.take(step, transitions.reassign(self._now, self._list_movable(), departed))

    # -- restarts

    def _restart_nodes(self) -> Iterator[Step]:
        has_migration, has_floor = needs_migration(self._now), needs_floor(self._now)
        if has_migration or has_floor:
            yield from self._restart(restart_steps.plan_starts(self._now))
        elif self._list_movable():
            # A reassignment needs its leaders and its targets.
            yield from self._restart(restart_steps.plan_rolling_restart(self._now, {}, only_down=True))
        yield from self._reassign()
        if has_migration:
            yield from self._restart(restart_steps.plan_migration_restarts(self._now))
            self._simulation.assume(transitions.change_log(self._now.facts, migration_state=0))
        edits: restart_steps.Edits = {}
        if has_floor:
            edits = restart_steps.list_snapshot_settings(self._now)
            yield from self._restart(restart_steps.plan_snapshot_restarts(self._now))
            outcome = transitions.change_log(self._now.facts, has_legacy_level=False, begins_with_snapshot=False)
            self._simulation.assume(outcome)
        yield from self._restart(restart_steps.plan_rolling_restart(self._now, edits))
        self._forget_dropped_voters()
        yield from self._restart(restart_steps.plan_second_restart(self._now))

    def _restart(self, step: Step | None) -> Iterator[Step]:
        if step is not None:
            self._has_restarted = True
            yield self._simulation.restart(step)

    def _forget_dropped_voters(self) -> None:
        """A static quorum's voter set is what its voters list."""
        if self._now.facts.quorum.is_dynamic is False and not isinstance(self._now.facts.quorum.voters, Unknown):
            dropped = self._now.goal.gone - self._now.listed_ids
            self._simulation.assume(transitions.remove_voters(self._now, dropped))

    # -- after the restarts

    def _unregister_brokers(self) -> Iterator[Step]:
        """A broker with an only copy stays registered."""
        facts = self._now.facts
        gone_ids = [node_id for node_id, broker in facts.brokers.items() if self._now.is_gone(broker)]
        if gone_ids and not isinstance(facts.partitions, Unknown):
            holders = {node_id for layout in find_only_copies(self._now) for node_id in layout.complete_copies}
            gone_ids = [node_id for node_id in gone_ids if node_id not in holders]
        steps = [
            Step(
                remedies.unregister_broker(node_id, self._at), f"Unregister broker {node_id}.", phase=Phase.STALE_NODES
            )
            for node_id in gone_ids
        ]
        yield from self._simulation.take_together(steps, transitions.remove_brokers(facts, gone_ids))

    def _decommission_controllers(self) -> Iterator[Step]:
        now = self._now
        steps = {}
        for node_id, controller in now.facts.controllers.items():
            is_retired = now.is_gone(controller) or now.is_stale(controller)
            # A leader rejects every update while an id in its list has no registration that counts.
            if not is_retired or node_id in now.listed_ids or controller.registered is None:
                continue
            if self._needs_decommissioning(controller):
                steps[node_id] = self._plan_decommissioning(node_id)
                # From this level on, the command deletes the registration.
                if now.level < CONTROLLER_UNREGISTRATION_LEVEL:
                    self._marked_ids.append(node_id)
            elif controller.decommissioned:
                self._marked_ids.append(node_id)
        outcome = transitions.remove_controllers(now.facts, steps)
        yield from self._simulation.take_together(list(steps.values()), outcome)

    def _needs_decommissioning(self, controller: Controller) -> bool:
        now = self._now
        if now.is_gone(controller) and not controller.decommissioned:
            return True
        voters = [member.controller for member in now.voting_members if member.controller is not None]
        if controller.decommissioned and all(voter.patched for voter in voters):
            return False
        registered = controller.registered
        if registered is None or isinstance(registered, Unknown):
            return False
        return not all(supports(registered, update) for update in now.goal.updates)

    def _plan_decommissioning(self, node_id: int) -> Step:
        about = f"Decommission controller {node_id}. The command first checks for signs that it is running."
        if self._now.is_strimzi:
            about += (
                " If spec.kafka.metadataVersion is raised already, Strimzi may finalize it as soon as nothing blocks."
            )
        return Step(remedies.decommission(node_id, self._at), about, phase=Phase.STALE_NODES)

    def _finalize(self) -> Iterator[Step]:
        updates = select_updates(self._now)
        if not updates:
            return
        pin = compare_min_isr(self._now).pin
        if pin is not None:
            pinned = {MIN_INSYNC_REPLICAS: str(pin)}
            about = f"Keep {MIN_INSYNC_REPLICAS} at {pin} by setting it cluster-wide."
            step = Step(remedies.alter_configs(ALL_BROKERS, pinned, self._at), about, phase=Phase.FINALIZE)
            yield self._simulation.take(step, transitions.alter_configs(self._now.facts, {ALL_BROKERS: pinned}))
        yield self._change_levels(feature_steps.plan_finalization(self._now, updates))

    def _change_levels(self, step: Step) -> Step:
        # The leader judges a restarted node by its old registration until the node has loaded the metadata.
        if self._has_restarted and not step.obstacles:
            step = replace(step, dry_run=remedies.as_dry_run(step.command))
        outcome = self._now.facts if step.obstacles else transitions.finalize(self._now, step.updates)
        return self._simulation.take(step, outcome)

    def _delete_registrations(self) -> Iterator[Step]:
        if self._now.level < CONTROLLER_UNREGISTRATION_LEVEL:
            return
        steps = []
        for node_id in self._marked_ids:
            command = remedies.unregister_controller(node_id, self._at)
            steps.append(Step(command, f"Delete the registration of controller {node_id}.", phase=Phase.CLEANUP))
        outcome = transitions.remove_controllers(self._now.facts, self._marked_ids)
        yield from self._simulation.take_together(steps, outcome)
