"""Features of real nodes that a restart turns off, or that a finalization has left off."""

from __future__ import annotations

import json
from functools import partial

from tests.support.releases import NEWEST_RELEASE

from .next_files import DECISION, READY, check_verdict, plan_edit
from .node import BROKER, COMBINED
from .planner import request_plan, request_report, run_planner
from .plugins import compile_plugin
from .upgrade import under_load

_PROTOCOLS = "group.coordinator.rebalance.protocols"
_TIERED = "remote.log.storage.system.enable"
_TIERED_CHECK = "validateRemoteStorageOnlyIfSystemEnabled"
"""The method in the stack trace of a broker that rejects the configs of a tiered topic."""


def _can_consume(cluster, tools, protocol):
    """Read a record in the group "billing" with Kafka's own consumer. librdkafka cannot use the preview of 3.9."""
    arguments = ["--bootstrap-server", cluster.broker_addresses, "--topic", "orders", "--group", "billing"]
    arguments += ["--from-beginning", "--max-messages", "1", "--timeout-ms", "20000"]
    arguments += ["--consumer-property", f"group.protocol={protocol}"]
    result = tools.run("org.apache.kafka.tools.consumer.ConsoleConsumer", *arguments)
    cluster.log(result.stdout + result.stderr)
    return any(line.startswith("record ") for line in result.stdout.splitlines())


def check_consumer_protocol_preview(cluster):
    """Consumers of the preview fail between the restart and the finalization, unless they use the classic protocol."""
    cluster.settings[_PROTOCOLS] = "consumer,classic"
    # With a second broker, apply lists the groups again in the middle of the roll.
    cluster.boot("3.9", {1: COMBINED, 2: BROKER})
    cluster.topics.create("orders")
    can_consume = partial(_can_consume, cluster, cluster.nodes[1].tools)
    assert can_consume("consumer")
    check_verdict(request_plan(cluster, "4.1"), DECISION, _PROTOCOLS, "group billing")

    assert can_consume("classic")
    check_verdict(request_plan(cluster, "4.1"), READY, _PROTOCOLS, "No group")
    with under_load(cluster, final_roll=False) as executor:
        ending = executor.apply("--release-version", "4.1", command=lambda step: cluster.restart(step["nodeId"], "4.1"))
        assert ending["event"] == "held", ending
        assert not can_consume("consumer")
        assert can_consume("classic")
        executor.complete("--release-version", "4.1")
    assert can_consume("consumer")

    check_verdict(plan_edit(cluster, {}), READY)
    check_verdict(plan_edit(cluster, {_PROTOCOLS: "classic"}), DECISION, _PROTOCOLS, "group billing")
    for node_id in cluster.nodes:
        cluster.restart(node_id, changes={_PROTOCOLS: "classic"})
    cluster.probe.wait_until_in_sync()
    assert not can_consume("consumer")


def check_topic_features(release, cluster):
    """A file may turn off tiered storage and the log cleaner only while no topic uses them."""
    (node,) = cluster.define(release, {1: COMBINED})
    node.plugins = [compile_plugin(node, "EmptyStorage")]
    node.settings |= {
        _TIERED: "true",
        "remote.log.storage.manager.class.name": "EmptyStorage",
        "remote.log.metadata.manager.listener.name": "CLIENT",
        "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
        "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
    }
    cluster.start_all()
    no_cleaner = {"log.cleaner.enable": "false"}
    check_verdict(plan_edit(cluster, {_TIERED: None, **no_cleaner}), READY)
    cluster.topics.create("archive", {"remote.storage.enable": "true"})
    cluster.topics.create_empty("table", {"cleanup.policy": "compact"})
    check_verdict(plan_edit(cluster, no_cleaner), DECISION, "log cleaner", "topic table")
    check_verdict(plan_edit(cluster, {_TIERED: None}), DECISION, _TIERED, "topic archive")

    cluster.restart(1, changes={_TIERED: None})
    node.wait_for_log(_TIERED_CHECK)
    cluster.restart(1, changes={_TIERED: "true"})
    untiered = "remote.storage.enable=false,remote.log.delete.on.disable=true"
    cluster.shell.alter_configs("--entity-type topics --entity-name archive", untiered)
    check_verdict(plan_edit(cluster, {_TIERED: None}), READY)
    cluster.restart(1, changes={_TIERED: None})
    assert _TIERED_CHECK not in node.log_file.read_text()
    assert cluster.topics.find_lost_records() == {}


def check_features_left_behind(cluster):
    """After only metadata.version was raised, ``check`` prints the plan that raises the other features."""
    cluster.boot("3.9", {1: COMBINED})
    cluster.restart(1, "4.0")
    assert "below the defaults" not in str(request_report(cluster, "check"))
    assert cluster.shell.upgrade_metadata_version(25).returncode == 0
    report = request_report(cluster, "check")
    assert report["outcome"] == "passed"
    check_verdict(report, READY, "group.version is 0", "transaction.version is 0")

    lines = run_planner(cluster, "kafka-upgrade check").stdout.splitlines()
    (command,) = [line for line in lines if line.strip().startswith("kafka-upgrade plan")]
    for step in json.loads(cluster.shell.run(f"{command} --format json").stdout)["plan"]:
        assert cluster.shell.run(step["command"]).returncode == 0
    assert "below the defaults" not in str(request_report(cluster, "check"))


FEATURE_CHECKS = {
    "feature-consumer-preview": check_consumer_protocol_preview,
    "feature-topics-old": partial(check_topic_features, "3.9"),
    "feature-topics-new": partial(check_topic_features, NEWEST_RELEASE),
    "feature-left-behind": check_features_left_behind,
}
