"""Orders the restarts of one step, so that the quorum keeps its majority wherever some order allows it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from mockcontroller.metadata.quorum import Voter
from mockcontroller.upgrade import transitions
from mockcontroller.upgrade.check import STOP_INVARIANTS, collect_findings
from mockcontroller.upgrade.rules.partitions import find_lagging_brokers
from mockcontroller.upgrade.rules.quorum import majority_is_caught_up
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.steps import Restart
from mockcontroller.upgrade.unknown import Unknown


def order_restarts(situation: Situation, restarts: Iterable[Restart]) -> list[Restart]:
    """The preferred order, except that a voter is postponed while the majority depends on it."""
    preferred = _sort_by_preference(situation, restarts)
    # The voters of a dynamic quorum share one voter set, which no restart changes. So each order is equally safe.
    # If the kind of quorum is unknown, the rule cannot rate any order, and the step is reported as not verified.
    if situation.facts.quorum.is_dynamic is not False:
        return preferred
    starts = [restart for restart in preferred if situation.members[restart.node_id].is_down]
    stops = [restart for restart in preferred if not situation.members[restart.node_id].is_down]
    situation = _assume_voters(situation)
    for restart in starts:
        situation = _start(situation, restart)
    caught_up = Situation(transitions.catch_up(situation), situation.goal)
    return [*starts, *_postpone_needed_voters(caught_up, stops)]


def _sort_by_preference(situation: Situation, restarts: Iterable[Restart]) -> list[Restart]:
    """Nodes that are down, then standby controllers, the active controller, and brokers. So the leader changes once."""
    lagging_ids = find_lagging_brokers(situation).keys()

    def rank(restart: Restart) -> tuple[bool, ...]:
        member = situation.members[restart.node_id]
        return (
            not member.is_down,
            not member.has_down_role,
            member.controller is None,
            member.node_id == situation.facts.quorum.leader_id,
            # Stopping a broker that is out of sync costs nothing, and may be what it needs.
            member.node_id not in lagging_ids,
        )

    return sorted(restarts, key=rank)


def _assume_voters(situation: Situation) -> Situation:
    """A guess at unknown voters still gives a better order than none. The step reports what was not checked."""
    quorum = situation.facts.quorum
    if not isinstance(quorum.voters, Unknown):
        return situation
    assumed = replace(quorum, voters=tuple(map(Voter, sorted(situation.voter_ids))))
    return Situation(replace(situation.facts, quorum=assumed), situation.goal)


def _postpone_needed_voters(situation: Situation, restarts: list[Restart]) -> list[Restart]:
    """Each static voter counts votes by its own list, so the only one that can win must outlast another's restart.

    Dropping gone voters never raises a majority, so there is no need to look further ahead than the next stop.
    """
    voter_ids = situation.voter_ids
    pending = list(restarts)
    ordered = []
    while voter_restarts := [restart for restart in pending if restart.node_id in voter_ids]:
        chosen = pending[0]
        if chosen in voter_restarts and _loses_majority(situation, chosen):
            chosen = _choose_substitute(situation, voter_restarts) or chosen
        situation = _start(situation, chosen)
        pending.remove(chosen)
        ordered.append(chosen)
    return [*ordered, *pending]


def _choose_substitute(situation: Situation, restarts: list[Restart]) -> Restart | None:
    """The first restart that keeps the majority, and if possible every partition too."""
    substitutes = [restart for restart in restarts if not _loses_majority(situation, restart)]
    return min(substitutes, key=partial(_breaks_invariant, situation), default=None)


def _loses_majority(situation: Situation, restart: Restart) -> bool:
    """A mere doubt does not count: it is no reason to leave an order that protects the partitions."""
    findings = collect_findings([majority_is_caught_up], situation.focus_on(stopped_id=restart.node_id))
    return any(finding.outage is not None for finding in findings)


def _breaks_invariant(situation: Situation, restart: Restart) -> bool:
    findings = collect_findings(STOP_INVARIANTS, situation.focus_on(stopped_id=restart.node_id))
    return any(finding.is_violation for finding in findings)


def _start(situation: Situation, restart: Restart) -> Situation:
    started = Situation(transitions.start_node(situation, restart), situation.goal)
    if not situation.members[restart.node_id].has_down_role:
        return started
    return Situation(transitions.catch_up(started, [restart.node_id]), situation.goal)
