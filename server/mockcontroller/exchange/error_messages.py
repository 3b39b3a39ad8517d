"""Makes the error messages of a response fit the protocol, so that a handler may quote any value of the request."""

from __future__ import annotations

from kafkaproto.layout.nodes import MAX_TEXT
from kafkaproto.messages.base import Message, Struct
from kafkaproto.protocol.error_fields import fields_with_errors
from kafkaproto.schema.model import MessageSchema
from mockcontroller.exchange.api_error import shorten_message

_ATTRIBUTE = "error_message"


def fit_error_messages(response: Message) -> None:
    """Truncate, in place, each error message that is too long for a protocol string."""
    _fit_struct(response, response.NAME, response.schema())


def _fit_struct(struct: Struct, struct_name: str, schema: MessageSchema) -> None:
    message = getattr(struct, _ATTRIBUTE, None)
    if message and len(message.encode(errors="replace")) > MAX_TEXT:
        setattr(struct, _ATTRIBUTE, shorten_message(message))

    for field in fields_with_errors(schema, struct_name):
        child_spec = schema.struct_of(field)
        value = getattr(struct, field.attribute)
        if child_spec is None or value is None:
            continue
        children = [value] if isinstance(value, Struct) else value
        for child in children:
            _fit_struct(child, child_spec.name, schema)
