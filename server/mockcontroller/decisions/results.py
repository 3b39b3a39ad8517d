"""The results that handlers return."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, NamedTuple, Self

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages.base import Message
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.state.node import NodeState


class ReadResult(NamedTuple):
    """The result of a read handler."""

    body: Message
    version: int | None = None
    """The version in which the response is encoded, if not the request's version."""
    beside: RequestContext | None = None
    """A request to send to the active controller in the background."""


class TimeLimit(NamedTuple):
    """How long a request waits for a majority, and the response that it gets then."""

    seconds: float
    body: Message


# Not frozen, because one is created for every write and a frozen dataclass is slower to create.
@dataclass(slots=True)
class ControllerResult:
    """The result of a write handler."""

    body: Message
    batches: tuple[PendingBatch, ...] = ()
    """The batches to append, in order."""
    waits: bool = True
    """Whether ``body`` is sent only once the whole log is committed, rather than at once."""
    lost: Message | None = None
    """The response to send instead if leadership is lost before the commit. The default is NOT_CONTROLLER (41)."""
    time_limit: TimeLimit | None = None
    """Without a limit, the request waits for as long as the node leads."""

    @classmethod
    def writes(cls, body: Message, *batches: PendingBatch) -> Self:
        """Append the batches, and respond after their commit."""
        return cls(body, batches)

    @classmethod
    def nothing_to_write(cls, body: Message) -> Self:
        """Append nothing, and respond once the pending records are committed."""
        return cls(body)

    @classmethod
    def at_once(cls, body: Message) -> Self:
        """Respond without waiting for a commit, as quorum members do to each other."""
        return cls(body, waits=False)

    @classmethod
    def reject(cls, body: Message) -> Self:
        """Send an error response without waiting for a commit."""
        return cls(body, waits=False)


class ForwardedRequest(NamedTuple):
    """A request from inside an Envelope, or one that a broker forwards.

    The request is dispatched like any other, and ``wrap`` builds the outer response.
    """

    context: RequestContext
    wrap: Callable[[Message, int], Message]
    """Builds the outer response from the inner response's body and version."""
    to_leader: bool = False
    """Whether the request goes to the active controller instead of this node. The client waits until there is one."""


class DeferredResult(NamedTuple):
    """The result of a handler that must wait for an event, long work or another node."""

    step: Callable[[], Awaitable[Any]]
    """Does the waiting or the work, while other requests are served."""
    then: Callable[[NodeState, Any], HandlerResult]
    """Receives the state after ``step`` and the value that ``step`` returned, and decides the request."""
    changes_voters: bool = False
    """Whether other voter changes are rejected meanwhile."""


HandlerResult = ReadResult | ControllerResult | ForwardedRequest | DeferredResult
