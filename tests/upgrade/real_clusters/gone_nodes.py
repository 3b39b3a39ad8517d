"""Steps for cases in which nodes are lost for good."""

from __future__ import annotations

from tests.support.releases import NEWEST_RELEASE

from .planner import request_plan


def destroy_nodes(cluster, *node_ids):
    """Destroy nodes, and wait until the cluster sees them as down."""
    for node_id in node_ids:
        cluster.destroy(node_id)
    cluster.probe.wait_until_down(*node_ids)


def check_plan_removes_no_node(cluster):
    """Request a plan without ``--gone``. It must keep nodes that are down, and their replicas, as they may return."""
    plan = request_plan(cluster, NEWEST_RELEASE)["plan"]
    assert [step for step in plan if step["phase"] == "stale-nodes" or step["kind"] == "reassign"] == []
    assert not any("remove-controller" in (step["command"] or "") for step in plan)


def declare_gone(cluster, *node_ids):
    """Add ``--gone`` to the planner's options, which permits a plan to remove these nodes."""
    cluster.plan_options += ["--gone", ",".join(map(str, node_ids))]
