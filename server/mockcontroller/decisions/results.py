"""The results that handlers return."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, NamedTuple, Self

from kafkaproto.messages.base import Message
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.node import NodeState


class ReadResult(NamedTuple):
    """The result of a read handler.

    ``version`` overrides the request's version for encoding. ``beside`` is a request that is sent to the active
    controller in the background.
    """

    body: Message
    version: int | None = None
    beside: RequestContext | None = None


# Created for every write, so it must be cheap: see ``exchange.requests``.
@dataclass(slots=True)
class ControllerResult:
    """The result of a write handler.

    ``batches`` are appended in order, and ``body`` is sent once the whole log is committed, or at once unless
    ``waits``.

    ``lost`` is sent instead if leadership is lost before the commit. The default is NOT_CONTROLLER (41).
    """

    body: Message
    batches: tuple[PendingBatch, ...] = ()
    waits: bool = True
    lost: Message | None = None

    @classmethod
    def writes(cls, body: Message, *batches: PendingBatch) -> Self:
        """Append the batches, and respond after their commit."""
        return cls(body, batches)

    @classmethod
    def nothing_to_write(cls, body: Message) -> Self:
        """Nothing has to change. Respond once the pending records are committed."""
        return cls(body)

    @classmethod
    def at_once(cls, body: Message) -> Self:
        """A response between quorum members, which needs no commit."""
        return cls(body, (), False)

    @classmethod
    def reject(cls, body: Message) -> Self:
        """An error response, sent at once."""
        return cls(body, (), False)

    # Released names.
    refuses = reject


class ForwardedRequest(NamedTuple):
    """A request from inside an Envelope, or one that a broker forwards.

    It is dispatched like any other, and ``wrap`` builds the outer response.
    """

    context: RequestContext
    wrap: Callable[[Message, int], Message]
    """Receives the inner response's body and version."""
    to_leader: bool = False
    """Whether it goes to the active controller instead of this node. The client waits until there is one."""


class DeferredResult(NamedTuple):
    """A request that must wait for an event, long work or another node.

    ``step`` does that while other requests are served. ``then`` receives its result and decides on the state of that
    time. ``changes_voters`` blocks other voter changes meanwhile.
    """

    step: Callable[[], Awaitable[Any]]
    then: Callable[[NodeState, Any], HandlerResult]
    changes_voters: bool = False


HandlerResult = ReadResult | ControllerResult | ForwardedRequest | DeferredResult
