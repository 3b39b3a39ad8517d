"""The errors of a cluster's operations."""


class RealNodeError(RuntimeError):
    """A process of Kafka did not start."""

    _subject = "real nodes"

    def __str__(self) -> str:
        return f"cannot start {self._subject}: {super().__str__()}"


class RealBrokerError(RealNodeError):
    """The brokers of ``--real-brokers`` did not start."""

    _subject = "real brokers"


class ClusterStateError(ValueError):
    """The operation is impossible in the cluster's current state."""
