"""The state of a cluster's nodes and controllers at one moment. Every report on the cluster takes them from here."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.node.node_life import NodeStatus, OutsideStatus

if TYPE_CHECKING:
    from uuid import UUID

    from mockcontroller.node.base_cluster import BaseCluster


class ControllerStatus(NamedTuple):
    """A node with the controller role, a voter, or a registered controller."""

    status: NodeStatus | OutsideStatus
    is_voter: bool
    is_registered: bool
    is_decommissioned: bool
    new_directory_id: UUID | None
    """The id of its directory, if the voter set has another one. Such a node is only an observer."""

    @property
    def responds(self) -> bool:
        """Whether the controller is known to respond."""
        return self.status in (NodeStatus.RUNNING, OutsideStatus.SIMULATED, OutsideStatus.RUNNING)

    @property
    def votes(self) -> bool:
        """Whether the controller is known to count towards a majority."""
        return self.is_voter and self.responds and self.new_directory_id is None

    @property
    def is_stale(self) -> bool:
        """Whether the controller has ended and is not a voter, while its registration can still block an upgrade."""
        has_ended = self.status in (NodeStatus.DOWN, OutsideStatus.ABSENT)
        return has_ended and self.is_registered and not self.is_decommissioned and not self.is_voter


def describe_controllers(cluster: BaseCluster) -> Mapping[int, ControllerStatus]:
    """Return the state of each controller, in the order of their ids."""
    node_statuses = cluster.statuses
    # A node with only the broker role may have the id of a controller that has left.
    statuses: dict[int, NodeStatus | OutsideStatus] = {
        node.node_id: node_statuses[node.node_id] for node in cluster.plan.nodes if node.is_controller
    }
    voter_ids = set(cluster.voter_ids)
    registrations = cluster.committed.registrations
    statuses |= cluster.find_outside_statuses({*voter_ids, *registrations} - statuses.keys())
    new_directory_ids = _find_new_directories(cluster)
    return {
        node_id: ControllerStatus(
            statuses[node_id],
            is_voter=node_id in voter_ids,
            is_registered=node_id in registrations,
            is_decommissioned=node_id in registrations and registrations[node_id].decommissioned,
            new_directory_id=new_directory_ids.get(node_id),
        )
        for node_id in sorted(statuses)
    }


def _find_new_directories(cluster: BaseCluster) -> dict[int, UUID]:
    directory_ids = cluster.directory_ids
    return {
        voter.voter_id: directory_ids[voter.voter_id]
        for voter in cluster.committed.quorum.recorded_voters
        if directory_ids.get(voter.voter_id, voter.directory_id) != voter.directory_id
    }


def lacks_majority(controllers: Mapping[int, ControllerStatus]) -> bool:
    """Return whether so many voters are known not to vote that no leader can commit."""
    voters = [controller for controller in controllers.values() if controller.is_voter]
    possible_count = sum(voter.votes or voter.status is OutsideStatus.UNKNOWN for voter in voters)
    return 2 * possible_count <= len(voters)


def list_silent_broker_ids(cluster: BaseCluster) -> frozenset[int]:
    """Return the cluster's own brokers that do not respond. The metadata shows that only once their sessions expire."""
    silent_ids = frozenset(node_id for node_id, status in cluster.statuses.items() if status is not NodeStatus.RUNNING)
    return silent_ids - {node.node_id for node in cluster.plan.nodes if not node.is_broker}
