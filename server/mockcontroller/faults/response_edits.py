"""Edits a response before it is sent: the fault parameter ``edit``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.schema.model import ArrayType, StructSpec
from mockcontroller.faults.patterns import TopicLookup, add_topic_names, find_no_topic, matches

if TYPE_CHECKING:
    from kafkaproto.messages.base import Message
    from kafkaproto.sets import SchemaSet

WHERE = "where"
"""The key that limits an object's edits to the structs that match its pattern."""


def edit_response(
    codec: SchemaSet,
    response: Message,
    version: int,
    edit: Mapping[str, Any] | Callable[[Any], object],
    find_topic: TopicLookup = find_no_topic,
) -> Message:
    """An edited copy; handlers share the original's structs. Raises if the result cannot be encoded."""
    response_type = type(response)

    def apply(struct: str, form: dict[str, Any] | None, edits: Any) -> Any:
        """Edit the form in place, or without one build a struct from the fields that this version has."""
        if not isinstance(edits, Mapping):
            return edits
        fields = [field for field in schema.struct(struct).fields if version in field.versions]
        is_selected = WHERE not in edits or matches(add_topic_names(form, find_topic), edits[WHERE])
        if form is None or not is_selected:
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
                    # The form omits a tagged struct that has its defaults.
                    value = apply(child.name, current or _list_defaults(child, version), value)
            form[field.json_name] = value
        return form

    schema, form = response.schema(), codec.to_json(response, version)
    if callable(edit):
        copy = codec.from_json(response_type, version, form)
        returned = edit(copy)
        edited = returned if isinstance(returned, response_type) else copy
    else:
        edited = codec.from_json(response_type, version, apply(response.NAME, form, _resolve_error_names(edit)))
    codec.encode(edited, version)
    return edited


def _list_defaults(struct: StructSpec, version: int) -> dict[str, Any]:
    """The defaults that are their own JSON form."""
    fields = [field for field in struct.fields if version in field.versions]
    return {field.json_name: field.default for field in fields if isinstance(field.default, int | float | str)}


def is_error_field(json_name: str) -> bool:
    """Whether an edit may give this field an error's name."""
    return json_name == "errorCode" or json_name.endswith("ErrorCode")


def _resolve_error_names(value: Any, json_name: str = "") -> Any:
    if isinstance(value, Mapping):
        return {name: _resolve_error_names(child, name) for name, child in value.items()}
    if isinstance(value, list):
        return [_resolve_error_names(element) for element in value]
    is_error_name = is_error_field(json_name) and isinstance(value, str) and value in ErrorCode.__members__
    return ErrorCode[value].value if is_error_name else value
