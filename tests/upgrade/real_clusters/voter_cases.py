"""Follows the orders of docs/guides/upgrades/voters.md on real nodes, and measures what other orders cost."""

from __future__ import annotations

import re
from functools import partial

from kafkaproto.common.constants import AUTO_JOIN

from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR, VOTERS
from .planner import ERROR, ask_to_stop, request_report, run_planner
from .polling import TIMEOUT_S, eventually, poll
from .upgrade import under_load

_WAIT = ("--wait", str(TIMEOUT_S))
_FOUR_IDS = (1, 2, 3, 4)
_WATCH_S = 20
"""How long a failure must last. That is five times the fetch timeout, after which the voters start an election."""
_NO_OUTAGE = ()


def _read_departure_advice(cluster, node_id):
    """Return the error with which a plan rejects ``--gone`` for a running node."""
    result = run_planner(cluster, "kafka-upgrade plan", "--gone", str(node_id))
    assert result.returncode == ERROR, result.stdout
    return result.stderr


def _wait_until_healthy(cluster, *options):
    report = request_report(cluster, "health", *_WAIT, *options)
    assert report["outcome"] == "passed", report


def _stop_after_gate(cluster, steps, node_id):
    report = ask_to_stop(cluster, *_WAIT, node_id=node_id)
    assert report["outcome"] == "passed", report
    steps.stop(cluster.nodes[node_id], _NO_OUTAGE)


def _omit_voter(cluster, node_id):
    """Return the edit that removes a node from controller.quorum.voters."""
    return {VOTERS: ",".join(node.voter for node in cluster.nodes.values() if node.node_id != node_id)}


def _drop_controller_role(node):
    node.roles = BROKER
    node.change(properties={"process.roles": BROKER, "listeners": f"CLIENT://{node.broker_address}", AUTO_JOIN: None})


def _restart_followers(cluster, steps, advice, leaving_id):
    """Restart the nodes that the advice names, without the leaving voter."""
    named = re.search(rf"first restart nodes ([\d, ]+) without id {leaving_id} in {VOTERS}", advice)
    assert named, advice
    leader_id = cluster.probe.find_leader_id()
    for node_id in map(int, named[1].split(",")):
        _stop_after_gate(cluster, steps, node_id)
        cluster.nodes[node_id].change(properties=_omit_voter(cluster, leaving_id))
        cluster.launch(cluster.nodes[node_id])
        _wait_until_healthy(cluster)
    assert f"Node {leader_id} must lead throughout" in advice
    assert cluster.probe.find_leader_id() == leader_id


def _finish_with_plan(cluster, steps, gone_id):
    """Take the steps of ``plan --gone``, once it accepts that node. None of them may have an outage."""
    gone = ("--gone", str(gone_id))
    eventually(lambda: run_planner(cluster, "kafka-upgrade plan", *gone).returncode != ERROR, "the node counts as gone")
    plan = request_report(cluster, "plan", *gone)["plan"]
    assert plan, "the registration remains"
    assert all(step["safe"] is not False and not step["outages"] for step in plan), plan
    steps.take(*plan)

    voter_ids = {voter.replica_id for voter in cluster.probe.read_metadata().quorum.voters}
    assert voter_ids == {node.node_id for node in cluster.list_running(CONTROLLER)}
    assert request_report(cluster, "plan")["plan"] == []
    _wait_until_healthy(cluster)


def _boot_with_topic(cluster, release, node_ids, **options):
    """Start combined nodes with a topic on all of them, and return the id of a follower."""
    cluster.boot(release, dict.fromkeys(node_ids, COMBINED), **options)
    cluster.topics.create("orders", {MIN_ISR: "2"})
    _wait_until_healthy(cluster)
    return cluster.probe.find_follower_id()


def _plan_broker_file(cluster, node_id):
    """Return the decision of a plan in which the node's file has only the broker role."""
    node = cluster.nodes[node_id]
    edited = cluster.directory / "broker.properties"
    edited.write_text(node.properties_file.read_text().replace(COMBINED, BROKER))
    report = request_report(cluster, "plan", "--restart-all", "--server-properties", str(edited))
    (decision,) = [step for step in report["plan"] if "lacks the role controller" in step["about"]]
    return decision


def check_static_removal(cluster, release):
    """One of four static voters leaves, and the quorum and a topic are available during each stop."""
    leaving_id = _boot_with_topic(cluster, release, _FOUR_IDS)
    with under_load(cluster, final_roll=False) as executor:
        steps = executor.manual_steps
        _restart_followers(cluster, steps, _read_departure_advice(cluster, leaving_id), leaving_id)
        assert "no leader" not in _read_departure_advice(cluster, leaving_id)
        _stop_after_gate(cluster, steps, leaving_id)
        cluster.destroy(leaving_id)
        _finish_with_plan(cluster, steps, leaving_id)
        del executor.observer.min_isr["orders"][leaving_id]


def check_static_role_retirement(cluster):
    """One of four combined nodes of a static quorum becomes a broker, by the order in the plan's decision."""
    leaving_id = _boot_with_topic(cluster, "3.9", _FOUR_IDS)
    node = cluster.nodes[leaving_id]
    with under_load(cluster, final_roll=False) as executor:
        steps = executor.manual_steps
        _restart_followers(cluster, steps, _plan_broker_file(cluster, leaving_id)["about"], leaving_id)
        _stop_after_gate(cluster, steps, leaving_id)
        _drop_controller_role(node)
        node.change(properties=_omit_voter(cluster, leaving_id))
        cluster.start(node)
        _finish_with_plan(cluster, steps, leaving_id)


