"""The stages of the upgrade planner that do no I/O.

``mockcontroller.planner`` inspects a cluster and returns its ``facts``. Three stages follow:

* ``check`` applies the ``rules`` to a ``situation``, which combines the facts with a ``goal``.
* ``planning`` orders the ``steps``, and a ``simulation`` checks the invariants after each step.
* ``rendering`` and ``json_report`` present the resulting ``assessment``.

A plan only predicts, so ``gates`` verify each of its steps on the running cluster, and ``plan_gates`` writes their
commands.

``blockers`` finds everything that blocks a feature update. The mock's UpdateFeatures handler uses that module too.

The modules of both packages share these terms:

* A *situation* is the cluster's facts, now or at some point in a plan, together with the operator's goal.
* An *assessment* holds the findings and the planned steps for a situation.
* A *gate* is a check that must pass before a rolling restart goes on: ``ok-to-stop`` or ``health``.
* A *member* is a node that stays in the cluster.
* A *layout* is a partition's replicas, ISR and min.insync.replicas. Partitions with equal layouts are handled together.
* An unknown fact is *inherent* if no read failed: the source does not show the fact, or was not asked for it.
"""
