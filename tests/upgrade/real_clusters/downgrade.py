"""Downgrades a real cluster by the plan, under load, and restarts it with the older binaries.

The docstring of `rollback` is its row in the summary table.
"""

from __future__ import annotations

import json

from .case_table import format_row
from .levels import LEVEL_3_8_IV0, LEVEL_3_9_IV0
from .node import BROKER, CONTROLLER, SNAPSHOT_BYTES
from .planner import request_plan
from .upgrade import under_load

_FREQUENT_SNAPSHOTS = {SNAPSHOT_BYTES: "1024"}
_DEFAULT_SNAPSHOTS = {SNAPSHOT_BYTES: None}  # None removes the property.


def rollback(cluster):
    """3.9, raised from 3.8-IV0 to 3.9-IV0; downgraded, and restarted with the 3.8 binaries"""
    cluster.boot("3.9", {1: CONTROLLER, 2: BROKER}, metadata_version="3.8")
    cluster.topics.create("orders")
    assert cluster.shell.upgrade_metadata_version(LEVEL_3_9_IV0).returncode == 0
    dry_run = cluster.shell.run_features(f"downgrade --feature metadata.version={LEVEL_3_8_IV0} --dry-run")
    assert dry_run.returncode == 0
    _check_downgrade_needs_its_option(cluster)

    report = request_plan(cluster, "3.8", "--downgrade")
    assert "--unsafe" not in json.dumps(report["plan"])
    with under_load(cluster) as executor:
        executor.execute_plan(report, manually=True)
        assert cluster.probe.read_level("metadata.version") == LEVEL_3_8_IV0
        _replace_snapshots(cluster, executor)
        executor.restart_each_node(release="3.8", properties=_DEFAULT_SNAPSHOTS)
    return format_row(
        name="rollback", description=rollback.__doc__, goal="3.8", report=report, observer=executor.observer
    )


def _check_downgrade_needs_its_option(cluster):
    """Check that a plan without ``--downgrade`` is blocked, and has no command."""
    report = request_plan(cluster, target="3.8")
    assert report["blocked"]
    assert not any(step["command"] for step in report["plan"])


def _replace_snapshots(cluster, executor):
    """Give every node a snapshot at the lower level, which the old binaries need. The planner warns until then."""
    assert _warns_of_snapshots(cluster)
    downgrade_offset = cluster.probe.find_quorum().high_watermark
    executor.restart_each_node(properties=_FREQUENT_SNAPSHOTS)
    for node in cluster.nodes.values():
        node.wait_for_snapshot(downgrade_offset)
    assert not _warns_of_snapshots(cluster)


def _warns_of_snapshots(cluster):
    return any("snapshot" in warning for warning in request_plan(cluster, target="3.8")["warnings"])


DOWNGRADE_CASES = {"rollback": rollback}
