"""The upgrade planner as a library. It never changes a cluster.

    facts = inspect_cluster(bootstrap_controllers="127.0.0.1:9093")
    assessment = plan_upgrade(facts, Goal(release_version="4.4"))
    print(render_text(assessment))

This package is the inspect stage, the only one that does I/O. The check, plan and render stages are in
``mockcontroller.upgrade``.
"""

from mockcontroller.client_evidence import read_client_evidence
from mockcontroller.planner.directory import inspect_directory
from mockcontroller.planner.live import inspect_cluster, inspect_cluster_async
from mockcontroller.planner.waiting import wait_until_passed, wait_until_passed_async
from mockcontroller.upgrade.assessment import Assessment, check_cluster, plan_upgrade
from mockcontroller.upgrade.facts.cluster import ClusterFacts
from mockcontroller.upgrade.facts.gate_terms import Tolerances
from mockcontroller.upgrade.facts.goal import Goal, GoalError
from mockcontroller.upgrade.facts.outcome import Outcome
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.gates import check_health, check_stop
from mockcontroller.upgrade.rendering.json_report import render_json
from mockcontroller.upgrade.rendering.report import render_markdown, render_text

__all__ = [
    "Assessment",
    "ClusterFacts",
    "Goal",
    "GoalError",
    "Outcome",
    "Tolerances",
    "Unknown",
    "check_cluster",
    "check_health",
    "check_stop",
    "inspect_cluster",
    "inspect_cluster_async",
    "inspect_directory",
    "plan_upgrade",
    "read_client_evidence",
    "render_json",
    "render_markdown",
    "render_text",
    "wait_until_passed",
    "wait_until_passed_async",
]
