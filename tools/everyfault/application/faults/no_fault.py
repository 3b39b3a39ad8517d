"""The pseudo-fault that injects nothing, so that a loss which occurs without faults can be repeated as a case."""

from __future__ import annotations

import trio

from everyfault.application.faults.delivery_fault import DeliveryFault
from everyfault.application.faults.mock_triggers import add_to_mock
from everyfault.application.run.run_context import RunContext
from everyfault.cases.points import NO_FAULT
from mockcontroller.faults.fault import Fault


class NoFault(DeliveryFault):
    """Injects nothing. The case counts as tried once the application has sent the request that its point names."""

    name = NO_FAULT
    effect = "nothing is injected"
    default_apis = ("Produce",)
    is_named_if_omitted = False

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Fault:
        return add_to_mock(run, Fault(self.words))
