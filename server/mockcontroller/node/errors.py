"""The errors of a cluster's operations."""


class RealBrokerError(RuntimeError):
    """The brokers of ``--real-brokers`` did not start."""

    def __str__(self) -> str:
        return f"cannot start real brokers: {super().__str__()}"


class ClusterStateError(ValueError):
    """The operation is impossible in the cluster's current state."""
