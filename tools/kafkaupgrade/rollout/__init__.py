"""Carries out an upgrade plan, as ``kafka-upgrade apply`` does.

The planner decides what is needed and safe, and its gates verify each result. ``run`` has the loop over both.

The modules share these terms:

* A *run* is one call. A *rollout* is all the runs from the approval of a plan to its completion.
* An *action* is the part of a plan between two observations: one node's restart, or a step without restarts.
* A *permit* names one effect or risk, such as ``install:3:4.4``. The *approval* has those of the plan that the operator
  saw, and no later plan of the rollout may need others.
* A node's *account* says what is verified on it. An *incident* is the end of its verified process, if that stops runs.
* A *hold* is the end of a run before an irreversible step.
"""
