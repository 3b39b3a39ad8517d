"""The config minimums that Kafka releases have raised, in the form that earlier kafkaproto releases exported.

The planner itself reads all limits from ``kafkaproto.config.limits``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto.config.builtin import definitions
from kafkaproto.config.limits import list_limit_changes


class Bound(NamedTuple):
    """A minimum that is enforced from ``release`` on."""

    release: str
    lowest: int
    replacement: int | None = None
    """The value to use instead of an invalid value, or ``None`` to use the minimum."""


def _read_bound(name: str) -> Bound:
    """Build the bound from the latest change to the limits of a config."""
    config_type = "broker" if name in definitions("broker").keys else "topic"
    limit_changes = list_limit_changes(config_type)[name]
    release, limits = limit_changes[-1]

    replacement = None
    if name.endswith(".pool.size"):
        # An invalid thread pool size is replaced by the default size rather than by the minimum.
        default_text = definitions(config_type).keys[name].default_text
        replacement = int(default_text or 0)
    return Bound(release, int(limits["min"]), replacement)


_CONFIG_NAMES = (
    "log.segment.bytes",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "segment.bytes",
    "num.replica.fetchers",
)
BOUNDS: Mapping[str, Bound] = {name: _read_bound(name) for name in _CONFIG_NAMES}
"""The raised minimum of each config, by config name."""
