"""Tests the advice for a combined node that has given up one of its roles."""

import pytest

from kafkaupgrade.checks.rules.node_files import files_keep_roles
from kafkaupgrade.facts.members import find_release_ranges
from tests.unit.kafkaupgrade.clusters import build_cluster, change_controller, configure, plan, summarize
from tests.unit.kafkaupgrade.situations import (
    apply_rule,
    change_broker,
    convert_to_copy,
    hide_configs,
    take_configs_from_file,
)

COMBINED = build_cluster("4.1", brokers=(3,), level="3.9")
FENCED = change_broker(COMBINED, 3, fenced=True, running=False)
LEFT_BEHIND = change_broker(FENCED, 3, ranges=find_release_ranges("3.9"))
CONTROLLER_ONLY = {"process.roles": "controller"}


def copy_with_controller_file(facts):
    return convert_to_copy(take_configs_from_file(configure(facts, 3, CONTROLLER_ONLY), 3))


@pytest.mark.parametrize(
    ("facts", "is_certain"),
    [
        pytest.param(configure(LEFT_BEHIND, 3, CONTROLLER_ONLY), True, id="live"),
        pytest.param(copy_with_controller_file(LEFT_BEHIND), True, id="file and registrations"),
        pytest.param(copy_with_controller_file(FENCED), False, id="only the file"),
        pytest.param(convert_to_copy(hide_configs(LEFT_BEHIND, 3)), False, id="only the registrations"),
    ],
)
def test_plan_offers_to_unregister_a_retired_broker(facts, is_certain):
    assessment = plan(facts, "4.1")
    assert summarize(assessment) == ["operator"]
    assert all("remove its registration" in finding.advice.text for finding in assessment.blockers)
    (finding,) = apply_rule(files_keep_roles, facts, "4.1")
    assert ("to keep the broker" not in finding.advice.text) is is_certain


def test_unfenced_broker_is_not_taken_for_retired():
    (finding,) = apply_rule(files_keep_roles, copy_with_controller_file(COMBINED))
    assert finding.advice.commands == ()


@pytest.mark.parametrize("facts", [LEFT_BEHIND, hide_configs(FENCED, 3)])
def test_broker_that_is_only_down_is_not_taken_for_retired(facts):
    assert apply_rule(files_keep_roles, convert_to_copy(facts), "4.1") == ()


def test_voter_that_runs_only_as_a_broker_may_be_declared_gone():
    facts = change_controller(configure(COMBINED, 3, {"process.roles": "broker"}), 3, running=False, caught_up=False)
    (finding,) = apply_rule(files_keep_roles, facts)
    assert "--gone 3" in finding.advice.text
    assert summarize(plan(facts, version=None, gone={3}))[0] == "remove-controller"
