"""Tests the choice of a patch release, and the warning about defects that no patch release fixes."""

import re
from dataclasses import replace

import pytest

from kafkaproto.common.constants import OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.protocol.releases import LAST_TESTED_PATCHES, release_number, release_of
from kafkaupgrade import render_text
from kafkaupgrade.checks.patches import PATCH_DEFECTS, choose_patch
from kafkaupgrade.checks.rules.patch_fixes import patch_has_known_fixes
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.planning.transitions import alter_configs
from tests.support.plan_texts import unwrap
from tests.support.upgrade.clusters import build_cluster, configure, plan, with_topic_configs
from tests.upgrade.situations import UNREADABLE, apply_rule, build_situation, hide_configs

BROKER_ID = 4
PLAIN = build_cluster("3.9", brokers=(BROKER_ID,))
TIERED = configure(PLAIN, BROKER_ID, {"remote.log.storage.system.enable": "TRUE"})
WITH_CALLBACK = configure(PLAIN, BROKER_ID, {"client.quota.callback.class": "acme.Quotas"})
WITH_NEW_GROUPS = replace(build_cluster("4.1", brokers=(BROKER_ID,)), topic_names=(OFFSETS_TOPIC,))
WITH_GROUPS = replace(PLAIN, topic_names=(OFFSETS_TOPIC,))
OLD = build_cluster("3.4", brokers=(BROKER_ID,), dynamic=False)
POLICY = "group.consumer.migration.policy"
WITH_UPGRADE_POLICY = configure(WITH_GROUPS, BROKER_ID, {POLICY: "upgrade"})
WITH_DISABLED_POLICY = configure(WITH_GROUPS, BROKER_ID, {POLICY: "disabled"})
TIERED_TOPIC = {"remote.storage.enable": "true"}
TOPICS = {
    "inheriting": TIERED_TOPIC,
    "limited": {**TIERED_TOPIC, "retention.bytes": "0"},
    "unlimited": {**TIERED_TOPIC, "retention.bytes": "-1"},
    "local": {"remote.storage.enable": "false", "retention.bytes": "9"},
}
WITH_TOPICS = with_topic_configs(TIERED, **TOPICS)


@pytest.mark.parametrize(
    ("facts", "target", "minimum"),
    [
        (PLAIN, "4.0", "4.0.1"),
        (PLAIN, "4.2", "4.2.1"),
        (PLAIN, "4.3", "4.3.0"),
        (TIERED, "4.2", "4.2.1"),
        (TIERED, "4.3", "4.3.2"),
        (TIERED, "4.4", "4.4.0"),
        (WITH_CALLBACK, "4.2", "4.2.2"),
        (WITH_NEW_GROUPS, "4.3", "4.3.2"),
        (replace(WITH_NEW_GROUPS, topic_names=()), "4.3", "4.3.0"),
        (OLD, "3.5", "3.5.2"),
        (OLD, "3.6", "3.6.0"),
        (replace(OLD, topic_names=(TRANSACTIONS_TOPIC,)), "3.6", "3.6.1"),
        (PLAIN, "4.1", "4.1.0"),
        (WITH_GROUPS, "4.0", "4.0.2"),
        (WITH_GROUPS, "4.1", "4.1.2"),
        (WITH_GROUPS, "4.3", "4.3.2"),
        (WITH_GROUPS, "4.4", "4.4.0"),
        (WITH_UPGRADE_POLICY, "4.2", "4.2.2"),
        (WITH_UPGRADE_POLICY, "4.3", "4.3.1"),
        (WITH_DISABLED_POLICY, "4.3", "4.3.1"),
        (replace(PLAIN, log=UNREADABLE), "4.1", "4.1.2"),
        (hide_configs(PLAIN, BROKER_ID), "4.3", "4.3.2"),
        (PLAIN.with_static_configs({BROKER_ID: StaticConfig({}, {}, is_from_file=True)}), "4.3", "4.3.2"),
    ],
)
def test_minimum_excludes_the_defects_that_may_affect_the_cluster(facts, target, minimum):
    assert choose_patch(build_situation(facts, target), target).minimum == minimum


def list_tickets(texts):
    return [int(number) for text in texts for number in re.findall(r"KAFKA-(\d+)", text)]


@pytest.mark.parametrize(
    ("facts", "target", "tickets"),
    [
        (PLAIN, "4.0", [18723]),
        (build_cluster("3.9", voters=(1,), brokers=(1,)), "4.0", []),
        (WITH_GROUPS, "4.0", [18723, 19716, 19862, 20115]),
        (PLAIN, "4.2", [20322]),
        (WITH_GROUPS, "4.2", [20322, 20505, 20254, 20634, 20845]),
        (WITH_DISABLED_POLICY, "4.3", [20634, 20640]),
    ],
)
def test_reasons_are_the_defects_that_may_affect_the_cluster(facts, target, tickets):
    assert list_tickets(choose_patch(build_situation(facts, target), target).reasons) == tickets


