"""Names the settings of a service that dominate the time of each run."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from everyfault.cases.broker_apis import READ_APIS

if TYPE_CHECKING:
    from everyfault.application.model.ledger import Ledger

_MIN_SECONDS = 3.0
_MIN_SHARE = 0.4
_COMMIT_SETTINGS = {"-StreamThread-": "commit.interval.ms", "connector-": "offset.flush.interval.ms"}
"""The name of the commit interval setting in Kafka Streams and in Kafka Connect, by a substring of their client ids."""


def name_slow_settings(ledger: Ledger) -> Iterator[str]:
    """Yield advice for each slow phase of a service's run without faults: startup, wait for a commit, or shutdown."""
    stop = ledger.stop
    if stop is None:
        return
    # If the service or its child processes did not react to SIGTERM, other warnings explain the slow shutdown.
    shutdown_s = 0.0 if stop.was_killed or stop.has_late_descendants else stop.shutdown_s
    phases = (
        (stop.commit_wait_s, f"waits to commit; a shorter commit interval{_name_commit_setting(ledger)}"),
        (shutdown_s, f"shuts down; {_advise_on_shutdown(ledger)}"),
        (stop.startup_s, "starts, before its first request; a faster start"),
    )
    for seconds, phrase in phases:
        if seconds >= max(_MIN_SECONDS, _MIN_SHARE * ledger.seconds):
            yield f"for {seconds:.0f} of the {ledger.seconds:.0f} s of a run, the service {phrase} speeds up each case"


def _name_commit_setting(ledger: Ledger) -> str:
    client_ids = {request.client_id or "" for request in ledger.requests}
    for part, setting in _COMMIT_SETTINGS.items():
        if any(part in client_id for client_id in client_ids):
            return f" ({setting})"
    return ""


def _advise_on_shutdown(ledger: Ledger) -> str:
    fetches = [request.body for request in ledger.requests if request.api in READ_APIS]
    if any(getattr(fetch, "max_wait_ms", 0) >= 1000 * _MIN_SECONDS for fetch in fetches):
        return "a shorter fetch wait (such as fetch.max.wait.ms)"
    return "a faster shutdown"
