"""Orders the restarts of one step, so that the quorum keeps its majority wherever some order allows it.

``kafkaupgrade`` defines the term *situation*.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from kafkaproto.kraft.metadata.quorum import Voter
from kafkaupgrade.checks.bootstrap_lists import list_stranded_nodes
from kafkaupgrade.checks.rule_sets import STOP_INVARIANTS, collect_findings
from kafkaupgrade.checks.rules.quorum import majority_is_caught_up
from kafkaupgrade.checks.rules.replicas import find_lagging_brokers
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning import transitions
from kafkaupgrade.planning.steps import Restart


class _Rank(NamedTuple):
    """The sort key of a restart. False sorts before True, so each condition moves a node towards the end."""

    is_running: bool
    runs_all_roles: bool
    finds_next_leader: bool
    is_broker_only: bool
    is_leader: bool
    is_in_sync: bool


def order_restarts(situation: Situation, restarts: Iterable[Restart]) -> list[Restart]:
    """Return the restarts in the preferred order, but postpone a voter while the majority depends on it."""
    preferred = _sort_by_preference(situation, restarts)
    # The voters of a dynamic quorum share one voter set, which no restart changes, so every order is equally safe.
    # If the kind of quorum is unknown, no order can be rated, and the step is reported as not verified.
    if situation.facts.quorum.is_dynamic is not False:
        return preferred

    starts = [restart for restart in preferred if situation.members[restart.node_id].is_down]
    stops = [restart for restart in preferred if not situation.members[restart.node_id].is_down]
    situation = _assume_voters(situation)
    for restart in starts:
        situation = _simulate_start(situation, restart)
    caught_up = Situation(transitions.catch_up(situation), situation.goal)
    return [*starts, *_postpone_needed_voters(caught_up, stops)]


def _sort_by_preference(situation: Situation, restarts: Iterable[Restart]) -> list[Restart]:
    """Sort the restarts: nodes that are down, standby controllers, the active controller, and then brokers.

    In this order, the quorum's leader changes only once. A node that could not find the next leader precedes the
    controllers, since its restart may correct that.
    """
    stranded_ids = set(list_stranded_nodes(situation))
    lagging_ids = find_lagging_brokers(situation).keys()

    def rank(restart: Restart) -> _Rank:
        member = situation.members[restart.node_id]
        return _Rank(
            is_running=not member.is_down,
            runs_all_roles=not member.has_down_role,
            finds_next_leader=member.node_id not in stranded_ids,
            is_broker_only=member.controller is None,
            is_leader=member.node_id == situation.facts.quorum.leader_id,
            # Stopping a broker that is out of sync costs nothing, and the restart may let it catch up.
            is_in_sync=member.node_id not in lagging_ids,
        )

    return sorted(restarts, key=rank)


def _assume_voters(situation: Situation) -> Situation:
    """Return the situation with every controller as a voter, if the voters are unknown.

    That guess still gives a better order than ignoring the majority. The step reports the voters as not checked.
    """
    quorum = situation.facts.quorum
    if not isinstance(quorum.voters, Unknown):
        return situation
    voters = tuple(Voter(voter_id) for voter_id in sorted(situation.voter_ids))
    facts = replace(situation.facts, quorum=replace(quorum, voters=voters))
    return Situation(facts, situation.goal)


def _postpone_needed_voters(situation: Situation, restarts: list[Restart]) -> list[Restart]:
    """Reorder the restarts so that another voter goes first whenever the next stop would lose the majority.

    Each static voter counts votes by its own list. If only one voter can win an election by its list, that voter must
    keep running until another voter has restarted with a corrected list.

    Dropping gone voters never raises a majority, so there is no need to look further ahead than the next stop.
    """
    voter_ids = situation.voter_ids
    pending = list(restarts)
    ordered = []
    while voter_restarts := [restart for restart in pending if restart.node_id in voter_ids]:
        next_restart = pending[0]
        if next_restart in voter_restarts and _loses_majority(situation, next_restart):
            next_restart = _choose_substitute(situation, voter_restarts) or next_restart
        situation = _simulate_start(situation, next_restart)
        pending.remove(next_restart)
        ordered.append(next_restart)
    return [*ordered, *pending]


def _choose_substitute(situation: Situation, restarts: list[Restart]) -> Restart | None:
    """Return the first restart that keeps the majority, preferring one that also keeps every partition available."""
    substitutes = [restart for restart in restarts if not _loses_majority(situation, restart)]
    return min(substitutes, key=partial(_breaks_invariant, situation), default=None)


def _loses_majority(situation: Situation, restart: Restart) -> bool:
    """Return whether stopping the node certainly loses the majority.

    An unknown voter state does not count, because it does not justify leaving an order that protects the partitions.
    """
    findings = collect_findings([majority_is_caught_up], situation.focus_on(stopped_id=restart.node_id))
    return any(finding.outage is not None for finding in findings)


def _breaks_invariant(situation: Situation, restart: Restart) -> bool:
    findings = collect_findings(STOP_INVARIANTS, situation.focus_on(stopped_id=restart.node_id))
    return any(finding.is_violation for finding in findings)


def _simulate_start(situation: Situation, restart: Restart) -> Situation:
    """Return the situation after the node has started and, if one of its roles was down, has caught up."""
    started = Situation(transitions.start_node(situation, restart), situation.goal)
    if not situation.members[restart.node_id].has_down_role:
        return started
    return Situation(transitions.catch_up(started, [restart.node_id]), situation.goal)
