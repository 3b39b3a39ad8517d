"""Tests that plans and stop checks preserve the majority of the quorum.

An outage is unavoidable if it would also occur in a healthy cluster.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* A plan normally restarts the followers, then the leader, then the brokers.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* An "operator" step is one that the operator must resolve manually.
"""

import uuid
from dataclasses import replace

import pytest

from kafkaupgrade import GoalError, Unknown, check_stop, render_text
from kafkaupgrade.planning.steps import VoterRepair
from tests.support.upgrade.clusters import (
    BLOCKED,
    INCOMPLETE,
    PASSED,
    VOTERS,
    OutageSummary,
    build_cluster,
    build_controller,
    change_controller,
    configure,
    format_voter_list,
    list_outages,
    plan,
    stop,
    summarize,
)

LEADER_ID = 1
NEW_DIRECTORY_ID = uuid.UUID(int=99)


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("count", [1, 2])
def test_quorum_below_three_loses_its_leader_in_each_restart(dynamic, count):
    assessment = plan(build_cluster(voters=range(1, count + 1), dynamic=dynamic), version="4.2")
    step, _ = assessment.steps
    expected = {OutageSummary(stopped_id=node_id, kind="quorum", unavoidable=True) for node_id in range(1, count + 1)}
    assert list_outages(assessment) == expected
    assert step.is_safe
    assert all("--accept-unavoidable" in restart.ok_to_stop for restart in step.restarts)
    assert step.restarts[-1].node_id == LEADER_ID


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize("count", [3, 4, 5])
def test_quorum_of_three_or_more_restarts_without_an_outage(dynamic, count):
    assessment = plan(build_cluster(voters=range(1, count + 1), dynamic=dynamic), version="4.2")
    step, _ = assessment.steps
    assert list_outages(assessment) == set()
    assert step.is_safe
    assert not any("--accept-unavoidable" in restart.ok_to_stop for restart in step.restarts)
    assert step.restarts[-1].node_id == LEADER_ID


@pytest.mark.parametrize(("voters", "gone"), [((1, 2, 3, 4), {4}), ((1, 2, 3, 4, 5), {4, 5})])
def test_gone_dynamic_voters_are_removed_before_the_restarts(voters, gone):
    assessment = plan(stop(build_cluster(voters=voters), *gone), version="4.2", gone=gone)
    first_steps = ["remove-controller"] * len(gone) + ["restart 2, 3, 1"]
    assert summarize(assessment)[: len(first_steps)] == first_steps
    assert list_outages(assessment) == set()


def test_voter_that_is_down_is_started_before_another_is_stopped():
    assessment = plan(stop(build_cluster(), 3), version="4.2")
    assert summarize(assessment) == ["restart 3, 2, 1", "upgrade"]
    ids_without_stop_check = [restart.node_id for restart in assessment.steps[0].restarts if restart.ok_to_stop is None]
    assert ids_without_stop_check == [3]
    assert list_outages(assessment) == set()


def test_gone_static_voter_makes_the_first_restart_an_avoidable_outage():
    assessment = plan(stop(build_cluster(dynamic=False), 3), version="4.2", gone={3})
    assert list_outages(assessment) == {
        OutageSummary(stopped_id=2, kind="quorum", unavoidable=False),
        OutageSummary(stopped_id=1, kind="quorum", unavoidable=True),
    }
    assert assessment.steps[0].is_safe is False
    assert "start a newly formatted controller with its id" in render_text(assessment)


def test_replaced_disk_is_repaired_before_any_restart():
    facts = change_controller(build_cluster(), node_id=3, new_directory_id=NEW_DIRECTORY_ID)
    assessment = plan(facts, version="4.2")
    assert summarize(assessment) == ["repair-voter", "restart 2, 3, 1", "upgrade"]
    old_directory_id = facts.quorum.voters[-1].directory_id
    assert assessment.steps[0].repair == VoterRepair(
        node_id=3, old_directory_id=old_directory_id, new_directory_id=NEW_DIRECTORY_ID
    )
    assert list_outages(assessment) == set()


def test_only_the_voter_with_a_replaced_disk_may_be_stopped():
    facts = change_controller(build_cluster(), node_id=3, new_directory_id=NEW_DIRECTORY_ID)
    assert check_stop(facts, node_id=1).exit_code == BLOCKED
    assert check_stop(facts, node_id=2).exit_code == BLOCKED
    assert check_stop(facts, node_id=3).exit_code == PASSED


