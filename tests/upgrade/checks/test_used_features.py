"""Tests the rule about features that a restart turns off: voters 1 to 3, and the broker 4."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaupgrade.checks.rules.used_features import used_features_stay_enabled
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from tests.support.upgrade.clusters import build_cluster, configure, edit_file, plan, with_topic_configs
from tests.upgrade.situations import UNREADABLE, apply_rule, take_configs_from_file

TIERED = "remote.log.storage.system.enable"
PROTOCOLS = "group.coordinator.rebalance.protocols"
TOKEN_KEY = "delegation.token.secret.key"
AUTHORIZER = "authorizer.class.name"
PREVIEW = {PROTOCOLS: "CONSUMER, classic"}


def build(release, running, edits=()):
    facts = configure(build_cluster(release, brokers=(4,)), 4, running)
    return replace(edit_file(facts, 4, dict(edits)), topic_names=("__consumer_offsets",), group_types={})


def use_all(facts):
    facts = with_topic_configs(
        facts, archive={"remote.storage.enable": "TRUE"}, table={"cleanup.policy": "delete, compact"}
    )
    groups = {"billing": "consumer", "jobs": "share", "counts": "streams"}
    return replace(facts, group_types=groups, log=replace(facts.log, acl_count=2, token_count=1))


def judge(facts, target=None):
    return apply_rule(used_features_stay_enabled, facts, target, restart_all=True)


@pytest.mark.parametrize(
    ("release", "running", "edits", "users"),
    [
        ("3.9", {TIERED: "true"}, {TIERED: None}, "topic archive"),
        ("3.9", {}, {"log.cleaner.enable": "False "}, "topic table"),
        ("4.4", {}, {"log.cleaner.threads": "0"}, "topic table"),
        ("3.9", PREVIEW, {PROTOCOLS: None}, "group billing"),
        ("4.0", {}, {"group.coordinator.new.enable": "false"}, "group billing"),
        ("4.1", {}, {PROTOCOLS: "classic"}, "group billing"),
        ("4.1", {"group.share.enable": "true"}, {"group.share.enable": None}, "group jobs"),
        ("4.2", {}, {PROTOCOLS: "classic,consumer"}, "group counts"),
        ("4.2", {TOKEN_KEY: UNREADABLE}, {TOKEN_KEY: None}, "1 token"),
    ],
)
def test_edit_that_turns_a_feature_off_is_reported_only_while_it_is_in_use(release, running, edits, users):
    facts = build(release, running, edits)

    (finding,) = judge(use_all(facts))
    assert f"in use by {users}." in finding.text
    assert next(iter(edits)) in finding.text
    assert not plan(use_all(facts), None, restart_all=True).is_ready
    assert judge(facts) == ()
    assert judge(use_all(build(release, running))) == ()


@pytest.mark.parametrize(
    ("release", "running", "target", "users"),
    [
        ("3.9", PREVIEW, "4.1", "group billing"),
        ("3.8", {"group.coordinator.new.enable": "true"}, "3.9", "group billing"),
        ("4.0", {PROTOCOLS: "classic,consumer,share"}, "4.1", "group jobs"),
        ("4.1", {"group.share.enable": "true"}, "4.3", "group jobs"),
    ],
)
def test_preview_that_the_target_ends_needs_a_decision(release, running, target, users):
    (finding,) = judge(use_all(build(release, running)), target)

    assert finding.is_choice
    assert users in finding.text
    assert PROTOCOLS in finding.text


def test_preview_is_only_a_warning_if_no_group_is_known_to_use_it():
    facts = build("3.9", PREVIEW)

    assert [finding.is_choice for finding in judge(facts, "4.1")] == [False]
    assert [finding.is_choice for finding in judge(replace(facts, group_types=UNREADABLE), "4.1")] == [True]


@pytest.mark.parametrize("release", ["3.7", "3.9", "4.0", "4.2"])
def test_upgrade_with_default_configs_turns_nothing_off(release):
    assert judge(use_all(build(release, {TIERED: "true"})), "4.4") == ()


def test_topic_is_compacted_by_a_cluster_wide_default():
    configs = DynamicConfigs({ALL_BROKERS: {"log.cleanup.policy": "compact"}})
    facts = replace(build("3.9", {}, {"log.cleaner.enable": "false"}), dynamic_configs=configs, topic_names=("a",))

    assert "topic a." in judge(facts)[0].text


def test_file_of_a_stopped_broker_needs_tiered_storage_too():
    finding, *others = judge(take_configs_from_file(use_all(build("4.2", {})), 4))

    assert finding.is_violation
    assert [("may be off already" in other.text, other.is_choice) for other in others] == [(True, False)] * 2


def test_removal_of_an_authorizer_needs_a_decision_even_without_acls():
    facts = build("4.2", {AUTHORIZER: "a.B"}, {AUTHORIZER: ""})

    assert [finding.is_choice for finding in judge(facts)] == [True]
    assert "2 ACLs" in judge(use_all(facts))[0].text


def test_hidden_switch_is_not_checked_only_if_the_feature_is_in_use():
    facts = build("3.9", {TIERED: UNREADABLE})

    assert judge(facts, "4.4") == ()
    assert judge(use_all(facts), "4.4")[0].unknown == UNREADABLE


def test_excerpt_of_a_file_turns_nothing_off():
    assert judge(use_all(build("3.9", {TIERED: "true"}, {TIERED: None, "process.roles": None}))) == ()
