"""Upgrades a cluster by its plan under load, and compares each prediction with what the cluster does."""

from __future__ import annotations

import re
from contextlib import contextmanager

from kafkaproto.kraft.controller_rules.release_changes import KRAFT_VERSION_UPGRADE
from kafkaproto.protocol.releases import (
    ELIGIBLE_LEADER_REPLICAS_VERSION,
    KRAFT_VERSION,
    UNREGISTERS_CONTROLLERS,
    is_since,
)
from kafkaproto.tools.kafka.feature_levels import upgrade_levels

from .execution import Executor
from .node import BOOTSTRAP_SERVERS, BROKER, CONTROLLER, MIN_ISR
from .outages import OutageObserver
from .planner import check_with_binaries, predict, request_plan
from .polling import eventually
from .traffic import Traffic

DYNAMIC_QUORUM = "--dynamic-quorum"
STARTUP_CAUSES = frozenset({"config", "level-floor"})
"""The causes of blockers that prevent a node's start: an invalid config, or a metadata.version that is too old."""
_DISABLED = 0
_STATIC_KRAFT_VERSION = 0
_DYNAMIC_KRAFT_VERSION = 1


def upgrade(cluster, target, *, causes=None, omitted_features=(), avoidable_outage=False, manually=False):
    """Plan and execute an upgrade. Returns the report of ``kafka-upgrade plan``, and the observer with its counts.

    Args:
        cluster: The running cluster.
        target: The release to upgrade to.
        causes: The kinds of blockers that the prediction must find, or ``None`` to accept any.
        omitted_features: The features that the plan must leave disabled.
        avoidable_outage: Whether the plan may have unsafe steps.
        manually: Whether to use the plan's own commands in place of ``apply``.
    """
    _check_prediction(cluster, target, causes)
    report = request_plan(cluster, target, *cluster.plan_options)
    if not avoidable_outage:
        assert [step for step in report["plan"] if step["safe"] is False] == []
    _check_binaries_agree(cluster, target, report)
    levels = _find_expected_levels(cluster, report, omitted_features)
    with under_load(cluster) as executor:
        executor.execute_plan(report, "--release-version", target, *cluster.plan_options, manually=manually)
        eventually(
            lambda: {name: cluster.probe.read_level(name) for name in levels} == levels, f"the levels are {levels}"
        )
    _check_nothing_remains(cluster, target)
    return report, executor.observer


def _find_expected_levels(cluster, report, omitted_features):
    """Return the level that each feature must have after the upgrade."""
    levels = {update["feature"]: update["level"] for update in report["updates"]}
    levels |= dict.fromkeys(omitted_features, _DISABLED)
    if DYNAMIC_QUORUM not in cluster.plan_options:
        # A plan must not change the kind of quorum unless it is asked to.
        is_dynamic = BOOTSTRAP_SERVERS in cluster.settings
        levels[KRAFT_VERSION] = _DYNAMIC_KRAFT_VERSION if is_dynamic else _STATIC_KRAFT_VERSION
    return levels


@contextmanager
def under_load(cluster, *, final_roll=True):
    """Yield an executor while a producer runs. Afterwards all nodes must run, and no record may be lost.

    With ``final_roll``, each node then restarts once more, since some harm shows only at the next start or failover.
    """
    with Traffic(cluster.topics) as traffic:
        observer = OutageObserver(cluster, traffic)
        executor = Executor(cluster, observer)
        yield executor
        assert [str(node) for node in cluster.nodes.values() if not node.alive] == []
        if final_roll:
            executor.restart_each_node()
        observer.check_available("after the last restart")
        cluster.probe.wait_until_caught_up()
        cluster.probe.wait_until_in_sync()
    assert cluster.topics.find_lost_records() == {}
    _check_min_isr_is_unchanged(cluster, observer.min_isr)


def _check_min_isr_is_unchanged(cluster, earlier_values):
    """Check each topic on each broker that ran before. Enabling eligible leader replicas can change the value."""
    for topic, earlier_by_broker in earlier_values.items():
        current_by_broker = cluster.topics.read_config(topic, MIN_ISR)
        for broker_id, earlier in earlier_by_broker.items():
            assert current_by_broker[broker_id] == earlier, f"{topic} on broker {broker_id}"


def _check_prediction(cluster, target, causes):
    """Compare the planner's prediction with Kafka's dry run."""
    if any(is_since(node.release, KRAFT_VERSION_UPGRADE) for node in cluster.list_running(CONTROLLER)):
        # Such a leader rejects kraft.version=1 until every voter has reported the range that it supports.
        cluster.probe.wait_for_voters()
    report = predict(cluster, target, *cluster.plan_options)
    if causes is not None:
        assert {obstacle["cause"] for obstacle in report["obstacles"]} == set(causes), report["obstacles"]
    dry_run = cluster.shell.run_features(f"upgrade --release-version {target} --dry-run")
    if MIN_ISR in dry_run.stdout:
        # Our tool has not asked Kafka, since eligible leader replicas could lower that config.
        levels = upgrade_levels(target)
        del levels[ELIGIBLE_LEADER_REPLICAS_VERSION]
        features = " ".join(f"--feature {name}={level}" for name, level in levels.items())
        dry_run = cluster.shell.run_features(f"upgrade {features} --dry-run")
    is_rejected = dry_run.returncode != 0
    assert is_rejected == report["blocked"], dry_run.stdout + dry_run.stderr
    # Kafka names a blocking node as in "Controller 3 only supports versions 1-19".
    blocking_ids = re.findall(r"(?i)(?:controller|broker) (\d+) (?:only|does not|has not)", dry_run.stdout)
    assert set(map(int, blocking_ids)) <= {obstacle["nodeId"] for obstacle in report["obstacles"]}
    _check_reported_releases(cluster, report)


def _check_reported_releases(cluster, report):
    """Each existing node is reported with its release. A stale registration may share its id with another role."""
    for row in report["nodes"]:
        node = cluster.nodes.get(row["nodeId"])
        role = BROKER if row["kind"] == BROKER else CONTROLLER
        if node is not None and role in node.roles:
            assert row["release"] == node.release, row


def _check_binaries_agree(cluster, target, plan_report):
    """Check that the target's own binaries (``--kafka-home``) accept a cluster whose plan predicts no failed start."""
    status, report = check_with_binaries(cluster, target, *cluster.plan_options)
    cluster.log(f"--kafka-home: {status}")
    if STARTUP_CAUSES.isdisjoint(obstacle["cause"] for obstacle in plan_report["obstacles"]):
        assert status != "failed", report["blockers"]
        assert report["complete"] == plan_report["complete"], report["notChecked"]


def _check_nothing_remains(cluster, target):
    report = request_plan(cluster, target)
    assert report["blocked"] is False, report
    assert report["plan"] == [], report
    assert report["outages"] == [], report
    if is_since(target, UNREGISTERS_CONTROLLERS):
        # Older releases cannot remove stale registrations.
        assert {node["nodeId"] for node in report["nodes"]} == cluster.nodes.keys()
        assert "decommissioned" not in {node["state"] for node in report["nodes"]}
