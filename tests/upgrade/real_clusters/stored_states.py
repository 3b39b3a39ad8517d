"""Checks what ``kafka-upgrade`` concludes from the directories of real nodes, and that its advice works."""

from __future__ import annotations

import json

import pytest

from tests.support.real_kafka.nodes import NodeFailedError

from .node import COMBINED, CONTROLLER, VOTERS
from .planner import ask_to_stop, can_succeed, request_plan, request_report
from .polling import eventually


def _list_failed_rules(report):
    return {rule["name"] for rule in report["rules"] if rule["status"] == "failed"}


def _from_directory(node):
    return ["--from", str(node.data_folder)]


def _with_file(node):
    return ["--server-properties", str(node.properties_file)]


def check_changed_voter_list(cluster):
    """A 3.7 voter exits on a list that differs from its quorum-state, so no plan starts it with those binaries."""
    cluster.boot("3.7", dict.fromkeys((1, 2, 3), CONTROLLER))
    node = cluster.nodes[cluster.probe.find_follower_id()]
    longer_list = f"{node.settings[VOTERS]},4@127.0.0.1:{cluster.network.reserve_port()}"
    with pytest.raises(NodeFailedError):
        cluster.restart(node.node_id, changes={VOTERS: longer_list})
    assert "is different from the voter set read from the state file" in node.log()

    for source in (_from_directory(node), []):
        report = request_report(cluster, "plan", *source, *_with_file(node))
        assert "voter_list_may_change" in _list_failed_rules(report)
        assert not can_succeed(report["plan"][0])

    node.change("3.9")
    cluster.start(node)


def check_replaced_directory(cluster):
    """A voter on a new disk cannot replace a lost leader. The reports say so, and ask for that leader's return."""
    cluster.boot("3.9", dict.fromkeys((1, 2, 3), CONTROLLER), dynamic=True)
    node = cluster.nodes[cluster.probe.find_follower_id()]
    node.kill()
    assert "stored_ids_match" not in _list_failed_rules(request_report(cluster, "check", *_from_directory(node)))
    cluster.replace_disk(node.node_id)
    cluster.probe.wait_until_caught_up()

    leader = cluster.nodes[cluster.probe.find_leader_id()]
    report = ask_to_stop(cluster, node_id=leader.node_id)
    assert report["outcome"] == "blocked"
    assert f"the old directory of voter {node.node_id}" in json.dumps(report)

    def advises_start():
        return f"start node {leader.node_id} with" in json.dumps(request_report(cluster, "plan")).lower()

    leader.kill()
    eventually(advises_start, "the plan asks for the old leader")
    for options in (_from_directory(node), [*_from_directory(leader), *_with_file(node)]):
        report = request_plan(cluster, "4.1", *options)
        assert "stored_ids_match" in _list_failed_rules(report)
        assert not can_succeed(report["plan"][0])

    cluster.start(leader)
    cluster.probe.wait_until_caught_up()
    assert "newDirectoryId" in json.dumps(request_report(cluster, "plan", *_with_file(node))["plan"])


def check_retired_broker_role(cluster):
    """A combined node becomes a controller. Every source offers to unregister its broker, and none to start it."""
    cluster.boot("3.9", {1: COMBINED})
    node = cluster.nodes[1]
    node.roles = CONTROLLER
    controller_only = {"process.roles": CONTROLLER, "listeners": f"{cluster.listener}://{node.endpoint}"}
    cluster.restart(1, release="4.1", changes=controller_only)

    def offers_to_unregister(options):
        steps = request_plan(cluster, "4.1", *options)["plan"]
        return "remove its registration" in json.dumps(steps) and not any(step["restarts"] for step in steps)

    # The controller registers shortly after its start.
    eventually(lambda: offers_to_unregister(_from_directory(node)), "the plan offers to unregister the broker")
    assert offers_to_unregister([*_from_directory(node), *_with_file(node)])
    assert offers_to_unregister([])


STORED_STATE_CHECKS = {
    "report-changed-voter-list": check_changed_voter_list,
    "report-replaced-directory": check_replaced_directory,
    "report-retired-broker-role": check_retired_broker_role,
}
