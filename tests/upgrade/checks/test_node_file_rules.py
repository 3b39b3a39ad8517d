"""Tests the rules for properties files that differ from the running configs of their nodes.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
Voter N listens on cN:9093.

* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* A node is "gone" if the operator has declared it permanently lost with ``--gone``.
* An "operator" step is one that the operator must resolve manually.
* A step's ``is_safe`` is ``None`` if it could not be verified.
* An `Unknown` fact is ``inherent`` if the planner's input does not show it, as opposed to a failed read.
"""

import re
from dataclasses import replace

import pytest

from kafkaupgrade import Unknown, check_cluster, check_stop, render_text
from kafkaupgrade.facts.cluster import StaticConfig
from tests.support.upgrade.clusters import (
    BLOCKED,
    INCOMPLETE,
    PASSED,
    VOTERS,
    build_cluster,
    build_controller,
    change_controller,
    configure,
    edit_file,
    format_voter_list,
    list_failed_rules,
    plan,
    stop,
    summarize,
)
from tests.upgrade.situations import change_broker, take_configs_from_file

IS_SAFE_BY_EXIT_CODE = {PASSED: True, BLOCKED: False, INCOMPLETE: None}
BOOTSTRAP_INSTEAD_OF_VOTERS = {VOTERS: None, "controller.quorum.bootstrap.servers": "c1:9093"}


@pytest.mark.parametrize(
    ("node_id", "values", "exit_code"),
    [
        pytest.param(2, BOOTSTRAP_INSTEAD_OF_VOTERS, BLOCKED, id="voter configured for a dynamic quorum"),
        pytest.param(4, BOOTSTRAP_INSTEAD_OF_VOTERS, BLOCKED, id="broker configured for a dynamic quorum"),
        pytest.param(2, {VOTERS: format_voter_list([2])}, BLOCKED, id="lists only itself"),
        pytest.param(2, {VOTERS: format_voter_list([1, 3])}, BLOCKED, id="omits itself"),
        pytest.param(2, {"process.roles": "broker"}, BLOCKED, id="voter becomes a broker"),
        pytest.param(4, {"process.roles": "controller"}, BLOCKED, id="broker becomes a controller"),
        pytest.param(2, {VOTERS: "1@typo:9093,2@c2:9093,3@c3:9093"}, INCOMPLETE, id="other host"),
        pytest.param(2, {VOTERS: None}, INCOMPLETE, id="no voters"),
        pytest.param(2, {"process.roles": None}, INCOMPLETE, id="no roles"),
        pytest.param(2, {VOTERS: format_voter_list([3, 2, 1])}, PASSED, id="reordered"),
    ],
)
def test_edited_file_must_keep_the_node_in_its_static_quorum(node_id, values, exit_code):
    facts = edit_file(build_cluster(dynamic=False, brokers=(4,)), node_id, values)
    assert check_cluster(facts).exit_code == exit_code
    assert plan(facts, version="4.2").steps[0].is_safe is IS_SAFE_BY_EXIT_CODE[exit_code]


def test_running_list_that_lacks_a_voter_only_gets_a_warning():
    facts = configure(build_cluster(dynamic=False), node_id=2, values={VOTERS: format_voter_list([1, 2])})
    assert "differs" in check_cluster(facts).warnings[0].text
    assert check_cluster(facts).exit_code == PASSED


def test_list_that_lacks_a_voter_blocks_if_it_is_known_only_from_a_file():
    """The file may have been edited since the node started."""
    facts = configure(build_cluster(dynamic=False), node_id=2, values={VOTERS: format_voter_list([1, 2])})
    from_file = take_configs_from_file(facts, node_id=2)
    assert list_failed_rules(check_cluster(from_file)) == {"files_keep_static_voters"}


def test_edited_file_does_not_turn_observers_into_voters():
    facts = stop(build_cluster(dynamic=False), 3)
    facts = facts.with_controllers(build_controller(4, "4.1"), build_controller(5, "4.1"))
    written = {**facts.static_configs[1].next, VOTERS: format_voter_list((1, 2, 3, 4, 5))}
    facts = facts.with_static_configs({1: StaticConfig(current=written, next=written, is_from_file=True)})
    assert check_stop(facts, node_id=2).exit_code == INCOMPLETE


def test_placeholder_is_not_reported_as_a_missing_listener():
    facts = edit_file(build_cluster(), node_id=2, values={"listeners": Unknown("a placeholder", inherent=True)})
    report = render_text(check_cluster(facts))
    assert "a placeholder" in report
    assert "pass the whole file" not in report


