"""The released table of raised minimums. The planner reads all limits from ``kafkaproto.config.limits``."""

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
    """What to use instead of an invalid value, if not the minimum."""


def _read_bound(name: str) -> Bound:
    part = "broker" if name in definitions("broker").keys else "topic"
    release, limits = list_limit_changes(part)[name][-1]
    replacement = int(definitions(part).keys[name].default_text or 0) if name.endswith(".pool.size") else None
    return Bound(release, limits["min"], replacement)


_NAMES = (
    "log.segment.bytes",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "segment.bytes",
    "num.replica.fetchers",
)
BOUNDS: Mapping[str, Bound] = {name: _read_bound(name) for name in _NAMES}
