"""Follows a service through the steps of a churn, in which an exit is a correct response."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from everyfault.application.model.input_log import Step


class Recovery:
    """The steps of the churn in one run, and what has happened since the previous exit of each instance."""

    def __init__(self) -> None:
        self.steps: list[Step] = []
        self.is_pending = False
        """Whether a step has begun, and the service has not caught up since."""
        self._fault_count = 0
        self._counts_at_exit: dict[int, tuple[int, int]] = {}

    @contextmanager
    def follow_step(self, name: str, *, copy_count: int) -> Iterator[None]:
        """Return a context that lasts from the start of a step until the service has caught up.

        ``copy_count`` is the number of copies that were written before the step.
        """
        self.steps.append(Step(name, copy_count))
        self.is_pending = True
        try:
            yield
        finally:
            self.is_pending = False

    def begin_fault(self) -> None:
        """Record that a further fault begins, such as a move of the leaders."""
        self._fault_count += 1

    def record_exit(self, instance: int, stored_count: int) -> bool:
        """Record an exit, and return whether a fault has begun or output was stored since the instance's previous one.

        ``stored_count`` is the number of ids that the service has stored so far.
        """
        counts = (self._fault_count, stored_count)
        has_changed = counts != self._counts_at_exit.get(instance)
        self._counts_at_exit[instance] = counts
        return has_changed
