"""Adapts between the messages of ``--overlay`` and those that the handlers know.

Fields that only one side knows are dropped or get their defaults. Tests see the request as it arrived. An API without a
handler gets a default response.
"""

from __future__ import annotations

from collections.abc import Awaitable, Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar, cast

from kafkaproto.errors import UnknownMessageError
from kafkaproto.messages.base import Message, Struct
from kafkaproto.messages.classes import class_of
from kafkaproto.schema.model import MessageKind, StructSpec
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
    """Wraps a controller so that its server uses the overlay's messages."""

    def __init__(self, controller: Controller, overlay: str | Path) -> None:
        self._controller = controller
        self._handler_schema_set = controller.schema_set
        self.schema_set: SchemaSet = load_overlay(Path(overlay), *controller.config.overlays)
        """The messages with which requests are decoded and responses are encoded."""

    @property
    def node_id(self) -> int:
        """The id of the wrapped controller's node."""
        return self._controller.node_id

    @property
    def gates(self) -> Mapping[ListenerKind, Mapping[int, tuple[int, int]]]:
        """The version range of each served API, by kind of listener."""
        return self._controller.gates

    def explain_missing_version(self, listener: ListenerKind, api_key: int, version: int) -> str | None:
        """Return why an API version is not served although the real release serves it, or else ``None``."""
        return self._controller.explain_missing_version(listener, api_key, version)

    def check_of(self, api_key: int, listener: ListenerKind) -> RequestCheck | None:
        """Return the API's request check, if it has one, adapted to the overlay's messages."""
        check = self._controller.check_of(api_key, listener)
        if check is None:
            return None
        return lambda body: check(self._adapt_request(api_key, body))

    def scram_keys(self, user: str, mechanism: int) -> ScramKeys | None:
        """Return a user's stored SCRAM keys for that mechanism, if there are any."""
        return self._controller.scram_keys(user, mechanism)

    def answer(self, context: RequestContext) -> Reply | Awaitable[Reply]:
        """Handle a request of the overlay, and return the response in the overlay's form."""
        request = context.request
        api_key = request.api_key
        has_handler = handler_of(api_key, context.client.kind) is not None
        if not has_handler and self._is_from_overlay(request.body):
            response_class = self.schema_set.response(api_key)
            return Reply(response_class(), request.api_version)

        adapted_request = replace(request, body=self._adapt_request(api_key, request.body))
        reply = self._controller.answer(replace(context, request=adapted_request))
        if isinstance(reply, Reply):
            return self._adapt_reply(api_key, reply)
        return self._adapt_pending_reply(api_key, reply)

    def _is_from_overlay(self, body: Message) -> bool:
        return type(body) is not self._find_handler_request_class(body.schema().api_key)

    def _find_handler_request_class(self, api_key: int | None) -> type[Message] | None:
        """Return the request class that the handlers use for an API, or ``None`` if only the overlay defines it."""
        if api_key is None:
            return None
        try:
            return class_of(self._handler_schema_set.definitions.by_key(MessageKind.REQUEST, api_key))
        except UnknownMessageError:
            return None

    def _adapt_request(self, api_key: int, body: Message) -> Message:
        request_class = self._find_handler_request_class(api_key)
        return body if request_class is None else recast(body, request_class)

    def _adapt_reply(self, api_key: int, reply: Reply) -> Reply:
        return replace(reply, body=recast(reply.body, self.schema_set.response(api_key)))

    async def _adapt_pending_reply(self, api_key: int, pending_reply: Awaitable[Reply]) -> Reply:
        return self._adapt_reply(api_key, await pending_reply)


def recast(message: Message, target: type[M]) -> M:
    """Convert a message to another class. Fields that both classes have are kept, and the others get their defaults."""
    if isinstance(message, target):
        return message
    return cast("M", _recast_struct(message, target.schema().root, target))


def _recast_struct(source: Struct, target: StructSpec, message_class: type[Message]) -> Struct:
    """Convert a struct to its counterpart in ``message_class``. A field's name, not its type's, identifies that."""
    schema = message_class.schema()

    def recast_value(value: object, struct: StructSpec | None) -> object:
        if struct is None or value is None:
            return value
        if isinstance(value, Struct):
            return _recast_struct(value, struct, message_class)
        return [recast_value(element, struct) for element in cast("Iterable[Struct]", value)]

    fields = {
        spec.attribute: recast_value(getattr(source, spec.attribute), schema.struct_of(spec))
        for spec in target.fields
        if spec.attribute in source.FIELDS
    }
    struct_class = message_class if target is schema.root else message_class.STRUCTS[target.name]
    result = struct_class(**fields)
    result.unknown_tagged_fields = source.unknown_tagged_fields
    return result
