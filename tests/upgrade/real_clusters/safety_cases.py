"""Upgrades of clusters that a careless plan would leave without a quorum or without their data.

A case builds a cluster, which `CaseTable` then upgrades to ``target`` by the plan, under load. ``causes`` are the
kinds of blockers that the planner must report, by default outdated brokers and controllers. ``convert_quorum``
requests a dynamic quorum. ``omitted_features`` must stay disabled. If a case returns a function, that runs
after the upgrade, and gets the plan's report. ``manually`` runs the plan's own commands in place of ``apply``.

A case's docstring is its row in the summary table. "4.4 at 4.0-IV3" means Kafka 4.4 at metadata.version 4.0-IV3.
"""

from __future__ import annotations

from kafkaproto.protocol.releases import KRAFT_VERSION

from .case_table import CaseTable
from .execution import STRIMZI_LISTENER
from .gone_nodes import check_plan_removes_no_node, declare_gone, destroy_nodes
from .levels import LEVEL_3_9_IV0
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, SNAPSHOT_BYTES, VOTERS
from .outages import list_topics
from .planner import ERROR, can_succeed, request_plan, run_planner
from .polling import eventually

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
        # This is the default. A setting that disappears would stop ``apply``.
        node.change(properties={_ELECTION_TIMEOUT: "1000"})
    assert cluster.probe.find_leader_id() == 1


def _map_localhost(cluster, node):
    """Return ``localhost:PORT``. The planner reaches the node there, as it would on that node's machine."""
    address = f"localhost:{node.port}"
    cluster.network.connect_to[address] = node.bootstrap
    return address


@case(target="4.1", omitted_features=[KRAFT_VERSION], convert_quorum=True)
def listens_on_localhost(cluster):
    """3.7, three static voters that register `localhost`, which their peers cannot use"""
    for node in cluster.define("3.7", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER}):
        node.settings["listeners"] = node.settings["listeners"].replace(node.endpoint, _map_localhost(cluster, node))
    cluster.start_all()


@case(target="4.4", causes=[], omitted_features=[KRAFT_VERSION], convert_quorum=True)
def advertises_localhost(cluster):
    """4.4 at 4.0-IV3, three static voters with `localhost` in `advertised.listeners`"""
    for node in cluster.define("4.4", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER}, metadata_version="4.0"):
        listeners = node.settings["listeners"]
        node.settings["advertised.listeners"] = listeners.replace(node.endpoint, _map_localhost(cluster, node))
    cluster.start_all()

    def check_both_addresses_are_named(report):
        node = cluster.nodes[1]
        findings = " ".join(report["blockers"] + report["warnings"])
        assert node.endpoint in findings
        assert f"localhost:{node.port}" in findings

    return check_both_addresses_are_named


@case(target="4.1", manually=True)
def strimzi(cluster):
    """4.0, three static voters with Strimzi's listener name; afterwards reduced to one"""
    cluster.listener = STRIMZI_LISTENER
    cluster.boot("4.0", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER})
    text = run_planner(cluster, "kafka-upgrade plan", "--release-version", "4.1").stdout
    assert "spec.kafka.version" in text
    assert "spec.kafka.metadataVersion" in text

    def reduce_to_one_voter(_report):
        """Rewrite controller.quorum.voters, which takes effect only if the plan has left the quorum static."""
        for node_id in (2, 3):
            cluster.destroy(node_id)
        cluster.nodes[1].kill()
        cluster.restart(node_id=1, changes={VOTERS: cluster.nodes[1].voter})
        assert cluster.probe.find_leader_id() == 1

    return reduce_to_one_voter


def _check_only_copy_blocks_the_plan(cluster):
    report = request_plan(cluster, "4.1", *cluster.plan_options)
    assert list_topics(report["outages"]) == {"only-copy"}
    assert any("only-copy" in blocker for blocker in report["blockers"])
    executable = [step for step in report["plan"] if can_succeed(step)]
    assert len(executable) < len(report["plan"])
    assert not any("unregister" in (step["command"] or "") for step in executable)


