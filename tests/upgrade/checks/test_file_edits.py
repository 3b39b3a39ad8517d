"""Tests the findings about edits to a node's server.properties that take effect at its next start.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.
Voter N listens on cN:9093.

* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* An `UNOBSERVABLE` fact is one that the planner's input does not show.
"""

import pytest

from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.rules import node_files
from tests.support.upgrade.clusters import VOTERS, build_cluster, configure, edit_file, format_voter_list
from tests.upgrade.situations import UNOBSERVABLE, apply_rule, take_configs_from_file

STATIC = build_cluster(dynamic=False)


@pytest.mark.parametrize(
    ("edit", "subject"),
    [
        ({VOTERS: None}, "the addresses of the voters"),
        ({"listeners": None}, "the listeners"),
        ({"listeners": "ADMIN://c2:9093"}, "the controller listener"),
    ],
)
def test_essential_setting_that_a_file_omits_is_reported_once(edit, subject):
    [finding] = apply_rule(node_files.files_keep_roles, edit_file(STATIC, node_id=2, values=edit))
    assert finding.text == subject


@pytest.mark.parametrize(
    ("voter_list", "severity"),
    [
        ("1@c1:9093,2@c2:9093", Severity.HAZARD),
        ("1@c1:9093,2@c2:9093,3@other:9093", Severity.NOT_CHECKED),
        (None, Severity.NOT_CHECKED),
    ],
    ids=["dropped voter", "moved voter", "no list"],
)
def test_edited_voter_list_is_reported(voter_list, severity):
    [finding] = apply_rule(
        node_files.files_keep_static_voters, edit_file(STATIC, node_id=2, values={VOTERS: voter_list})
    )
    assert finding.severity is severity


def test_voter_list_is_assumed_if_no_source_shows_it():
    [finding] = apply_rule(node_files.files_keep_static_voters, configure(STATIC, node_id=2, values={VOTERS: ""}))
    assert finding.severity is Severity.ASSUMPTION


def test_missing_voter_is_tolerated_only_if_the_node_is_known_to_run_without_it():
    facts = configure(STATIC, node_id=2, values={VOTERS: format_voter_list([1, 2])})
    assert not apply_rule(node_files.files_keep_static_voters, facts)
    assert apply_rule(node_files.files_keep_static_voters, take_configs_from_file(facts, node_id=2))


def test_brokers_edited_inter_broker_listener_is_not_checked():
    facts = edit_file(build_cluster(brokers=(4,)), node_id=4, values={"inter.broker.listener.name": "INTERNAL"})
    [finding] = apply_rule(node_files.files_keep_directories_and_listeners, facts)
    assert finding.severity is Severity.NOT_CHECKED


def test_placeholder_is_not_reported_as_an_edited_directory():
    facts = edit_file(STATIC, node_id=2, values={"log.dirs": UNOBSERVABLE})
    assert not apply_rule(node_files.files_keep_directories_and_listeners, facts)
