"""Records the changing requests that a program sends, so that it can report them when it is interrupted."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from kafkaproto.messages.base import Message

SETUP_APIS = ("ApiVersions", "DescribeCluster", "Metadata", "SaslAuthenticate", "SaslHandshake")
_READS = (*SETUP_APIS, "Describe", "Fetch", "List", "FindCoordinator")

_journal: ContextVar[list[str] | None] = ContextVar("journal", default=None)


def find_written_api(message: Message) -> str | None:
    """The name of the request's API, or ``None`` if the request changes nothing."""
    read_only = message.NAME.startswith(_READS) or getattr(message, "validate_only", False)
    return None if read_only else message.NAME.removesuffix("Request")


@contextmanager
def record_writes(apis: list[str]) -> Iterator[None]:
    """Append to ``apis`` each changing API that any client sends in this context, once."""
    token = _journal.set(apis)
    try:
        yield
    finally:
        _journal.reset(token)


def note_sending(message: Message) -> None:
    """Record a request whose first byte is about to be sent."""
    apis = _journal.get()
    if apis is None:
        return
    api = find_written_api(message)
    if api is not None and api not in apis:
        apis.append(api)
