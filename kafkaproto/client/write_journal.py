"""Records which state-changing requests a program has sent, so that it can report them if it is interrupted."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from kafkaproto.messages.base import Message

SETUP_APIS = ("ApiVersions", "DescribeCluster", "Metadata", "SaslAuthenticate", "SaslHandshake")
"""The APIs with which a client sets up a connection and finds a node, before it sends a call's own request."""
_READ_ONLY_PREFIXES = (*SETUP_APIS, "Describe", "Fetch", "List", "FindCoordinator")

_journal: ContextVar[list[str] | None] = ContextVar("journal", default=None)


def find_written_api(message: Message) -> str | None:
    """Return the name of the request's API, or ``None`` if the request changes nothing."""
    is_read_only = message.NAME.startswith(_READ_ONLY_PREFIXES) or getattr(message, "validate_only", False)
    return None if is_read_only else message.NAME.removesuffix("Request")


@contextmanager
def record_writes(apis: list[str]) -> Iterator[None]:
    """Append to ``apis`` the name of each state-changing API that any client sends in this context, without repeats."""
    token = _journal.set(apis)
    try:
        yield
    finally:
        _journal.reset(token)


def record_request(message: Message) -> None:
    """Record a request whose first byte is about to be sent."""
    apis = _journal.get()
    if apis is None:
        return
    api = find_written_api(message)
    if api is not None and api not in apis:
        apis.append(api)
