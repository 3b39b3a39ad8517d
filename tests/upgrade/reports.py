"""Checks what ``kafka-upgrade check`` and ``ok-to-stop`` say about real clusters that are not upgraded."""

from __future__ import annotations

import json
from functools import partial

from .node import BOOTSTRAP_SERVERS, BROKER, COMBINED, CONTROLLER, MIN_ISR
from .outages import list_topics
from .planner import PASSED, check_with_binaries, request_plan, request_report, run_planner
from .polling import eventually, poll
from .security import allow, allow_on_cluster, boot_with_separate_credentials

_SCREEN_LINES = 24


def check_healthy(cluster):
    """The report is complete and fits on one screen, and ``ok-to-stop`` passes until another node is killed."""
    # The long session keeps a killed broker in the ISR.
    cluster.settings["broker.session.timeout.ms"] = "90000"
    cluster.boot("4.4", [CONTROLLER] * 3 + [BROKER] * 3, dynamic=True)
    cluster.topics.create("orders", {MIN_ISR: "2"})
    through_broker = ["--bootstrap-server", cluster.nodes[6].broker_address]
    for source in ([], through_broker):
        _check_report_is_clean(cluster, source)
        _check_binaries_find_nothing(cluster, source)
    _check_any_node_may_stop(cluster, through_broker)
    _check_killed_replica_blocks_a_stop(cluster, through_broker)
    _check_killed_voter_blocks_a_stop(cluster, through_broker)


def _check_report_is_clean(cluster, source):
    result = run_planner(cluster, "kafka-upgrade check", *source)
    assert result.returncode == PASSED, result.stdout + result.stderr
    assert len(result.stdout.splitlines()) <= _SCREEN_LINES, result.stdout
    report = request_report(cluster, "check", *source)
    assert report["complete"] is True
    assert report["warnings"] == []
    assert report["outages"] == []


def _check_binaries_find_nothing(cluster, source):
    status, report = check_with_binaries(cluster, "4.4", *source)
    assert status == "passed"
    assert report["outcome"] == "passed"
    assert report["warnings"] == []


def _check_any_node_may_stop(cluster, through_broker):
    for node_id in cluster.nodes:
        assert request_report(cluster, "ok-to-stop", "--node-id", str(node_id), *through_broker)["outcome"] == "passed"


def _check_killed_replica_blocks_a_stop(cluster, through_broker):
    """A killed replica does not count, although it is still in the ISR."""
    cluster.nodes[5].kill()
    report = request_report(cluster, "ok-to-stop", "--node-id", "4", "--accept-unavoidable", *through_broker)
    assert 5 in cluster.read_partitions()["orders"].isr
    assert report["outcome"] == "blocked"
    assert list_topics(report["outages"]) == {"orders"}


def _check_killed_voter_blocks_a_stop(cluster, through_broker):
    follower_id = cluster.follower_id()
    cluster.nodes[follower_id].kill()
    other_voter_id = follower_id % 3 + 1
    report = request_report(cluster, "ok-to-stop", "--node-id", str(other_voter_id), *through_broker)
    assert report["outcome"] == "blocked"
    assert [outage["kind"] for outage in report["outages"]] == ["quorum"]


def check_hidden_topics(cluster):
    """``ok-to-stop`` through a broker is incomplete while ACLs hide a topic, and blocked once it is visible."""
    files = boot_with_separate_credentials(cluster, "4.4", (CONTROLLER, BROKER, BROKER), level="4.4")
    cluster.topics.create("visible")
    cluster.topics.create("hidden", replicas=[2])
    allow_on_cluster(cluster, "operator", "Describe", "DescribeConfigs")
    reading = ["--operation=Describe", "--operation=DescribeConfigs"]
    allow(cluster, "operator", "--topic=visible", *reading)
    options = ["--node-id", "2", "--bootstrap-server", cluster.brokers, "--command-config", files["operator"]]
    assert request_report(cluster, "ok-to-stop", *options)["outcome"] == "incomplete"
    allow(cluster, "operator", "--topic=hidden", *reading)
    report = request_report(cluster, "ok-to-stop", *options)
    assert report["outcome"] == "blocked"
    assert list_topics(report["outages"]) == {"hidden"}


def check_lost_majority(cluster, *, dynamic):
    """With two of three voters down, the report says that the majority is lost, and no step can be taken."""
    cluster.boot("4.4", (COMBINED, CONTROLLER, CONTROLLER), dynamic=dynamic, level="4.3")
    all_controllers = cluster.controllers
    for node_id in (2, 3):
        cluster.nodes[node_id].kill()
    eventually(lambda: cluster.find_quorum() is None, "there is no leader")
    for source in (["--bootstrap-controller", all_controllers], ["--bootstrap-controller", cluster.controllers]):
        report = request_plan(cluster, "4.4", *source)
        assert report["outcome"] == "blocked"
        assert any("majority" in blocker for blocker in report["blockers"]), report["blockers"]
        assert not report["plan"][0]["done"]
    assert request_report(cluster, "ok-to-stop", "--node-id", "1")["outcome"] != "passed"


def check_changed_ports(cluster):
    """Dynamic voters that all restart on new ports elect no leader. From files, the report names both addresses."""
    cluster.boot("4.4", [CONTROLLER] * 3, dynamic=True, level="4.3")
    nodes = list(cluster.nodes.values())
    old_endpoints = [node.endpoint for node in nodes]
    for node in nodes:
        node.kill()
        node.move_controller_listener()
    for node in nodes:
        node.settings[BOOTSTRAP_SERVERS] = ",".join(peer.endpoint for peer in nodes)
        node.launch()
    for node in nodes:
        node.wait_for_log("Awaiting socket connections")
    assert poll(cluster.find_quorum, timeout_s=10) is None
    assert request_report(cluster, "check")["outcome"] == "blocked"

    for node in nodes:
        node.kill()
    files = [str(node.properties_file) for node in nodes]
    report = request_plan(cluster, "4.4", "--from", str(nodes[0].data_folder), "--server-properties", *files)
    assert report["outcome"] == "blocked"
    assert not report["plan"][0]["done"]
    blockers = json.dumps(report["blockers"])
    for endpoint in [*old_endpoints, *(node.endpoint for node in nodes)]:
        assert endpoint in blockers


REPORT_CHECKS = {
    "report-healthy": check_healthy,
    "report-hidden-topics": check_hidden_topics,
    "report-lost-static-majority": partial(check_lost_majority, dynamic=False),
    "report-lost-dynamic-majority": partial(check_lost_majority, dynamic=True),
    "report-changed-ports": check_changed_ports,
}
