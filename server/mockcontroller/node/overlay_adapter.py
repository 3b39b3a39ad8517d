"""Adapts between the messages of ``--overlay`` and those that the handlers know.

Fields that only one side knows are dropped or get their defaults. Tests see the request as it arrived. An API without a
handler gets a default response.
"""

from __future__ import annotations

from collections.abc import Awaitable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from kafkaproto.errors import UnknownMessageError
from kafkaproto.messages.base import Message, Struct
from kafkaproto.messages.classes import class_of
from kafkaproto.schema.model import MessageKind
from mockcontroller.exchange.requests import Reply, RequestCheck, RequestContext
from mockcontroller.handlers.registry import handler_of
from mockcontroller.options.overlay import load_overlay

if TYPE_CHECKING:
    from kafkaproto.protocol.scram import ScramKeys
    from kafkaproto.sets import SchemaSet
    from mockcontroller.controller.controller import Controller
    from mockcontroller.options.listener_config import ListenerKind

M = TypeVar("M", bound=Message)


class OverlayAdapter:
    """A controller as the server sees it, with the overlay's messages."""

    def __init__(self, controller: Controller, overlay: str | Path) -> None:
        self._controller = controller
        self._known = controller.schema_set
        self.schema_set: SchemaSet = load_overlay(Path(overlay), *controller.config.overlays)
        """The messages that clients are understood in."""

    @property
    def node_id(self) -> int:
        """See `Controller.node_id`."""
        return self._controller.node_id

    @property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]:
        """See `Controller.gates`."""
        return self._controller.gates

    def check_of(self, api_key: int, listener: ListenerKind) -> RequestCheck | None:
        """See `Controller.check_of`."""
        check = self._controller.check_of(api_key, listener)
        return None if check is None else lambda body: check(self._as_known(api_key, body))

    def scram_keys(self, user: str, mechanism: int) -> ScramKeys | None:
        """See `Controller.scram_keys`."""
        return self._controller.scram_keys(user, mechanism)

    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]:
        """See `Controller.answer`."""
        request = context.request
        if handler_of(request.api_key, context.client.kind) is None and self._is_new(request.body):
            return Reply(self.schema_set.response(request.api_key)(), request.api_version)
        key = request.api_key
        known = replace(request, body=self._as_known(key, request.body))
        found = self._controller.answer(replace(context, request=known))
        return self._as_proposed(key, found) if isinstance(found, Reply) else self._later(key, found)

    async def _later(self, api_key: int, found: Awaitable[Reply]) -> Reply:
        return self._as_proposed(api_key, await found)

    def _is_new(self, body: Message) -> bool:
        return type(body) is not self._known_class(MessageKind.REQUEST, body.schema().api_key)

    def _known_class(self, kind: MessageKind, api_key: int | None) -> type[Message] | None:
        try:
            return None if api_key is None else class_of(self._known.definitions.by_key(kind, api_key))
        except UnknownMessageError:
            return None

    def _as_known(self, api_key: int, body: Message) -> Message:
        known = self._known_class(MessageKind.REQUEST, api_key)
        return body if known is None else recast(body, known)

    def _as_proposed(self, api_key: int, reply: Reply) -> Reply:
        return replace(reply, body=recast(reply.body, self.schema_set.response(api_key)))


def recast(message: Message, target: type[M]) -> M:
    """The message as one of another class: fields that both have are kept, all others have their defaults."""
    return message if isinstance(message, target) else _recast(message, target, target.STRUCTS)


def _recast(source: Struct, target: type[Any], structs: Mapping[str, type[Struct]]) -> Any:
    def value(found: object) -> object:
        if isinstance(found, Struct):
            return _recast(found, structs[type(found).__name__], structs)
        if isinstance(found, list):
            return [value(element) for element in found]
        return found

    return target(**{name: value(getattr(source, name)) for name in target.FIELDS if name in source.FIELDS})
