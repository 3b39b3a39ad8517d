"""The part that a Fetch request plays in a fetch session (KIP-227).

The requests have the type ``Any``, since the API versions that Kafka 4 removed have a class of their own.
"""

from __future__ import annotations

from typing import Any

NO_SESSION_EPOCH = -1
"""The epoch of a request that wants no session. Such a request closes the session that it names."""
_FIRST_EPOCH = 0


def opens_session(request: Any) -> bool:
    """Return whether the request names all its partitions, and asks for a new session."""
    return _read_epoch(request) == _FIRST_EPOCH


def is_incremental(request: Any) -> bool:
    """Return whether the request continues a session, and so names only the partitions that have changed."""
    return _read_epoch(request) not in (_FIRST_EPOCH, NO_SESSION_EPOCH)


def only_closes_session(request: Any) -> bool:
    """Return whether the request fetches nothing and ends a session, as a consumer does when it is closed."""
    return _read_epoch(request) == NO_SESSION_EPOCH and not request.topics and bool(getattr(request, "session_id", 0))


def _read_epoch(request: Any) -> int:
    # The removed versions predate sessions.
    return getattr(request, "session_epoch", NO_SESSION_EPOCH)
