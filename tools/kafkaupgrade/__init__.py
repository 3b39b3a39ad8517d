"""Plans and carries out rolling upgrades of KRaft clusters, as ``kafka-upgrade`` does.

Only ``apply_plan`` changes a cluster::

    goal = Goal(release_version="4.4")
    facts = inspect_cluster(bootstrap_controllers="controller-1:9093")
    print(render_text(plan_upgrade(facts, goal)))
    result = apply_plan(goal, restart_node, bootstrap_controllers="controller-1:9093")

The modules share these terms:

* A *situation* is the cluster's facts, now or at some point in a plan, together with the operator's goal.
* An *assessment* holds the findings and the planned steps for a situation.
* A *gate* is a check that must pass before a rolling restart goes on: ``ok-to-stop`` or ``health``.
* A *member* is a node that stays in the cluster.
* A *layout* is a partition's replicas, ISR and min.insync.replicas. Partitions with equal layouts are handled together.
* An unknown fact is *inherent* if no read failed: the source does not show the fact, or was not asked for it.
"""

from __future__ import annotations

import typing as _typing

if _typing.TYPE_CHECKING:
    from kafkaupgrade.assessment import Assessment as Assessment
    from kafkaupgrade.assessment import check_cluster as check_cluster
    from kafkaupgrade.assessment import plan_upgrade as plan_upgrade
    from kafkaupgrade.facts.cluster import ClusterFacts as ClusterFacts
    from kafkaupgrade.facts.gate_terms import Tolerances as Tolerances
    from kafkaupgrade.facts.goal import Goal as Goal
    from kafkaupgrade.facts.goal import GoalError as GoalError
    from kafkaupgrade.facts.outcome import Outcome as Outcome
    from kafkaupgrade.facts.run_options import RunOptions as RunOptions
    from kafkaupgrade.facts.unknown import Unknown as Unknown
    from kafkaupgrade.gates import check_health as check_health
    from kafkaupgrade.gates import check_stop as check_stop
    from kafkaupgrade.inspection.client_evidence import read_client_evidence as read_client_evidence
    from kafkaupgrade.inspection.directory import inspect_directory as inspect_directory
    from kafkaupgrade.inspection.live import inspect_cluster as inspect_cluster
    from kafkaupgrade.inspection.live import inspect_cluster_async as inspect_cluster_async
    from kafkaupgrade.rendering.json_report import render_json as render_json
    from kafkaupgrade.rendering.report import render_markdown as render_markdown
    from kafkaupgrade.rendering.report import render_text as render_text
    from kafkaupgrade.rollout.entry_points import apply_plan as apply_plan
    from kafkaupgrade.rollout.entry_points import apply_plan_async as apply_plan_async
    from kafkaupgrade.rollout.errors import RolloutError as RolloutError
    from kafkaupgrade.rollout.events import Event as Event
    from kafkaupgrade.rollout.events import EventKind as EventKind
    from kafkaupgrade.rollout.gate_rounds import wait_until_passed as wait_until_passed
    from kafkaupgrade.rollout.gate_rounds import wait_until_passed_async as wait_until_passed_async
    from kafkaupgrade.rollout.processes.command_template import NodeRestart as NodeRestart
    from kafkaupgrade.rollout.processes.interruption import Interruption as Interruption

_MODULE_BY_NAME = {
    "Assessment": "assessment",
    "check_cluster": "assessment",
    "plan_upgrade": "assessment",
    "ClusterFacts": "facts.cluster",
    "Tolerances": "facts.gate_terms",
    "Goal": "facts.goal",
    "GoalError": "facts.goal",
    "Outcome": "facts.outcome",
    "RunOptions": "facts.run_options",
    "Unknown": "facts.unknown",
    "check_health": "gates",
    "check_stop": "gates",
    "read_client_evidence": "inspection.client_evidence",
    "inspect_directory": "inspection.directory",
    "inspect_cluster": "inspection.live",
    "inspect_cluster_async": "inspection.live",
    "wait_until_passed": "rollout.gate_rounds",
    "wait_until_passed_async": "rollout.gate_rounds",
    "render_json": "rendering.json_report",
    "render_markdown": "rendering.report",
    "render_text": "rendering.report",
    "apply_plan": "rollout.entry_points",
    "apply_plan_async": "rollout.entry_points",
    "RolloutError": "rollout.errors",
    "Event": "rollout.events",
    "EventKind": "rollout.events",
    "NodeRestart": "rollout.processes.command_template",
    "Interruption": "rollout.processes.interruption",
}

# Hidden from type checkers, which accept any name from a module with __getattr__, and can't compute __all__.
if not _typing.TYPE_CHECKING:
    __all__ = [*_MODULE_BY_NAME]  # noqa: PLE0604

    def __getattr__(name: str) -> object:
        # The imports are lazy, since each subcommand and the mock need only some of the stages.
        if name in _MODULE_BY_NAME:
            from importlib import import_module

            return getattr(import_module(f"{__name__}.{_MODULE_BY_NAME[name]}"), name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})
