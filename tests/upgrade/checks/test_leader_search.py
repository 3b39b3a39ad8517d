"""A node that is not a voter must be able to find the next leader of a dynamic quorum."""

from dataclasses import replace

import pytest

from kafkaupgrade import Goal, GoalError, check_health, check_stop, plan_upgrade
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules.leader_search import nodes_can_find_next_leader
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.rendering.finding_items import describe_finding, list_assumptions
from tests.support.upgrade.clusters import (
    BLOCKED,
    BOOTSTRAP_SERVERS,
    PASSED,
    VOTERS,
    build_cluster,
    build_controller,
    configure,
    edit_file,
    format_addresses,
    format_voter_list,
    plan,
    stop,
    summarize,
)
from tests.upgrade.situations import (
    UNREADABLE,
    add_stale_controller,
    change_broker,
    hide_configs,
    take_configs_from_file,
)

LEADER = 1
BROKER = 7
CORRECTION = f"{BOOTSTRAP_SERVERS}=c1:9093,c2:9093,c3:9093"


def build(servers, **options):
    """Build a cluster whose broker has this list, and in which controller 9 has left a stale registration."""
    facts = add_stale_controller(build_cluster("4.4", brokers=(BROKER,), **options), "4.4")
    return configure(facts, BROKER, {BOOTSTRAP_SERVERS: servers})


def add_observer(facts, node_id, servers):
    properties = {"process.roles": "controller", BOOTSTRAP_SERVERS: servers}
    facts = facts.with_controllers(build_controller(node_id, "4.4"))
    return facts.with_static_configs({node_id: StaticConfig(properties, properties)})


def select(assessment):
    return [finding for finding in assessment.findings if finding.is_from(nodes_can_find_next_leader)]


def roll(facts):
    return plan(facts, None, restart_all=True)


@pytest.mark.parametrize(
    "servers", ["c1:9093,c2:9093,c3:9093", "c9:9093, c3:9093", "lb:9093,C2.:9093", "c1:9093,c2:9093"]
)
def test_list_with_another_running_controller_has_no_finding(servers):
    facts = build(servers)

    for assessment in (check_stop(facts, LEADER), plan(facts, None), roll(facts)):
        assert (assessment.exit_code, select(assessment)) == (PASSED, [])


@pytest.mark.parametrize("servers", ["c1:9093", "c9:9093", "c9:9093,c1:9093", "c9:9093,lb:9093"])
def test_leader_cannot_be_stopped_if_a_list_has_only_itself_or_stale_controllers(servers):
    facts = build(servers)

    (blocker,) = check_stop(facts, LEADER).blockers
    assert blocker.node_ids == (BROKER,)
    assert CORRECTION in describe_finding(blocker)
    assert "--accept-bootstrap-servers" in describe_finding(blocker)
    assert check_stop(facts, LEADER, accept_bootstrap_servers=True).exit_code == PASSED


@pytest.mark.parametrize("node_id", [2, BROKER])
def test_stale_list_blocks_no_other_stop_and_no_health(node_id):
    facts = build("c9:9093")

    assert check_stop(facts, node_id, require_healthy=True).exit_code == PASSED
    assert check_health(facts).exit_code == PASSED


def test_voter_that_is_down_names_no_leader():
    facts = stop(build("c2:9093", voters=(1, 2, 3, 4, 5)), 2)

    assert [finding.rule for finding in check_stop(facts, LEADER).blockers] == [nodes_can_find_next_leader.name]
    assert select(roll(facts)) == []


def test_service_name_gets_a_warning_that_stops_nothing():
    facts = build("controllers.kafka.svc:9093")

    for assessment in (check_stop(facts, LEADER, require_healthy=True), plan(facts, None), roll(facts)):
        (finding,) = select(assessment)
        assert (assessment.exit_code, finding.severity) == (PASSED, Severity.WARNING)
        assert CORRECTION in describe_finding(finding)
    assert roll(facts).is_ready


def test_leftover_voter_list_counts_only_without_bootstrap_servers():
    all_voters = {VOTERS: format_voter_list([1, 2, 3])}

    assert check_stop(configure(build("c1:9093"), BROKER, all_voters), LEADER).exit_code == BLOCKED
    assert check_stop(configure(build(""), BROKER, all_voters), LEADER).exit_code == PASSED
    (blocker,) = check_stop(configure(build(""), BROKER, {VOTERS: format_voter_list([1])}), LEADER).blockers
    assert blocker.text.startswith(f"Node 7: {VOTERS} names only controller 1")


def test_observer_names_the_leader_only_if_it_finds_that_leader_itself():
    assert check_stop(add_observer(build("c4:9093"), 4, "c2:9093"), LEADER).exit_code == PASSED

    old_list = format_addresses([1, 4, 5])
    facts = add_observer(add_observer(build(old_list), 4, old_list), 5, old_list)
    assert {node_id for finding in check_stop(facts, LEADER).blockers for node_id in finding.node_ids} == {4, 5, BROKER}


