"""Builds the mock's fault for an injection, so that it triggers at the request that the case names."""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING

from everyfault.admin.item_errors import choose_item
from everyfault.cases.item_writes import ITEM_WRITES
from mockcontroller.faults.fault import Fault

if TYPE_CHECKING:
    from everyfault.cases.points import Injection
    from mockcontroller.exchange.received import ReceivedRequest


def build_fault(injection: Injection, changed_values: str, misses: int) -> Fault:
    """Return the fault for one run. ``changed_values`` and ``misses`` are as in `choose_item`.

    A point is numbered among all requests of its API, but the ``skip`` of an error counts only those that can carry
    it. So an error gets a predicate that counts them all. If the point cannot carry the error, the fault never
    triggers, since a verdict on a later request would have the wrong name.
    """
    if "error" not in injection.words:
        return Fault(injection.words)
    ordinals = count(1)
    needs_item = injection.rejects_item and not ITEM_WRITES[injection.point.api].is_atomic

    def from_point_on(request: ReceivedRequest) -> bool:
        if next(ordinals) != injection.point.nth:
            return fault.hits > 0
        if needs_item:
            # Only the request itself shows which items it has in this run.
            parameters["item"] = choose_item(request, changed_values, misses)
            return parameters["item"] is not None
        return True

    parameters = {**injection.words, "skip": 0, "where": from_point_on}
    fault: Fault = Fault(parameters)
    return fault
