"""Tests the choice of a patch release, and the warning about defects that no patch release fixes."""

from dataclasses import replace

import pytest

from kafkaproto.protocol.releases import LAST_TESTED_PATCHES, release_number
from mockcontroller.metadata.configs import ALL_BROKERS
from mockcontroller.upgrade.checks.patches import choose_patch
from mockcontroller.upgrade.checks.rules.patch_fixes import patch_has_known_fixes
from mockcontroller.upgrade.facts.cluster import StaticConfig
from mockcontroller.upgrade.planning.transitions import alter_configs
from tests.unit.upgrade.clusters import build_cluster, configure, plan, with_topic_configs
from tests.unit.upgrade.situations import UNREADABLE, apply_rule, build_situation, hide_configs

BROKER_ID = 4
PLAIN = build_cluster("3.9", brokers=(BROKER_ID,))
TIERED = configure(PLAIN, BROKER_ID, {"remote.log.storage.system.enable": "TRUE"})
WITH_CALLBACK = configure(PLAIN, BROKER_ID, {"client.quota.callback.class": "acme.Quotas"})
WITH_NEW_GROUPS = replace(build_cluster("4.1", brokers=(BROKER_ID,)), topic_names=("__consumer_offsets",))
POLICY = "group.consumer.migration.policy"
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
        (configure(WITH_NEW_GROUPS, BROKER_ID, {POLICY: "upgrade"}), "4.2", "4.2.1"),
        (configure(WITH_NEW_GROUPS, BROKER_ID, {POLICY: "disabled"}), "4.2", "4.2.2"),
        (hide_configs(PLAIN, BROKER_ID), "4.3", "4.3.2"),
        (PLAIN.with_static_configs({BROKER_ID: StaticConfig({}, {}, is_from_file=True)}), "4.3", "4.3.2"),
    ],
)
def test_minimum_excludes_the_defects_that_may_affect_the_cluster(facts, target, minimum):
    assert choose_patch(build_situation(facts, target), target).minimum == minimum


@pytest.mark.parametrize("target", LAST_TESTED_PATCHES)
def test_recommended_patch_was_tested_and_has_every_fix(target):
    choice = choose_patch(build_situation(hide_configs(WITH_NEW_GROUPS, BROKER_ID), target), target)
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
        (replace(PLAIN, dynamic_configs=UNREADABLE), "4.2"),
        (with_topic_configs(build_cluster("4.4", brokers=(BROKER_ID,), level="4.1"), **TOPICS), "4.2"),
    ],
)
def test_unaffected_cluster_gets_no_warning(facts, target):
    assert apply_rule(patch_has_known_fixes, facts, target) == ()
