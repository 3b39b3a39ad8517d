"""Searches all orders of a plan's restarts for the one with the fewest losses of the majority."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache

from tests.property.upgrades.specs import ClusterSpec


def count_necessary_losses(spec: ClusterSpec, stopped_ids: Sequence[int], started_ids: Sequence[int]) -> int:
    """Count the stops that leave no leader in the best order. ``started_ids`` are down, and are only started.

    That order first starts, repairs and waits for every node that is not gone.
    """
    remaining_voters = frozenset(spec.voters) | (frozenset(started_ids) & _list_all_voters(spec))
    remaining_voters -= spec.gone
    stopped_voters = tuple(sorted(node_id for node_id in stopped_ids if node_id in remaining_voters))
    if spec.is_dynamic:
        # The gone voters can be removed first. Three voters survive each stop, and fewer survive none.
        return 0 if len(remaining_voters) >= 3 else len(stopped_voters)
    voter_lists = {node.node_id: frozenset(node.voter_list) for node in spec.nodes if node.node_id in remaining_voters}

    def has_leader(running: frozenset[int], restarted: frozenset[int]) -> bool:
        for node_id in running:
            # A node can drop the gone voters from its list only when it starts.
            voters = voter_lists[node_id] - spec.gone if node_id in restarted else voter_lists[node_id]
            if 2 * len(voters & running) > len(voters):
                return True
        return False

    @cache
    def count_fewest_losses(pending: tuple[int, ...], restarted: frozenset[int]) -> int:
        losses = []
        for index, node_id in enumerate(pending):
            later_losses = count_fewest_losses(pending[:index] + pending[index + 1 :], restarted | {node_id})
            losses.append(later_losses if has_leader(remaining_voters - {node_id}, restarted) else later_losses + 1)
        return min(losses, default=0)

    return count_fewest_losses(stopped_voters, frozenset(started_ids))


def _list_all_voters(spec: ClusterSpec) -> set[int]:
    if spec.is_dynamic:
        return set(spec.voters)
    return {voter_id for node in spec.nodes for voter_id in node.voter_list}
