"""Plans a fork of a running cluster, and moves it to its own ports.

A fork has the log, the leader and the epochs of its original, and its nodes go on as the same incarnations. So its
start writes no record, unless it must elect a leader. Its records differ only in the addresses of its nodes.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from mockcontroller.node.errors import ClusterStateError
from mockcontroller.node.plan import Beginning
from mockcontroller.options.listener_config import ListenerConfig
from mockcontroller.state.raft import UNKNOWN_ADDRESS

if TYPE_CHECKING:
    from kafkaproto.protocol.addresses import Address
    from mockcontroller.node.cluster_nodes import ClusterNodes
    from mockcontroller.node.plan import Plan
    from mockcontroller.state.raft import Raft


def plan_fork(cluster: ClusterNodes, cluster_id: str, addresses: frozenset[Address]) -> Plan:
    """Return the plan of a cluster with the same nodes and committed state. Raises `ClusterStateError`.

    ``addresses`` are all that the cluster's nodes have ever advertised.
    """
    plan = cluster.plan
    if plan.real_brokers is not None:
        raise ClusterStateError("a cluster with real brokers cannot be forked; start a new one")
    running_ids = cluster.raft.members.keys() - cluster.raft.dead
    if not running_ids:
        raise ClusterStateError("a cluster whose nodes are all down or paused cannot be forked")

    for node in cluster.nodes.values():
        # A directory id is drawn at its first use. Drawing it now gives both clusters the same one.
        cluster.raft.directory_id(node.config.node_id, node.controller.state.random)
    raft = cluster.raft.fork(cluster.state.committed.clone())
    raft.resuming = {node_id: cluster.nodes[node_id].controller.state.incarnation_id for node_id in running_ids}
    nodes = [config._replace(cluster_id=cluster_id) for config in plan.nodes]
    # The leader starts first, so that it also wins the election if it was not active yet.
    nodes.sort(key=lambda config: config.node_id != cluster.active_id)
    depth = 1 if plan.beginning is None else plan.beginning.depth + 1
    return plan._replace(
        nodes=tuple(nodes),
        listeners=_on_any_ports(plan.listeners),
        own_listeners={
            node_id: own._replace(listeners=_on_any_ports(own.listeners)) for node_id, own in plan.own_listeners.items()
        },
        store=None,
        beginning=Beginning(raft, dict(cluster.listeners), addresses, depth),
        faults=(),
        killed=(),
    )


def move_to_listeners(raft: Raft, beginning: Beginning, listeners: Mapping[int, Sequence[ListenerConfig]]) -> None:
    """Give a fork that has yet to start the addresses of its own listeners, in place of its original's."""
    # The address of a deleted node must not lead to the original, where that node may run again.
    moves: dict[tuple[str, int], tuple[str, int]] = dict.fromkeys(beginning.addresses, UNKNOWN_ADDRESS)
    for node_id, former_listeners in beginning.listeners.items():
        for former, listener in zip(former_listeners, listeners[node_id], strict=True):
            moves[former.advertised] = listener.advertised
    raft.move_addresses(lambda host, port: moves.get((host, port), (host, port)))


def _on_any_ports(listeners: Sequence[ListenerConfig]) -> tuple[ListenerConfig, ...]:
    return tuple(map(ListenerConfig.anywhere, listeners))
