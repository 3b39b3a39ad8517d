"""Tests plans that lower the finalized feature levels.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1. An
"operator" step is one that the operator must resolve manually.
"""

from dataclasses import replace

import pytest

from kafkaupgrade import GoalError
from tests.support.upgrade.clusters import BLOCKED, PASSED, Topic, build_cluster, plan, summarize, with_topics

HEALTHY = with_topics(build_cluster(brokers=(4, 5, 6)), orders=Topic(replicas=(4, 5, 6), min_isr=2))
LEVEL_3_8 = 20
LEVEL_4_1 = 27


def test_unrequested_downgrade_is_blocked():
    facts = build_cluster("3.9", dynamic=False)
    assessment = plan(facts, version="3.8")
    assert assessment.exit_code == BLOCKED
    assert summarize(assessment) == ["operator"]
    assert "is a downgrade, which Kafka allows" in assessment.blockers[0].text


def test_requested_downgrade_gets_its_command_and_a_warning():
    facts = build_cluster("3.9", dynamic=False)
    assessment = plan(facts, version="3.8", downgrade=True)
    assert assessment.exit_code == PASSED
    assert summarize(assessment) == ["downgrade"]
    assert assessment.steps[0].command.endswith(f"downgrade --feature metadata.version={LEVEL_3_8}")
    assert "Kafka 3.8 cannot start until each node has its own snapshot" in assessment.warnings[0].text


def test_downgrade_that_loses_metadata_gets_no_command():
    assessment = plan(HEALTHY, version="3.9", downgrade=True)
    assert assessment.exit_code == BLOCKED
    assert summarize(assessment) == ["operator"]
    assert "which Kafka does not allow" in assessment.blockers[0].text


@pytest.mark.parametrize("version", [None, "4.2"])
def test_downgrade_needs_a_target_that_is_not_higher(version):
    with pytest.raises(GoalError, match="--downgrade"):
        plan(HEALTHY, version, downgrade=True)


def test_downgrade_does_not_raise_features_that_are_below_the_target():
    facts = replace(HEALTHY, levels={"metadata.version": LEVEL_4_1})
    assert plan(facts, version="4.1", downgrade=True).steps == ()


def test_downgrade_lowers_the_remaining_features_once_metadata_version_is_at_the_target():
    facts = replace(HEALTHY, levels={**HEALTHY.levels, "share.version": 1})
    assert plan(facts, version="4.1", downgrade=True).steps[0].command.endswith("downgrade --feature share.version=0")


def test_downgrade_says_which_groups_stop_working():
    [step] = plan(build_cluster("4.2"), version="4.1", downgrade=True).steps
    assert "share.version=0 stops all share groups" in step.effects
    assert any(effect.startswith("streams.version=0 stops the streams groups") for effect in step.effects)
