"""Tests how a plan uses the verdicts of real Kafka binaries, which ``--kafka-home`` runs on configs and the log.

By default, `build_cluster` gives a healthy Kafka 4.1 cluster: a dynamic quorum of voters 1, 2 and 3, led by node 1.

* A plan normally restarts the followers, then the leader, then the brokers.
* An "operator" step is one that the operator must resolve manually.
* A step's ``is_safe`` is ``None`` if it could not be verified.
"""

from dataclasses import replace

import pytest

from kafkaupgrade import Goal, Unknown, check_cluster, render_json
from kafkaupgrade.facts.verdicts import BinaryVerdicts, Objection
from tests.support.upgrade.clusters import (
    INCOMPLETE,
    PASSED,
    build_cluster,
    configure,
    list_failed_rules,
    plan,
    summarize,
)

CLUSTER = build_cluster(brokers=(4,))
BINARIES_RULE = "binaries_accept_their_inputs"


def with_verdicts(facts, release="4.2", nodes=(), topics=(), log=()):
    return replace(facts, verdicts=BinaryVerdicts(release, dict(nodes), topics, log))


@pytest.mark.parametrize(
    ("facts", "count"),
    [
        pytest.param(CLUSTER, 1, id="without verdicts"),
        pytest.param(with_verdicts(CLUSTER), 0, id="with verdicts"),
    ],
)
def test_report_suggests_kafka_home_once_unless_it_was_used(facts, count):
    assumptions = render_json(plan(facts, version="4.2"))["assumptions"]
    suggestions = [line for line in assumptions if "--kafka-home" in line]
    assert len(suggestions) == count


@pytest.mark.parametrize(
    "verdicts",
    [
        {"nodes": {4: (Objection("acme.limit", "too high"),)}},
        {"topics": (Objection("acme.limit", "too high", ("orders",)),)},
        {"log": (Objection("offset 7", "too high"),)},
    ],
)
def test_rejection_that_no_step_corrects_ends_the_plan(verdicts):
    assessment = plan(with_verdicts(CLUSTER, **verdicts), version="4.2")
    assert BINARIES_RULE in list_failed_rules(assessment)
    assert summarize(assessment) == ["operator"]


def test_rejection_that_a_step_corrects_leaves_the_rest_unverified():
    facts = configure(CLUSTER, node_id=4, values={"num.replica.fetchers": "0"})
    assessment = plan(with_verdicts(facts, nodes={4: (Objection("num.replica.fetchers", "too low"),)}), version="4.2")
    assert summarize(assessment) == ["restart 2, 3, 1, 4", "upgrade"]
    assert assessment.steps[0].is_safe is None


def test_older_binaries_that_no_node_gets_only_warn():
    facts = with_verdicts(build_cluster("4.2", level="4.1"), "4.1", log=(Objection("offset 7", "unknown level"),))
    assessment = check_cluster(facts, Goal(release_version="4.1"))
    assert assessment.exit_code == PASSED
    assert "offset 7" in assessment.warnings[0].text


@pytest.mark.parametrize(
    "verdicts",
    [
        pytest.param({"release": "4.2"}, id="verdicts of another release"),
        pytest.param(
            {"release": "4.1", "nodes": {4: (Objection("acme.limit", Unknown("a placeholder")),)}},
            id="value that the binaries could not validate",
        ),
    ],
)
def test_check_is_incomplete_without_a_verdict_of_the_target(verdicts):
    assert check_cluster(with_verdicts(CLUSTER, **verdicts), Goal(release_version="4.1")).exit_code == INCOMPLETE
