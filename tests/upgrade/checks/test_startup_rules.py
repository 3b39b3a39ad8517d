"""Tests that a plan gives each node the binaries and configs with which it can start.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* A step's ``is_safe`` is ``None`` if it could not be verified.
* A "legacy level" is a metadata.version that Kafka 4.0 cannot read.
"""

import pytest

from kafkaupgrade import check_cluster
from kafkaupgrade.facts.members import find_release_ranges
from kafkaupgrade.planning.transitions import change_log
from tests.support.upgrade.clusters import (
    Topic,
    build_cluster,
    change_controller,
    configure,
    list_failed_rules,
    plan,
    stop,
    with_topic_configs,
    with_topics,
)

HEALTHY = with_topics(build_cluster(brokers=(4, 5, 6)), orders=Topic(replicas=(4, 5, 6), min_isr=2))
MIN_SEGMENT_BYTES = 1024 * 1024


def test_config_at_its_minimum_is_accepted():
    assessment = plan(configure(HEALTHY, node_id=4, values={"num.replica.fetchers": "1"}), version="4.2")
    assert "static_configs_are_accepted" not in list_failed_rules(assessment)
    assert all(step.is_safe for step in assessment.steps)


def test_config_below_its_minimum_is_a_blocker_that_the_plan_corrects():
    assessment = plan(configure(HEALTHY, node_id=4, values={"num.replica.fetchers": "0"}), version="4.2")
    assert "static_configs_are_accepted" in list_failed_rules(assessment)
    assert all(step.is_safe for step in assessment.steps)


def test_invalid_file_of_a_running_node_blocks_its_next_start():
    facts = configure(HEALTHY, node_id=4, values={"log.segment.bytes": "1000"}, only_in_file=True)
    assessment = plan(facts, version=None)
    assert list_failed_rules(assessment) == {"static_configs_are_accepted"}
    assert assessment.steps[0].restarts[0].properties == {"log.segment.bytes": str(MIN_SEGMENT_BYTES)}


def test_node_that_is_down_keeps_its_binaries_until_it_has_a_snapshot():
    facts = change_log(stop(build_cluster("3.9", dynamic=False), 3), has_legacy_level=True)
    start, snapshots, rolling, _ = plan(facts, version="4.0").steps
    assert [restart.release for restart in start.restarts] == [None]
    assert [restart.release for restart in snapshots.restarts] == [None, None, None]
    assert [restart.release for restart in rolling.restarts] == ["4.0", "4.0", "4.0"]
    assert all(step.is_safe and not step.outages for step in (start, snapshots, rolling))
    assert {restart["waitForSnapshot"] for restart in snapshots.as_json()["restarts"]} == {True}
    assert {restart["waitForSnapshot"] for restart in rolling.as_json()["restarts"]} == {False}


def test_node_below_the_finalized_level_cannot_start():
    facts = change_controller(stop(HEALTHY, 3), node_id=3, ranges=find_release_ranges("4.0"))
    assert list_failed_rules(check_cluster(facts)) == {"nodes_support_finalized_levels"}
    assert plan(facts, version=None).steps[0].is_safe is False
    assert plan(facts, version="4.1").steps[0].is_safe


@pytest.mark.parametrize(("target", "lowest"), [("3.9", "3.9.1"), ("4.1", "4.1.0"), ("4.2", "4.2.1")])
def test_plan_names_the_lowest_suitable_patch_release(target, lowest):
    step = plan(build_cluster("3.8", dynamic=False), target).steps[0]
    assert {(restart.release, restart.minimum_version) for restart in step.restarts} == {(target, lowest)}
    assert f"install Kafka {step.restarts[0].recommended_version}." in step.about


def test_removed_topic_config_is_deleted_only_for_targets_before_4_3():
    facts = with_topic_configs(build_cluster("3.9"), legacy={"message.format.version": "2.8"})
    deletion = "--delete-config message.format.version"
    assert deletion in plan(facts, version="4.2").steps[0].command
    assert deletion not in plan(facts, version="4.3").steps[0].command
