"""The interface through which a run uses its faults.

The fault classes are in the package ``faults``, which imports this package, and so cannot be imported here.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    import trio

    from everyfault.application.model.arrival import Arrival
    from everyfault.application.model.settings import DeliverySettings
    from everyfault.application.run.run_context import RunContext
    from everyfault.application.run.run_state import Trigger


class RunFault(Protocol):
    """One fault of a case. ``DeliveryFault`` explains the members."""

    @property
    def arrival(self) -> Arrival: ...

    @property
    def is_fatal_error(self) -> bool: ...

    @property
    def crash_delay_s(self) -> float: ...

    def earns_restart(self, *, is_named: bool) -> bool: ...

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Trigger: ...


def count_restarts(settings: DeliverySettings, faults: Sequence[RunFault]) -> int:
    """Return how often the application may be restarted after an error. Without faults, it must succeed at once."""
    if not faults:
        return 0
    is_named = settings.named_faults is not None
    return max(settings.restarts, sum(fault.earns_restart(is_named=is_named) for fault in faults))
