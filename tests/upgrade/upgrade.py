"""Upgrades a cluster by its plan under load, and compares each prediction with what the cluster does."""

from __future__ import annotations

import re
from contextlib import contextmanager

from kafkaproto.protocol.releases import is_since

from .execution import Executor
from .node import BOOTSTRAP_SERVERS, BROKER, CONTROLLER, MIN_ISR
from .outages import OutageObserver
from .planner import check_with_binaries, explain, request_plan
from .polling import eventually
from .traffic import Traffic

KRAFT = "kraft.version"
ELR = "eligible.leader.replicas.version"
DYNAMIC_QUORUM = "--dynamic-quorum"


def upgrade(cluster, target, *, causes=None, omitted=(), avoidable_outage=False):
    """Plan and execute an upgrade. Returns the report of ``kafka-upgrade plan``, and the observer with its counts.

    ``causes`` are the kinds of blockers that ``explain-upgrade`` must find, and ``omitted`` the features that the plan
    must leave out. Unless ``avoidable_outage`` is set, no step may be unsafe.
    """
    _check_prediction(cluster, target, causes)
    report = request_plan(cluster, target, *cluster.options)
    if not avoidable_outage:
        assert [step for step in report["plan"] if step["safe"] is False] == []
    _check_binaries_agree(cluster, target, report)
    levels = {update["feature"]: update["level"] for update in report["updates"]} | dict.fromkeys(omitted, 0)
    if DYNAMIC_QUORUM not in cluster.options:
        is_dynamic = BOOTSTRAP_SERVERS in cluster.settings
        levels[KRAFT] = 1 if is_dynamic else 0
    with under_load(cluster) as executor:
        executor.execute_plan(report)
        eventually(lambda: {name: cluster.read_level(name) for name in levels} == levels, f"the levels are {levels}")
    _check_nothing_remains(cluster, target)
    return report, executor.observer


@contextmanager
def under_load(cluster):
    """Yield an executor while a producer runs. Afterwards each node restarts once more, and no record may be lost."""
    with Traffic(cluster.topics) as traffic:
        observer = OutageObserver(cluster, traffic)
        executor = Executor(cluster, observer)
        yield executor
        assert [str(node) for node in cluster.nodes.values() if not node.alive] == []
        # Some harm shows only at the next start or failover.
        executor.restart_each_node()
        observer.check_available("after the last restart")
        cluster.wait_until_caught_up()
        cluster.wait_until_in_sync()
    assert cluster.topics.find_lost_records() == {}
    for topic, before in observer.min_isr.items():
        assert cluster.topics.read_config(topic, MIN_ISR).items() >= before.items()


def _check_prediction(cluster, target, causes):
    """Compare ``explain-upgrade`` with Kafka's dry run."""
    if any(is_since(node.release, "4.1") for node in cluster.list_running(CONTROLLER)):
        cluster.wait_for_voters()
    report = explain(cluster, target, *cluster.options)
    if causes is not None:
        assert {obstacle["cause"] for obstacle in report["obstacles"]} == set(causes), report["obstacles"]
    dry_run = cluster.run_features(f"upgrade --release-version {target} --dry-run")
    assert bool(dry_run.returncode) == report["blocked"], dry_run.stdout + dry_run.stderr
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
    """``--kafka-home`` raises no alarm, and leaves nothing unchecked, where the planner's own rules do not."""
    status, report = check_with_binaries(cluster, target, *cluster.options)
    cluster.log(f"--kafka-home: {status}")
    if {"config", "level-floor"}.isdisjoint(obstacle["cause"] for obstacle in plan_report["obstacles"]):
        assert status != "failed", report["blockers"]
        assert report["complete"] == plan_report["complete"], report["notChecked"]


def _check_nothing_remains(cluster, target):
    report = request_plan(cluster, target)
    assert report["blocked"] is False, report
    assert report["plan"] == [], report
    assert report["outages"] == [], report
    if target == "4.4":
        # Only 4.4 can unregister controllers, so stale registrations remain on older targets.
        assert {node["nodeId"] for node in report["nodes"]} == cluster.nodes.keys()
        assert "decommissioned" not in {node["state"] for node in report["nodes"]}
