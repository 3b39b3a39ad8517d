"""Searches all orders of a plan's restarts for the one with the fewest losses of the majority."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache

from tests.upgrade.property.specs import ClusterSpec

_FAULT_TOLERANT_SIZE = 3
"""The fewest voters that keep a majority while one of them is stopped."""


def count_necessary_losses(spec: ClusterSpec, stopped_ids: Sequence[int], started_ids: Sequence[int]) -> int:
    """Count the stops that leave the quorum without a leader even in the best order.

    The best order stops no node until all others run and have caught up, except the permanently lost ``spec.gone``.

    Args:
        spec: The cluster before the plan.
        stopped_ids: The running nodes that the plan restarts, once for each restart.
        started_ids: The nodes that are down, and that the plan starts.
    """
    voters = _find_remaining_voters(spec, started_ids)
    stopped_voters = tuple(sorted(node_id for node_id in stopped_ids if node_id in voters))
    if not spec.is_dynamic:
        return _search_static_orders(spec, voters, stopped_voters, started_ids)
    # A dynamic quorum can remove its gone voters first, so only the number of remaining voters matters.
    if len(voters) >= _FAULT_TOLERANT_SIZE:
        return 0
    return len(stopped_voters)


def _find_remaining_voters(spec: ClusterSpec, started_ids: Sequence[int]) -> frozenset[int]:
    voters = frozenset(spec.voters)
    if not spec.is_dynamic:
        # A started node also votes if any controller.quorum.voters lists it.
        listed_ids = {voter_id for node in spec.nodes for voter_id in node.voter_list}
        voters |= listed_ids.intersection(started_ids)
    return voters - spec.gone


def _search_static_orders(
    spec: ClusterSpec, voters: frozenset[int], stopped_voters: tuple[int, ...], started_ids: Sequence[int]
) -> int:
    """Return the fewest losses of the majority over all orders of ``stopped_voters``."""

    @cache
    def count_fewest_losses(pending: tuple[int, ...], restarted: frozenset[int]) -> int:
        loss_counts = []
        for index, next_id in enumerate(pending):
            later_ids = pending[:index] + pending[index + 1 :]
            loss_count = count_fewest_losses(later_ids, restarted | {next_id})
            if not _can_elect_leader(spec, running=voters - {next_id}, restarted=restarted):
                loss_count += 1
            loss_counts.append(loss_count)
        return min(loss_counts, default=0)

    return count_fewest_losses(stopped_voters, frozenset(started_ids))


def _can_elect_leader(spec: ClusterSpec, *, running: frozenset[int], restarted: frozenset[int]) -> bool:
    """Whether any running voter has a majority by its own controller.quorum.voters."""
    candidates = [node for node in spec.nodes if node.node_id in running]
    for candidate in candidates:
        listed_ids = frozenset(candidate.voter_list)
        if candidate.node_id in restarted:
            # A node can drop the gone voters from its list only when it starts.
            listed_ids -= spec.gone
        majority = len(listed_ids) // 2 + 1
        if len(listed_ids & running) >= majority:
            return True
    return False
