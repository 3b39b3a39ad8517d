"""The report of a check or plan says whether the operator can begin, and says each thing once."""

import re
import shlex
from dataclasses import replace

import pytest

from kafkaproto.kraft.metadata.configs import ALL_BROKERS
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaupgrade import Goal, check_cluster, render_json, render_markdown, render_text
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.config_files import ConfigFile
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.facts.roles import DIRECTORIES_DENIED
from kafkaupgrade.inspection.file_facts import add_node_files
from kafkaupgrade.inspection.node_files import read_node_files
from tests.support.plan_texts import MAX_WORDS, count_words, is_command, unwrap
from tests.support.upgrade.clusters import (
    BLOCKED,
    Topic,
    build_cluster,
    build_controller,
    change_controller,
    configure,
    edit_file,
    plan,
    stop,
    with_topic_configs,
    with_topics,
)
from tests.upgrade.situations import UNREADABLE, add_stale_controller, change_broker, hide_configs, with_layout

CLUSTER = with_topics(build_cluster("3.9", brokers=(4, 5, 6), dynamic=False), orders=Topic((4, 5, 6), min_isr=2))
SINGLE_NODE = with_topics(build_cluster("3.9", voters=(1,), brokers=(1,), dynamic=False), orders=Topic((1,), min_isr=1))
SMALL_SEGMENTS = with_topic_configs(CLUSTER, orders={"segment.bytes": "500000"})
FAILED_DIRECTORY = change_broker(CLUSTER, 4, failed_directories=("/disk2",))
REASSIGNING = with_layout(CLUSTER, replicas={4, 5, 6}, isr={4, 5}, adding=frozenset({6}))


VERDICTS = {
    "old binaries": (CLUSTER, "ready"),
    "config that a step fixes": (SMALL_SEGMENTS, "ready"),
    "stale registration": (add_stale_controller(CLUSTER), "ready"),
    "unseen snapshots": (replace(CLUSTER, log=replace(CLUSTER.log, begins_with_snapshot=True)), "ready"),
    "denied directories": (change_broker(CLUSTER, 4, failed_directories=DIRECTORIES_DENIED), "needs a decision"),
    "unreadable log": (replace(CLUSTER, log=UNREADABLE), "needs a decision"),
    "single node": (SINGLE_NODE, "ready with announced outages"),
    "uncontrolled shutdown": (
        configure(CLUSTER, 4, {"controlled.shutdown.enable": "false"}),
        "ready with announced outages",
    ),
    "unreadable configs": (hide_configs(CLUSTER, 4), "needs a decision"),
    "file without a role": (edit_file(CLUSTER, 4, {"process.roles": "controller"}), "needs a decision"),
    "value to choose": (
        configure(CLUSTER, 4, {"sasl.oauthbearer.jwks.endpoint.url": "https://idp.test"}),
        "needs a decision",
    ),
    "reassignment": (REASSIGNING, "needs a decision"),
    "replica on an unregistered broker": (with_layout(CLUSTER, replicas={4, 5, 7}, isr={4, 5}), "needs a decision"),
    "dead voter": (stop(CLUSTER, 2), "not ready"),
    "lagging replica": (with_layout(CLUSTER, replicas={4, 5, 6}, isr={4, 5}), "not ready"),
    "failed directory": (FAILED_DIRECTORY, "not ready"),
}


@pytest.mark.extended
@pytest.mark.parametrize(("facts", "verdict"), VERDICTS.values(), ids=VERDICTS)
def test_first_line_says_whether_the_operator_can_begin(facts, verdict):
    for assessment in (plan(facts, "4.4"), check_cluster(facts, Goal(release_version="4.4"))):
        first_line, *lines = render_text(assessment).splitlines()
        assert first_line == f"Upgrade from 3.9-IV0 to 4.4-IV2: {verdict}"
        assert all(len(line) <= 100 or is_command(line) for line in lines)
        assert render_json(assessment)["ready"] is verdict.startswith("ready")
        assert assessment.exit_code == BLOCKED


UNCLEAN = with_topic_configs(
    build_cluster("3.7", brokers=(4,), dynamic=False), a={"unclean.leader.election.enable": "true"}
)
TIERED = with_topic_configs(CLUSTER, a={"remote.storage.enable": "true", "retention.bytes": "1"})


@pytest.mark.parametrize(
    ("facts", "risk"),
    [
        (UNCLEAN, "unclean.leader"),
        (UNCLEAN.with_controllers(*(build_controller(node_id, "4.2") for node_id in (1, 2, 3))), "unclean.leader"),
        (TIERED, "KAFKA-20732"),
    ],
)
def test_confirmed_risk_to_data_needs_a_decision(facts, risk):
    assessment = plan(facts)
    [decision] = assessment.triage.decisions
    assert risk in decision.text
    assert not assessment.is_ready


def test_step_that_loses_the_majority_makes_the_cluster_not_ready():
    text = render_text(plan(stop(CLUSTER, 3), gone={3}))
    assert ": not ready\n" in text
    assert "Problems\n  1. The quorum loses its majority" in text
    assert text.count("NOT SAFE") == 1


def test_ready_check_warns_against_finalizing_on_old_binaries():
    text = render_text(check_cluster(CLUSTER, Goal(release_version="4.2")))
    assert "Do not finalize yet" in text
    assert "Install Kafka 4.2.2 on nodes 1, 2, 3, 4, 5, 6" in text


@pytest.mark.parametrize("facts", [CLUSTER, SINGLE_NODE])
def test_plan_of_a_healthy_cluster_is_short(facts):
    assert count_words(render_text(plan(facts, "4.4"))) <= MAX_WORDS


