"""Injects a failure into a real cluster, and checks that ``ok-to-stop`` and ``health`` stop the roll there.

Each check also shows that the gates pass without the failure, so that nothing else explains their verdict.
"""

from __future__ import annotations

import re
import threading
import time
from functools import partial

from kafkaproto.client.fetch_activity import DETECTION_S
from kafkaproto.protocol.api_keys import ApiKey

from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, VOTERS
from .outages import has_quorum_outage, list_topics
from .planner import ask_to_stop, can_succeed, request_plan, request_report, run_gate
from .polling import TIMEOUT_S, eventually
from .request_filter import FILTER_IP, RequestFilter
from .upgrade import under_load

_OLD = "3.9"
_TARGET = "4.2"
_WAIT = ("--wait", str(TIMEOUT_S))


def check_leader_crash(cluster):
    """A leader that crashes while ``ok-to-stop`` inspects the cluster does not count towards the majority."""
    cluster.boot(_OLD, {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER})
    for node_id in cluster.nodes:
        assert ask_to_stop(cluster, *_WAIT, node_id=node_id)["outcome"] == "passed"
    leader = cluster.nodes[cluster.probe.find_leader_id()]
    followers = [node for node in cluster.nodes.values() if node is not leader]
    api_keys = []

    def kill_at_last_fetch(api_key):
        # Two descriptions show which voters fetch. The Fetch after them only brings the metadata up to date.
        if api_key == ApiKey.FETCH and api_keys.count(ApiKey.DESCRIBE_QUORUM) >= 2:
            leader.kill()
        api_keys.append(api_key)
        return True

    forwarder = cluster.enter_context(RequestFilter(leader, kill_at_last_fetch))
    cluster.network.connect_to[leader.endpoint] = forwarder.address
    bootstrap = ",".join([forwarder.address, *(node.bootstrap for node in followers)])
    report = ask_to_stop(cluster, "--bootstrap-controller", bootstrap, node_id=followers[0].node_id)
    assert not leader.alive, f"none of these requests triggered the crash: {api_keys}"
    assert report["outcome"] == "blocked", report
    assert has_quorum_outage(report["outages"]), report


def check_broker_without_quorum(cluster):
    """A broker that cannot reach the quorum does not count, although it responds and is still in the ISR."""
    # The long session keeps the broker unfenced.
    cluster.settings["broker.session.timeout.ms"] = "90000"
    controller, *_ = cluster.define(_OLD, {1: COMBINED, 2: BROKER, 3: BROKER})
    partitioned = threading.Event()
    cluster.enter_context(RequestFilter(controller, lambda _: not partitioned.is_set()))
    cluster.network.redirect(client_id=3, server_id=1, ip=FILTER_IP)
    cluster.start_all()
    cluster.topics.create("orders", {MIN_ISR: "2"})
    ok_to_stop = _plan_stop(cluster, node_id=2)

    partitioned.set()
    time.sleep(DETECTION_S)
    for source in ([], ["--bootstrap-server", cluster.nodes[2].broker_address]):
        report = ask_to_stop(cluster, *source, node_id=2)
        assert report["outcome"] == "blocked", report
        assert list_topics(report["outages"]) == {"orders"}, report
    check_blocked_by(run_gate(cluster, ok_to_stop, wait_s=0), node_id=3)
    check_blocked_by(request_report(cluster, "health"), node_id=3)
    assert 3 in cluster.probe.read_partitions()["orders"].isr

    partitioned.clear()
    assert run_gate(cluster, ok_to_stop, TIMEOUT_S)["outcome"] == "passed"


def check_failed_log_directory(cluster, *, metadata_version, stays_in_isr):
    """A failed log directory is named, its replica does not count, and a plan begins with its repair.

    Below 3.7-IV2 the controller does not learn of the failure, so the follower of an idle topic stays in the ISR.
    """
    node, other = cluster.define(_OLD, {1: COMBINED, 2: BROKER}, metadata_version=metadata_version)
    directories = [node.folder / "disk-a", node.folder / "disk-b"]
    node.settings |= {"metadata.log.dir": str(node.data_folder), "log.dirs": ",".join(map(str, directories))}
    cluster.start_all()
    cluster.topics.create("orders", replicas=[2, 1])
    ok_to_stop = _plan_stop(cluster, node_id=2)

    (failed,) = [directory for directory in directories if (directory / "orders-0").exists()]
    detached = failed.rename(node.folder / "detached")
    failed.touch()
    node.wait_for_log("Stopping serving logs in dir")
    if not stays_in_isr:
        eventually(lambda: 1 not in cluster.probe.read_partitions()["orders"].isr, "the ISR shrinks")

    for source in ([], ["--bootstrap-server", other.broker_address]):
        report = ask_to_stop(cluster, *source, node_id=2)
        assert report["outcome"] == "blocked", report
        assert list_topics(report["outages"]) == {"orders"}, report
        _check_blocked_by_directory(request_report(cluster, "health", *source), failed)
    _check_blocked_by_directory(request_report(cluster, "check"), failed)
    _check_blocked_by_directory(run_gate(cluster, ok_to_stop, wait_s=0), failed)
    repair, *later_steps = request_plan(cluster, _TARGET)["plan"]
    assert repair["kind"] == "operator", repair
    assert str(failed) in repair["about"], repair
    assert not any(map(can_succeed, later_steps)), later_steps
    assert (1 in cluster.probe.read_partitions()["orders"].isr) == stays_in_isr

    node.stop()
    failed.unlink()
    if stays_in_isr:
        detached.rename(failed)
    else:
        # The other repair that the plan advises: a new disk.
        node.storage_options.append("--ignore-formatted")
        node.format_data()
    cluster.launch(node)
    assert run_gate(cluster, ok_to_stop, TIMEOUT_S)["outcome"] == "passed"


