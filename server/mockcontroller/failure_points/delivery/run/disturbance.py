"""What a run needs of its faults. The package ``faults`` has their classes, and builds on this one."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Protocol

if TYPE_CHECKING:
    import trio

    from mockcontroller.failure_points.delivery.run.run_context import RunContext
    from mockcontroller.failure_points.delivery.run.run_state import Trigger


class Disturbance(Protocol):
    """One fault of a case. ``DeliveryFault`` explains the members."""

    withholds_input: ClassVar[bool]

    @property
    def is_fatal_error(self) -> bool: ...

    @property
    def hold_s(self) -> float: ...

    def earns_restart(self, *, is_named: bool) -> bool: ...

    def arm(self, run: RunContext, nursery: trio.Nursery) -> Trigger: ...
