"""Takes steps on the facts instead of the cluster, and checks the invariants during and after each."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from mockcontroller.upgrade import remedies, transitions
from mockcontroller.upgrade.check import INVARIANTS, START_INVARIANTS, STOP_INVARIANTS, collect_findings
from mockcontroller.upgrade.facts import ClusterFacts
from mockcontroller.upgrade.findings import Finding, Severity
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.steps import Restart, Step


class Simulation:
    """``situation`` is the cluster after the steps so far. Each method returns its step with the findings."""

    def __init__(self, situation: Situation) -> None:
        self.situation = situation
        self._findings: list[Finding] | None = None

    def _advance(self, facts: ClusterFacts) -> None:
        self.situation = Situation(facts, self.situation.goal)
        self._findings = None

    def _check_invariants(self) -> list[Finding]:
        if self._findings is None:
            self._findings = collect_findings(INVARIANTS, self.situation)
        return self._findings

    def take(self, step: Step, outcome: ClusterFacts) -> Step:
        """Take a step that stops no node."""
        (checked,) = self.take_together([step], outcome)
        return checked

    def take_together(self, steps: Sequence[Step], outcome: ClusterFacts) -> list[Step]:
        """Take independent steps of one kind. There may be thousands, so they share one check."""
        if not steps:
            return []
        known = set().union(*(finding.scope for finding in self._check_invariants() if finding.is_violation))
        self._advance(outcome)
        findings = []
        for finding in self._check_invariants():
            is_caused = finding.is_violation and not finding.scope <= known
            if is_caused or finding.severity is Severity.NOT_CHECKED:
                findings.append(finding)
        return [replace(step, findings=tuple(findings)) for step in steps]

    def assume(self, outcome: ClusterFacts) -> None:
        """Go on from a state that follows from the last step."""
        self._advance(outcome)

    def restart(self, step: Step) -> Step:
        """Start the step's nodes that are down, and then restart the others one at a time."""
        down = [restart for restart in step.restarts if self.situation.members[restart.node_id].is_down]
        running = [restart for restart in step.restarts if restart not in down]
        findings: list[Finding] = []
        down = [self._gate_if_unfenced(restart) for restart in down]
        for restart in down:
            findings += self._start(restart)
        self._advance(transitions.catch_up(self.situation, [restart.node_id for restart in down]))
        gated = []
        for restart in running:
            was_serving = not self.situation.members[restart.node_id].has_down_role
            while_stopped = collect_findings(STOP_INVARIANTS, self.situation.focus_on(stopped_id=restart.node_id))
            gated.append(replace(restart, ok_to_stop=self._format_gate(restart.node_id, while_stopped)))
            findings += [*while_stopped, *self._start(restart)]
            if not was_serving:
                self._advance(transitions.catch_up(self.situation, [restart.node_id]))
        return replace(step, restarts=(*down, *gated), findings=tuple(findings))

    def _gate_if_unfenced(self, restart: Restart) -> Restart:
        """A broker that seems down but still has its session may be running after all."""
        broker = self.situation.members[restart.node_id].broker
        if broker is None or broker.fenced:
            return restart
        return replace(restart, ok_to_stop=self._format_gate(restart.node_id, ()))

    def _start(self, restart: Restart) -> list[Finding]:
        before = self.situation.members[restart.node_id]
        self._advance(transitions.start_node(self.situation, restart))
        findings = collect_findings(START_INVARIANTS, self.situation.focus_on(started=before))
        return [finding for finding in findings if finding.severity is not Severity.WARNING]

    def _format_gate(self, node_id: int, findings: Sequence[Finding]) -> str:
        has_unavoidable = any(finding.outage is not None and finding.outage.unavoidable for finding in findings)
        return remedies.wait_until_ok_to_stop(node_id, self.situation.connection, accept_unavoidable=has_unavoidable)
