"""Upgrades of clusters with nodes that are down, or permanently gone.

Only Kafka 4.1 and later can make a static quorum dynamic, so a plan for an older target omits kraft.version.
The cause "level-floor" is a metadata.version below 3.3-IV3 in the log, which Kafka 4.0 and later cannot read.
The cause "silent-voter" is a voter that has not reported its kraft.version range to the current leader.
The planner cannot ask a node that is down for its configs, so it gets them with ``--server-properties``.

A case builds a cluster, which `CaseTable` then upgrades to ``target`` by the plan, under load. ``causes`` are the
kinds of blockers that the planner must report, by default outdated brokers and controllers. ``convert_quorum``
requests a dynamic quorum. ``omitted_features`` must stay disabled. ``avoidable_outage`` permits unsafe steps, since a
static quorum counts a gone voter until the others have restarted without it. If a case returns a function, that runs
after the upgrade, and gets the plan's report.

A case's docstring is its row in the summary table. "4.4 at 4.0-IV3" means Kafka 4.4 at metadata.version 4.0-IV3.
"""

from __future__ import annotations

from kafkaproto.protocol.releases import KRAFT_VERSION

from .case_table import OLD_NODE_CAUSES, CaseTable
from .gone_nodes import check_plan_removes_no_node, declare_gone, destroy_nodes
from .levels import LEVEL_3_9_IV0
from .node import BROKER, COMBINED, CONTROLLER

DOWN_NODE_CASES = CaseTable()
case = DOWN_NODE_CASES.register


@case(target="3.9", omitted_features=[KRAFT_VERSION], avoidable_outage=True)
def gone_voter_of_3_7(cluster):
    """3.7, three static voters, one gone for good"""
    cluster.boot("3.7", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER})
    destroy_nodes(cluster, 3)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 3)


@case(target="4.0", causes=[*OLD_NODE_CAUSES, "level-floor"], omitted_features=[KRAFT_VERSION], avoidable_outage=True)
def gone_voter_and_old_level(cluster):
    """3.9, just raised from 3.3-IV2, four static voters, one gone for good"""
    cluster.boot("3.9", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER, 4: CONTROLLER}, metadata_version="3.3-IV2")
    assert cluster.shell.upgrade_metadata_version(LEVEL_3_9_IV0).returncode == 0
    destroy_nodes(cluster, 4)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 4)

    def check_majority_is_lost_once(report):
        outages = [outage for step in report["plan"] for outage in step["outages"]]
        quorum_outages = [outage for outage in outages if outage["kind"] == "quorum"]
        assert len(quorum_outages) == 1, "only the first stop counts the gone voter"

    return check_majority_is_lost_once


@case(target="4.4", causes=["broker"])
def gone_broker(cluster):
    """4.4 at 4.0-IV3, dynamic, a 4.0 broker gone for good"""
    cluster.boot("4.4", {1: COMBINED}, dynamic=True, metadata_version="4.0")
    cluster.start(cluster.add(node_id=2, release="4.0", roles=BROKER))
    cluster.topics.create("orders")
    destroy_nodes(cluster, 2)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 2)


@case(target="4.4")
def gone_dynamic_voter(cluster):
    """4.1, three dynamic voters, one gone for good"""
    cluster.boot("4.1", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER}, dynamic=True)
    destroy_nodes(cluster, 3)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 3)


@case(target="4.2")
def gone_voters(cluster):
    """4.1, five dynamic voters, two gone for good"""
    cluster.boot("4.1", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER, 4: CONTROLLER, 5: CONTROLLER}, dynamic=True)
    destroy_nodes(cluster, 4, 5)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 4, 5)

    def check_the_leader_is_kept(report):
        assert "quorum" not in [outage["kind"] for step in report["plan"] for outage in step["outages"]]

    return check_the_leader_is_kept


@case(target="4.4", causes=["silent-voter"], convert_quorum=True)
def dead_static_voter(cluster):
    """4.4 at 4.3-IV0, three static voters, the former leader down"""
    cluster.boot("4.4", {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER, 4: BROKER}, metadata_version="4.3")
    cluster.topics.create("orders")
    leader_id = cluster.probe.find_leader_id()
    cluster.nodes[leader_id].kill()
    cluster.probe.wait_until_down(leader_id)
    cluster.plan_options += ["--server-properties", str(cluster.nodes[leader_id].properties_file)]


@case(target="4.4", causes=[], convert_quorum=True)
def dead_static_follower(cluster):
    """4.4 at 4.3-IV0, three static voters, a follower down that had reported to the leader"""
    cluster.boot("4.4", {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER, 4: BROKER}, metadata_version="4.3")
    cluster.probe.wait_for_voters()
    follower_id = cluster.probe.find_follower_id()
    cluster.nodes[follower_id].kill()
    cluster.probe.wait_until_down(follower_id)
    cluster.plan_options += ["--server-properties", str(cluster.nodes[follower_id].properties_file)]


@case(target="4.2", causes=["not-registered"], convert_quorum=True, avoidable_outage=True)
def static_leftover(cluster):
    """4.2 at 4.0-IV3; `controller.quorum.voters` lists an id that never ran"""
    cluster.boot("4.2", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER}, metadata_version="4.0", absent=[3])
    declare_gone(cluster, 3)


@case(target="4.2")
def during_a_rolling_restart(cluster):
    """three dynamic voters: one on 4.0, one on 4.2, one stopped; a stopped broker"""
    cluster.boot("4.0", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER, 4: BROKER}, dynamic=True)
    cluster.topics.create("orders")
    cluster.restart(node_id=2, release="4.2")
    for node_id in (4, 3):
        cluster.nodes[node_id].stop()
    cluster.probe.wait_until_down(3)
    cluster.plan_options += ["--server-properties", str(cluster.nodes[4].properties_file)]
