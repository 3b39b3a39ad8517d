"""Builds the config of a node that is added to a running cluster, and checks that it can join."""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.common.command_options import OptionError
from mockcontroller.node.errors import ClusterStateError
from mockcontroller.node.node_properties import check_voter_list
from mockcontroller.node.plan import check_roles_with_real_brokers
from mockcontroller.node.release_change import check_finalized_levels
from mockcontroller.options.cluster import added_node_config
from mockcontroller.options.node import NODES_MAX

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.node import NodeConfig
    from mockcontroller.state.node import NodeState


def configure_node(plan: Plan, entry: object, state: NodeState) -> NodeConfig:
    """Return the config for an entry in the form of ``--nodes``. ``state`` is the leader's. Raises `OptionError`."""
    if not isinstance(entry, str) or not entry or "," in entry:
        raise OptionError('node: expected one node in the form of --nodes, such as "4=4.4/roles=controller"')
    quorum = "dynamic" if state.committed.quorum.kraft_version > 0 else state.config.quorum
    config = added_node_config(entry, plan.options, quorum=quorum, voters=state.voter_ids)
    # These may come from a copied log or from real brokers, and not from the options.
    return config.with_default_roles(plan.default_roles)._replace(
        cluster_id=state.cluster_id,
        metadata_version=state.config.metadata_version,
        listener_name=state.config.listener_name,
        authorizer=state.config.authorizer,
        configs=config.configs._replace(properties=plan.applied_configs),
    )


def check_can_join(plan: Plan, config: NodeConfig, state: NodeState) -> None:
    """Raise `ClusterStateError` or `OptionError` if the node cannot join the cluster that has this plan and state."""
    node_id = config.node_id
    if plan.store is not None and plan.store.disk_log is not None:
        raise ClusterStateError("a --data-dir belongs to one node, so no other can be added; copy it with --from")
    if len(plan.nodes) >= NODES_MAX:
        raise ClusterStateError(f"the cluster has {NODES_MAX} nodes, which is the limit")
    if plan.real_brokers is not None:
        if node_id in plan.real_brokers.node_ids:
            raise ClusterStateError(f"cannot add: node {node_id} is a real broker")
        check_roles_with_real_brokers([config])
    if node_id in state.voter_ids and state.raft.acknowledges(node_id):
        raise ClusterStateError(
            f"cannot add: node {node_id} is a voter that runs elsewhere, or that --absent-voters up simulates"
        )
    check_voter_list(config, plan, state)
    check_finalized_levels(node_id, config.release, state.committed.features)
