"""Builds the config of a node that is added to a running cluster, and checks that it can join."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from kafkaproto.common.command_options import OptionError
from mockcontroller.node.errors import ClusterStateError
from mockcontroller.node.node_properties import check_voter_list
from mockcontroller.node.plan import check_roles_with_real_brokers
from mockcontroller.node.release_change import check_finalized_levels
from mockcontroller.options.cluster import added_node_config
from mockcontroller.options.node import NODES_MAX

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.node import NodeConfig


def check_entry(entry: object) -> str:
    """Return the argument of ``add``. Raises `OptionError` unless it is the text of one node."""
    if not isinstance(entry, str) or not entry or "," in entry:
        raise OptionError('node: expected one node in the form of --nodes, such as "4=4.4/roles=controller"')
    return entry


def configure_node(
    plan: Plan, entry: object, leader: NodeConfig, image: Image, voter_ids: Sequence[int], cluster_id: str
) -> NodeConfig:
    """Return the config for an entry in the form of ``--nodes``, given the leader's view. Raises `OptionError`."""
    quorum = "dynamic" if image.quorum.kraft_version > 0 else leader.quorum
    config = added_node_config(check_entry(entry), plan.options, quorum=quorum, voters=voter_ids)
    # These may come from a copied log or from real brokers, and not from the options.
    return config.with_default_roles(plan.default_roles)._replace(
        cluster_id=cluster_id,
        metadata_version=leader.metadata_version,
        listener_name=leader.listener_name,
        authorizer=leader.authorizer,
        configs=config.configs._replace(properties=plan.applied_configs),
    )


def check_can_join(plan: Plan, config: NodeConfig, image: Image) -> None:
    """Raise `ClusterStateError` or `OptionError` if the node cannot join a cluster with this plan and metadata."""
    node_id = config.node_id
    if plan.store is not None and plan.store.disk_log is not None:
        raise ClusterStateError("a --data-dir belongs to one node, so no other can be added; copy it with --from")
    if len(plan.nodes) >= NODES_MAX:
        raise ClusterStateError(f"the cluster has {NODES_MAX} nodes, which is the limit")
    if plan.real_brokers is not None:
        if node_id in plan.real_brokers.node_ids:
            raise ClusterStateError(f"cannot add: node {node_id} is a real broker")
        check_roles_with_real_brokers([config])
    check_voter_list(config, plan, image)
    check_finalized_levels(node_id, config.release, image.features)
