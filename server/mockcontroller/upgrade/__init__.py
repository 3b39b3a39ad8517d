"""The stages of the upgrade planner that do no I/O.

``mockcontroller.planner`` inspects a cluster. Each stage here is a package that imports only the earlier ones:

* ``facts`` holds what the inspection found, and the operator's goal.
* ``checks`` applies the rules. The mock's UpdateFeatures handler uses its ``blockers`` too.
* ``planning`` orders the steps, and checks the invariants after each in a simulation.
* ``rendering`` presents the result.

``assessment`` runs the checks and the planning. A plan only predicts, so ``gates`` verify each of its steps on the
running cluster. All stages write with ``text``.

The modules of both packages share these terms:

* A *situation* is the cluster's facts, now or at some point in a plan, together with the operator's goal.
* An *assessment* holds the findings and the planned steps for a situation.
* A *gate* is a check that must pass before a rolling restart goes on: ``ok-to-stop`` or ``health``.
* A *member* is a node that stays in the cluster.
* A *layout* is a partition's replicas, ISR and min.insync.replicas. Partitions with equal layouts are handled together.
* An unknown fact is *inherent* if no read failed: the source does not show the fact, or was not asked for it.
"""
