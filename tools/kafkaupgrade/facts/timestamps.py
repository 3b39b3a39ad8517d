"""The topics whose producers write timestamps from the future."""

from __future__ import annotations

from typing import NamedTuple

from kafkaupgrade.facts.unknown import Unknown

LIMIT_CONFIG = "message.timestamp.after.max.ms"
LIMITING_RELEASE = "4.0"
"""The first release in which that config has a limit by default (KIP-1030)."""
LIMIT_MS = 3_600_000


class FutureTimestamps(NamedTuple):
    """The topics with a record that is more than `LIMIT_MS` ahead of this machine's clock."""

    topics: tuple[str, ...] = ()
    unread: Unknown | None = None
    """Why some partitions were not asked, or did not respond."""
