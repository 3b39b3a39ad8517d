"""Names the settings of a service that dominate the time of each run."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from mockcontroller.failure_points.delivery.model.ledger import Ledger

_MIN_SECONDS = 3.0
_MIN_SHARE = 0.4
_COMMIT_SETTINGS = {"-StreamThread-": "commit.interval.ms", "connector-": "offset.flush.interval.ms"}
"""By a part of their client ids, the commit intervals of Kafka Streams and Kafka Connect."""


def name_slow_settings(ledger: Ledger) -> Iterator[str]:
    """Yield a sentence for each phase that takes much of a run without faults."""
    stop = ledger.stop
    if stop is None:
        return
    # Other warnings explain a signal that had no effect.
    shutdown_s = 0.0 if stop.was_killed or stop.has_late_descendants else stop.shutdown_s
    phases = (
        (stop.commit_wait_s, f"waits to commit; a shorter commit interval ({_name_commit_setting(ledger)})"),
        (shutdown_s, "shuts down; a shorter poll timeout or fetch wait (such as fetch.max.wait.ms)"),
        (stop.startup_s, "starts, before its first request; a faster start"),
    )
    for seconds, phrase in phases:
        if seconds >= max(_MIN_SECONDS, _MIN_SHARE * ledger.seconds):
            yield f"for {seconds:.0f} of the {ledger.seconds:.0f} s of a run, the service {phrase} speeds up each case"


def _name_commit_setting(ledger: Ledger) -> str:
    client_ids = {request.client_id or "" for request in ledger.requests}
    for part, setting in _COMMIT_SETTINGS.items():
        if any(part in client_id for client_id in client_ids):
            return setting
    return "such as auto.commit.interval.ms"
