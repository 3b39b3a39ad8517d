"""The state of a cluster's nodes and controllers at one moment. Every report on the cluster takes them from here."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from mockcontroller.node.node_life import NodeStatus, OutsideStatus

if TYPE_CHECKING:
    from mockcontroller.node.base_cluster import BaseCluster

_RESPONSIVE = (NodeStatus.RUNNING, OutsideStatus.SIMULATED, OutsideStatus.RUNNING)
_ENDED = (NodeStatus.DOWN, OutsideStatus.ABSENT)


class ControllerStatus(NamedTuple):
    """A node with the controller role, a voter, or a registered controller."""

    status: NodeStatus | OutsideStatus
    is_voter: bool
    is_registered: bool
    is_decommissioned: bool

    @property
    def responds(self) -> bool:
        """Whether the controller is known to respond."""
        return self.status in _RESPONSIVE

    @property
    def is_stale(self) -> bool:
        """Whether the controller has ended and is no voter, while its registration can still block an upgrade."""
        return self.is_registered and not self.is_decommissioned and not self.is_voter and self.status in _ENDED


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
    return {
        node_id: ControllerStatus(
            statuses[node_id],
            is_voter=node_id in voter_ids,
            is_registered=node_id in registrations,
            is_decommissioned=node_id in registrations and registrations[node_id].decommissioned,
        )
        for node_id in sorted(statuses)
    }


def lacks_majority(controllers: Mapping[int, ControllerStatus]) -> bool:
    """Return whether so many voters are known not to respond that no leader can commit."""
    voters = [controller for controller in controllers.values() if controller.is_voter]
    possible_count = sum(voter.responds or voter.status is OutsideStatus.UNKNOWN for voter in voters)
    return 2 * possible_count <= len(voters)


def list_silent_broker_ids(cluster: BaseCluster) -> frozenset[int]:
    """Return the cluster's own brokers that do not respond. The metadata shows that only once their sessions expire."""
    broker_ids = {*cluster.real_brokers, *(node.node_id for node in cluster.plan.nodes if "broker" in node.roles)}
    statuses = cluster.statuses
    return frozenset(node_id for node_id in broker_ids if statuses[node_id] is not NodeStatus.RUNNING)
