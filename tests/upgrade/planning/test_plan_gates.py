"""Tests what the gates of a plan tolerate, by applying their command lines to constructed facts."""

import shlex
from dataclasses import replace

import pytest

from kafkaupgrade.commands import gate_commands, kafka_upgrade
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.facts.roles import DIRECTORIES_DENIED
from tests.support.upgrade.clusters import (
    BLOCKED,
    INCOMPLETE,
    PASSED,
    VOTERS,
    Topic,
    build_cluster,
    build_controller,
    change_controller,
    configure,
    format_voter_list,
    plan,
    stop,
    summarize,
    with_topics,
)
from tests.upgrade.situations import UNREADABLE, change_broker

BROKERS = (4, 5, 6)
OLD = build_cluster("4.1", brokers=BROKERS)
NEW = build_cluster("4.2", brokers=BROKERS, level="4.1")
PARSER = kafka_upgrade.build_parser()


def parse(command):
    return PARSER.parse_args(shlex.split(command)[1:])


def run_gate(command, facts):
    return gate_commands.build_check(parse(command))(facts).exit_code


def find_restart(facts, node_id):
    return next(restart for step in plan(facts).steps for restart in step.restarts if restart.node_id == node_id)


@pytest.mark.parametrize(("facts", "exit_code"), [(NEW, PASSED), (OLD, BLOCKED), (stop(NEW, 5), BLOCKED)])
def test_restart_and_finalization_need_a_healthy_cluster_on_the_new_release(facts, exit_code):
    assert run_gate(find_restart(OLD, 4).health, facts) == exit_code
    assert run_gate(plan(OLD).steps[-1].health, facts) == exit_code


def test_next_stop_waits_for_the_previous_node():
    assert run_gate(find_restart(OLD, 4).ok_to_stop, stop(OLD, 3)) == BLOCKED


def test_node_that_is_down_is_tolerated_only_until_its_start():
    restart_step, finalization = plan(stop(NEW, 5, 6)).steps
    first, second = restart_step.restarts
    assert run_gate(first.health, stop(NEW, 6)) == PASSED
    assert run_gate(first.health, stop(NEW, 5)) == BLOCKED
    assert run_gate(second.health, stop(NEW, 6)) == BLOCKED
    assert run_gate(finalization.health, stop(NEW, 6)) == BLOCKED


def test_nodes_are_started_before_the_level_is_raised_to_the_minimum():
    facts = replace(build_cluster("3.9", brokers=BROKERS, dynamic=False), levels={"metadata.version": 4})
    assessment = plan(stop(facts, 6))
    assert summarize(assessment)[:2] == ["restart 6", "upgrade"]
    assert run_gate(assessment.steps[1].health, facts) == PASSED
    assert run_gate(assessment.steps[1].health, stop(facts, 6)) == BLOCKED


def test_finalization_waits_for_a_controller_that_is_not_a_voter():
    facts = NEW.with_controllers(build_controller(7, "4.2"))
    assert run_gate(plan(facts).steps[-1].health, stop(facts, 7)) == BLOCKED


@pytest.mark.parametrize("topic_count", [1, 5_000])
def test_stop_accepts_only_the_outages_that_the_plan_announced(topic_count):
    single = Topic(replicas=(4,), min_isr=1)
    topics = {f"topic-{number}": single for number in range(topic_count)}
    command = find_restart(with_topics(OLD, **topics), 4).ok_to_stop
    assert len(command) < 300
    assert run_gate(command, with_topics(OLD, **topics)) == PASSED
    assert run_gate(command, with_topics(OLD, **topics, payments=single)) == BLOCKED
    assert run_gate(command, with_topics(OLD, **topics, payments=Topic(replicas=(4, 5), min_isr=2))) == BLOCKED


@pytest.mark.parametrize(("unseen_ids", "exit_code"), [(BROKERS, PASSED), ((6,), INCOMPLETE)])
def test_broker_is_taken_to_be_out_of_reach_only_if_all_are(unseen_ids, exit_code):
    facts = NEW.with_brokers(*(replace(broker, is_fetching=True) for broker in NEW.brokers.values()))
    for node_id in unseen_ids:
        facts = change_broker(facts, node_id, running=UNREADABLE, failed_directories=UNREADABLE)
    assert run_gate(plan(facts).steps[-1].health, facts) == exit_code


