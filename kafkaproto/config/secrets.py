"""Hides secret values, such as sensitive configs, in protocol messages.

``kafkaproto.schema.secrets`` defines the secret names and fields. This module applies them to message objects.

A ``form`` is the same message in Kafka's JSON form, as dicts and lists. `hide_in_form` changes it in place.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from kafkaproto.messages.base import Message, Struct
from kafkaproto.schema.secrets import HIDDEN, hides_alone, is_open, may_hold_secrets, secret_of, shown

if TYPE_CHECKING:
    from kafkaproto.jsonform import JsonValue

__all__ = ["HIDDEN", "count_hidden", "hide_in_form", "is_hidden", "is_open", "shown"]


def is_hidden(struct: Struct, field: str) -> bool:
    """Return whether a field's value must be hidden when its struct is shown outside a message."""
    if getattr(struct, field) is None:
        return False
    return hides_alone(type(struct).__name__, field, lambda name: getattr(struct, name, None))


def hide_in_form(message: Message, form: dict[str, JsonValue]) -> int:
    """Replace each secret value in the JSON form of a message with ``[hidden]``, and return the number replaced."""
    locations = _locate_secrets(message, form)
    for json_object, key in locations:
        json_object[key] = HIDDEN
    return len(locations)


def count_hidden(message: Message, form: object) -> int:
    """Count the secret values in the JSON form of a message that have been replaced with ``[hidden]``."""
    return sum(json_object[key] == HIDDEN for json_object, key in _locate_secrets(message, form))


def _locate_secrets(message: Message, form: object) -> Sequence[tuple[dict[str, JsonValue], str]]:
    """Return the JSON object and the key of each secret value in the JSON form of a message."""
    if not may_hold_secrets(message.NAME):
        return ()
    schema = message.schema()
    locations: list[tuple[dict[str, JsonValue], str]] = []

    def visit(struct: Struct, json_object: object, ancestors: tuple[Struct, ...], parent_field: str) -> None:
        assert isinstance(json_object, dict)
        scopes = (struct, *ancestors)
        struct_name = type(struct).__name__
        for spec in schema.struct(struct_name).fields:
            value = getattr(struct, spec.attribute)
            if value is None or spec.json_name not in json_object:
                continue

            json_value = json_object[spec.json_name]
            secret = secret_of(message.NAME, struct_name, spec.attribute, parent_field)
            if secret is not None and secret.hides(lambda name: _look_up_field(scopes, name)):
                locations.append((json_object, spec.json_name))
            elif isinstance(value, Struct):
                visit(value, json_value, scopes, spec.attribute)
            elif isinstance(value, list | tuple) and value and isinstance(value[0], Struct):
                assert isinstance(json_value, list)
                for element, json_element in zip(value, json_value, strict=True):
                    visit(element, json_element, scopes, spec.attribute)

    visit(message, form, ancestors=(), parent_field="")
    return locations


def _look_up_field(scopes: Sequence[Struct], name: str) -> object:
    """Return a field's value from the innermost struct that has the field, or ``None`` if no struct has it.

    Whether a value is secret can depend on the fields around it, such as the name of a config.
    """
    for struct in scopes:
        if name in struct.FIELDS:
            return getattr(struct, name)
    return None
