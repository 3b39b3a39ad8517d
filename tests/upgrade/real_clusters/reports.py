"""Checks what ``kafka-upgrade`` reports about real clusters, without upgrading them.

Starting a cluster is slow, so a check takes its cluster through several named steps.
"""

from __future__ import annotations

import json
from functools import partial

from .node import BOOTSTRAP_SERVERS, BROKER, COMBINED, CONTROLLER, MIN_ISR
from .outages import list_topics
from .patches import PATCH_CHECKS
from .planner import PASSED, ask_to_stop, can_succeed, check_with_binaries, request_plan, request_report, run_planner
from .polling import eventually, poll
from .security import allow, allow_on_cluster, boot_with_separate_credentials
from .stored_states import STORED_STATE_CHECKS

_SCREEN_LINES = 24
_ELECTION_WAIT_S = 10

# The nodes of the healthy cluster.
_VOTER_IDS = (1, 2, 3)
_BROKER_TO_STOP = 4
_KILLED_BROKER = 5
_BOOTSTRAP_BROKER = 6
_BROKER_IDS = (_BROKER_TO_STOP, _KILLED_BROKER, _BOOTSTRAP_BROKER)


def check_healthy(cluster):
    """The report is complete and fits on one screen, and ``ok-to-stop`` passes until another node is killed."""
    # The long session keeps a killed broker in the ISR.
    cluster.settings["broker.session.timeout.ms"] = "90000"
    roles = dict.fromkeys(_VOTER_IDS, CONTROLLER) | dict.fromkeys(_BROKER_IDS, BROKER)
    cluster.boot("4.4", roles, dynamic=True)
    cluster.topics.create("orders", {MIN_ISR: "2"}, replicas=list(_BROKER_IDS))
    through_controllers = ["--bootstrap-controller", cluster.controller_addresses]
    through_broker = ["--bootstrap-server", cluster.nodes[_BOOTSTRAP_BROKER].broker_address]
    for source in (through_controllers, through_broker):
        _check_report_is_clean(cluster, source)
        _check_binaries_find_nothing(cluster, source)
    _check_any_node_may_stop(cluster, through_broker)

    cluster.nodes[_KILLED_BROKER].kill()
    _check_second_broker_may_not_stop(cluster, through_broker)

    follower_id = cluster.probe.find_follower_id()
    cluster.nodes[follower_id].kill()
    _check_second_voter_may_not_stop(cluster, through_broker, killed_id=follower_id)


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
        assert ask_to_stop(cluster, *through_broker, node_id=node_id)["outcome"] == "passed"


def _check_second_broker_may_not_stop(cluster, through_broker):
    """A killed replica does not count, although it is still in the ISR."""
    report = ask_to_stop(cluster, "--accept-unavoidable", *through_broker, node_id=_BROKER_TO_STOP)
    assert _KILLED_BROKER in cluster.probe.read_partitions()["orders"].isr
    assert report["outcome"] == "blocked"
    assert list_topics(report["outages"]) == {"orders"}


def _check_second_voter_may_not_stop(cluster, through_broker, *, killed_id):
    other_follower_id = min(set(_VOTER_IDS) - {killed_id, cluster.probe.find_leader_id()})
    report = ask_to_stop(cluster, *through_broker, node_id=other_follower_id)
    assert report["outcome"] == "blocked"
    assert [outage["kind"] for outage in report["outages"]] == ["quorum"]


def check_hidden_topics(cluster):
    """``ok-to-stop`` through a broker is incomplete while ACLs hide a topic, and blocked once it is visible."""
    files = boot_with_separate_credentials(
        cluster, "4.4", {1: CONTROLLER, 2: BROKER, 3: BROKER}, metadata_version="4.4"
    )
    cluster.topics.create("visible")
    cluster.topics.create("hidden", replicas=[2])
    allow_on_cluster(cluster, "operator", "Describe", "DescribeConfigs")
    read_operations = ["--operation=Describe", "--operation=DescribeConfigs"]
    allow(cluster, "operator", "--topic=visible", *read_operations)
    as_operator = ["--bootstrap-server", cluster.broker_addresses, "--command-config", files.operator]
    assert ask_to_stop(cluster, *as_operator, node_id=2)["outcome"] == "incomplete"

    allow(cluster, "operator", "--topic=hidden", *read_operations)
    report = ask_to_stop(cluster, *as_operator, node_id=2)
    assert report["outcome"] == "blocked"
    assert list_topics(report["outages"]) == {"hidden"}


def check_lost_majority(cluster, *, dynamic):
    """With two of three voters down, the report says that the majority is lost, and no step can be taken."""
    cluster.boot("4.4", {1: COMBINED, 2: CONTROLLER, 3: CONTROLLER}, dynamic=dynamic, metadata_version="4.3")
    all_controllers = cluster.controller_addresses
    for node_id in (2, 3):
        cluster.nodes[node_id].kill()
    eventually(lambda: cluster.probe.find_quorum() is None, "there is no leader")
    surviving_controller = cluster.controller_addresses

    for bootstrap in (all_controllers, surviving_controller):
        report = request_plan(cluster, "4.4", "--bootstrap-controller", bootstrap)
        _check_plan_cannot_begin(report)
        assert any("majority" in blocker for blocker in report["blockers"]), report["blockers"]
    assert ask_to_stop(cluster, node_id=1)["outcome"] != "passed"


def _check_plan_cannot_begin(report):
    assert report["outcome"] == "blocked"
    assert not can_succeed(report["plan"][0])


def check_changed_ports(cluster):
    """Dynamic voters that all restart on new ports elect no leader. From files, the report names both addresses."""
    cluster.boot("4.4", {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER}, dynamic=True, metadata_version="4.3")
    nodes = list(cluster.nodes.values())
    old_endpoints = [node.endpoint for node in nodes]

    _restart_on_new_ports(nodes)
    assert poll(cluster.probe.find_quorum, timeout_s=_ELECTION_WAIT_S) is None
    assert request_report(cluster, "check")["outcome"] == "blocked"

    for node in nodes:
        node.kill()
    _check_offline_plan_names_old_and_new_endpoints(cluster, nodes, old_endpoints)


def _restart_on_new_ports(nodes):
    """Restart the controllers, and wait only until they listen, since they will have no leader."""
    for node in nodes:
        node.kill()
        node.move_controller_listener()
    for node in nodes:
        node.settings[BOOTSTRAP_SERVERS] = ",".join(peer.endpoint for peer in nodes)
        node.launch()
    for node in nodes:
        node.wait_for_log("Awaiting socket connections")


def _check_offline_plan_names_old_and_new_endpoints(cluster, nodes, old_endpoints):
    files = [str(node.properties_file) for node in nodes]
    report = request_plan(cluster, "4.4", "--from", str(nodes[0].data_folder), "--server-properties", *files)
    _check_plan_cannot_begin(report)
    blockers = json.dumps(report["blockers"])
    for endpoint in [*old_endpoints, *(node.endpoint for node in nodes)]:
        assert endpoint in blockers


REPORT_CHECKS = {
    "report-healthy": check_healthy,
    "report-hidden-topics": check_hidden_topics,
    "report-lost-static-majority": partial(check_lost_majority, dynamic=False),
    "report-lost-dynamic-majority": partial(check_lost_majority, dynamic=True),
    "report-changed-ports": check_changed_ports,
    **STORED_STATE_CHECKS,
    **PATCH_CHECKS,
}
