"""Builds the gate commands of a plan, each with only the tolerances that its place in the plan justifies.

``kafkaupgrade`` defines the terms *situation*, *member* and *gate*.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from collections.abc import Set as AbstractSet

from kafkaproto.kraft.diagnosis import remedies
from kafkaupgrade.checks.rules.partitions import find_departed_brokers
from kafkaupgrade.facts.gate_terms import DEFAULT_WAIT_S, UNSEEN_DIRECTORIES, UNSEEN_TOPICS, Tolerances
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.gate_access import are_directories_denied, has_hidden_topics, list_unseen_nodes

_STABLE_S = 10
"""Catches a node that exits right after it has registered. It is no substitute for running on the new binaries."""


class PlanGates:
    """Formats the gates of one plan. Each method takes the nodes that still await their repair at its gate."""

    def __init__(self, connection: remedies.Connection, expected_ids: Iterable[int], tolerances: Tolerances) -> None:
        self._connection = connection
        self._common_options = [
            *_format_list("--gone", sorted(tolerances.gone)),
            *_format_list("--expect-nodes", sorted(expected_ids)),
            *_format_list("--accept-unseen", _list_unseen(tolerances)),
        ]

    def format_before_stop(
        self, node_ids: Sequence[int], announced: Sequence[str], awaiting_repair: AbstractSet[int]
    ) -> str:
        """Return the ``ok-to-stop`` command, which accepts only the announced outages."""
        options = [*_format_list("--node-id", node_ids), "--wait", str(DEFAULT_WAIT_S), "--require-healthy"]
        options += self._list_tolerances(awaiting_repair - set(node_ids))
        options += format_announcements(announced)
        return remedies.run_gate("ok-to-stop", options, self._connection)

    def format_after_start(
        self, node_ids: Sequence[int], release: str | None, awaiting_repair: AbstractSet[int]
    ) -> str:
        """Return the ``health`` command that verifies the start of these nodes."""
        options = _format_list("--node-id", node_ids)
        if release is not None:
            options += ["--release-version", release]
        options += ["--wait", str(DEFAULT_WAIT_S), *self._list_tolerances(awaiting_repair)]
        return remedies.run_gate("health", options, self._connection)

    def format_before_irreversible_step(self, release: str | None) -> str:
        """Return the ``health`` command before a step that ends the chance to roll back. It tolerates no defect."""
        options = [] if release is None else ["--release-version", release]
        options += ["--wait", str(DEFAULT_WAIT_S), "--stable-for", str(_STABLE_S)]
        options += self._list_tolerances(awaiting_repair=())
        return remedies.run_gate("health", options, self._connection)

    def _list_tolerances(self, awaiting_repair: Iterable[int]) -> list[str]:
        return [*self._common_options, *_format_list("--awaiting-repair", sorted(awaiting_repair))]


def format_announcements(announced: Sequence[str]) -> list[str]:
    """Return the options by which ``ok-to-stop`` accepts only these unavoidable outages."""
    options = [argument for announcement in announced for argument in ("--announced", announcement)]
    return [*options, "--accept-unavoidable"] if announced else []


def _format_list(option: str, entries: Sequence[object]) -> list[str]:
    return [option, ",".join(map(str, entries))] if entries else []


def list_awaiting_repair(situation: Situation) -> set[int]:
    """Return the nodes that a later step starts, or whose replicas it moves. The gates wait for mere lag."""
    node_ids = {member.node_id for member in situation.members.values() if member.has_down_role}
    if not isinstance(situation.facts.partitions, Unknown):
        node_ids |= find_departed_brokers(situation) - situation.goal.gone
    return node_ids


def list_expected_nodes(situation: Situation) -> list[int]:
    """Return the members whose death a gate would not notice by itself.

    A stopped controller that is not a voter looks like a stale registration. Without the log, a fenced broker is not
    listed before Kafka 4.0.
    """
    lacks_log = isinstance(situation.facts.log, Unknown)
    observers = [member for member in situation.members.values() if not member.is_voter]
    return [member.node_id for member in observers if member.broker is None or lacks_log]


def choose_tolerances(inspected: Situation) -> Tolerances:
    """Return what the first gate tolerates. That is never to see no broker at all, since all may be dead."""
    return Tolerances(
        gone=inspected.goal.gone,
        awaiting_repair=frozenset(list_awaiting_repair(inspected)),
        unseen_nodes=frozenset(list_unseen_nodes(inspected)),
        unseen_topics=has_hidden_topics(inspected),
        unseen_directories=are_directories_denied(inspected),
    )


def _list_unseen(tolerances: Tolerances) -> list[int | str]:
    """Return the entries of ``--accept-unseen``."""
    entries: list[int | str] = [*sorted(tolerances.unseen_nodes)]
    if tolerances.unseen_topics:
        entries.append(UNSEEN_TOPICS)
    if tolerances.unseen_directories:
        entries.append(UNSEEN_DIRECTORIES)
    return entries
