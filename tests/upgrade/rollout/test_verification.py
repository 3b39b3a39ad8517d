"""A run notices what goes wrong around a restart, even if the cluster is healthy afterwards."""

import uuid
from dataclasses import replace

import pytest

from kafkaproto.client import ClientError
from kafkaupgrade import Goal, Unknown
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.planning.steps import Restart
from kafkaupgrade.rollout.verification import change_check
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from tests.support.upgrade.clusters import (
    VOTERS,
    build_cluster,
    build_static_cluster,
    change_controller,
    configure,
    stop,
)


def begins_stable_time(event):
    return "stays healthy" in event.message


@pytest.mark.parametrize("goal", ["4.2", Goal(restart_all=True)])
@pytest.mark.parametrize(("node_ids", "fails"), [([3], False), ([2, 3], False), ([3], True)])
def test_a_command_that_restarts_another_node_stops_the_run(cluster, goal, node_ids, fails):
    def restart(request):
        for node_id in node_ids:
            cluster.start(replace(request.planned, node_id=node_id))
        if fails:
            raise OSError("wrong host")

    cluster.show_processes()
    cluster.restart = restart

    result = cluster.apply(goal)

    assert result.fields["seen"][-1] == "A new process was seen: node 3."
    assert [entry["nodeId"] for entry in result.fields["goBackRestarts"]] == [2, 3]
    assert cluster.restarted_ids == [2]


@pytest.mark.parametrize("shows_processes", [False, True])
def test_a_new_process_within_the_stable_time_is_a_crash_but_one_silent_round_is_not(cluster, shows_processes):
    def on_event(event):
        if begins_stable_time(event) and event.node_id == 2:
            cluster.facts = stop(cluster.facts, 2)
        elif event.message == "Down: node 2.":
            cluster.start(Restart(2, "4.2"))

    if shows_processes:
        cluster.show_processes()
    cluster.on_event = on_event

    assert cluster.apply(stable_for_s=2).kind == ("failed" if shows_processes else "held")


def test_a_failed_command_says_if_the_other_nodes_cannot_be_checked(cluster):
    def restart(request):
        cluster.error = ClientError("no response")
        raise OSError("wrong host")

    cluster.restart = restart

    assert "could not be checked" in cluster.apply().fields["seen"][-1]


def test_a_crash_during_the_comparison_is_not_waited_out(cluster):
    def restart(request):
        cluster.start(request.planned)
        cluster.settings[2] = None

    def on_event(event):
        if event.kind == "gate" and len(cluster.list_events("gate")) == 3:
            cluster.start(Restart(2, "4.2"))
            cluster.settings[2] = {}

    cluster.show_processes()
    cluster.restart = restart
    cluster.on_event = on_event

    assert cluster.apply().message == "Node 2 is not stable."


def crash_in_stable_time(cluster):
    def on_event(event):
        if begins_stable_time(event):
            cluster.facts = stop(cluster.facts, event.node_id)

    cluster.on_event = on_event
    return cluster.apply(stable_for_s=2)


def test_a_run_does_not_wait_for_a_supervisor_to_start_a_crashed_node(cluster):
    assert crash_in_stable_time(cluster).message == "Node 2 is not stable."
    assert cluster.restarted_ids == [2]


@pytest.mark.extended
@pytest.mark.parametrize("is_second_attempt", [False, True])
def test_a_late_registration_is_no_crash(cluster, is_second_attempt):
    def restart(request):
        old_id = cluster.facts.controllers[request.node_id].incarnation_id
        cluster.start(request.planned)
        cluster.facts = change_controller(cluster.facts, request.node_id, incarnation_id=old_id)

    def on_event(event):
        if begins_stable_time(event):
            cluster.facts = change_controller(cluster.facts, event.node_id, incarnation_id=uuid.uuid4())

    cluster.show_processes()
    if is_second_attempt:
        crash_in_stable_time(cluster)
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