@pytest.mark.parametrize(
    ("facts", "phrase"),
    [
        (SINGLE_NODE, "has no leader"),
        (SINGLE_NODE, "topic orders"),
        (FAILED_DIRECTORY, "/disk2"),
        (add_stale_controller(CLUSTER), "decommission-controller"),
    ],
)
def test_each_thing_is_said_once(facts, phrase):
    assert unwrap(render_text(plan(facts))).count(phrase) == 1


@pytest.mark.parametrize("phrase", ["--kafka-home", "Source: KIP-584", "SUPPORTS UP TO"])
def test_only_verbose_has_the_assumptions_and_sources(phrase):
    assert phrase not in unwrap(render_text(plan(CLUSTER)))
    assert phrase in unwrap(render_text(plan(CLUSTER), verbose=True))


def test_unreadable_file_marks_only_the_restart():
    assessment = plan(SMALL_SEGMENTS.with_static_configs({4: StaticConfig(UNREADABLE, UNREADABLE)}))
    _, *steps = re.split(r"^  \d\. ", render_text(assessment).partition("\nSteps")[2], flags=re.MULTILINE)
    assert ["NOT VERIFIED" in step for step in steps] == [False, True, False]
    assert [step.is_safe for step in assessment.steps] == [None, None, None]


def test_impossible_downgrade_does_not_ask_for_a_new_plan():
    text = unwrap(render_text(plan(CLUSTER, "3.5")))
    assert text.startswith("Downgrade from 3.9-IV0 to 3.5-IV2: not ready")
    assert "new plan" not in text


def test_reassignment_is_named_with_its_throttle_and_is_no_damage():
    throttle = DynamicConfigs({ALL_BROKERS: {"leader.replication.throttled.rate": "1024"}})
    text = unwrap(render_text(plan(replace(REASSIGNING, dynamic_configs=throttle))))
    assert "is running, to broker 6, throttled to 1024 bytes/s" in text
    assert "Out of sync" not in text


@pytest.mark.parametrize(
    ("prefix", "key"),
    [("", "metric.reporters"), ("KAFKA_", "KAFKA_METRIC_REPORTERS"), ("KAFKA_CFG_", "KAFKA_CFG_METRIC_REPORTERS")],
)
def test_setting_has_its_own_line_in_the_form_of_the_file(prefix, key, tmp_path):
    path = tmp_path / "node"
    values = {**CLUSTER.static_configs[4].next, "metric.reporters": "a.A,b.B,"}
    path.write_text("\n".join(ConfigFile(variable_prefix=prefix).format_setting(*item) for item in values.items()))
    assessment = plan(add_node_files(CLUSTER, read_node_files([f"4={path}"])), "4.4")
    assert f"In {path} of node 4, set:" in unwrap(render_text(assessment))
    for render in (render_text, render_markdown):
        assert f"{key}=a.A,b.B" in [line.strip() for line in render(assessment).splitlines()]


@pytest.mark.parametrize("prefix", ["", "KAFKA_"])
@pytest.mark.parametrize("value", ["a b", "C:\\data", "a$B", 'x="y";', ""])
def test_printed_setting_is_read_back_unchanged(prefix, value, tmp_path):
    values = {"node.id": "1", "log.dirs": "/data", "listener.name.my_sasl-1.plugin.option": value}
    path = tmp_path / "node"
    path.write_text("\n".join(ConfigFile(variable_prefix=prefix).format_setting(*item) for item in values.items()))
    [file] = read_node_files([str(path)])
    assert file.properties == values


def test_properties_escape_what_an_editor_might_save_in_another_encoding():
    assert ConfigFile().format_setting("a", "é\n😀") == r"a=\u00e9\u000a\ud83d\ude00"


def test_json_has_each_nodes_hosts_without_wildcards():
    facts = change_broker(CLUSTER, 4, hosts=("inner", "outer", "inner"))
    facts = change_controller(facts, 2, endpoints=(Endpoint("CONTROLLER", "0.0.0.0", 9093),))
    hosts = {node["nodeId"]: node["hosts"] for node in render_json(plan(facts))["nodes"]}
    assert (hosts[2], hosts[4], hosts[5]) == (["c2"], ["inner", "outer"], [])


def test_json_has_each_command_as_an_argument_list():
    rolling_restart, finalization = render_json(plan(CLUSTER))["plan"]
    assert rolling_restart["commandArgs"] is None
    for entry, keys in (
        (rolling_restart["restarts"][0], ("okToStop", "health")),
        (finalization, ("health", "dryRun", "command")),
    ):
        for key in keys:
            assert shlex.join(entry[f"{key}Args"]) == entry[key]


def test_thousands_of_topics_are_split_over_short_commands():
    topics = [f"payments.eu-west-1.events.{number:05}" for number in range(1000)]
    facts = with_topic_configs(CLUSTER, **{name: {"message.format.version": "2.8"} for name in topics})
    commands = [step.command for step in plan(facts, "4.1").steps if step.config_change]
    assert max(map(len, commands)) < 10_000
    assert re.findall(r"payments\S+", " ".join(commands)) == topics


def test_release_that_only_a_dry_run_has_checked_must_be_confirmed():
    proven_level = Goal(release_version="4.2").level
    facts = change_controller(build_cluster("4.2", level="4.1"), 2, ranges=UNREADABLE, proven_level=proven_level)
    [decision] = plan(facts).triage.decisions
    assert decision.text.startswith("Only Kafka's dry run has checked the release of node 2.")
