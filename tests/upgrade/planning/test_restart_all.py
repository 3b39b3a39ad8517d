"""A rolling restart without an upgrade."""

import pytest

from kafkaupgrade import GoalError
from tests.support.upgrade.clusters import build_cluster, plan, stop, summarize


def test_each_node_restarts_in_the_usual_order_and_keeps_its_release():
    assessment = plan(build_cluster("4.2", level="4.1", brokers=(4,)), None, restart_all=True)

    assert summarize(assessment) == ["restart 2, 3, 1, 4"]
    assert not any(restart.changes_node for restart in assessment.steps[0].restarts)


def test_an_upgrade_needs_no_second_restart():
    facts = stop(build_cluster("4.1", brokers=(4,)), 3)

    assert plan(facts, restart_all=True).steps == plan(facts).steps


def test_it_cannot_be_combined_with_a_downgrade():
    with pytest.raises(GoalError, match="--restart-all"):
        plan(build_cluster("4.2"), "4.1", downgrade=True, restart_all=True)