def test_a_run_says_what_it_could_not_verify_of_a_restarted_node(cluster):
    unread = Unknown("unreachable")
    cluster.facts = replace(cluster.facts, log=unread)
    for node_id in (2, 3):
        cluster.facts = change_controller(cluster.facts, node_id, ranges=unread, registered=unread)
        cluster.facts = cluster.facts.with_static_configs({node_id: StaticConfig(current=unread, next=unread)})
    cluster.restart = lambda request: None

    cluster.apply(accept=["incomplete"], command_waits=True)

    notices = [event.message for event in cluster.list_events("notice") if event.node_id == 2]
    assert notices == ["Not verified, since the node cannot be asked: the release."]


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


@pytest.mark.parametrize(("has_leader", "started_ids"), [(True, [4, 5]), (False, [4])])
def test_only_a_leader_shows_that_an_unlisted_node_is_still_down(cluster, has_leader, started_ids):
    def restart(request):
        cluster.facts = replace(cluster.facts, brokers={}, quorum=replace(cluster.facts.quorum, has_leader=has_leader))

    cluster.facts = stop(build_cluster("4.1", brokers=(4, 5, 6)), 4, 5)
    cluster.restart = restart

    assert cluster.apply().kind == "failed"
    assert cluster.restarted_ids == started_ids


@pytest.mark.parametrize(("dynamic_quorum", "omitted"), [(True, ["kraft.version"]), (False, [])])
def test_a_completion_names_a_requested_conversion_that_the_plan_has_left_out(cluster, dynamic_quorum, omitted):
    unread = StaticConfig(current=Unknown("unreachable"), next=Unknown("unreachable"))
    cluster.facts = build_cluster("4.2", dynamic=False).with_static_configs({2: unread})

    result = cluster.apply(Goal(release_version="4.2", dynamic_quorum=dynamic_quorum), accept=["incomplete"])

    assert result.fields["omittedFeatures"] == omitted
    assert ("Not finalized" in result.message) == dynamic_quorum


def test_a_command_that_keeps_a_gone_voter_in_the_list_stops_the_run(cluster):
    cluster.facts = build_static_cluster({node_id: {1, 2, 3, 4, 9} for node_id in (1, 2, 3, 4)})
    cluster.restart = lambda request: cluster.start(replace(request.planned, drop_voters=()))

    result = cluster.apply(Goal(release_version="4.2", gone={9}), accept=[f"edit={VOTERS}"])

    assert result.fields["accept"] == [f"change={VOTERS}"]


@pytest.mark.parametrize(
    ("described", "differs"), [("b:2, a:1", False), ("a:1", True), (None, True), (Unknown("hidden"), False)]
)
def test_an_edit_is_compared_with_what_the_node_describes_as_a_list(described, differs):
    assert change_check._differs(described, "a:1,b:2") == differs


def test_an_edit_that_only_an_outdated_copy_of_the_file_lacks_is_not_repeated(cluster):
    facts = configure(build_cluster("3.9", brokers=(1, 2, 3)), 2, {"log.segment.bytes": "100"})
    outdated_copy = {2: replace(facts.get_static_config(2), is_from_file=True)}
    cluster.facts = facts.with_static_configs(outdated_copy)

    def restart(request):
        cluster.start(request.planned)
        cluster.facts = cluster.facts.with_static_configs(outdated_copy)

    cluster.restart = restart

    assert cluster.apply(accept=["edit=log.segment.bytes", "incomplete"]).kind == "held"
    assert cluster.restarted_ids == [2, 3, 1]


def test_a_config_that_is_lost_during_the_stable_time_stops_the_run(cluster):
    cluster.settings[2] = {"num.io.threads": Setting(Origin.STATIC, "16")}
    loss = {2: {"num.io.threads": Setting(Origin.DEFAULT, "8")}}
    cluster.on_event = lambda event: begins_stable_time(event) and cluster.settings.update(loss)

    assert cluster.apply(stable_for_s=2).fields["accept"] == ["change=num.io.threads"]
