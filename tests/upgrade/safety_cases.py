"""Clusters that a careless plan would harm. Each docstring is the case's row in the table of tested upgrades."""

from __future__ import annotations

import json

from .case_table import THREE_VOTERS, CaseTable, format_row
from .gone_nodes import check_plan_removes_no_node, declare_gone, destroy_nodes
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, SNAPSHOT_BYTES, STALE_ID, VOTERS
from .outages import list_topics
from .planner import ERROR, explain, request_plan, request_report, run_planner
from .polling import eventually
from .security import allow_on_cluster, boot_with_separate_credentials
from .upgrade import KRAFT, under_load

SAFETY_CASES = CaseTable()
case = SAFETY_CASES.register

_ELECTION_TIMEOUT = "controller.quorum.election.timeout.ms"


def _list_kinds(report):
    return [step["kind"] for step in report["plan"]]


def _start_with_leader_1(cluster):
    """Make node 1 the leader by giving the others a long election timeout for this start only."""
    others = [node for node in cluster.nodes.values() if node.node_id != 1]
    for node in others:
        node.change(properties={_ELECTION_TIMEOUT: "30000"})
    cluster.start_all()
    for node in others:
        node.change(properties={_ELECTION_TIMEOUT: None})
    assert cluster.leader_id() == 1


def _map_localhost(cluster, node):
    """Return ``localhost:PORT``. The planner reaches the node there, as it would on that node's machine."""
    address = f"localhost:{node.port}"
    cluster.network.connect_to[address] = node.bootstrap
    return address


@case("4.1", omitted=[KRAFT], convert=True)
def listens_on_localhost(cluster):
    """3.7, three static voters that register `localhost`, which their peers cannot use"""
    for node in cluster.define("3.7", THREE_VOTERS):
        node.settings["listeners"] = node.settings["listeners"].replace(node.endpoint, _map_localhost(cluster, node))
    cluster.start_all()


@case("4.4", causes=[], omitted=[KRAFT], convert=True)
def advertises_localhost(cluster):
    """4.4 at 4.0-IV3, three static voters with `localhost` in `advertised.listeners`"""
    for node in cluster.define("4.4", THREE_VOTERS, level="4.0"):
        listeners = node.settings["listeners"]
        node.settings["advertised.listeners"] = listeners.replace(node.endpoint, _map_localhost(cluster, node))
    cluster.start_all()

    def check_both_addresses_are_named(report):
        node = cluster.nodes[1]
        findings = " ".join(report["blockers"] + report["warnings"])
        assert node.endpoint in findings
        assert f"localhost:{node.port}" in findings

    return check_both_addresses_are_named


@case("4.1")
def strimzi(cluster):
    """4.0, three static voters with Strimzi's listener name; afterwards reduced to one"""
    cluster.listener = "CONTROLPLANE-9090"
    cluster.boot("4.0", THREE_VOTERS)
    text = run_planner(cluster, "kafka-upgrade plan", "--release-version", "4.1").stdout
    assert "spec.kafka.version" in text
    assert "spec.kafka.metadataVersion" in text

    def check_voters_can_be_rewritten(_):
        for node_id in (2, 3):
            cluster.destroy(node_id)
        cluster.nodes[1].kill()
        cluster.restart(1, changes={VOTERS: cluster.nodes[1].voter})
        assert cluster.leader_id() == 1

    return check_voters_can_be_rewritten


def _check_only_copy_blocks_the_plan(cluster):
    report = request_plan(cluster, "4.1", *cluster.options)
    assert list_topics(report["outages"]) == {"only-copy"}
    assert any("only-copy" in blocker for blocker in report["blockers"])
    executable = [step for step in report["plan"] if step["done"]]
    assert len(executable) < len(report["plan"])
    assert not any("unregister" in (step["command"] or "") for step in executable)


@case("4.1")
def replicas_on_a_gone_broker(cluster):
    """3.9, three combined nodes, a gone broker with an only copy, six replica layouts"""
    cluster.boot("3.9", (COMBINED, COMBINED, COMBINED, BROKER))
    # Each topic's replicas and min.insync.replicas.
    layouts = {
        "single": ([2], 1),
        "needs-all": ([1, 2, 3], 3),
        "two-left": ([1, 2, 4], 2),
        "one-left": ([4, 2], 1),
        "only-copy": ([4], 1),
        "robust": ([1, 2, 3], 2),
    }
    for topic, (replicas, min_isr) in layouts.items():
        cluster.topics.create(topic, {MIN_ISR: str(min_isr)}, replicas)
    destroy_nodes(cluster, 4)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 4)
    _check_only_copy_blocks_the_plan(cluster)
    cluster.topics.delete("only-copy")

    def check_only_unavoidable_outages_remain(report):
        kinds = _list_kinds(report)
        assert kinds.index("reassign") < kinds.index("restart")
        outages = report["plan"][kinds.index("restart")]["outages"]
        assert list_topics(outages) == {"single", "needs-all"}

    return check_only_unavoidable_outages_remain


@case("4.4")
def separate_credentials(cluster):
    """3.9, a stale 3.7 registration, SCRAM at brokers and mutual TLS at controllers; first a broker alone"""
    files = boot_with_separate_credentials(cluster, "3.9", (CONTROLLER, BROKER), level="3.7")
    cluster.register(STALE_ID, "3.7")
    allow_on_cluster(cluster, "operator", "Describe", "DescribeConfigs", "Alter")
    broker_alone = ["--bootstrap-server", cluster.brokers, "--command-config", files["operator"]]
    for report in (request_plan(cluster, "3.9", *broker_alone), explain(cluster, "3.9", *broker_alone)):
        assert report["blocked"] is True
        assert report["complete"] is False
        assert f"controller {STALE_ID}" in json.dumps(report).lower()
    assert request_report(cluster, "check", *broker_alone)["outcome"] == "incomplete"
    cluster.credentials = [
        "--broker-command-config",
        files["node"],
        "--controller-command-config",
        files["certificate"],
    ]
    cluster.options += ["--bootstrap-server", cluster.brokers]
    assert request_report(cluster, "check", *cluster.options)["complete"]


