"""Finds the class of a message definition, or generates it at run time if no bundled module has it."""

from __future__ import annotations

import importlib
from threading import RLock
from typing import cast

from kafkaproto.messages.base import Message
from kafkaproto.messages.source import module_source
from kafkaproto.schema import bundled_index
from kafkaproto.schema.definitions import bundled_definition
from kafkaproto.schema.model import MessageSchema

_classes: dict[MessageSchema, type[Message]] = {}
_classes_lock = RLock()


def bundled_class(name: str, overlay: str = "") -> type[Message]:
    """Return the class of a bundled message. Raises ``KeyError`` if there is no such message."""
    index = bundled_index.OVERLAYS[overlay] if overlay else bundled_index.MESSAGES
    module = importlib.import_module(f"kafkaproto.messages.{index[name].module}")
    return cast(type[Message], getattr(module, name))


def class_of(schema: MessageSchema) -> type[Message]:
    """Return the class of a schema. Every call returns the same class, in every thread."""
    message_class = _classes.get(schema)
    if message_class is None:
        with _classes_lock:
            message_class = _classes.get(schema)
            if message_class is None:
                message_class = _find_bundled_class(schema) or _generate_class(schema)
                _classes[schema] = message_class
    return message_class


def _find_bundled_class(schema: MessageSchema) -> type[Message] | None:
    indexes = {"": bundled_index.MESSAGES, **bundled_index.OVERLAYS}
    for overlay, index in indexes.items():
        if schema.name in index and bundled_definition(schema.name, overlay) is schema:
            return bundled_class(schema.name, overlay)
    return None


def _generate_class(schema: MessageSchema) -> type[Message]:
    namespace: dict[str, object] = {"__name__": f"kafkaproto.messages.<{schema.file or schema.name}>"}
    exec(compile(module_source(schema), f"<{schema.name}>", "exec"), namespace)
    message_class = cast(type[Message], namespace[schema.name])
    message_class.bind(schema)
    return message_class
