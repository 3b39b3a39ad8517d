"""The errors of a trial that cannot judge its client."""

NOTHING_TRIGGERED = "no fault triggered, so nothing was tested"


class BaselineFailedError(Exception):
    """The client fails or is not deterministic without faults, so the effect of a fault cannot be judged."""


class UnjudgedRunError(BaselineFailedError):
    """A run cannot be judged for a reason outside the application. The cases that have already finished still count."""
