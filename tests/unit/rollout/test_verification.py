"""A run notices what goes wrong around a restart, even if the cluster is healthy afterwards."""

import uuid
from dataclasses import replace

import pytest

from mockcontroller.planner import Goal
from mockcontroller.rollout.config_comparison import Origin, Setting
from mockcontroller.upgrade.planning.steps import Restart
from tests.unit.upgrade.clusters import build_cluster, change_controller, stop


def begins_stable_time(event):
    return "stays healthy" in event.message


@pytest.mark.parametrize(("goal", "way_back"), [("4.2", [2, 3]), (Goal(restart_all=True), [2])])
@pytest.mark.parametrize("node_ids", [[3], [2, 3]])
def test_a_command_that_restarts_another_node_stops_the_run(cluster, goal, way_back, node_ids):
    cluster.show_processes()
    cluster.restart = lambda request: [cluster.start(replace(request.planned, node_id=id_)) for id_ in node_ids]

    result = cluster.apply(goal)

    assert result.fields["seen"] == ["A new process was seen: node 3."]
    assert [entry["nodeId"] for entry in result.fields["goBackRestarts"]] == way_back
    assert cluster.restarted_ids == [2]


@pytest.mark.parametrize("is_seen_down", [False, True])
def test_a_crash_within_the_stable_time_fails_although_a_supervisor_starts_the_node(cluster, is_seen_down):
    def on_event(event):
        if begins_stable_time(event) and is_seen_down:
            cluster.facts = stop(cluster.facts, 2)
        elif begins_stable_time(event) or event.kind == "waiting":
            cluster.start(Restart(2, "4.2"))

    if not is_seen_down:
        cluster.show_processes()
    cluster.on_event = on_event

    assert cluster.apply(stable_for_s=2).message == "Node 2 is not stable."
    assert cluster.restarted_ids == [2]


def test_a_late_registration_is_no_crash(cluster):
    def restart(request):
        old_id = cluster.facts.controllers[request.node_id].incarnation_id
        cluster.start(request.planned)
        cluster.facts = change_controller(cluster.facts, request.node_id, incarnation_id=old_id)

    def on_event(event):
        if begins_stable_time(event):
            cluster.facts = change_controller(cluster.facts, event.node_id, incarnation_id=uuid.uuid4())

    cluster.show_processes()
    cluster.restart = restart
    cluster.on_event = on_event

    assert cluster.apply(stable_for_s=2).kind == "held"


def test_a_lost_retention_is_reported_while_the_gate_would_still_wait(cluster):
    def restart(request):
        cluster.start(request.planned)
        cluster.settings[2] = {"log.retention.ms": Setting(Origin.DEFAULT, "")}
        cluster.facts = stop(cluster.facts, 4)

    cluster.facts = build_cluster("4.1", brokers=(1, 2, 3, 4))
    cluster.settings[2] = {"log.retention.ms": Setting(Origin.STATIC, "-1")}
    cluster.restart = restart

    assert cluster.apply().fields["accept"] == ["change=log.retention.ms"]
    assert cluster.list_events("waiting") == []


@pytest.mark.parametrize("goal", ["4.2", Goal(restart_all=True)])
def test_a_later_release_than_planned_stops_the_run_until_it_is_accepted(cluster, goal):
    cluster.show_processes()
    cluster.restart = lambda request: cluster.start(replace(request.planned, release="4.4"))

    assert cluster.apply(goal).fields["accept"] == ["risk=later-release"]
    assert cluster.restarted_ids == [2]
    assert cluster.apply(goal, accept=["risk=later-release"]).exit_code == 0
    assert cluster.restarted_ids == [2, 3, 1]


def test_a_node_that_returns_by_itself_is_not_restarted_without_a_gate(cluster):
    def restart(request):
        cluster.start(request.planned)
        if len(cluster.requests) == 1:
            cluster.start(Restart(5, "4.1"))

    cluster.facts = stop(stop(build_cluster("4.1", brokers=(4, 5, 6)), 4), 5)
    cluster.restart = restart

    assert cluster.apply().kind == "held"
    (request,) = [request for request in cluster.requests if request.node_id == 5]
    assert request.planned.ok_to_stop is not None
