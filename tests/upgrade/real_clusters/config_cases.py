"""Upgrades of clusters with configs that a later release rejects, removes or applies differently.

docs/dev/upgrade-hazards.md lists these hazards. Enabling eligible leader replicas makes min.insync.replicas
cluster-wide, so a plan must preserve the value that the brokers apply, or leave that feature disabled.

A case builds a cluster, which `CaseTable` then upgrades to ``target`` by the plan, under load. ``causes`` are the
kinds of blockers that the planner must report, by default outdated brokers and controllers. ``omitted_features`` must
stay disabled. If a case returns a function, that runs after the upgrade, and gets the plan's report.
``manually`` runs the plan's own commands in place of ``apply``, which neither uses them nor reads a directory.

A case's docstring is its row in the summary table. "4.4 at 4.0-IV3" means Kafka 4.4 at metadata.version 4.0-IV3.
"""

from __future__ import annotations

import shutil

from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION

from .case_table import OLD_NODE_CAUSES, CaseTable
from .node import BROKER, COMBINED, CONTROLLER, MIN_ISR
from .polling import eventually

CONFIG_CASES = CaseTable()
case = CONFIG_CASES.register


@case(target="4.4", causes=[*OLD_NODE_CAUSES, "config"], manually=True)
def small_segments(cluster):
    """3.9, five topics with `segment.bytes` below 1 MiB, and such a dynamic default"""
    cluster.boot("3.9", {1: COMBINED})
    # The plan's commands must also work for topic names that look like options.
    for name in ("a", "b", "c", "-d"):
        cluster.topics.create(name, {"segment.bytes": "10000"})
    cluster.topics.create("-e", {"segment.bytes": "10000", "message.timestamp.difference.max.ms": "86400000"})
    cluster.shell.alter_configs("--entity-type brokers --entity-default", "log.segment.bytes=20000")


@case(target="4.1")
def removed_topic_configs(cluster):
    """3.8, topic configs that 4.0 removed"""
    cluster.boot("3.8", {1: COMBINED})
    cluster.topics.create("legacy", {"message.format.version": "2.8", "message.downconversion.enable": "false"})


@case(target="4.2")
def patch_release(cluster):
    """3.9, a topic with a removed config, with which 4.2.0 rejects config changes"""
    cluster.boot("3.9", {1: COMBINED})
    cluster.topics.create("legacy", {"message.format.version": "2.8"})

    def check_4_2_1_is_named(report):
        assert {restart["minimumVersion"] for step in report["plan"] for restart in step["restarts"]} == {"4.2.1"}
        assert any("--delete-config message.format.version" in (step["command"] or "") for step in report["plan"])

    return check_4_2_1_is_named


@case(target="4.4", causes=[*OLD_NODE_CAUSES, "config"], manually=True)
def rejected_properties(cluster):
    """3.9, three static values that 4.x rejects; read from a directory and `server.properties`"""
    cluster.settings |= {
        "log.segment.bytes": "100000",
        "remote.log.manager.copier.thread.pool.size": "-1",
        "num.replica.fetchers": "0",
    }
    cluster.boot("3.9", {1: COMBINED})
    cluster.topics.create("orders")
    node = cluster.nodes[1]
    copy = shutil.copytree(node.metadata_directory, cluster.directory / "__cluster_metadata-0")
    cluster.plan_options += ["--from", str(copy), "--server-properties", str(node.properties_file)]


@case(target="4.4", causes=[*OLD_NODE_CAUSES, "config"])
def empty_list_entries(cluster):
    """3.9, trailing commas in `listeners`, `log.dirs` and `ssl.enabled.protocols`; read from the running node"""
    (node,) = cluster.define("3.9", {1: COMBINED}, settings={1: {"ssl.enabled.protocols": "TLSv1.3"}})
    for name in ("listeners", "log.dirs", "ssl.enabled.protocols"):
        node.settings[name] += ","
    cluster.start_all()


@case(target="4.4", causes=[])
def min_isr_dynamic(cluster):
    """4.4 at 4.0-IV3; min.insync.replicas is 3 (dynamic) over 2 (static), and 1 on the controller"""
    cluster.boot("4.4", {1: CONTROLLER, 2: BROKER}, dynamic=True, metadata_version="4.0", settings={2: {MIN_ISR: "2"}})
    cluster.topics.create("orders")
    cluster.shell.alter_configs("--broker 2", f"{MIN_ISR}=3")
    eventually(lambda: cluster.topics.read_config("orders", MIN_ISR) == {2: "3"}, "the broker applies it")


@case(target="4.1")
def min_isr_static(cluster):
    """4.0; min.insync.replicas is 2 only in the two brokers' files"""
    cluster.boot("4.0", {1: CONTROLLER, 2: BROKER, 3: BROKER}, settings={2: {MIN_ISR: "2"}, 3: {MIN_ISR: "2"}})


@case(target="4.3", causes=[], omitted_features=[ELIGIBLE_LEADER_REPLICAS_VERSION])
def min_isr_differs(cluster):
    """4.3 at 4.0-IV3; min.insync.replicas differs between the brokers"""
    cluster.boot("4.3", {1: COMBINED, 2: BROKER}, metadata_version="4.0", settings={2: {MIN_ISR: "2"}})
    cluster.topics.create("strict", replicas=[2, 1])
    cluster.topics.create("lax", replicas=[1, 2])
