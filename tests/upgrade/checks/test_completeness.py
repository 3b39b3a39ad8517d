"""Tests which unknown facts make a report incomplete, and which are assumed.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* `edit_file` changes a node's server.properties but not its running configs; ``None`` removes a line.
* An `UNREADABLE` fact is one that the planner failed to read.
* An `UNOBSERVABLE` fact is one that the planner's input does not show. Such an unknown fact is ``inherent``.
* With ``predicts_kafka``, the verdict only predicts whether the upgrade command succeeds and every node survives it.
* A "legacy level" is a metadata.version that Kafka 4.0 cannot read.
* A `Situation` is the input of a rule: a cluster's facts together with the operator's goal.
"""

from dataclasses import replace

import pytest

from kafkaproto.protocol.releases import METADATA_VERSION, RELEASES, known_metadata_versions
from kafkaupgrade.checks.findings import Severity, Status
from kafkaupgrade.checks.rules import binaries, completeness, startup
from kafkaupgrade.facts.cluster import Gap
from kafkaupgrade.facts.members import find_release, find_release_ranges
from kafkaupgrade.facts.verdicts import BinaryVerdicts, Objection
from kafkaupgrade.planning.transitions import change_log
from tests.support.upgrade.clusters import build_cluster, change_controller, edit_file, stop
from tests.upgrade.situations import (
    UNOBSERVABLE,
    UNREADABLE,
    apply_rule,
    build_situation,
    hide_configs,
    list_severities,
)

CLUSTER = build_cluster()
NEWEST_LEVEL = max(known_metadata_versions())


@pytest.mark.parametrize(("unknown", "status"), [(UNREADABLE, Status.NOT_CHECKED), (UNOBSERVABLE, Status.PASSED)])
def test_gap_is_not_checked_only_if_it_should_have_been_readable(unknown, status):
    facts = replace(CLUSTER, gaps=(Gap("the snapshot", unknown),))
    assert completeness.facts_were_readable.apply(build_situation(facts)).status is status


def test_unreadable_setting_is_named():
    facts = edit_file(CLUSTER, node_id=2, values={"log.dirs": UNREADABLE})
    [finding] = apply_rule(completeness.facts_were_readable, facts)
    assert finding.text == "the log.dirs"


def test_stop_reports_unknown_lists_only_for_running_static_voters():
    facts = hide_configs(stop(build_cluster(dynamic=False), 3), 2, 3)
    [finding] = apply_rule(completeness.cluster_was_observed, facts, stopped_id=1)
    assert finding.node_ids == (2,)
    assert finding.text == "the static configs"


@pytest.mark.parametrize(("level", "severities"), [(NEWEST_LEVEL, []), (NEWEST_LEVEL + 1, [Severity.NOT_CHECKED])])
def test_release_beyond_the_newest_known_level_is_not_checked(level, severities):
    facts = change_controller(CLUSTER, node_id=2, ranges={METADATA_VERSION: (1, level)})
    assert list_severities(apply_rule(completeness.releases_are_known, facts)) == severities


def test_unknown_later_release_counts_as_the_latest_release():
    assert find_release({METADATA_VERSION: (1, NEWEST_LEVEL + 1)}) == RELEASES[-1]


def test_later_release_is_assumed_to_have_the_latest_features():
    assert find_release_ranges("99.0").keys() == find_release_ranges(RELEASES[-1]).keys()


def test_node_of_unknown_release_counts_as_outdated():
    situation = build_situation(change_controller(CLUSTER, node_id=2, ranges=UNOBSERVABLE), target="4.1")
    assert [member.node_id for member in situation.outdated] == [2]


@pytest.mark.parametrize(("target", "release"), [("4.1", "4.1"), (None, RELEASES[-1])])
def test_final_release_without_known_voters_is_the_target_or_the_latest(target, release):
    assert build_situation(replace(CLUSTER, controllers={}), target).final_release == release


@pytest.mark.parametrize(("predicts_kafka", "severities"), [(False, [Severity.ASSUMPTION]), (True, [])])
def test_binaries_that_were_not_run_are_an_assumption_except_in_a_prediction(predicts_kafka, severities):
    findings = apply_rule(binaries.binaries_accept_their_inputs, CLUSTER, target="4.2", predicts_kafka=predicts_kafka)
    assert list_severities(findings) == severities


def test_setting_that_the_binaries_could_not_validate_is_named():
    verdicts = BinaryVerdicts("4.2", nodes={2: (Objection("log.dirs", UNREADABLE),)}, topics=(), log=())
    [finding] = apply_rule(binaries.binaries_accept_their_inputs, replace(CLUSTER, verdicts=verdicts), target="4.2")
    assert finding.text == "the log.dirs"


def check_log_with_snapshot(*, voters, target):
    facts = change_log(build_cluster("3.9", voters=voters, dynamic=False), begins_with_snapshot=True)
    return apply_rule(startup.log_has_no_legacy_level, facts, target)


def test_other_nodes_snapshots_are_reported_as_not_checked_in_an_upgrade_to_4_0():
    [finding] = check_log_with_snapshot(voters=(1, 2), target="4.0")
    assert finding.severity is Severity.NOT_CHECKED
    assert finding.unknown.inherent


def test_single_node_has_no_other_snapshots_to_check():
    assert not check_log_with_snapshot(voters=(1,), target="4.0")


def test_other_nodes_snapshots_are_irrelevant_before_4_0():
    assert not check_log_with_snapshot(voters=(1, 2), target="3.9")
