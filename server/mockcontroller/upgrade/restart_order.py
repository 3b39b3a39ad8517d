"""Orders the restarts of one step, so that the quorum keeps its majority wherever some order allows it."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial

from mockcontroller.upgrade import transitions
from mockcontroller.upgrade.check import collect_findings
from mockcontroller.upgrade.rules.partitions import find_lagging_brokers
from mockcontroller.upgrade.rules.quorum import majority_is_caught_up
from mockcontroller.upgrade.situation import Situation
from mockcontroller.upgrade.steps import Restart


def order_restarts(situation: Situation, restarts: Iterable[Restart]) -> list[Restart]:
    """The preferred order, except that a voter is postponed while the majority depends on it."""
    preferred = _sort_by_preference(situation, restarts)
    # The voters of a dynamic quorum share one voter set, which no restart changes. So each order is equally safe.
    if situation.facts.quorum.is_dynamic is not False:
        return preferred
    starts = [restart for restart in preferred if situation.members[restart.node_id].is_down]
    stops = [restart for restart in preferred if not situation.members[restart.node_id].is_down]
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


def _postpone_needed_voters(situation: Situation, restarts: list[Restart]) -> list[Restart]:
    """Each static voter counts votes by its own list, so the only one that can win must outlast another's restart.

    Dropping gone voters never raises a majority. So taking a safe stop early cannot make a later one unsafe.
    """
    voter_ids = situation.voter_ids
    pending = list(restarts)
    ordered = []
    while pending:
        restart = pending[0]
        if restart.node_id in voter_ids:
            voter_restarts = [candidate for candidate in pending if candidate.node_id in voter_ids]
            restart = min(voter_restarts, key=partial(_rate_stop, situation))
            situation = _start(situation, restart)
        pending.remove(restart)
        ordered.append(restart)
    return ordered


def _rate_stop(situation: Situation, restart: Restart) -> tuple[bool, bool]:
    """Lowest if the majority is proven to remain, higher if that is in doubt, and highest if it is lost."""
    while_stopped = situation.focus_on(stopped_id=restart.node_id)
    findings = collect_findings([majority_is_caught_up], while_stopped)
    loses_majority = any(finding.outage is not None for finding in findings)
    return loses_majority, bool(findings)


def _start(situation: Situation, restart: Restart) -> Situation:
    return Situation(transitions.start_node(situation, restart), situation.goal)
