"""Carries out an upgrade plan, as ``kafka-upgrade apply`` does.

    result = apply_plan(Goal(release_version="4.4"), restart_node, bootstrap_controllers="controller-1:9093")

The planner decides what is needed and safe, and its gates verify each result. ``run`` has the loop over both.

The modules share these terms:

* A *run* is one call. A *rollout* is all the runs from the approval of a plan to its completion.
* An *action* is the part of a plan between two observations: one node's restart, or a step without restarts.
* A *permit* names one effect or risk, such as ``install:3:4.4``. The *approval* has those of the plan that the operator
  saw, and no later plan of the rollout may need others.
* A *hold* is the end of a run before an irreversible step.
"""

from mockcontroller.rollout.entry_points import apply_plan, apply_plan_async
from mockcontroller.rollout.errors import RolloutError
from mockcontroller.rollout.events import Event, EventKind
from mockcontroller.rollout.processes.command_template import NodeRestart
from mockcontroller.rollout.processes.interruption import Interruption
from mockcontroller.upgrade.facts.run_options import RunOptions

__all__ = [
    "Event",
    "EventKind",
    "Interruption",
    "NodeRestart",
    "RolloutError",
    "RunOptions",
    "apply_plan",
    "apply_plan_async",
]