def test_edited_file_does_not_shrink_the_running_quorum():
    facts = stop(build_cluster(voters=(1, 2, 3, 4, 5), dynamic=False), 4, 5)
    for node_id in (1, 2, 3):
        written = {**facts.static_configs[node_id].next, VOTERS: format_voter_list((1, 2, 3))}
        facts = facts.with_static_configs({node_id: StaticConfig(current=written, next=written, is_from_file=True)})
    assert check_stop(facts, node_id=2).exit_code == BLOCKED
    assert plan(facts, version="4.2", gone={4, 5}).steps[0].is_safe is False
    assert list_failed_rules(check_cluster(facts)) == {"files_keep_static_voters"}


@pytest.mark.parametrize(
    "values",
    [{"controller.quorum.bootstrap.servers": None}, {"listeners": None}, {"process.roles": ""}],
)
def test_file_that_lacks_what_the_node_needs_is_not_checked(values):
    assert check_cluster(edit_file(build_cluster(), node_id=2, values=values)).exit_code == INCOMPLETE


def build_cluster_with_fenced_broker(*, roles):
    """Build a cluster in which voter 2 has these roles, and also a fenced broker registration."""
    facts = configure(build_cluster(brokers=(2,)), node_id=2, values={"process.roles": roles})
    return change_broker(facts, node_id=2, fenced=True, running=False)


def test_registration_of_a_removed_broker_role_blocks_an_upgrade():
    assessment = plan(build_cluster_with_fenced_broker(roles="controller"), version="4.2")
    assert summarize(assessment) == ["operator"]
    assert "files_keep_roles" in list_failed_rules(assessment)


def test_registration_of_a_removed_broker_role_is_only_a_warning_without_an_upgrade():
    assessment = check_cluster(build_cluster_with_fenced_broker(roles="controller"))
    assert assessment.exit_code == PASSED
    assert "unregister" in assessment.warnings[0].advice.commands[0]


@pytest.mark.parametrize("roles", ["controller", "broker,controller"])
def test_running_controller_with_a_fenced_broker_is_not_suggested_as_gone(roles):
    facts = change_controller(build_cluster_with_fenced_broker(roles=roles), 2, responds=True)
    report = render_text(plan(facts, version="4.2"))
    assert "Running as a controller, but not as a broker: node 2." in report
    assert "--gone" not in report


def test_only_the_node_that_is_down_is_suggested_as_gone_among_fenced_brokers():
    facts = stop(build_cluster(voters=(1, 2, 3, 4, 5), brokers=(1, 2, 3)), 2)
    facts = facts.with_brokers(replace(facts.brokers[3], fenced=True, running=False))
    report = render_text(plan(facts, version="4.2"), verbose=True)
    assert set(re.findall(r"--gone\s+([\d,]+)", report)) == {"2"}


@pytest.mark.parametrize("dynamic", [False, True])
@pytest.mark.parametrize(
    ("values", "exit_code"),
    [
        pytest.param({"listeners": "CONTROLLER://:9999"}, INCOMPLETE, id="other port"),
        pytest.param({"listeners": "CONTROLLER://localhost:9093"}, INCOMPLETE, id="other host"),
        pytest.param({"listeners": Unknown("a placeholder", inherent=True)}, INCOMPLETE, id="unknown listeners"),
        pytest.param(
            {"controller.listener.names": "CONTROLLER,OTHER", "listeners": "CONTROLLER://c2:9093,OTHER://c2:9094"},
            INCOMPLETE,
            id="added listener",
        ),
        pytest.param({"log.dirs": None}, INCOMPLETE, id="directories omitted"),
        pytest.param({"log.dirs": "/a,/b,/c"}, INCOMPLETE, id="added directory"),
        pytest.param({"log.dirs": "/a, /b"}, PASSED, id="only whitespace differs"),
    ],
)
def test_edited_file_passes_only_if_it_keeps_the_directories_and_listeners(dynamic, values, exit_code):
    running = {"advertised.listeners": "CONTROLLER://c2:9093", "log.dirs": "/a,/b"}
    facts = configure(build_cluster(dynamic=dynamic), node_id=2, values=running)
    facts = edit_file(facts, node_id=2, values=values)
    assert check_cluster(facts).exit_code == exit_code
    assert plan(facts, version="4.2").steps[0].is_safe is IS_SAFE_BY_EXIT_CODE[exit_code]