def test_finalization_passes_through_a_port_forward_to_the_leader():
    facts = change_controller(change_controller(NEW, 2, responds=UNREADABLE), 3, responds=UNREADABLE)
    assert run_gate(plan(facts).steps[-1].health, facts) == PASSED


@pytest.mark.parametrize(
    ("facts", "need"),
    [
        pytest.param(replace(NEW, brokers={}, partitions=UNREADABLE), "--bootstrap-server", id="no broker is seen"),
        pytest.param(change_broker(NEW, 6, is_fetching=True, failed_directories=UNREADABLE), "node 6", id="disk hangs"),
    ],
)
def test_plan_says_what_its_gate_needs_instead_of_excusing_a_possible_failure(facts, need):
    finalization = plan(facts).steps[-1]
    assert run_gate(finalization.health, facts) == INCOMPLETE
    assert need in finalization.open_question


def test_broker_of_the_leader_shows_that_the_other_brokers_are_in_reach():
    facts = change_broker(build_cluster("4.2", brokers=(1, 2, 3), level="4.1"), 1, is_fetching=True)
    for node_id in (2, 3):
        facts = change_broker(facts, node_id, is_fetching=True, running=UNREADABLE)
    assert run_gate(plan(facts).steps[-1].health, facts) == INCOMPLETE


def test_denied_directories_excuse_nothing_else():
    facts = NEW.with_brokers(
        *(replace(broker, failed_directories=DIRECTORIES_DENIED) for broker in NEW.brokers.values())
    )
    command = plan(facts).steps[-1].health
    assert run_gate(command, facts) == PASSED
    assert run_gate(command, change_broker(facts, 6, running=UNREADABLE)) == INCOMPLETE


def test_gate_passes_for_a_controller_that_cannot_register_yet():
    facts = NEW.with_controllers(replace(build_controller(7, "4.2"), registered=None, ranges=UNREADABLE))
    assert run_gate(find_restart(facts, 7).health, facts) == PASSED


def test_first_restart_names_a_minimum_that_a_later_stop_cannot_read():
    facts = with_topics(OLD, orders=Topic(replicas=BROKERS, min_isr=UNREADABLE))
    assert "min.insync.replicas (DESCRIBE_CONFIGS" in plan(facts).steps[0].open_question


def test_gate_of_a_broker_that_has_just_died_waits_for_its_fencing():
    facts = with_topics(OLD, single=Topic(replicas=(4,), min_isr=1))
    facts = change_broker(facts, 4, running=False, is_silent=True)
    command = find_restart(facts, 4).ok_to_stop
    (blocker,) = gate_commands.build_check(parse(command))(facts).blockers
    assert not blocker.is_lasting
    assert run_gate(command, stop(facts, 4)) == PASSED


def test_plan_ends_at_a_failed_directory():
    (step,) = plan(change_broker(NEW, 6, failed_directories=("/disk2",))).steps
    assert step.needs_decision
    assert "/disk2" in step.about


def test_voter_list_of_a_broker_is_completed_before_any_voter_restarts():
    facts = configure(build_cluster(brokers=BROKERS, dynamic=False), 5, {VOTERS: format_voter_list([1])})
    assessment = plan(facts)
    assert summarize(assessment) == ["restart 5", "restart 2, 3, 1, 4, 5, 6", "upgrade"]
    assert assessment.steps[0].restarts[0].properties == {VOTERS: format_voter_list([1, 2, 3])}
    assert all(step.is_safe for step in assessment.steps)


def test_voter_list_is_left_to_the_operator_if_the_release_exits_on_a_change():
    facts = configure(build_cluster("3.7", brokers=BROKERS, dynamic=False), 5, {VOTERS: format_voter_list([1])})
    assert summarize(plan(facts)) == ["operator"]


@pytest.mark.parametrize("registered", [None, find_release_ranges("4.0")])
def test_voter_without_a_current_registration_is_restarted(registered):
    assessment = plan(change_controller(OLD, 1, registered=registered, responds=True), version=None)
    assert summarize(assessment) == ["restart 1"]
    assert "without a current registration" in assessment.warnings[0].text