def check_unannounced_outage(cluster):
    """A plan's ``ok-to-stop`` accepts the unavoidable outage that it announced, but not that of a later topic."""
    cluster.boot(_OLD, {1: COMBINED, 2: BROKER})
    cluster.topics.create("announced", {MIN_ISR: "2"})
    ok_to_stop = _plan_stop(cluster, node_id=2)

    cluster.topics.create("payments", {MIN_ISR: "2"})
    report = run_gate(cluster, ok_to_stop, wait_s=0)
    assert report["outcome"] == "blocked", report
    assert any("payments" in blocker for blocker in report["blockers"]), report
    assert ask_to_stop(cluster, "--accept-unavoidable", node_id=2)["outcome"] == "passed"


def check_incomplete_voter_list(cluster):
    """The leader may not stop while a broker lists no other voter, and the plan completes that list first."""
    cluster.boot(_OLD, {1: CONTROLLER, 2: CONTROLLER, 3: CONTROLLER})
    leader = cluster.nodes[cluster.probe.find_leader_id()]
    cluster.start(cluster.add(node_id=4, release=_OLD, roles=BROKER, settings={VOTERS: leader.voter}))
    cluster.topics.create("orders")

    assert ask_to_stop(cluster, *_WAIT, node_id=cluster.probe.find_follower_id())["outcome"] == "passed"
    report = ask_to_stop(cluster, node_id=leader.node_id)
    check_blocked_by(report, node_id=4)
    assert {obstacle["cause"] for obstacle in report["obstacles"]} == {"successors_are_listed"}, report
    report = request_report(cluster, "check")
    assert names_node([text for text in report["blockers"] + report["warnings"] if VOTERS in text], node_id=4), report

    plan = request_plan(cluster, _TARGET)
    first = list_restarts(plan)[0]
    assert first["nodeId"] == 4, first
    assert first["properties"] == {VOTERS: cluster.settings[VOTERS]}, first
    assert all(step["safe"] for step in plan["plan"]), plan
    with under_load(cluster, final_roll=False) as executor:
        executor.execute_plan(plan, "--release-version", _TARGET)
    assert request_plan(cluster, _TARGET)["plan"] == []


def list_restarts(plan):
    return [restart for step in plan["plan"] for restart in step["restarts"]]


def _plan_stop(cluster, *, node_id):
    """Return the command that a new plan runs before it stops this node, after checking that it passes."""
    restarts = list_restarts(request_plan(cluster, _TARGET))
    (command,) = [restart["okToStop"] for restart in restarts if restart["nodeId"] == node_id]
    assert run_gate(cluster, command, TIMEOUT_S)["outcome"] == "passed"
    return command


def check_blocked_by(report, node_id):
    assert report["outcome"] == "blocked", report
    assert names_node(report["blockers"], node_id), report["blockers"]


def _check_blocked_by_directory(report, directory):
    assert report["outcome"] == "blocked", report
    assert any(str(directory) in blocker for blocker in report["blockers"]), report["blockers"]


def names_node(texts, node_id):
    return any(re.search(rf"(?i)(node|broker) {node_id}\b", text) for text in texts)


GATE_CHECKS = {
    "gate-leader-crash": check_leader_crash,
    "gate-broker-without-quorum": check_broker_without_quorum,
    "gate-failed-directory": partial(check_failed_log_directory, metadata_version="3.9", stays_in_isr=False),
    "gate-failed-directory-in-isr": partial(check_failed_log_directory, metadata_version="3.6", stays_in_isr=True),
    "gate-unannounced-outage": check_unannounced_outage,
    "gate-incomplete-voter-list": check_incomplete_voter_list,
}
