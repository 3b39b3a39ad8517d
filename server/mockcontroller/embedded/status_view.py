"""The JSON view of a cluster's nodes and quorum, which the live page polls."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, TypedDict

from kafkaproto.protocol.addresses import Address
from mockcontroller.node.cluster_status import describe_controllers, lacks_majority
from mockcontroller.node.node_life import TRANSITIONS, Action, NodeStatus
from mockcontroller.options.faults import NO_CHOSEN_LEADER

if TYPE_CHECKING:
    from mockcontroller.node.base_cluster import BaseCluster

_ACTIONS = (Action.START, Action.STOP, Action.KILL, Action.PAUSE, Action.RESUME, Action.ELECT)


class NodeStatusShape(TypedDict):
    """A node or real broker. ``status`` is starting, running, paused, stopping or down.

    ``is_real`` is true for a process of Kafka. ``actions`` has the reason why each action is impossible now, or null.
    """

    id: int
    roles: list[str]
    address: str
    is_real: bool
    status: str
    actions: Mapping[str, str | None]


class ControllerStatusShape(TypedDict):
    """A node with the controller role, a voter, or a registered controller.

    ``status`` is that of its node. Without a node in this cluster, it is simulated, running elsewhere, absent or
    unknown. A registration is stale if its controller has ended, and is neither a voter nor decommissioned.
    ``votes`` is true for a voter that responds, unless it has a new disk, which makes it an observer.
    """

    id: int
    status: str
    votes: bool
    has_new_disk: bool
    is_voter: bool
    is_stale: bool
    is_decommissioned: bool


class StatusShape(TypedDict):
    """The nodes and the quorum.

    ``leader_id`` is -1 if there is no leader, or it is paused or has resigned. A leader that
    ``lacks_majority`` commits nothing, and resigns after a timeout.
    """

    leader_id: int
    epoch: int
    lacks_majority: bool
    nodes: list[NodeStatusShape]
    controllers: list[ControllerStatusShape]


def summarize_status(cluster: BaseCluster) -> StatusShape:
    """Return the current state of the nodes and the quorum. The cost does not depend on topics or partitions."""
    controllers = describe_controllers(cluster)
    return {
        "leader_id": cluster.responsive_leader_id,
        "epoch": cluster.epoch,
        "lacks_majority": lacks_majority(controllers),
        "nodes": sorted(_iter_nodes(cluster), key=lambda node: node["id"]),
        "controllers": [
            {
                "id": node_id,
                "status": controller.status.value,
                "votes": controller.votes,
                "has_new_disk": controller.new_directory_id is not None,
                "is_voter": controller.is_voter,
                "is_stale": controller.is_stale,
                "is_decommissioned": controller.is_decommissioned,
            }
            for node_id, controller in controllers.items()
        ],
    }


def _iter_nodes(cluster: BaseCluster) -> Iterator[NodeStatusShape]:
    statuses = cluster.statuses
    voter_ids = set(cluster.voter_ids)
    has_real_nodes = cluster.plan.real_nodes is not None

    def describe(node_id: int, roles: list[str], address: Address, *, is_real: bool) -> NodeStatusShape:
        status = statuses[node_id]
        actions = {action.value: _explain_rejection(status, action) for action in _ACTIONS}
        if "controller" not in roles or node_id not in voter_ids:
            actions[Action.ELECT] = "only a voter can lead"
        elif is_real:
            actions[Action.ELECT] = NO_CHOSEN_LEADER
        return {
            "id": node_id,
            "roles": roles,
            "address": str(address),
            "is_real": is_real,
            "status": status.value,
            "actions": actions,
        }

    roles_by_id = {node.node_id: sorted(node.roles) for node in cluster.plan.nodes}
    for node_id, address in cluster.addresses(kind=None).items():
        yield describe(node_id, list(roles_by_id[node_id]), address, is_real=has_real_nodes)
    for node_id, runner in cluster.real_brokers.items():
        yield describe(node_id, ["broker"], Address(runner.process.host, runner.process.port), is_real=True)


def _explain_rejection(status: NodeStatus, action: Action) -> str | None:
    return None if action in TRANSITIONS[status] else f"the node is {status}"
