"""Finds out whether the controllers that a mock has not started are running."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from mockcontroller.node.node_life import OutsideStatus

if TYPE_CHECKING:
    from mockcontroller.state.node import NodeState


def find_outside_statuses(node: NodeState, controller_ids: Collection[int]) -> dict[int, OutsideStatus]:
    """Return the state of each of these controllers. ``node`` is the leader, or any node if no local one leads."""
    raft = node.raft
    voter_ids = set(node.voter_ids)
    fetching_ids = _list_fetching_controllers(node)

    def find_status(node_id: int) -> OutsideStatus:
        if node_id in voter_ids and raft.is_simulated(node_id):
            return OutsideStatus.SIMULATED
        if node_id == raft.leader_id or node_id in fetching_ids:
            return OutsideStatus.RUNNING
        if node_id in raft.remote_voter_ids:
            return OutsideStatus.UNKNOWN if raft.leader is None else OutsideStatus.ABSENT
        if node.is_connected is not None and node.is_connected(node_id):
            return OutsideStatus.RUNNING
        has_remote_leader = raft.leader_id in raft.remote_voter_ids
        return OutsideStatus.UNKNOWN if has_remote_leader else OutsideStatus.ABSENT

    return {node_id: find_status(node_id) for node_id in controller_ids}


def _list_fetching_controllers(node: NodeState) -> set[int]:
    """Return the remote controllers that have fetched from a local leader within the fetch timeout."""
    raft = node.raft
    followers = raft.replication.followers.alive(node.now_ms, int(node.config.fetch_timeout_s * 1000))
    # The leader also remembers the last fetch of a local node that has ended.
    replica_ids = {follower.replica_id for follower in followers} - raft.dead
    # A broker may have taken over the id of a controller that has left.
    return {
        node_id for node_id in replica_ids if node_id in raft.remote_voter_ids or node_id not in node.committed.brokers
    }
