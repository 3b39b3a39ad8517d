"""The error of a trial that has no reference."""


class BaselineFailedError(Exception):
    """The client fails or is not deterministic without faults, so the effect of a fault cannot be judged."""
