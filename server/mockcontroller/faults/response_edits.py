"""Edits a response before it is sent: the fault parameter ``edit``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from kafkaproto.schema.model import ArrayType
from mockcontroller.faults.patterns import matches

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.sets import SchemaSet

_WHERE = "where"
"""The key that limits an object's edits to the structs that match its pattern."""


def edit_response(
    codec: SchemaSet, response: Message, version: int, edit: Mapping[str, Any] | Callable[[Any], object]
) -> Message:
    """An edited copy; handlers share the original's structs. Raises if the result cannot be encoded."""
    response_type = type(response)

    def apply(struct: str, form: dict[str, Any] | None, edits: Any) -> Any:
        """Edit the form in place, or without one build a struct from the fields that this version has."""
        if not isinstance(edits, Mapping):
            return edits
        fields = [field for field in schema.struct(struct).fields if version in field.versions]
        if form is None or not matches(form, edits.get(_WHERE, {})):
            return form or {field.json_name: edits[field.json_name] for field in fields if field.json_name in edits}
        for field in fields:
            if field.json_name not in edits:
                continue
            value, current, child = edits[field.json_name], form.get(field.json_name), schema.struct_of(field)
            if child is not None and isinstance(value, list):
                value = [apply(child.name, None, element) for element in value]
            elif child is not None and isinstance(value, Mapping):
                if isinstance(field.type, ArrayType):
                    value = [apply(child.name, element, value) for element in current or ()]
                else:
                    value = apply(child.name, current, value)
            form[field.json_name] = value
        return form

    schema, form = response.schema(), codec.to_json(response, version)
    if callable(edit):
        copy = codec.from_json(response_type, version, form)
        returned = edit(copy)
        edited = returned if isinstance(returned, response_type) else copy
    else:
        edited = codec.from_json(response_type, version, apply(response.NAME, form, edit))
    codec.encode(edited, version)
    return edited
