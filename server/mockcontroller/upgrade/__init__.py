"""The planner's pure stages. ``mockcontroller.planner`` inspects a cluster and returns ``facts``; then:

* ``check`` applies the ``rules`` to a ``situation``, which is the facts with a ``goal``;
* ``planning`` orders the ``steps``, and a ``simulation`` checks the invariants after each;
* ``rendering`` and ``json_report`` present the ``assessment``.

``blockers`` lists what blocks a feature update, also for the mock's own responses.
"""
