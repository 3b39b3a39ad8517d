"""The released names of ``apply_plan``. New programs import them from ``kafkaupgrade``."""

from kafkaupgrade import (
    Event,
    EventKind,
    Interruption,
    NodeRestart,
    RolloutError,
    RunOptions,
    apply_plan,
    apply_plan_async,
)

__all__ = [
    "Event",
    "EventKind",
    "Interruption",
    "NodeRestart",
    "RolloutError",
    "RunOptions",
    "apply_plan",
    "apply_plan_async",
]