@pytest.mark.parametrize(
    ("target", "ticket", "patches"),
    [("4.0", "20115", "Kafka 4.0.1"), ("4.1", "20115", "Kafka 4.1.0 to 4.1.1"), ("4.1", "19716", "Kafka 4.1.0")],
)
def test_reason_names_only_the_patches_with_the_defect(target, ticket, patches):
    reasons = choose_patch(build_situation(WITH_GROUPS, target), target).reasons
    (reason,) = [reason for reason in reasons if ticket in reason]
    assert reason.startswith(f"{patches} can ")


def test_defect_of_a_feature_counts_only_if_the_plan_enables_it():
    assert choose_patch(build_situation(WITH_GROUPS, "4.3"), "4.3").minimum == "4.3.2"
    assert choose_patch(build_situation(WITH_GROUPS, "3.9"), "4.3").minimum == "4.3.1"


@pytest.mark.parametrize(
    ("facts", "target", "tickets"),
    [
        (WITH_GROUPS, "4.0", [20634, 20845]),
        (WITH_GROUPS, "4.1", [20634, 20845]),
        (WITH_UPGRADE_POLICY, "4.1", [20634]),
        (WITH_DISABLED_POLICY, "4.1", [20634, 20640]),
        (
            replace(WITH_NEW_GROUPS, levels={**WITH_NEW_GROUPS.levels, "streams.version": 1}),
            "4.1",
            [20254, 20634, 20845],
        ),
    ],
)
def test_plan_warns_of_each_defect_that_the_target_keeps(facts, target, tickets):
    warnings = [finding for finding in plan(facts, target).warnings if finding.rule == "patch_has_known_fixes"]
    assert list_tickets(warning.text for warning in warnings) == tickets


def test_warning_about_groups_needs_no_decision():
    assessment = plan(WITH_GROUPS, "4.1")
    assert assessment.is_ready
    assert "Kafka 4.1 from 4.1.1 on can corrupt large consumer groups" in unwrap(render_text(assessment))


@pytest.mark.parametrize("defect", PATCH_DEFECTS, ids=lambda defect: defect.effect)
def test_no_release_is_both_fixed_and_unfixed(defect):
    fixed_releases = set(map(release_of, defect.fixed_in))
    assert fixed_releases.isdisjoint(defect.unfixed_in)
    assert set(map(release_of, defect.introduced_in)) <= fixed_releases.union(defect.unfixed_in)


@pytest.mark.parametrize("target", LAST_TESTED_PATCHES)
def test_recommended_patch_was_tested_and_has_every_fix(target):
    choice = choose_patch(build_situation(replace(hide_configs(PLAIN, BROKER_ID), log=UNREADABLE), target), target)
    assert choice.recommended == LAST_TESTED_PATCHES[target]
    assert release_number(choice.recommended) >= release_number(choice.minimum)
    assert all(len(reason.split()) < 15 for reason in choice.reasons)


@pytest.mark.parametrize(
    ("facts", "topics"),
    [
        (WITH_TOPICS, ("limited",)),
        (configure(WITH_TOPICS, BROKER_ID, {"log.retention.bytes": "9"}), ("inheriting", "limited")),
        (alter_configs(WITH_TOPICS, {ALL_BROKERS: {"log.retention.bytes": "9"}}), ("inheriting", "limited")),
        (hide_configs(WITH_TOPICS, BROKER_ID), ("inheriting", "limited")),
        (replace(TIERED, dynamic_configs=UNREADABLE), ()),
    ],
)
def test_plan_warns_of_tiered_topics_that_may_have_size_retention(facts, topics):
    (warning,) = [finding for finding in plan(facts, "4.2").warnings if finding.rule == "patch_has_known_fixes"]
    assert warning.topics == topics


def test_quota_callback_is_named_for_a_target_without_the_fix():
    (warning,) = apply_rule(patch_has_known_fixes, WITH_CALLBACK, "4.1")
    assert warning.node_ids == (BROKER_ID,)


@pytest.mark.parametrize(
    ("facts", "target"),
    [
        (WITH_TOPICS, "4.3"),
        (WITH_CALLBACK, "4.2"),
        (TIERED, "4.1"),
        (WITH_GROUPS, "4.2"),
        (build_cluster("3.9", brokers=()), "4.1"),
        (replace(PLAIN, dynamic_configs=UNREADABLE), "4.2"),
        (with_topic_configs(build_cluster("4.4", brokers=(BROKER_ID,), level="4.1"), **TOPICS), "4.2"),
    ],
)
def test_unaffected_cluster_gets_no_warning(facts, target):
    assert apply_rule(patch_has_known_fixes, facts, target) == ()
