"""Tests the rules about dynamic configs that broker 4 may lack in its snapshot, or does not run with."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.reconfiguration import is_compared_with_file
from kafkaupgrade.checks.rules.unsettled_configs import thread_counts_have_settled
from kafkaupgrade.facts.config_history import ConfigChange, ConfigHistory
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from tests.support.upgrade.clusters import build_cluster, plan
from tests.upgrade.situations import apply_rule, change_broker, list_severities

FETCHERS = "num.replica.fetchers"
MINUTE_MS = 60_000


def build(sizes_by_age, *, release="4.1", starts=(), is_whole=True):
    """Build a cluster whose fetchers got these sizes so many minutes ago."""
    changes = [ConfigChange(age * MINUTE_MS, ALL_BROKERS, FETCHERS, size) for age, size in sizes_by_age.items()]
    history = ConfigHistory(tuple(changes), {4: tuple(age * MINUTE_MS for age in starts)}, is_whole)
    values = {FETCHERS: changes[-1].value} if changes[-1].value else {}
    configs = DynamicConfigs({ALL_BROKERS: values}, history=history)
    return replace(build_cluster(release, brokers=(4,)), dynamic_configs=configs)


@pytest.mark.parametrize(
    ("facts", "is_unsettled"),
    [
        pytest.param(build({300: "2", 20: "4", 10: "8"}), True, id="two recent steps up"),
        pytest.param(build({300: "2", 200: "4", 20: "2", 10: None}), True, id="down to the default"),
        pytest.param(build({20: "4", 10: "8"}, is_whole=False), True, id="from an unknown size"),
        pytest.param(build({300: "2", 90: "4", 80: "8"}, starts=(400, 40)), True, id="a restart delays the snapshot"),
        pytest.param(build({300: "2", 90: "4", 80: "8"}, starts=(400,)), False, id="an interval has passed"),
        pytest.param(build({300: "2", 200: "4", 10: "8"}, is_whole=False), False, id="one recent step"),
        pytest.param(build({300: "2", 20: "4", 10: "3"}), False, id="steps that stay close"),
        pytest.param(build({20: "2", 10: "4"}), False, id="no size before the steps"),
        pytest.param(build({300: "2", 20: "4", 10: "8"}, release="4.0"), False, id="a release that ignores it"),
    ],
)
def test_a_restart_needs_a_decision_while_a_snapshot_may_have_a_distant_size(facts, is_unsettled):
    findings = apply_rule(thread_counts_have_settled, facts, restart_all=True)

    assert [finding.is_choice for finding in findings] == [True] * is_unsettled


def test_without_the_history_the_snapshot_is_an_assumption():
    facts = build({10: "2"})
    facts = replace(facts, dynamic_configs=DynamicConfigs(facts.dynamic_configs))

    assert list_severities(apply_rule(thread_counts_have_settled, facts, restart_all=True)) == [Severity.ASSUMPTION]


def test_a_stored_value_that_is_not_in_effect_needs_a_decision_only_before_a_restart():
    facts = change_broker(build_cluster(brokers=(4,)), 4, unapplied_configs=(("log.retention.ms", "1000"),))

    [decision] = plan(facts, None, restart_all=True).triage.decisions
    assert "not in effect on broker 4: log.retention.ms=1000." in decision.text
    assert plan(facts, None).is_ready


@pytest.mark.parametrize(("size", "decision_count"), [("2", 0), ("4", 1)])
def test_a_broker_that_cannot_be_asked_may_have_dropped_its_retention_if_its_file_needs_an_edit(size, decision_count):
    configs = DynamicConfigs({ALL_BROKERS: {FETCHERS: size, "log.retention.ms": "1000"}})
    facts = replace(build_cluster("3.9", brokers=(4,)), dynamic_configs=configs)

    decisions = plan(facts, None, restart_all=True).triage.decisions

    assert ["may not be in effect on broker 4: log.retention.ms=1000." in d.text for d in decisions] == [
        True
    ] * decision_count


@pytest.mark.parametrize(
    ("suffix", "is_compared"),
    [
        ("max.connections", False),
        ("ssl.keystore.location", False),
        ("num.network.threads", True),
        ("ssl.client.auth", True),
    ],
)
def test_a_listeners_limit_or_store_cannot_fail_with_an_unedited_file(suffix, is_compared):
    assert is_compared_with_file(f"listener.name.client.{suffix}") == is_compared
