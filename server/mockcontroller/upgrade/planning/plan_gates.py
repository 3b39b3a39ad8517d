"""Builds the gate commands of a plan, each with only the tolerances that its place in the plan justifies.

``mockcontroller.upgrade`` defines the terms *situation*, *member* and *gate*.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from mockcontroller.upgrade.checks.findings import Finding
from mockcontroller.upgrade.checks.rules.partitions import find_departed_brokers
from mockcontroller.upgrade.facts.gate_terms import UNSEEN_DIRECTORIES, UNSEEN_TOPICS
from mockcontroller.upgrade.facts.situation import Situation
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.planning.announcements import format_announcement
from mockcontroller.upgrade.planning.gate_access import are_directories_denied, has_hidden_topics, list_unseen_nodes
from mockcontroller.upgrade.planning.steps import Restart
from mockcontroller.upgrade.text import remedies

_WAIT_S = 600
_STABLE_S = 10
"""Catches a node that exits right after it has registered. It is no substitute for running on the new binaries."""


class PlanGates:
    """Formats the gates of the plan for the ``inspected`` cluster. Each method takes the situation at its gate."""

    def __init__(self, inspected: Situation) -> None:
        self._connection = inspected.connection
        self._common_options = [
            *_format_list("--gone", sorted(inspected.goal.gone)),
            *_format_list("--expect-nodes", _list_expected_nodes(inspected)),
            *_format_list("--accept-unseen", _list_unseen(inspected)),
        ]

    def format_before_stop(self, situation: Situation, node_id: int, findings: Sequence[Finding]) -> str:
        """Return the ``ok-to-stop`` command, which accepts only the unavoidable outages among the findings."""
        options = ["--node-id", str(node_id), "--wait", str(_WAIT_S), "--require-healthy"]
        options += self._list_tolerances(_list_awaiting_repair(situation) - {node_id})
        outages = [finding.outage for finding in findings if finding.outage is not None and finding.outage.unavoidable]
        for outage in outages:
            options += ["--announced", format_announcement(outage)]
        if outages:
            options.append("--accept-unavoidable")
        return remedies.run_gate("ok-to-stop", options, self._connection)

    def format_after_start(self, situation: Situation, restart: Restart) -> str:
        """Return the ``health`` command that verifies a node's start."""
        options = ["--node-id", str(restart.node_id)]
        if restart.release is not None:
            options += ["--release-version", restart.release]
        options += ["--wait", str(_WAIT_S), *self._list_tolerances(_list_awaiting_repair(situation))]
        return remedies.run_gate("health", options, self._connection)

    def format_before_irreversible_step(self, release: str | None) -> str:
        """Return the ``health`` command before a step that ends the chance to roll back. It tolerates no defect."""
        options = [] if release is None else ["--release-version", release]
        options += ["--wait", str(_WAIT_S), "--stable-for", str(_STABLE_S), *self._list_tolerances(awaiting_repair=())]
        return remedies.run_gate("health", options, self._connection)

    def _list_tolerances(self, awaiting_repair: Iterable[int]) -> list[str]:
        return [*self._common_options, *_format_list("--awaiting-repair", sorted(awaiting_repair))]


def _format_list(option: str, entries: Sequence[object]) -> list[str]:
    return [option, ",".join(map(str, entries))] if entries else []


def _list_awaiting_repair(situation: Situation) -> set[int]:
    """Return the nodes that a later step starts, or whose replicas it moves. The gates wait for mere lag."""
    node_ids = {member.node_id for member in situation.members.values() if member.has_down_role}
    if not isinstance(situation.facts.partitions, Unknown):
        node_ids |= find_departed_brokers(situation) - situation.goal.gone
    return node_ids


def _list_expected_nodes(situation: Situation) -> list[int]:
    """Return the members whose death a gate would not notice by itself.

    A stopped controller that is not a voter looks like a stale registration. Without the log, a fenced broker is not
    listed before Kafka 4.0.
    """
    lacks_log = isinstance(situation.facts.log, Unknown)
    observers = [member for member in situation.members.values() if not member.is_voter]
    return [member.node_id for member in observers if member.broker is None or lacks_log]


def _list_unseen(situation: Situation) -> list[int | str]:
    """Return the entries of ``--accept-unseen``. They never excuse seeing no broker at all, since all may be dead."""
    entries: list[int | str] = [*list_unseen_nodes(situation)]
    if has_hidden_topics(situation):
        entries.append(UNSEEN_TOPICS)
    if are_directories_denied(situation):
        entries.append(UNSEEN_DIRECTORIES)
    return entries
