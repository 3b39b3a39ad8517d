"""The interfaces between the server, its client sessions and the controller."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import TYPE_CHECKING, Protocol

from mockcontroller.exchange.requests import Reply, RequestCheck, RequestContext

if TYPE_CHECKING:
    from kafkaproto.protocol.scram import ScramKeys
    from kafkaproto.sets import SchemaSet
    from mockcontroller.options.listener_config import ListenerKind


class RequestHandler(Protocol):
    """The part of `Controller` that the server needs."""

    @property
    def schema_set(self) -> SchemaSet:
        """The message schemas with which requests are decoded and responses are encoded."""

    @property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]:
        """The lowest and highest supported version by API key, for each kind of listener."""

    def explain_missing_version(self, listener: ListenerKind, api_key: int, version: int, /) -> str | None:
        """Return why an API version is not served although the real release serves it, or else ``None``."""

    def check_of(self, api_key: int, listener: ListenerKind, /) -> RequestCheck | None:
        """Return the API's request check, if any. A request that fails the check closes the connection."""

    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Handle a request without blocking. Returns the response, or an awaitable that must be awaited at once."""

    def scram_keys(self, user: str, mechanism: int, /) -> ScramKeys | None:
        """Return the user's committed SCRAM credential for the mechanism, or ``None``."""


class Session(Protocol):
    """A client connection that the server manages. ``peer`` is the client's name in logs."""

    peer: str

    @property
    def is_new(self) -> bool:
        """Whether the client has neither authenticated nor sent a request."""

    @property
    def is_abandoned(self) -> bool:
        """Whether the client has closed the connection while a request is pending or the connection is muted."""

    async def run(self) -> None:
        """Serve until either side ends the session, then close the stream, even after an exception."""

    def stop(self) -> None:
        """Stop after responding to the received requests."""

    async def make_room(self, why: str) -> None:
        """Close the connection to make room for a new one, and return once it is closed.

        ``why`` is the reason, for the log.
        """

    def close_if_idle(self, now: float) -> float:
        """Close the connection if the peer has neither sent nor read anything for too long.

        Returns the time at which this must be called again. Both times are on trio's clock.
        """


AnswerFunction = Callable[[RequestContext], Reply | Awaitable[Reply]]
"""Handles a request, and returns its response or an awaitable for the response."""
RequestObserver = Callable[[RequestContext], None]
"""Called with each request before the controller gets it."""
