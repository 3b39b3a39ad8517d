"""A run stops at the first failure or unapproved change, and the next run goes on from there."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from kafkaproto.client.errors import DeadlineError, NodeUnreachableError, NotReadyError
from kafkaproto.protocol.addresses import Address
from kafkaupgrade import Goal, Interruption, RolloutError, Unknown
from kafkaupgrade.facts.cluster import Gap
from kafkaupgrade.planning.steps import Restart, Step
from kafkaupgrade.rollout.endings.reports import report_manual_step
from kafkaupgrade.rollout.state.state_file import read_state
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from tests.support.upgrade.clusters import (
    VOTERS,
    Topic,
    build_cluster,
    build_static_cluster,
    configure,
    format_voter_list,
    stop,
    with_topic_configs,
    with_topics,
)


def change_after_first_node(cluster, change):
    def on_event(event):
        if event.kind == "restarted" and len(cluster.requests) == 1:
            cluster.facts = change(cluster.facts)

    cluster.on_event = on_event


def fail_at_node_3(cluster, *goal, **options):
    def restart(request):
        if request.node_id == 3:
            cluster.facts = stop(cluster.facts, 3)
            raise OSError("no space left")
        cluster.start(request.planned)

    cluster.restart = restart
    result = cluster.apply(*goal, **options)
    del cluster.restart
    return result


def test_a_failure_names_the_node_the_cause_and_the_progress(cluster):
    event = fail_at_node_3(cluster).as_json()

    assert (event["event"], event["exitCode"], event["nodeId"]) == ("failed", 1, 3)
    assert "no space left" in event["seen"][0]
    assert (event["doneNodeIds"], event["pendingNodeIds"]) == ([2], [3])


def test_the_next_run_finishes_the_failed_node_first(cluster):
    fail_at_node_3(cluster)

    assert cluster.apply().kind == "held"
    assert cluster.restarted_ids == [2, 3, 3, 1]


def test_a_node_that_the_operator_has_upgraded_is_not_restarted_again(cluster):
    fail_at_node_3(cluster)
    cluster.start(Restart(3, "4.2"))

    assert cluster.apply().fields["doneNodeIds"] == [2, 3, 1]
    assert cluster.restarted_ids == [2, 3, 1]


def test_nodes_that_were_rolled_back_are_upgraded_again(cluster):
    fail_at_node_3(cluster)
    cluster.start(Restart(3, "4.1"))
    cluster.start(Restart(2, "4.1"))

    assert cluster.apply().kind == "held"
    assert cluster.restarted_ids == [2, 3, 3, 2, 1]


@pytest.mark.parametrize("command_waits", [False, True])
def test_a_command_that_does_nothing_stops_a_rolling_restart(cluster, command_waits):
    cluster.show_processes()
    cluster.restart = lambda request: None

    result = cluster.apply(Goal(restart_all=True), command_waits=command_waits)

    assert result.fields["seen"] == ["No new process was seen: node 2."]
    assert cluster.restarted_ids == [2]


@pytest.mark.extended
def test_a_command_that_omits_an_edit_stops_the_run(cluster):
    cluster.facts = configure(build_cluster("3.9", brokers=(1, 2, 3)), 2, {"log.segment.bytes": "100"})
    cluster.restart = lambda request: cluster.start(replace(request.planned, properties={}))

    result = cluster.apply(accept=["edit=log.segment.bytes"])

    assert "log.segment.bytes" in " ".join(result.fields["seen"])
    assert cluster.restarted_ids == [2]
    del cluster.restart
    assert cluster.apply(command_waits=True).kind == "held"
    assert cluster.restarted_ids == [2, 2, 3, 1]


@pytest.mark.parametrize(
    ("change", "acceptance"),
    [
        (lambda facts: with_topic_configs(facts, a={"segment.bytes": "100"}), "edit=segment.bytes"),
        (lambda facts: with_topics(facts, payments=Topic((1,), 1)), "offline=payments"),
        (lambda facts: replace(facts, gaps=(Gap("some records", Unknown("unknown type")),)), "incomplete"),
    ],
)
def test_what_was_not_approved_at_first_needs_a_new_approval(cluster, change, acceptance):
    cluster.facts = build_cluster("3.9", brokers=(1, 2, 3))
    change_after_first_node(cluster, change)

    assert "--replan" in cluster.apply().fields["goOn"]
    assert cluster.apply(accept=[acceptance]).kind == "failed"
    assert cluster.apply(replan=True).kind == "refused"
    assert cluster.restarted_ids == [2]
    assert cluster.apply(replan=True, accept=[acceptance]).fields["doneNodeIds"] == [2, 3, 1]


def test_a_node_that_was_down_at_first_is_started_only_once(cluster):
    cluster.facts = stop(cluster.facts, 3)
    change_after_first_node(cluster, lambda facts: stop(facts, 3))

    assert "Down: node 3." in cluster.apply().fields["seen"]
    assert cluster.apply(accept=["restarted=3"]).fields["seen"] == ["Down: node 3."]
    assert cluster.restarted_ids == [3]


def test_a_lost_config_stops_each_run_until_it_is_accepted_and_is_then_listed_once(cluster):
    cluster.settings = {node_id: {"num.io.threads": Setting(Origin.STATIC, "16")} for node_id in (1, 2, 3)}

    def restart(request):
        cluster.start(request.planned)
        cluster.settings[request.node_id] = {"num.io.threads": Setting(Origin.DEFAULT, "8")}

    cluster.restart = restart

    assert cluster.apply().fields["accept"] == cluster.apply().fields["accept"] == ["change=num.io.threads"]
    assert cluster.apply(dry_run=True).kind == "refused"
    assert cluster.apply(replan=True).kind == "failed"
    assert cluster.restarted_ids == [2]
    assert cluster.apply(accept=["change=num.io.threads"]).kind == "held"
    assert cluster.restarted_ids == [2, 3, 1]
    assert len(cluster.list_events("compared")) == 1


def test_an_interruption_lets_the_restart_finish_and_touches_no_further_node(cluster):
    interruption = Interruption()
    cluster.on_event = lambda event: event.kind == "restarting" and interruption.request()

    result = cluster.apply(interruption=interruption)

    assert (result.exit_code, result.node_id, result.fields["pendingNodeIds"]) == (130, 2, [2])
    cluster.on_event = lambda event: None
    assert cluster.apply().kind == "held"
    assert cluster.restarted_ids == [2, 3, 1]


@pytest.mark.extended
@pytest.mark.parametrize("goal", ["4.4", Goal(restart_all=True), Goal(release_version="4.2", gone={3})])
def test_another_goal_does_not_resume_a_rollout(cluster, goal):
    cluster.apply()

    with pytest.raises(RolloutError, match="--replan"):
        cluster.apply(goal)


@pytest.mark.extended
def test_a_new_approval_precedes_the_failed_restart_of_a_node_that_still_serves(cluster):
    cluster.facts = build_cluster("4.1", brokers=(1, 2, 3))
    cluster.restart = lambda request: None
    cluster.apply()
    del cluster.restart
    cluster.facts = with_topics(cluster.facts, payments=Topic((2,), 1))

    assert "--replan" in cluster.apply().fields["goOn"]
    assert cluster.apply(dry_run=True).kind == "refused"
    assert cluster.apply(replan=True, accept=["offline=payments"]).kind == "held"
    assert cluster.restarted_ids == [2, 2, 3, 1]


@pytest.mark.extended
def test_a_failed_restart_follows_the_steps_and_edits_of_a_new_plan(cluster):
    cluster.facts = build_cluster("3.9", brokers=(1, 2, 3))
    cluster.restart = lambda request: None
    cluster.apply()
    del cluster.restart
    cluster.facts = with_topic_configs(cluster.facts, a={"segment.bytes": "100"})
    cluster.facts = configure(cluster.facts, 2, {"log.segment.bytes": "100"})
    cluster.events.clear()

    assert cluster.apply(replan=True, accept=["edit=segment.bytes,log.segment.bytes"]).kind == "held"
    assert next(event.kind for event in cluster.events if event.kind in ("step", "restarting")) == "step"
    assert list(cluster.requests[1].planned.properties) == ["log.segment.bytes"]


def test_a_failed_restart_waits_for_the_review_of_a_plan_that_has_grown(cluster):
    cluster.facts = stop(build_cluster("3.9", brokers=(4, 5, 6)), 4)
    cluster.restart = lambda request: request.node_id == 5 or cluster.start(request.planned)
    cluster.apply()
    cluster.facts = with_topic_configs(cluster.facts, a={"segment.bytes": "100"})

    assert cluster.apply(dry_run=True).kind == cluster.apply().kind == "manual"
    assert cluster.restarted_ids.count(5) == 1


def test_a_failed_rolling_restart_is_repeated_with_a_newly_approved_edit(cluster):
    cluster.facts = build_cluster("4.1", brokers=(4,), dynamic=False)
    cluster.restart = Mock(side_effect=[None, None, None, OSError("no route")])
    cluster.apply(Goal(restart_all=True), command_waits=True)
    del cluster.restart
    cluster.facts = configure(cluster.facts, 4, {VOTERS: format_voter_list([1, 3])})

    cluster.apply(Goal(restart_all=True), command_waits=True, replan=True, accept=[f"edit={VOTERS}"])

    assert [list(request.planned.properties) for request in cluster.requests[3:]] == [[], [VOTERS]]


def test_a_failed_restart_is_not_postponed_with_a_lost_config(cluster):
    cluster.facts = build_cluster("3.9", brokers=(1, 2, 3))
    cluster.settings[2] = {"num.io.threads": Setting(Origin.STATIC, "16")}
    cluster.restart = lambda request: None
    cluster.apply()
    cluster.settings[2] = {"num.io.threads": Setting(Origin.DEFAULT, "8")}
    cluster.facts = with_topic_configs(cluster.facts, a={"segment.bytes": "100"})

    assert cluster.apply(replan=True, accept=["edit=segment.bytes"]).fields["accept"] == ["change=num.io.threads"]
    assert (cluster.restarted_ids, cluster.steps) == ([2], [])


def test_the_planned_second_restart_of_a_node_does_not_replace_its_failed_first(cluster):
    cluster.facts = build_cluster("3.7", brokers=(1, 2, 3), dynamic=False)
    cluster.show_processes()
    cluster.restart = lambda request: cluster.start(replace(request.planned, release="4.4"))

    assert cluster.apply().kind == cluster.apply().kind == "failed"
    assert cluster.restarted_ids == [2, 2]


def test_a_new_approval_keeps_the_accepted_outage_of_the_unfinished_restart(cluster):
    cluster.facts = with_topics(build_cluster("4.1", brokers=(1, 2, 3)), payments=Topic((2,), 1))
    cluster.restart = lambda request: cluster.start(replace(request.planned, release="4.4"))
    cluster.apply(accept=["offline=payments"])
    del cluster.restart

    assert cluster.apply(replan=True, accept=["offline=payments"]).kind == "held"
    assert cluster.restarted_ids == [2, 2, 3, 1]


@pytest.mark.extended
def test_a_new_approval_does_not_forget_a_broker_that_is_no_longer_listed(cluster):
    cluster.facts = replace(build_cluster("3.9", brokers=(4, 5)), log=Unknown("no permission"))
    change_after_first_node(cluster, lambda facts: replace(facts, brokers={4: facts.brokers[4]}))
    cluster.apply(accept=["incomplete"])

    assert "--gone 5 --replan" in cluster.apply(replan=True, accept=["incomplete"]).fields["goOn"]
    assert cluster.restarted_ids == [2]
    assert cluster.apply(Goal(release_version="4.2", gone={5}), replan=True, accept=["incomplete"]).kind == "held"


def test_command_does_not_run_again_for_a_node_that_is_gone(cluster):
    cluster.facts = build_cluster("4.1", brokers=(3, 4, 5, 6), voters=(1, 2, 7))
    fail_at_node_3(cluster)

    result = cluster.apply(Goal(release_version="4.2", gone={3}), replan=True, dry_run=True)

    assert (result.kind, result.fields["pendingNodeIds"]) == ("ready", [])
    assert cluster.apply(dry_run=True).fields["pendingNodeIds"] == [3]


def test_a_rolling_restart_repeats_a_node_that_may_have_been_rolled_back(cluster):
    cluster.show_processes()
    fail_at_node_3(cluster, Goal(restart_all=True))
    cluster.start(Restart(2, None))

    assert cluster.apply(Goal(restart_all=True)).kind == "completed"
    assert cluster.restarted_ids == [2, 3, 3, 2, 1]


@pytest.mark.parametrize(("cause", "call_count"), [(ConnectionRefusedError(), 2), (TimeoutError(), 1)])
def test_the_only_voter_is_started_without_a_gate_only_if_its_host_responds(cluster, cause, call_count):
    cluster.facts = build_cluster("4.1", voters=(3,))
    fail_at_node_3(cluster, accept=["quorum"])
    cluster.error = DeadlineError(10, NodeUnreachableError(Address("c1", 9093), "no connection"))
    cluster.error.last.__cause__ = ExceptionGroup("all attempts failed", [cause])

    assert "c1:9093" in cluster.apply().fields["seen"][0]
    assert len(cluster.requests) == call_count


@pytest.mark.parametrize(("broker_id", "call_count"), [(3, 2), (4, 1)], ids=["combined", "separate"])
def test_a_silent_broker_shows_that_the_only_voter_is_down_only_if_it_is_that_node(cluster, broker_id, call_count):
    cluster.connection |= {"bootstrap_controllers": None, "bootstrap_servers": "b:9092"}
    cluster.facts = build_cluster("4.1", voters=(3,), brokers=(broker_id,))
    fail_at_node_3(cluster, accept=["quorum"])
    cluster.error = DeadlineError(10, NodeUnreachableError(Address("b", 9092), "no connection"))
    cluster.error.last.__cause__ = ConnectionRefusedError()

    assert cluster.apply().kind == "failed"
    assert cluster.restarted_ids == [3] * call_count


def test_a_dead_voter_that_a_started_node_reveals_can_be_declared_gone(cluster):
    def restart(request):
        cluster.facts = build_static_cluster({1: {1, 2, 3}, 2: {1, 2, 3, 9}, 3: {1, 2, 3}})
        cluster.start(request.planned)
        cluster.show_processes()

    cluster.facts = stop(build_cluster("4.1", dynamic=False), 2)
    cluster.restart = restart

    assert "did not count node 9 among the voters" in cluster.apply().fields["goOn"]
    result = cluster.apply(Goal(release_version="4.2", gone={9}), replan=True)
    assert f"edit={VOTERS}" in result.fields["accept"]


def test_a_wider_outage_that_a_started_broker_reveals_needs_a_review(cluster):
    def restart(request):
        cluster.facts = configure(cluster.facts, request.node_id, {"min.insync.replicas": "2"})
        cluster.start(request.planned)
        cluster.facts = with_topics(cluster.facts, payments=Topic((4, 5), None))

    cluster.facts = with_topics(stop(build_cluster("4.1", brokers=(4, 5)), 4), payments=Topic((4, 5), None))
    cluster.restart = restart

    assert "Review the new plan" in cluster.apply().fields["goOn"]
    assert cluster.apply(replan=True).fields["accept"] == ["under-min-isr=payments"]
    assert cluster.restarted_ids == [4]


def test_one_of_two_voters_is_not_started_without_a_gate_if_the_other_may_be_down(cluster):
    cluster.facts = build_cluster("4.1", voters=(1, 3))
    fail_at_node_3(cluster, accept=["quorum"])
    cluster.error = DeadlineError(10, NotReadyError(Address("c1", 9093), "no leader"))

    assert "start each node that is down" in cluster.apply().fields["goOn"]
    assert cluster.restarted_ids == [3]


def test_there_is_no_way_back_to_a_release_that_cannot_run_the_present_levels(cluster):
    cluster.apply("4.4")
    cluster.facts = replace(cluster.facts, levels=build_cluster("4.2").levels)

    assert cluster.apply("4.4").fields["goBack"].startswith("Kafka 4.1 cannot run the present")


def test_a_voter_that_was_added_and_runs_is_not_offered_as_gone(cluster):
    def restart(request):
        cluster.facts = stop(build_cluster("4.1", voters=(1, 2, 3, 9)), 2)

    cluster.restart = restart

    assert "--gone" not in cluster.apply().fields["goOn"]


def test_an_open_question_needs_a_new_approval_afterwards(cluster):
    cluster.apply()
    context = Mock(command_line=None, state=read_state(cluster.state_file), final_offset_gaps={})
    context.options.dry_run = True

    ending = report_manual_step(context, Step(command="", about="Set a config.", open_question="Choose a value."))

    assert ending.fields["goOn"].endswith("with --replan.")
