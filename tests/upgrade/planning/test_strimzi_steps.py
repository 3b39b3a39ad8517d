"""Under Strimzi, each step is a change of a resource, and none finalizes early."""

from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.kraft.metadata.features import MIGRATION
from kafkaupgrade import Goal, check_cluster, render_json, render_text
from kafkaupgrade.facts.situation import STRIMZI_LISTENER
from kafkaupgrade.planning.transitions import alter_configs
from tests.support.plan_texts import unwrap
from tests.support.upgrade.clusters import build_cluster, configure, plan, with_topic_configs
from tests.upgrade.situations import UNREADABLE, add_stale_controller

HOLD = 'metadataVersion: "3.9-IV0"'


def build_strimzi_cluster(release="3.9", *, listener=STRIMZI_LISTENER, **options):
    facts = build_cluster(release, brokers=(4,), dynamic=False, listener=listener, **options)
    return configure(facts, 4, {"min.insync.replicas": "2"})


def assert_in_order(assessment, *phrases):
    text = unwrap(render_text(assessment).partition("\nSteps")[2])
    positions = [text.index(phrase) for phrase in phrases]
    assert positions == sorted(positions)


def test_level_is_held_until_the_operator_and_the_nodes_are_upgraded_and_verified():
    assert_in_order(
        plan(build_strimzi_cluster(), "4.4"),
        HOLD,
        "restarts every Kafka cluster that it manages",
        "Upgrade the Cluster Operator",
        "spec.kafka.version in the Kafka resource to the newest 4.4.x",
        'min.insync.replicas: "2"',
        "IRREVERSIBLE",
        "kafka-upgrade health",
        "--dry-run",
        'metadataVersion: "4.4-IV2"',
        "For the other features",
    )


def describe_steps(facts, target):
    return unwrap(render_text(plan(facts, target)).partition("\nSteps")[2])


def test_operator_decides_the_patch_release_above_the_minimum():
    text = describe_steps(build_strimzi_cluster(), "4.0")
    assert "supports Kafka 4.0, in 4.0.1 or later. If there is none, plan for another Kafka release" in text
    assert "4.0.2" not in text


def test_check_names_no_patch_release():
    assessment = check_cluster(build_strimzi_cluster(), Goal(release_version="4.0"))
    assert "Install Kafka 4.0 on nodes" in render_text(assessment)


def test_no_operator_has_to_support_both_versions():
    text = describe_steps(build_strimzi_cluster(), "4.1")
    assert "it reports an error until you change spec.kafka.version" in text


@pytest.mark.parametrize(
    ("release", "target", "is_named"), [("3.8", "3.9", True), ("3.9", "4.1", True), ("4.0", "4.1", False)]
)
def test_patch_that_later_operators_reject_is_named_to_clusters_that_may_run_it(release, target, is_named):
    assert (
        "reject a cluster that runs Kafka 3.9.2" in describe_steps(build_strimzi_cluster(release), target)
    ) is is_named


def test_migration_ends_before_the_operator_is_upgraded():
    facts = build_strimzi_cluster()
    facts = replace(facts, log=replace(facts.log, migration_state=MIGRATION))
    assert_in_order(plan(facts), "strimzi.io/kraft", "before you upgrade the Cluster Operator to 0.46")


@pytest.mark.parametrize(
    ("name", "value", "place"),
    [
        ("sasl.enabled.mechanisms", "PLAIN,", "(not spec.kafka.config)"),
        ("ssl.enabled.protocols", "TLSv1.3,", "In spec.kafka.config of the Kafka resource"),
    ],
)
def test_config_is_edited_where_strimzi_reads_it(name, value, place):
    text = describe_steps(configure(build_strimzi_cluster(), 4, {name: value}), "4.4")
    assert f"{place}, set: {name}" in text


def test_level_is_held_before_the_last_blocker_is_removed():
    facts = add_stale_controller(build_strimzi_cluster("4.2", level="3.9"))
    assert_in_order(plan(facts), HOLD, "decommission-controller")


def test_topic_is_fixed_in_its_resource():
    facts = with_topic_configs(build_strimzi_cluster(), orders={"segment.bytes": "500000"})
    assert_in_order(
        plan(facts), "spec.config of the KafkaTopic for topic orders", 'segment.bytes: "1048576"', "Let Strimzi"
    )


def test_fix_of_one_brokers_dynamic_value_does_not_replace_the_shared_value():
    facts = alter_configs(build_strimzi_cluster(), {ALL_BROKERS._replace(name="4"): {"log.segment.bytes": "500000"}})
    assert_in_order(plan(facts), "only if it has the value", 'log.segment.bytes: "1048576"')


def test_differing_fixes_are_not_merged():
    facts = configure(build_strimzi_cluster(), 1, {"metric.reporters": "a,"})
    facts = configure(facts, 4, {"metric.reporters": "b,"})
    assert_in_order(plan(facts), 'node 1, set: metric.reporters: "a"', 'node 4, set: metric.reporters: "b"')


@pytest.mark.parametrize("other_value", ["a", UNREADABLE])
def test_fix_of_one_node_does_not_replace_the_value_of_another(other_value):
    facts = configure(build_strimzi_cluster(), 1, {"metric.reporters": other_value})
    facts = configure(facts, 4, {"metric.reporters": "b,"})
    assert_in_order(plan(facts), "only if it has the present value of node 4", 'metric.reporters: "b"')


def test_no_step_edits_a_file():
    facts = configure(build_strimzi_cluster(), 4, {"sasl.oauthbearer.jwks.endpoint.url": "https://idp.test"})
    descriptions = " ".join(step.about for step in plan(facts, "4.4").steps)
    assert "expected.audience" in descriptions
    assert "server.properties" not in descriptions


def test_downgrade_changes_the_resource_before_strimzi_could_undo_it():
    assessment = plan(build_strimzi_cluster("4.2"), "4.1", downgrade=True)
    assert_in_order(assessment, 'metadataVersion: "4.1-IV1"', "downgrade --feature")


def test_restarts_are_not_gated_in_the_text_but_json_keeps_all_commands():
    def list_steps_without_prose(assessment):
        return [step | {"about": None} for step in render_json(assessment)["plan"]]

    managed = plan(build_strimzi_cluster())
    unmanaged = plan(build_strimzi_cluster(listener="CONTROLLER"))
    assert "ok-to-stop" not in render_text(managed)
    assert "spec." not in render_text(unmanaged)
    assert list_steps_without_prose(managed) == list_steps_without_prose(unmanaged)
