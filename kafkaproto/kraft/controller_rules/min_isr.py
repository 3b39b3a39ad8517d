"""Predicts what enabling eligible leader replicas (KIP-966) does to min.insync.replicas.

Kafka deletes each broker's dynamic value. If there is no cluster-wide value, Kafka sets it to the active controller's
static value, which then overrides the brokers' static values. A topic's own value is not affected.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, Literal, NamedTuple

UNKNOWN: Final = "unknown"

Value = int | Literal["unknown"]
"""A value of min.insync.replicas, or `UNKNOWN` if it could not be read."""

_LOWEST_VALUE = 1


class BrokerValues(NamedTuple):
    """The values of one broker. ``dynamic`` is ``None`` if the broker has no dynamic value of its own."""

    dynamic: Value | None
    static: Value


class MinIsrChange(NamedTuple):
    """The value that topics inherit from each broker, before and after the feature is enabled."""

    brokers_by_value: Mapping[Value, list[int]]
    """The ids of the brokers, grouped by the value that they apply now."""
    results: frozenset[Value]
    """The values that all brokers may apply afterwards. There are several if the possible leaders differ."""
    is_cluster_wide: bool
    """Whether a cluster-wide value is known to be set already."""
    overriding_ids: list[int]
    """The brokers whose dynamic value is deleted."""

    @property
    def common_value(self) -> int | None:
        """The value that all brokers apply now, or ``None`` if they differ or a value is unknown."""
        value = next(iter(self.brokers_by_value)) if len(self.brokers_by_value) == 1 else None
        return value if isinstance(value, int) else None

    @property
    def lowers(self) -> bool:
        """Whether a known value is higher than a known result."""
        known_results = [result for result in self.results if isinstance(result, int)]
        known_values = [value for value in self.brokers_by_value if isinstance(value, int)]
        return any(value > result for value in known_values for result in known_results)

    @property
    def may_lower(self) -> bool:
        """Whether a broker's value falls, or could fall depending on an unknown value."""
        depends_on_result = UNKNOWN in self.results and any(value != _LOWEST_VALUE for value in self.brokers_by_value)
        return self.lowers or depends_on_result or UNKNOWN in self.brokers_by_value


def predict_min_isr(
    brokers: Mapping[int, BrokerValues], cluster_wide: Value | None, leader_values: Iterable[Value]
) -> MinIsrChange:
    """Compare the value that each broker applies now with the value that it would apply afterwards.

    ``leader_values`` are the static values of the controllers that may be active when the feature is enabled.
    """
    brokers_by_value: dict[Value, list[int]] = {}
    for broker_id, broker in brokers.items():
        by_precedence = (broker.dynamic, cluster_wide, broker.static)
        applied = next(value for value in by_precedence if value is not None)
        brokers_by_value.setdefault(applied, []).append(broker_id)

    return MinIsrChange(
        brokers_by_value,
        results=frozenset(static if cluster_wide is None else cluster_wide for static in leader_values),
        is_cluster_wide=isinstance(cluster_wide, int),
        overriding_ids=[broker_id for broker_id, broker in brokers.items() if isinstance(broker.dynamic, int)],
    )