def test_voter_with_a_replaced_disk_cannot_be_declared_gone():
    facts = change_controller(build_cluster(), node_id=3, new_directory_id=NEW_DIRECTORY_ID)
    with pytest.raises(GoalError, match="new directory"):
        plan(facts, version="4.2", gone={3})


def test_lagging_voter_does_not_count_until_it_has_caught_up():
    facts = change_controller(build_cluster(), node_id=3, caught_up=False)
    assert check_stop(facts, node_id=1).exit_code == BLOCKED
    assert check_stop(facts, node_id=2).exit_code == BLOCKED
    assert check_stop(facts, node_id=3).exit_code == PASSED
    assert list_outages(plan(facts, version="4.2")) == set()


@pytest.mark.parametrize(
    ("caught_up", "exit_code"), [(True, PASSED), (False, BLOCKED), (Unknown("hidden"), INCOMPLETE)]
)
def test_shorter_static_list_helps_only_if_its_owner_can_lead(caught_up, exit_code):
    """Voters 1, 2 and 4 remain. They are a majority of voter 4's list, but not of the others' six ids."""
    facts = build_cluster(voters=(1, 2, 3, 4, 5), dynamic=False).with_controllers(build_controller(9, "4.1"))
    facts = stop(facts, 5, 9)
    for node_id in (1, 2, 3):
        facts = configure(facts, node_id, {VOTERS: format_voter_list((1, 2, 3, 4, 5, 9))})
    facts = configure(facts, node_id=4, values={VOTERS: format_voter_list((1, 2, 4))})
    assert check_stop(change_controller(facts, node_id=4, caught_up=caught_up), node_id=3).exit_code == exit_code


@pytest.mark.parametrize(("voters", "exit_code"), [((1, 2, 3), INCOMPLETE), ((1, 2, 3, 4, 5), PASSED)])
def test_voter_of_unknown_state_makes_a_stop_incomplete_only_if_it_is_needed(voters, exit_code):
    hidden = Unknown("hidden")
    facts = change_controller(build_cluster(voters=voters), node_id=3, running=hidden, caught_up=hidden)
    assert check_stop(facts, node_id=1).exit_code == exit_code


def test_nothing_is_planned_while_no_leader_is_reached():
    facts = build_cluster(brokers=(4,))
    facts = replace(facts, quorum=replace(facts.quorum, has_leader=Unknown("no response")))
    assessment = plan(facts, version="4.2", gone={4})
    assert summarize(assessment) == ["operator"]
    assert assessment.steps[0].needs_decision is True


def test_leader_of_a_growing_static_quorum_can_restart_last():
    facts = build_cluster(voters=(1, 2, 3, 4, 5), dynamic=False)
    facts = configure(facts, node_id=1, values={VOTERS: format_voter_list((1, 2, 3))})
    facts = replace(facts, quorum=replace(facts.quorum, voters=facts.quorum.voters[:3]))
    assert check_stop(facts, node_id=1).exit_code == PASSED


def build_observed_quorum(voters, observers, *, dynamic=True):
    facts = build_cluster(voters=voters, dynamic=dynamic)
    configs = build_cluster(voters=(*voters, *observers), dynamic=dynamic).static_configs
    facts = facts.with_controllers(*(build_controller(node_id, "4.1") for node_id in observers))
    return facts.with_static_configs({node_id: configs[node_id] for node_id in observers})


@pytest.mark.parametrize(("voters", "observers"), [((1,), (2, 3)), ((1, 2), (3,))])
def test_outage_of_a_small_quorum_names_the_observers_that_could_vote(voters, observers):
    facts = build_observed_quorum(voters, observers)

    (outage,) = plan(facts).triage.outages

    assert outage.text.endswith(f" {', '.join(map(str, observers))}.")
    assert outage.advice.commands[0].endswith(" add-controller")
    assert "add-controller" in check_stop(facts, node_id=1).blockers[0].text
    assert check_stop(facts, node_id=1, accept_unavoidable=True).exit_code == PASSED


@pytest.mark.parametrize(
    "facts",
    [
        pytest.param(build_observed_quorum((1,), (2,)), id="too few"),
        pytest.param(stop(build_observed_quorum((1,), (2, 3)), 3), id="one is down"),
        pytest.param(build_observed_quorum((1,), (2, 3), dynamic=False), id="static"),
        pytest.param(build_cluster(voters=(1,), brokers=(2, 3)), id="brokers"),
    ],
)
def test_observers_that_cannot_avoid_the_outage_are_not_mentioned(facts):
    text = render_text(check_stop(facts, node_id=1))

    assert "The quorum has no leader while a voter is stopped" in text
    assert "add-controller" not in text
