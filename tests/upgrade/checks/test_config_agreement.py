"""Configs that must agree between nodes are compared as they run, and as the next files leave them."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaupgrade import Goal, check_cluster, plan_upgrade
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.peer_authorization import ALLOW_EVERYONE, AUTHORIZER, SUPER_USERS
from kafkaupgrade.checks.rules.config_agreement import shared_configs_agree
from kafkaupgrade.checks.shared_configs import SHARED_CONFIGS
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from tests.support.upgrade.clusters import build_cluster, configure, edit_file, stop
from tests.upgrade.situations import UNOBSERVABLE, apply_rule, hide_configs

CLUSTER = build_cluster("4.1", brokers=(4, 5))
CONTROLLERS, BROKERS = (1, 2, 3), (4, 5)
ALL = CONTROLLERS + BROKERS
STANDARD = {AUTHORIZER: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
NO_DELETION = {"delete.topic.enable": "false"}
SECRET = "delegation.token.secret.key"


def run_with(node_ids, values, facts=CLUSTER):
    for node_id in node_ids:
        facts = configure(facts, node_id, values)
    return facts


def edit(node_ids, values, facts=CLUSTER):
    for node_id in node_ids:
        facts = edit_file(facts, node_id, values)
    return facts


def list_warnings(facts):
    return [finding for finding in apply_rule(shared_configs_agree, facts) if finding.severity is Severity.WARNING]


def find_readiness(facts):
    return plan_upgrade(facts, Goal(restart_all=True)).triage.readiness


def test_controllers_without_the_authorizer_are_named_with_the_effect_and_a_safe_repair():
    facts = run_with(BROKERS, STANDARD | {SUPER_USERS: UNOBSERVABLE})

    [finding] = list_warnings(facts)

    assert "none on controllers 1, 2, 3" in finding.text
    assert "lets any user delete topics" in finding.text
    assert "first put the nodes' principals (User:ANONYMOUS) into super.users" in finding.advice.text
    assert "each unauthenticated client" in finding.advice.text
    assert check_cluster(facts, Goal()).outcome == "passed"
    assert find_readiness(facts) == "ready"


@pytest.mark.parametrize("config", SHARED_CONFIGS, ids=lambda config: config.name)
def test_a_new_difference_needs_a_decision_only_if_it_has_a_cost(config):
    old, new = ("true", "false") if config.name.endswith(("enable", "found")) else ("2", "3")
    facts = run_with(ALL, STANDARD | {config.name: old})

    [finding] = list_warnings(edit([4], {config.name: new}, facts))

    assert config.name in finding.text
    assert finding.is_choice == (config.cost is not None)
    assert list_warnings(edit(ALL, {config.name: new}, facts)) == []


def test_only_a_difference_that_outlasts_the_roll_makes_the_plan_ask():
    half_rolled = run_with(CONTROLLERS[:1], NO_DELETION, edit(ALL, NO_DELETION))

    assert find_readiness(edit(BROKERS, NO_DELETION)) == "needs a decision"
    assert find_readiness(half_rolled) == "ready"
    assert "the restarts leave false on nodes 1, 2, 3, 4, 5" in list_warnings(half_rolled)[0].advice.text


def test_a_line_that_a_controllers_file_has_lost_needs_a_decision():
    for values in (NO_DELETION, {SECRET: UNOBSERVABLE}):
        [finding] = list_warnings(edit([1], dict.fromkeys(values), run_with(ALL, values)))

        assert finding.is_choice


@pytest.mark.parametrize(
    "facts",
    [
        CLUSTER,
        run_with(CONTROLLERS, NO_DELETION),
        run_with(CONTROLLERS, {"delegation.token.master.key": "a"}, run_with(BROKERS, {SECRET: "a"})),
        run_with(BROKERS, {"min.insync.replicas": "2", "num.partitions": "01", "delete.topic.enable": " TRUE "}),
        run_with(BROKERS, {AUTHORIZER: "", SUPER_USERS: "User:a", ALLOW_EVERYONE: "true"}),
        run_with(
            BROKERS,
            {"principal.builder.class": "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"},
        ),
        run_with(CONTROLLERS, {SUPER_USERS: "User:b; User:a"}, run_with(ALL, STANDARD | {SUPER_USERS: "User:a"})),
        replace(
            run_with([4], {"min.insync.replicas": "2"}),
            dynamic_configs=DynamicConfigs({ALL_BROKERS: {"min.insync.replicas": "1"}}),
        ),
    ],
)
def test_values_that_agree_in_effect_raise_no_alarm(facts):
    assert apply_rule(shared_configs_agree, facts) == ()


def test_an_excerpt_of_a_file_removes_nothing():
    facts = run_with(ALL, NO_DELETION)
    excerpt = StaticConfig(facts.static_configs[1].current, {"node.id": "1"})

    assert list_warnings(facts.with_static_configs({1: excerpt})) == []
    assert list_warnings(facts.with_static_configs({1: StaticConfig(excerpt.next, excerpt.next, True)})) == []


def test_differences_without_a_cost_share_one_line():
    [finding] = list_warnings(run_with(BROKERS, {"num.partitions": "6", "auto.leader.rebalance.enable": "false"}))

    assert "num.partitions, auto.leader.rebalance.enable" in finding.text


def test_secrets_in_files_are_compared_but_not_shown():
    running = run_with(ALL, {SECRET: UNOBSERVABLE})

    [finding] = list_warnings(edit(BROKERS, {SECRET: "changeit"}, edit(CONTROLLERS, {SECRET: "changeme"}, running)))

    assert "secret 1 on controllers 1, 2, 3; secret 2 on brokers 4, 5" in finding.text


@pytest.mark.parametrize(
    "facts", [hide_configs(CLUSTER, *CONTROLLERS), run_with(CONTROLLERS, {"delete.topic.enable": UNOBSERVABLE})]
)
def test_an_unknown_value_is_an_assumption_until_a_file_changes_its_counterpart(facts):
    findings = apply_rule(shared_configs_agree, facts)
    [warning] = list_warnings(edit(BROKERS, NO_DELETION, facts))

    assert {finding.severity for finding in findings} == {Severity.ASSUMPTION}
    assert "whose value on nodes 1, 2, 3 is unknown" in warning.text
    assert warning.is_choice


@pytest.mark.parametrize(
    ("release", "creates_topics", "count"), [("4.2", "true", 1), ("4.2", "false", 0), ("4.3", "true", 0)]
)
def test_a_brokers_default_counts_while_it_gives_that_to_automatic_topics(release, creates_topics, count):
    values = {"default.replication.factor": "3", "auto.create.topics.enable": creates_topics}
    facts = run_with(ALL, values, build_cluster(release, brokers=BROKERS))

    warnings = list_warnings(edit(BROKERS, {"default.replication.factor": None}, facts))

    assert [warning.is_choice for warning in warnings] == [True] * count


def test_an_upgrade_to_4_3_may_leave_the_topic_defaults_to_the_controllers():
    facts = edit(CONTROLLERS, {"default.replication.factor": "3"})

    assert apply_rule(shared_configs_agree, facts, "4.2")[0].is_choice
    assert apply_rule(shared_configs_agree, facts, "4.3") == ()


def test_an_uncompared_edit_asks_despite_a_present_difference_but_not_for_a_node_that_is_down():
    facts = hide_configs(
        edit(BROKERS, NO_DELETION, run_with([1, 2], NO_DELETION, run_with([4], {"delete.topic.enable": "true"}))), 3
    )

    assert [warning.is_choice for warning in list_warnings(facts)] == [False, True]
    assert [warning.is_choice for warning in list_warnings(stop(facts, 3))] == [False, False]
