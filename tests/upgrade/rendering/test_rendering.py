"""Tests how verdicts, findings and steps appear in text, Markdown and JSON."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.controller_rules.features import Cause, Rejection, Update
from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaproto.kraft.diagnosis.blocker_report import OBSTACLES_MAX, Blocker, Report
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.assessment import Assessment
from kafkaupgrade.checks.findings import Finding, Outage, OutageKind, RuleResult, Severity, report_unknown, rule
from kafkaupgrade.checks.rules.nodes import nodes_are_running
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.planning.steps import Restart, Step
from kafkaupgrade.rendering import finding_items, headlines, report, step_items
from kafkaupgrade.rendering.json_report import render_json
from kafkaupgrade.text import document
from kafkaupgrade.text.acl_caution import ACL_CAUTION
from tests.support.upgrade.clusters import CLUSTER_ID, build_cluster
from tests.upgrade.situations import UNREADABLE, build_situation

CLUSTER = build_cluster("3.9")
BLOCKER = Finding(Severity.BLOCKER, "A node fails.", Advice.of("repair it", "first-command", "second-command"))
UNCHECKED = report_unknown("the state", UNREADABLE, 2)
RESTART = Step(command="", about="Restart.", restarts=(Restart(2, ok_to_stop="stop-check"),))
UPDATE = Update(METADATA_VERSION, level=25)
OBSTACLE = Blocker.of(UPDATE, Rejection(UPDATE, Cause.MIGRATION), role=None, advice=None)


def build_assessment(*findings, facts=CLUSTER, **options):
    return Assessment(build_situation(facts, **options), results=(RuleResult(nodes_are_running, findings),))


def build_outage_finding(severity, node_id=2):
    outage = Outage(node_id, OutageKind.OFFLINE, unavoidable=severity is Severity.WARNING, topics=("orders",))
    return Finding(severity, "An outage.", outage=outage)


def render_step(step, *findings):
    [item] = step_items.format_steps([replace(step, findings=findings)]).items
    return item


@pytest.mark.parametrize(
    ("findings", "verdict"),
    [
        ((), "not blocked"),
        ((UNCHECKED,), "no blocker found, but the check is incomplete"),
        ((BLOCKER, UNCHECKED), "blocked by 1 obstacle"),
        ((replace(BLOCKER, obstacles=(OBSTACLE,) * OBSTACLES_MAX),), "blocked by 1 obstacle or more"),
    ],
)
def test_verdict_states_the_outcome(findings, verdict):
    assert headlines.describe_verdict(build_assessment(*findings)) == f"Cluster at 21 (3.9-IV0): {verdict}"


def test_permitted_stop_has_a_caution_and_no_sections():
    assert report.render_text(build_assessment(stopped_id=2)).splitlines() == [
        "Node 2 can be stopped now.",
        f"Cluster ID: {CLUSTER_ID}",
        "This check takes no lock: stop one node at a time, and ask again before the next.",
    ]


def test_rejected_stop_numbers_its_blockers_and_lists_their_commands():
    assert report.render_text(build_assessment(BLOCKER, stopped_id=2)).splitlines() == [
        "Do not stop node 2 now.",
        f"Cluster ID: {CLUSTER_ID}",
        "",
        "Blockers",
        "  1. A node fails. Repair it:",
        "       first-command",
        "       second-command",
    ]


def test_blocked_check_refers_to_the_plan():
    assessment = replace(build_assessment(BLOCKER), checked_steps=(RESTART,))
    assert "Run kafka-upgrade plan for the commands" in report.render_text(assessment)


def test_plan_numbers_its_steps():
    assert "Steps\n  1. Restart." in report.render_text(replace(build_assessment(), steps=(RESTART,)))


def test_hazard_is_a_warning_in_a_prediction():
    hazard = build_outage_finding(Severity.HAZARD)
    assert build_assessment(hazard, predicts_kafka=True).warnings == [hazard]


def test_unchecked_fact_is_listed_with_its_reason():
    assert finding_items.list_not_checked(build_assessment(UNCHECKED)) == ["The state of node 2: permission denied."]


@pytest.mark.parametrize("options", [{}, {"stopped_id": 2}])
@pytest.mark.parametrize(
    ("reason", "caution_count"),
    [
        ("that needs DESCRIBE_CONFIGS permission on the topics", 1),
        ("reading the metadata log needs the permission CLUSTER_ACTION on the cluster", 1),
        ("there is no permission to read it", 0),
        ("listener ALL cannot be reached", 0),
    ],
)
def test_only_a_missing_acl_comes_with_the_caution_about_lockouts(reason, caution_count, options):
    assessment = build_assessment(report_unknown("the state", Unknown(reason), 2), **options)

    assert " ".join(report.render_text(assessment).split()).count(ACL_CAUTION) == caution_count
    assert render_json(assessment)["notChecked"] == [f"The state of node 2: {reason}."]


def test_fact_is_not_listed_as_assumed_if_another_rule_could_not_check_it():
    assumption = replace(UNCHECKED, severity=Severity.ASSUMPTION)
    assessment = build_assessment(UNCHECKED, assumption, replace(assumption, node_ids=(3,)))
    assert finding_items.list_assumptions(assessment) == ["Did not check the state of node 3: permission denied."]


def test_assumptions_of_the_inspection_are_listed():
    facts = replace(CLUSTER, assumptions=("Stock Kafka.",))
    assert finding_items.list_assumptions(build_assessment(facts=facts)) == ["Stock Kafka."]


def test_safe_restart_lists_its_stop_checks():
    item = render_step(RESTART)
    assert item.text.startswith("Restart. If a command fails, stop")
    assert item.commands == ["stop-check", "# restart node 2"]


def test_restart_that_a_node_would_not_survive_is_advised_against():
    [mark] = render_step(RESTART, BLOCKER).details
    assert mark.startswith("NOT SAFE: Do not take this step")


def test_only_an_avoidable_outage_is_marked_as_not_safe():
    findings = [build_outage_finding(Severity.HAZARD, node_id=2), build_outage_finding(Severity.WARNING, node_id=3)]
    [mark] = render_step(RESTART, *findings).details
    assert mark.startswith("NOT SAFE: Stopping node 2 causes an avoidable outage.")


def test_dry_run_precedes_its_command():
    step = Step(command="upgrade", about="Finalize.", dry_run="upgrade --dry-run")
    assert render_step(step).commands == ["upgrade --dry-run", "upgrade"]


def test_markdown_table_has_a_separator_below_its_header():
    lines = document.render_markdown([document.Section("Nodes", rows=[("ID",), ("1",)])])
    assert list(lines) == ["", "### Nodes", "", "| ID |", "| --- |", "| 1 |"]


def test_json_lists_a_violation_as_an_obstacle_of_a_failed_rule():
    report = render_json(build_assessment(BLOCKER))
    [obstacle] = report["obstacles"]
    assert obstacle["remedy"] == "repair it: first-command; second-command"
    assert report["rules"][0]["status"] == "failed"


def test_json_of_a_step_has_its_description():
    assert RESTART.as_json()["about"] == "Restart."


def test_rules_reason_is_its_docstring():
    @rule(source="KIP-595")
    def leader_exists(situation):
        """A quorum needs a leader."""
        return []

    assert leader_exists.reason == "A quorum needs a leader."


def test_blocker_report_numbers_its_obstacles_in_text():
    report = Report((UPDATE,), obstacles=(OBSTACLE,), skipped=())
    assert list(report.lines()) == [
        "update of metadata.version=25: blocked by 1 obstacle",
        f"obstacle 1 of 1: {OBSTACLE.text}",
    ]


def test_blocker_report_at_its_limit_may_be_incomplete():
    heading, *_ = Report((UPDATE,), obstacles=(OBSTACLE,) * OBSTACLES_MAX, skipped=()).lines()
    assert heading.endswith("or more obstacles")