@case(target="4.1")
def replicas_on_a_gone_broker(cluster):
    """3.9, three combined nodes, a gone broker with an only copy, six replica layouts"""
    cluster.boot("3.9", {1: COMBINED, 2: COMBINED, 3: COMBINED, 4: BROKER})
    # These two cannot spare a replica even in a healthy cluster.
    cluster.topics.create("single", {MIN_ISR: "1"}, replicas=[2])
    cluster.topics.create("needs-all", {MIN_ISR: "3"}, replicas=[1, 2, 3])
    # These two survive a restart only if their replica on broker 4 is reassigned first.
    cluster.topics.create("two-left", {MIN_ISR: "2"}, replicas=[1, 2, 4])
    cluster.topics.create("one-left", {MIN_ISR: "1"}, replicas=[4, 2])
    # This one is lost with broker 4, and blocks the plan until the operator deletes it.
    cluster.topics.create("only-copy", {MIN_ISR: "1"}, replicas=[4])
    # This one survives every restart.
    cluster.topics.create("robust", {MIN_ISR: "2"}, replicas=[1, 2, 3])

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


@case(target="4.2")
def replaced_disk(cluster):
    """4.1, three dynamic voters, one running on a newly formatted disk"""
    cluster.boot("4.1", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER}, dynamic=True)
    cluster.nodes[3].kill()
    cluster.probe.wait_until_down(3)
    cluster.replace_disk(3)
    cluster.probe.wait_until_caught_up()
    result = run_planner(cluster, "kafka-upgrade plan", "--release-version", "4.2", "--gone", "3")
    assert result.returncode == ERROR, "--gone must reject a node that runs"

    def check_repair_comes_first(report):
        assert _list_kinds(report)[:2] == ["repair-voter", "restart"]

    return check_repair_comes_first


@case(target="4.2")
def voter_known_to_followers(cluster):
    """4.1, three static voters; only the followers' lists have an id that never ran"""
    _, *followers = cluster.define("4.1", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER})
    absent = cluster.add(node_id=9, release="4.1", roles=CONTROLLER)
    del cluster.nodes[absent.node_id]
    for node in followers:
        node.settings[VOTERS] += f",{absent.voter}"
    _start_with_leader_1(cluster)
    assert absent.node_id in [row["nodeId"] for row in request_plan(cluster, target="4.2")["nodes"]]
    declare_gone(cluster, absent.node_id)


@case(target="4.4")
def snapshot_on_the_leader_only(cluster):
    """3.9, two voters, just raised from 3.3-IV2; only the leader has a snapshot since"""
    # Kafka 4.x cannot read the record of 3.3-IV2, so each node needs a later snapshot. A low threshold forces one.
    leader, standby = cluster.define(
        "3.9", {1: COMBINED, 2: CONTROLLER}, metadata_version="3.3-IV2", settings={1: {SNAPSHOT_BYTES: "2048"}}
    )
    _start_with_leader_1(cluster)
    assert cluster.shell.upgrade_metadata_version(LEVEL_3_9_IV0).returncode == 0
    upgrade_offset = cluster.probe.find_quorum().high_watermark
    eventually(lambda: leader.find_snapshot_offset() > upgrade_offset, "the leader has a snapshot of the new level")
    assert standby.find_snapshot_offset() == 0, "the standby has a snapshot too"
    _check_plan_says_snapshots_are_unchecked(cluster)

    # Give the standby its snapshot, as an operator would after that report.
    cluster.restart(node_id=2, changes={SNAPSHOT_BYTES: "1024"})
    standby.wait_for_snapshot(upgrade_offset)
    cluster.probe.wait_until_caught_up()


def _check_plan_says_snapshots_are_unchecked(cluster):
    report = request_plan(cluster, target="4.4")
    assert not report["complete"]
    assert any("snapshots" in text for text in report["notChecked"])
