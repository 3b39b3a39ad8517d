"""Asks for the plan, executes it literally, and compares each prediction with what the real cluster does."""

from __future__ import annotations

import json
import re
import shlex

from .cluster import BROKER, CONTROLLER, MIN_ISR, RECORDS, VOTERS, eventually


def explain(cluster, target, options=()):
    has_source = {"--from", "--bootstrap-server", "--bootstrap-controller"} & set(options)
    source = [] if has_source else ["--bootstrap-controller", cluster.controllers]
    arguments = [*source, *cluster.command_config, "--release-version", target, *options, "--plan", "--format", "json"]
    result = cluster.shell(f"mock-controller explain-upgrade {shlex.join(arguments)}")
    assert result.stdout, result.stderr
    report = json.loads(result.stdout)
    assert result.returncode == report["blocked"]
    return report


def features(cluster, arguments):
    connection = shlex.join(["--bootstrap-server", cluster.brokers, *cluster.command_config])
    return cluster.shell(f"kafka-features {connection} {arguments}")


def follow_plan(cluster, target, *, causes, omitted=()):
    """``causes`` are the expected kinds of blockers, and ``omitted`` the features that the plan must leave out."""
    min_isr = {topic: cluster.topic_config(topic, MIN_ISR) for topic in cluster.topics}
    cluster.wait_for_voters()
    report = explain(cluster, target, cluster.options)
    assert {obstacle["cause"] for obstacle in report["obstacles"]} == set(causes), report["obstacles"]
    _check_verdict(cluster, target, report)
    for step in report["plan"]:
        assert step["done"], step
        _execute(cluster, step)

    levels = {update["feature"]: update["level"] for update in report["updates"]}
    expected = levels | dict.fromkeys(omitted, 0)
    eventually(lambda: {name: cluster.level(name) for name in expected} == expected, f"the levels are {expected}")
    after = explain(cluster, target)
    assert (after["blocked"], after["plan"]) == (False, []), after
    if target == "4.4":
        assert {node["nodeId"] for node in after["nodes"]} == cluster.nodes.keys()
        assert "decommissioned" not in {node["state"] for node in after["nodes"]}
    assert [node for node in cluster.nodes.values() if not node.alive] == []
    for topic in cluster.topics:
        assert cluster.consume(topic) == RECORDS
        assert cluster.topic_config(topic, MIN_ISR) == min_isr[topic]
    return report


def _check_verdict(cluster, target, report):
    real = features(cluster, f"upgrade --release-version {target} --dry-run")
    assert bool(real.returncode) == report["blocked"], real.stdout + real.stderr
    named = {
        int(node) for node in re.findall(r"(?i)(?:controller|broker) (\d+) (?:only|does not|has not)", real.stdout)
    }
    assert named <= {obstacle["nodeId"] for obstacle in report["obstacles"]}
    for row in report["nodes"]:
        node = cluster.nodes.get(row["nodeId"])
        if node is not None and (BROKER if row["kind"] == BROKER else CONTROLLER) in node.roles:
            assert row["release"] == node.release, row


def _execute(cluster, step):
    assert step["command"] or step["restarts"], step
    for restart in step["restarts"]:
        node, changes = cluster.nodes[restart["nodeId"]], restart["properties"]
        if restart["dropVoters"]:
            kept = [v for v in node.settings[VOTERS].split(",") if int(v.split("@")[0]) not in restart["dropVoters"]]
            changes = changes | {VOTERS: ",".join(kept)}
        cluster.restart(node.node_id, restart["release"], changes)
        cluster.wait_until_in_sync()
        if "snapshot (" in step["about"]:
            eventually(lambda node=node: list(node.data_folder.glob("*-0/*.checkpoint")), "it has a snapshot")
    if step["restarts"]:
        cluster.wait_for_voters()
        return
    result = cluster.shell(step["command"])
    assert result.returncode == 0, result.stdout + result.stderr
    if step["feature"] == "metadata.version":
        downgrade = features(cluster, f"downgrade --feature metadata.version={step['from']} --dry-run")
        assert bool(downgrade.returncode) == ("cannot be downgraded" in step["effects"][0]), downgrade.stdout
        assert not (downgrade.returncode and step["wayBack"])
