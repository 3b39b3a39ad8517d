"""Tests the rules about rejected clients and timestamps, and the advice on collecting evidence."""

from dataclasses import replace

import pytest

from kafkaupgrade import Goal, GoalError, read_client_evidence
from kafkaupgrade.checks.notes.table import NOTICES
from kafkaupgrade.checks.rules.clients import clients_are_accepted, timestamps_are_accepted
from kafkaupgrade.facts.situation import STRIMZI_LISTENER
from kafkaupgrade.facts.timestamps import LIMIT_CONFIG, FutureTimestamps
from tests.support.upgrade.clusters import build_cluster, configure, with_topic_configs
from tests.support.upgrade.logs import RECORDED_LOG, build_connection_id, build_line, read
from tests.upgrade.situations import apply_rule, build_situation

AHEAD = replace(build_cluster("3.9", brokers=[4]), future_timestamps=FutureTimestamps(("a",)))


@pytest.mark.parametrize(("release", "level"), [("3.6", "DEBUG"), ("3.8", "DEBUG"), ("3.9", "INFO")])
def test_the_advice_has_the_level_of_the_brokers_release_and_the_command_that_ends_it(release, level):
    advice = NOTICES["old-client-log"].evaluate(build_situation(build_cluster(release, brokers=[4]), "4.4")).advice

    assert [command.rpartition("=")[2] for command in advice.commands] == [level, "WARN"]
    assert ("one broker's log" in advice.text) == (level == "DEBUG")


def test_under_strimzi_the_advice_names_the_resource():
    facts = build_cluster("3.9", brokers=[4], listener=STRIMZI_LISTENER)

    advice = NOTICES["old-client-log"].evaluate(build_situation(facts, "4.4")).advice

    assert "in spec.kafka.logging, set log4j.logger.kafka.request.logger to INFO" in advice.text
    assert advice.commands == ()


def test_evidence_asks_for_no_decision_once_all_brokers_are_upgraded():
    evidence = read_client_evidence(RECORDED_LOG, "4.1")

    assert apply_rule(clients_are_accepted, AHEAD, "4.1", client_evidence=evidence)[0].is_choice
    assert not apply_rule(clients_are_accepted, build_cluster("4.1", brokers=[4]), "4.1", client_evidence=evidence)


def test_a_request_log_of_upgraded_brokers_alone_is_not_checked(tmp_path):
    evidence = read(tmp_path, build_line(api=(0, 9), connection=build_connection_id()), "4.1")

    [finding] = apply_rule(clients_are_accepted, build_cluster("4.1", brokers=[4]), "4.1", client_evidence=evidence)

    assert "server.log*" in finding.unknown.reason


def test_evidence_for_another_target_is_rejected():
    with pytest.raises(GoalError, match=r"read for Kafka 3\.9"):
        Goal(release_version="4.4", client_evidence=read_client_evidence(RECORDED_LOG, "3.9"))


@pytest.mark.parametrize(
    "facts",
    [
        with_topic_configs(AHEAD, a={LIMIT_CONFIG: "99999999"}),
        with_topic_configs(AHEAD, a={"message.timestamp.difference.max.ms": "99999999"}),
        configure(AHEAD, 4, {f"log.{LIMIT_CONFIG}": "99999999"}),
    ],
)
def test_a_limit_of_the_operators_own_replaces_the_default(facts):
    assert apply_rule(timestamps_are_accepted, AHEAD, "4.4")[0].topics == ("a",)
    assert not apply_rule(timestamps_are_accepted, facts, "4.4")
