"""Decides when a cluster has settled. Times are multiples of the fetch timeout, so both clusters have the same rule."""

from __future__ import annotations

from collections.abc import Collection

from tests.interop.differential.quorum_histories.state import RESPONDS, State
from tests.interop.differential.quorum_histories.steps import BROKER_IDS

_QUIET_WITH_LEADER = 0.2
"""Nodes publish a write shortly after its response, so they may still agree on the earlier state."""
_QUIET_WITHOUT_MAJORITY = 1.5
"""A leader that has resigned names itself for up to one fetch timeout."""
_QUIET_WITH_DOOMED_LEADER = 3.0
"""A leader that has lost its majority or its vote resigns within half of this time, or never."""
_QUIET_WITH_MAJORITY = 6.0
"""The nodes should elect a leader, unless their logs have other voters than the last leader reported."""


def find_quiet_time(
    state: State,
    running_ids: Collection[int],
    voter_ids: Collection[int],
    *,
    has_open_requests: bool,
    has_auto_join: bool,
) -> float | None:
    """Return how long this state must last to count as settled, or ``None`` if it is bound to change.

    ``voter_ids`` are the voters that a leader reported last. ``has_open_requests`` concerns only running nodes.
    """
    if any(state.nodes[node_id].reachability != RESPONDS for node_id in running_ids):
        return None
    has_majority = 2 * len(set(voter_ids) & set(running_ids)) > len(voter_ids)
    if state.leader_id is None:
        return _QUIET_WITH_MAJORITY if has_majority else _QUIET_WITHOUT_MAJORITY
    if not has_majority or state.leader_id not in voter_ids:
        return _QUIET_WITH_DOOMED_LEADER
    has_joining_node = has_auto_join and not set(running_ids) <= {*voter_ids, *BROKER_IDS}
    if not has_open_requests and not has_joining_node and _all_follow_leader(state, running_ids):
        return _QUIET_WITH_LEADER
    return None


def _all_follow_leader(state: State, running_ids: Collection[int]) -> bool:
    """Return whether each running node fetches from the leader, has its metadata, and is registered.

    A broker that does not run must also have been fenced.
    """
    leader = state.nodes[state.leader_id]
    controller_ids = set(running_ids) - set(BROKER_IDS)
    broker_ids = sorted(set(running_ids) - controller_ids)
    controllers = [state.nodes[node_id] for node_id in controller_ids]
    return (
        set(running_ids) <= {*leader.leadership.voters, *leader.leadership.observers}
        and controller_ids <= set(leader.registrations)
        and all(state.nodes[node_id].features == leader.features for node_id in running_ids)
        and all(node.controller_id == state.leader_id for node in controllers)
        and all(node.registrations == leader.registrations for node in controllers)
        and all(state.nodes[node_id].brokers == broker_ids for node_id in broker_ids)
    )