def check_dynamic_role_retirement(cluster):
    """One of three combined nodes with auto-join becomes a broker, by the order in the plan's decision."""
    cluster.settings[AUTO_JOIN] = "true"
    leaving_id = _boot_with_topic(cluster, "4.4", (1, 2, 3), dynamic=True)
    node = cluster.nodes[leaving_id]
    advice = _plan_broker_file(cluster, leaving_id)["about"]
    assert "With 2 voters left" in advice
    assert AUTO_JOIN in advice

    with under_load(cluster, final_roll=False) as executor:
        steps = executor.manual_steps
        _stop_after_gate(cluster, steps, leaving_id)
        cluster.probe.wait_until_down(leaving_id)
        (removal,) = _plan_broker_file(cluster, leaving_id)["instructions"]
        result = cluster.shell.run(removal)
        assert result.returncode == 0, result.stdout + result.stderr
        _drop_controller_role(node)
        cluster.start(node)
        _finish_with_plan(cluster, steps, leaving_id)


def check_broker_with_voter_id(cluster):
    """A voter of a dynamic quorum that starts as a broker exits, and ``health`` never calls it a controller."""
    cluster.boot("4.4", dict.fromkeys((1, 2, 3), COMBINED), dynamic=True)
    node = cluster.nodes[cluster.probe.find_follower_id()]
    node.stop()
    _drop_controller_role(node)
    cluster.launch(node)

    def has_exited():
        report = request_report(cluster, "health")
        assert report["outcome"] == "blocked", report
        assert not any("Running as a controller" in text for text in report["blockers"]), report["blockers"]
        return not node.alive

    eventually(has_exited, "the broker exits")


def check_completed_lists(cluster):
    """If two of four voters have dropped another, ``apply`` without ``--gone`` adds it again without an outage."""
    leaving_id = _boot_with_topic(cluster, "3.9", _FOUR_IDS)
    with under_load(cluster, final_roll=False) as executor:
        _restart_followers(cluster, executor.manual_steps, _read_departure_advice(cluster, leaving_id), leaving_id)
        report = request_report(cluster, "plan", "--restart-all")
        assert report["readiness"] == "needs a decision", report
        executor.execute_plan(report, "--restart-all")
    assert {node.settings[VOTERS] for node in cluster.nodes.values()} == {cluster.settings[VOTERS]}
    assert request_report(cluster, "plan")["readiness"] == "ready"


def _check_leader_is_lost(cluster):
    eventually(lambda: cluster.probe.find_quorum() is None, "the leader resigns")
    assert not poll(cluster.probe.find_quorum, _WATCH_S), "a leader was elected"


def check_stop_before_restarts(cluster):
    """If the fourth voter stops first, the next restart costs the leader, as the advice has said."""
    cluster.boot("3.9", dict.fromkeys(_FOUR_IDS, CONTROLLER))
    _wait_until_healthy(cluster)
    leaving_id = cluster.probe.find_follower_id()
    assert "no leader during the next voter's restart" in _read_departure_advice(cluster, leaving_id)
    cluster.nodes[leaving_id].stop()
    cluster.nodes[cluster.probe.find_follower_id()].stop()
    _check_leader_is_lost(cluster)


def check_two_remaining_voters(cluster):
    """From three voters to two, the same order has no leader during its last restart."""
    cluster.boot("3.9", dict.fromkeys((1, 2, 3), CONTROLLER))
    _wait_until_healthy(cluster)
    leader_id = cluster.probe.find_leader_id()
    follower_id, leaving_id = cluster.nodes.keys() - {leader_id}
    assert "With 2 voters left" in _read_departure_advice(cluster, leaving_id)
    cluster.restart(follower_id, changes=_omit_voter(cluster, leaving_id))
    cluster.nodes[leaving_id].stop()
    cluster.nodes[leader_id].stop()
    _check_leader_is_lost(cluster)


def check_leaving_leader(cluster, release):
    """A broker stays fenced while a voter leads that its list lacks, and recovers under the next leader."""
    cluster.boot(release, dict.fromkeys(_FOUR_IDS, COMBINED))
    _wait_until_healthy(cluster)
    leader_id = cluster.probe.find_leader_id()
    assert f"first restart node {leader_id} with its controller role" in _read_departure_advice(cluster, leader_id)
    follower = cluster.nodes[cluster.probe.find_follower_id()]
    follower.stop()
    follower.change(properties=_omit_voter(cluster, leader_id))
    cluster.launch(follower)

    def is_unfenced():
        return "The broker has been unfenced" in follower.log()

    follower.wait_for_log("Starting broker")
    assert not poll(is_unfenced, _WATCH_S), "the broker has found the leader"
    assert cluster.probe.find_leader_id() == leader_id
    cluster.nodes[leader_id].stop()
    eventually(is_unfenced, "the broker finds the next leader")


VOTER_CHECKS = {
    "voters-remove-static-3.8": partial(check_static_removal, release="3.8"),
    "voters-remove-static-4.4": partial(check_static_removal, release="4.4"),
    "voters-retire-role": check_dynamic_role_retirement,
    "voters-retire-static-role": check_static_role_retirement,
    "voters-complete-lists": check_completed_lists,
    "voters-broker-with-voter-id": check_broker_with_voter_id,
    "voters-stop-first": check_stop_before_restarts,
    "voters-two-remain": check_two_remaining_voters,
    "voters-leader-leaves-3.9": partial(check_leaving_leader, release="3.9"),
    "voters-leader-leaves-4.4": partial(check_leaving_leader, release="4.4"),
}
