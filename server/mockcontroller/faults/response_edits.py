"""Edits a response before it is sent: the fault parameter ``edit``.

A *form* is a message, or a part of one, in Kafka's JSON encoding, held as dicts and lists.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.schema.model import ArrayType, FieldSpec, StructSpec
from mockcontroller.faults.failures import call_user_function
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
    """Return an edited copy of the response, since handlers share the original's structs.

    Raises ``KafkaProtoError`` if the edited response cannot be encoded.
    """
    response_type = type(response)
    form = codec.to_json(response, version)
    if callable(edit):
        # The function may change its argument in place, or return another response.
        copy = codec.from_json(response_type, version, form)
        returned = call_user_function(edit, copy)
        edited = returned if isinstance(returned, response_type) else copy
    else:
        editor = _FormEditor(response, version, find_topic)
        edited_form = editor.edit_struct(response.NAME, form, _resolve_error_names(edit))
        edited = codec.from_json(response_type, version, edited_form)
    # An invalid value must fail here, where the error can name the fault, and not in the listener.
    codec.encode(edited, version)
    return edited


class _FormEditor:
    """Applies edits to the JSON form of a response. Fields that its version lacks are ignored."""

    def __init__(self, response: Message, version: int, find_topic: TopicLookup) -> None:
        self._schema = response.schema()
        self._version = version
        self._find_topic = find_topic

    def edit_struct(self, struct_name: str, form: dict[str, Any] | None, edits: object) -> Any:
        """Edit a struct's JSON form in place, and return it. Without a form, build one from the edits.

        If ``edits`` is not a JSON object, it replaces the struct, and the codec decides whether it is valid.
        """
        if not isinstance(edits, Mapping):
            return edits
        edited_fields = [
            field
            for field in self._schema.struct(struct_name).fields
            if self._version in field.versions and field.json_name in edits
        ]
        if form is not None and self._is_selected(form, edits):
            for field in edited_fields:
                name = field.json_name
                form[name] = self._edit_field(field, current=form.get(name), edit=edits[name])
            return form
        if form:
            # The struct does not match the ``where`` pattern, so it stays unchanged.
            return form
        return {field.json_name: edits[field.json_name] for field in edited_fields}

    def _is_selected(self, form: dict[str, Any], edits: Mapping[str, object]) -> bool:
        return WHERE not in edits or matches(add_topic_names(form, self._find_topic), edits[WHERE])

    def _edit_field(self, field: FieldSpec, *, current: Any, edit: object) -> object:
        """Return a field's new value. A list replaces an array, and an object edits each of its elements."""
        child = self._schema.struct_of(field)
        if child is None:
            return edit
        if isinstance(edit, list):
            return [self.edit_struct(child.name, form=None, edits=element) for element in edit]
        if not isinstance(edit, Mapping):
            return edit
        if isinstance(field.type, ArrayType):
            return [self.edit_struct(child.name, element, edit) for element in current or ()]
        # The form omits a tagged struct that has its defaults.
        form = current or _list_defaults(child, self._version)
        return self.edit_struct(child.name, form, edit)


def _list_defaults(struct: StructSpec, version: int) -> dict[str, Any]:
    """Return the defaults of a struct's numbers and strings, which are their own JSON form."""
    fields = [field for field in struct.fields if version in field.versions]
    return {field.json_name: field.default for field in fields if isinstance(field.default, int | float | str)}


def is_error_field(json_name: str) -> bool:
    """Whether an edit may give this field an error's name."""
    return json_name == "errorCode" or json_name.endswith("ErrorCode")


def _resolve_error_names(value: Any, json_name: str = "") -> Any:
    """Return an edit with codes in place of error names. ``json_name`` is the field that has the value."""
    if isinstance(value, Mapping):
        return {name: _resolve_error_names(child, name) for name, child in value.items()}
    if isinstance(value, list):
        return [_resolve_error_names(element) for element in value]
    is_error_name = is_error_field(json_name) and isinstance(value, str) and value in ErrorCode.__members__
    return ErrorCode[value].value if is_error_name else value