@case("4.2")
def replaced_disk(cluster):
    """4.1, three dynamic voters, one running on a newly formatted disk"""
    cluster.boot("4.1", THREE_VOTERS, dynamic=True)
    cluster.nodes[3].kill()
    cluster.wait_until_down(3)
    cluster.replace_disk(3)
    cluster.wait_until_caught_up()
    assert run_planner(cluster, "kafka-upgrade plan", "--release-version", "4.2", "--gone", "3").returncode == ERROR

    def check_repair_comes_first(report):
        assert _list_kinds(report)[:2] == ["repair-voter", "restart"]

    return check_repair_comes_first


@case("4.2")
def gone_voters(cluster):
    """4.1, five dynamic voters, two gone for good"""
    cluster.boot("4.1", (*THREE_VOTERS, CONTROLLER, CONTROLLER), dynamic=True)
    destroy_nodes(cluster, 4, 5)
    check_plan_removes_no_node(cluster)
    declare_gone(cluster, 4, 5)

    def check_the_leader_is_kept(report):
        assert "quorum" not in [outage["kind"] for step in report["plan"] for outage in step["outages"]]

    return check_the_leader_is_kept


@case("4.2")
def voter_known_to_followers(cluster):
    """4.1, three static voters; only the followers' lists have an id that never ran"""
    _, *followers = cluster.define("4.1", THREE_VOTERS)
    phantom = cluster.add(9, "4.1", CONTROLLER)
    del cluster.nodes[9]
    for node in followers:
        node.settings[VOTERS] += f",{phantom.voter}"
    _start_with_leader_1(cluster)
    assert 9 in [row["nodeId"] for row in request_plan(cluster, "4.2")["nodes"]]
    cluster.options += ["--gone", "9"]


@case("4.4")
def snapshot_on_the_leader_only(cluster):
    """3.9, two voters, just raised from 3.3-IV2; only the leader has a snapshot since"""
    leader, standby = cluster.define(
        "3.9", (COMBINED, CONTROLLER), level="3.3-IV2", settings={1: {SNAPSHOT_BYTES: "2048"}}
    )
    _start_with_leader_1(cluster)
    assert cluster.run_features("upgrade --feature metadata.version=21").returncode == 0
    upgrade_offset = cluster.find_quorum().high_watermark
    eventually(lambda: leader.find_snapshot_offset() > upgrade_offset, "the leader has a snapshot of the new level")
    assert not standby.find_snapshot_offset()
    report = request_plan(cluster, "4.4")
    assert not report["complete"]
    assert any("snapshots" in text for text in report["notChecked"])
    # The operator follows that advice.
    cluster.restart(2, changes={SNAPSHOT_BYTES: "1024"})
    standby.wait_for_snapshot(upgrade_offset)
    cluster.wait_until_caught_up()


@case("4.2")
def patch_release(cluster):
    """3.9, a topic with a removed config, with which 4.2.0 rejects config changes"""
    cluster.boot("3.9")
    cluster.topics.create("legacy", {"message.format.version": "2.8"})

    def check_4_2_1_is_named(report):
        assert {restart["minimumVersion"] for step in report["plan"] for restart in step["restarts"]} == {"4.2.1"}
        assert any("--delete-config message.format.version" in (step["command"] or "") for step in report["plan"])

    return check_4_2_1_is_named


def rollback(cluster):
    """3.9, raised from 3.8-IV0 to 3.9-IV0; downgraded, and restarted with the 3.8 binaries"""
    cluster.boot("3.9", (CONTROLLER, BROKER), level="3.8")
    cluster.topics.create("orders")
    assert cluster.run_features("upgrade --feature metadata.version=21").returncode == 0
    assert cluster.run_features("downgrade --feature metadata.version=20 --dry-run").returncode == 0
    _check_downgrade_needs_its_option(cluster)

    report = request_plan(cluster, "3.8", "--downgrade")
    assert "--unsafe" not in json.dumps(report["plan"])
    with under_load(cluster) as executor:
        executor.execute_plan(report)
        assert cluster.read_level("metadata.version") == 20
        _replace_snapshots(cluster, executor)
        executor.restart_each_node("3.8", {SNAPSHOT_BYTES: None})
    return format_row("rollback", rollback.__doc__, "3.8", report, executor.observer)


def _check_downgrade_needs_its_option(cluster):
    for report in (explain(cluster, "3.8"), request_plan(cluster, "3.8")):
        assert report["blocked"]
        assert not any(step["command"] for step in report["plan"])


def _replace_snapshots(cluster, executor):
    """Give every node a snapshot at the lower level, which the old binaries need. The planner warns until then."""
    assert _warns_of_snapshots(cluster)
    downgrade_offset = cluster.find_quorum().high_watermark
    executor.restart_each_node(properties={SNAPSHOT_BYTES: "1024"})
    for node in cluster.nodes.values():
        node.wait_for_snapshot(downgrade_offset)
    assert not _warns_of_snapshots(cluster)


def _warns_of_snapshots(cluster):
    return any("snapshot" in warning for warning in request_plan(cluster, "3.8")["warnings"])


SAFETY_CASES["rollback"] = rollback