@pytest.mark.parametrize(
    "facts",
    [
        pytest.param(build("c9:9093", voters=(1,)), id="single voter"),
        pytest.param(build("c9:9093", dynamic=False), id="static quorum"),
        pytest.param(configure(build_cluster("4.4", brokers=(2,)), 2, {BOOTSTRAP_SERVERS: "c1:9093"}), id="voter"),
    ],
)
def test_list_is_not_judged_where_no_search_depends_on_it(facts):
    assert select(check_stop(facts, LEADER)) + select(roll(facts)) == []


@pytest.mark.parametrize(
    "hide",
    [
        lambda facts: hide_configs(facts, BROKER),
        lambda facts: configure(facts, BROKER, {BOOTSTRAP_SERVERS: UNREADABLE}),
        lambda facts: take_configs_from_file(facts, BROKER),
    ],
    ids=["no configs", "hidden value", "only a file"],
)
def test_unreadable_list_is_an_assumption(hide):
    assessment = check_stop(hide(build("c2:9093")), LEADER)

    assert assessment.exit_code == PASSED
    assert f"{BOOTSTRAP_SERVERS} of node 7" in str(list_assumptions(assessment))


def test_check_is_not_ready_while_the_next_election_would_fence_a_broker():
    assessment = plan(build("c9:9093"), None)

    assert assessment.triage.readiness == "needs a decision"
    assert CORRECTION in describe_finding(assessment.triage.decisions[0])


def test_plan_that_restarts_the_leader_is_blocked():
    assessment = roll(build("c9:9093"))

    assert (assessment.exit_code, assessment.triage.readiness) == (BLOCKED, "not ready")
    assert "--accept risk=nodes_can_find_next_leader" in describe_finding(assessment.blockers[0])


def test_plan_restarts_a_node_with_a_corrected_file_before_the_leader():
    assessment = roll(edit_file(build("c9:9093"), BROKER, {BOOTSTRAP_SERVERS: format_addresses([1, 2, 3])}))

    assert (assessment.exit_code, assessment.is_ready) == (PASSED, True)
    assert summarize(assessment) == ["restart 7, 2, 3, 1"]


def test_corrected_file_does_not_pass_the_gate_before_the_restart():
    facts = edit_file(build("c9:9093"), BROKER, {BOOTSTRAP_SERVERS: format_addresses([1, 2, 3])})

    assert check_stop(facts, LEADER).exit_code == BLOCKED


def test_file_that_would_bring_back_a_stale_list_blocks_the_roll_but_not_the_leaders_stop():
    facts = edit_file(build("c2:9093"), BROKER, {BOOTSTRAP_SERVERS: "c9:9093"})

    (blocker,) = roll(facts).blockers
    assert "in its file names only controller 9" in blocker.text
    assert check_stop(facts, LEADER).exit_code == PASSED


def test_roll_that_has_passed_the_leader_goes_on():
    assessment = plan_upgrade(build("c1:9093"), Goal(restart_all=True, restarted={1, 2, 3}))

    assert (assessment.is_ready, summarize(assessment)) == (True, ["restart 7"])


def test_advice_on_a_leaving_voter_first_has_the_lists_corrected():
    facts = build("c1:9093,c4:9093", voters=(1, 2, 3, 4))

    with pytest.raises(GoalError, match=f"Node 7 could then not find the next leader.* first set {CORRECTION} and"):
        plan(facts, None, gone={4})
    with pytest.raises(GoalError, match="The stop itself causes no outage"):
        plan(facts, None, gone={3})


def test_advice_for_a_broker_that_has_never_found_the_leader_names_the_list():
    facts = hide_configs(stop(build("c9:9093"), BROKER), BROKER)

    for assessment in (plan(facts, None), check_health(facts)):
        (down,) = [finding for finding in assessment.findings if finding.text == "Down: node 7."]
        assert CORRECTION in describe_finding(down)


@pytest.mark.parametrize(
    "facts",
    [
        pytest.param(stop(build("c2:9093"), BROKER), id="valid list"),
        pytest.param(change_broker(stop(build("lb:9093"), BROKER), BROKER, last_fetch_age_ms=9000), id="has fetched"),
    ],
)
def test_advice_for_another_stopped_broker_names_no_list(facts):
    (down,) = check_health(facts).blockers

    assert replace(down, advice=None) == down


def test_plan_that_may_delete_the_registration_of_a_listed_controller_needs_a_decision():
    only_in_file = edit_file(build("c2:9093"), BROKER, {BOOTSTRAP_SERVERS: "c9:9093"})
    for facts in (build("c9:9093"), only_in_file):
        assessment = plan(facts, "4.4", gone={9})
        assert assessment.triage.readiness == "needs a decision"
        assert "before you unregister" in describe_finding(assessment.triage.decisions[0])


@pytest.mark.parametrize("servers", ["c1:9093", "c1:9093,c9:9093"])
def test_rollout_that_has_made_the_only_listed_voter_the_leader_goes_on(servers):
    assert plan(build(servers), "4.4").is_ready


def test_file_that_replaces_a_stale_list_by_a_service_name_lets_the_roll_begin():
    assessment = roll(edit_file(build("c9:9093"), BROKER, {BOOTSTRAP_SERVERS: "controllers.kafka.svc:9093"}))

    assert (assessment.is_ready, summarize(assessment)) == (True, ["restart 7, 2, 3, 1"])
