"""What a handler decided."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, NamedTuple, Self

from kafkaproto.messages.base import Message
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.node import NodeState


class ReadResult(NamedTuple):
    """What a read handler answers.

    ``version`` is set if the body is not to be encoded in the request's version. ``beside`` is what a broker asks the
    active controller for meanwhile. Nobody waits for that.
    """

    body: Message
    version: int | None = None
    beside: RequestContext | None = None


# Made for every write, so it has to be fast to make: see ``requests``.
@dataclass(slots=True)
class ControllerResult:
    """What a write handler decided.

    ``batches`` are appended in this order, and ``body`` is answered after their commit. Without batches it is answered
    once everything is committed that the decision was based on. If ``waits`` is false, as for refusals, it is answered
    at once.

    ``lost`` is answered instead if leadership is lost before the commit. Without it that is NOT_CONTROLLER (41), in the
    form of the api.
    """

    body: Message
    batches: tuple[PendingBatch, ...] = ()
    waits: bool = True
    lost: Message | None = None

    @classmethod
    def writes(cls, body: Message, *batches: PendingBatch) -> Self:
        """Append the batches, and answer after their commit."""
        return cls(body, batches)

    @classmethod
    def nothing_to_write(cls, body: Message) -> Self:
        """What is wanted is so already. This is answered once what is pending is committed."""
        return cls(body)

    @classmethod
    def at_once(cls, body: Message) -> Self:
        """An answer that needs no commit, between nodes of the quorum."""
        return cls(body, (), False)

    @classmethod
    def refuses(cls, body: Message) -> Self:
        """An error, answered at once."""
        return cls(body, (), False)


class ForwardedRequest(NamedTuple):
    """A request that came inside another one, or that a broker doesn't answer itself.

    It is answered as any other, and ``wrap`` makes the answer to the outer one from that.
    """

    context: RequestContext
    wrap: Callable[[Message, int], Message]
    """Gets the body of the inner answer, and the version to encode it in."""
    to_leader: bool = False
    """Whether the active controller has to answer, and not this node. While there is none, the client waits."""


class DeferredResult(NamedTuple):
    """A request that can't be answered before something happened, or was read, or another node was asked.

    ``step`` waits for that, while other requests are answered. Then ``then`` gets what ``step`` returned, and decides
    on the state of that time. No other change of the voters may begin meanwhile if this is one.
    """

    step: Callable[[], Awaitable[Any]]
    then: Callable[[NodeState, Any], HandlerResult]
    changes_voters: bool = False


HandlerResult = ReadResult | ControllerResult | ForwardedRequest | DeferredResult
