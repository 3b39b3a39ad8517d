"""Builds the mock's fault for an injection, so that it triggers at the request that the case names."""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING

from mockcontroller.faults.fault import Fault

if TYPE_CHECKING:
    from everyfault.cases.points import Injection
    from mockcontroller.exchange.received import ReceivedRequest


def build_fault(injection: Injection) -> Fault:
    """Return the fault for one run.

    A point is numbered among all requests of its API, but the ``skip`` of an error counts only those that can carry
    it. So an error gets a predicate that counts them all. If the point cannot carry the error, the fault never
    triggers, since a verdict on a later request would have the wrong name.
    """
    if "error" not in injection.words:
        return Fault(injection.words)
    ordinals = count(1)

    def from_point_on(_: ReceivedRequest) -> bool:
        return next(ordinals) == injection.point.nth or fault.hits > 0

    fault: Fault = Fault({**injection.words, "skip": 0, "where": from_point_on})
    return fault
