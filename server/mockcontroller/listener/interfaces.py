"""The controller and its observers, as the listener sees them."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import TYPE_CHECKING, Protocol

from mockcontroller.exchange.requests import Reply, RequestCheck, RequestContext

if TYPE_CHECKING:
    from kafkaproto.protocol.scram import ScramKeys
    from kafkaproto.sets import SchemaSet
    from mockcontroller.options.listener_config import ListenerKind


class RequestHandler(Protocol):
    """A controller, as the server sees it."""

    @property
    def schema_set(self) -> SchemaSet: ...
    @property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]: ...
    def check_of(self, api_key: int, listener: ListenerKind, /) -> RequestCheck | None: ...
    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]: ...
    def scram_keys(self, user: str, mechanism: int, /) -> ScramKeys | None: ...


AnswerFunction = Callable[[RequestContext], Reply | Awaitable[Reply]]
RequestObserver = Callable[[RequestContext], None]
"""Called with each request before the controller gets it."""
