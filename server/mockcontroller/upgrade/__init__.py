"""The stages of the upgrade planner that do no I/O.

``mockcontroller.planner`` inspects a cluster and returns its ``facts``. Three stages follow:

* ``check`` applies the ``rules`` to a ``situation``, which combines the facts with a ``goal``.
* ``planning`` orders the ``steps``, and a ``simulation`` checks the invariants after each step.
* ``rendering`` and ``json_report`` present the resulting ``assessment``.

``blockers`` finds everything that blocks a feature update. The mock's UpdateFeatures handler uses that module too.
"""
