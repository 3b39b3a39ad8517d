"""Applies the steps of a plan to the facts instead of the cluster, and checks the invariants at each step."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from kafkaupgrade.checks.findings import Finding, Severity
from kafkaupgrade.checks.rule_sets import INVARIANTS, START_INVARIANTS, STOP_INVARIANTS, collect_findings
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.planning import transitions
from kafkaupgrade.planning.announcements import format_announcement
from kafkaupgrade.planning.batches import add_batch
from kafkaupgrade.planning.plan_gates import PlanGates, choose_tolerances, list_awaiting_repair, list_expected_nodes
from kafkaupgrade.planning.steps import Batch, Restart, Step


class Simulation:
    """Tracks the state of a cluster through the steps of a plan.

    ``situation`` is the cluster after the steps so far. The methods that take a step return a copy of that step with
    the findings of the invariants. Their ``outcome`` parameter has the facts after the step.
    """

    def __init__(self, situation: Situation) -> None:
        self.situation = situation
        self.gates = PlanGates(situation.connection, list_expected_nodes(situation), choose_tolerances(situation))
        self._cached_findings: list[Finding] | None = None

    def _advance(self, facts: ClusterFacts) -> None:
        self.situation = Situation(facts, self.situation.goal)
        self._cached_findings = None

    def _check_invariants(self) -> list[Finding]:
        if self._cached_findings is None:
            self._cached_findings = collect_findings(INVARIANTS, self.situation)
        return self._cached_findings

    def apply_step(self, step: Step, outcome: ClusterFacts) -> Step:
        """Take a step that stops no node."""
        return self.apply_steps([step], outcome)[0]

    def apply_steps(self, steps: Sequence[Step], outcome: ClusterFacts) -> list[Step]:
        """Take independent steps of one kind, which share one check because there may be thousands of them.

        The steps get the violations that they cause, and every finding about a fact that was not checked.
        """
        if not steps:
            return []

        violated_before: set[object] = set()
        for finding in self._check_invariants():
            if finding.is_violation:
                violated_before |= finding.scope

        self._advance(outcome)
        findings = []
        for finding in self._check_invariants():
            is_new_violation = finding.is_violation and not finding.scope <= violated_before
            if is_new_violation or finding.severity is Severity.NOT_CHECKED:
                findings.append(finding)
        return [replace(step, findings=tuple(findings)) for step in steps]

    def assume(self, outcome: ClusterFacts) -> None:
        """Continue from facts that follow from the last step, without checking the invariants."""
        self._advance(outcome)

    def restart(self, step: Step) -> Step:
        """Start the step's nodes that are down, and then restart the other nodes in order.

        In the returned step, each restart has its ``health`` command, and ``ok_to_stop`` if the node may be running.
        The nodes of a batch share no partition, so their single restarts have the same findings as the batch.
        """
        largest_batches = self.situation.goal.largest_batches
        for restart in step.restarts:
            batch = step.find_batch(restart.node_id)
            size = 1 if batch is None else len(batch.node_ids)
            largest_batches = add_batch(largest_batches, self.situation, restart, size)
        starts = [restart for restart in step.restarts if self.situation.members[restart.node_id].is_down]
        restarts = [restart for restart in step.restarts if restart not in starts]
        findings: list[Finding] = []

        gated_restarts = []
        for start in starts:
            stop_command = None
            if self._may_be_running(start.node_id):
                stop_command = self._format_stop_gate([start.node_id], findings=())
            findings += self._start(start)
            gated_restarts.append(self._add_gates(start, stop_command))
        self._advance(transitions.catch_up(self.situation, [start.node_id for start in starts]))

        for restart in restarts:
            node_id = restart.node_id
            had_down_role = self.situation.members[node_id].has_down_role
            stop_findings = collect_findings(STOP_INVARIANTS, self.situation.focus_on(stopped_id=node_id))
            stop_command = self._format_stop_gate([node_id], stop_findings)
            findings += stop_findings
            findings += self._start(restart)
            if had_down_role:
                self._advance(transitions.catch_up(self.situation, [node_id]))
            gated_restarts.append(self._add_gates(restart, stop_command))

        self.situation = replace(self.situation, goal=replace(self.situation.goal, largest_batches=largest_batches))
        gated_step = replace(step, restarts=tuple(gated_restarts), findings=tuple(findings))
        return replace(gated_step, batches=tuple(self._add_batch_gates(gated_step, batch) for batch in step.batches))

    def _add_batch_gates(self, step: Step, batch: Batch) -> Batch:
        """Add the commands to a batch. Each node that was down has started before it."""
        findings = [finding for finding in step.findings if finding.outage and finding.outage.node_id in batch.node_ids]
        release = next(restart.release for restart in step.restarts if restart.node_id in batch.node_ids)
        health = self.gates.format_after_start(batch.node_ids, release, list_awaiting_repair(self.situation))
        return batch._replace(ok_to_stop=self._format_stop_gate(batch.node_ids, findings), health=health)

    def _may_be_running(self, node_id: int) -> bool:
        """Return whether a node that does not serve has a broker that still has its session, or is starting."""
        member = self.situation.members[node_id]
        return member.broker is not None and (not member.broker.fenced or member.is_starting_broker)

    def _format_stop_gate(self, node_ids: Sequence[int], findings: Sequence[Finding]) -> str:
        """Return the command that accepts only the unavoidable outages among the findings."""
        outages = [finding.outage for finding in findings if finding.outage is not None]
        announced = list(dict.fromkeys(format_announcement(outage) for outage in outages if outage.unavoidable))
        return self.gates.format_before_stop(node_ids, announced, list_awaiting_repair(self.situation))

    def _add_gates(self, restart: Restart, stop_command: str | None) -> Restart:
        """Add the commands to the restart of a node that has just started."""
        health = self.gates.format_after_start([restart.node_id], restart.release, list_awaiting_repair(self.situation))
        return replace(restart, ok_to_stop=stop_command, health=health)

    def _start(self, restart: Restart) -> list[Finding]:
        """Start a node, and return the findings about its start other than warnings."""
        member_before_start = self.situation.members[restart.node_id]
        self._advance(transitions.start_node(self.situation, restart))
        goal = self.situation.goal
        if goal.demands_restart(restart.node_id):
            self.situation = replace(self.situation, goal=replace(goal, restarted={*goal.restarted, restart.node_id}))
        findings = collect_findings(START_INVARIANTS, self.situation.focus_on(started=member_before_start))
        return [finding for finding in findings if finding.severity is not Severity.WARNING]
