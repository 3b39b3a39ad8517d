"""Writes messages in Kafka's JSON form, and reads them from it.

* The keys are the names of the fields, with the first letter in lower case.
* A UUID is 22 characters of URL-safe base64. Bytes and records are padded base64.
* Numbers that JSON lacks are the strings NaN, Infinity and -Infinity.
* Fields that the version lacks and tagged fields with their default are omitted. All other fields are present.
* Unknown tagged fields are omitted.

A *layout* describes the bytes of one version of a message, as a tree with a *node* for the type of each field.
"""

from __future__ import annotations

import base64
import binascii
import math
import uuid
from collections.abc import Mapping
from typing import Any, TypeVar

from kafkaproto.common.uuids import uuid_from_text, uuid_to_text
from kafkaproto.errors import EncodeError, JsonFormError
from kafkaproto.layout import nodes
from kafkaproto.messages.base import Message, Struct

JsonValue = None | bool | int | float | str | list["JsonValue"] | dict[str, "JsonValue"]

T = TypeVar("T")

_SPECIAL_FLOATS = {"NaN": math.nan, "Infinity": math.inf, "-Infinity": -math.inf}

_JSON_TYPE_NAMES: dict[type, str] = {
    bool: "true or false",
    int: "an integer",
    float: "a number",
    str: "a string",
    list: "a list",
    dict: "an object",
    type(None): "null",
}


class JsonForm:
    """Converts one version of a message to and from JSON by interpreting its layout.

    This is slow, and is used only for the values that the compiled converters in ``Codec`` reject. It converts these
    values, or raises a descriptive error.
    """

    def __init__(self, layout: nodes.Layout, message: type[Message]) -> None:
        # Imported late, because the reference codec loads construct.
        from kafkaproto.backends.reference.objects import Writer
        from kafkaproto.backends.reference.tag_section import TAGGED

        self.layout = layout
        self._tag_section_key = TAGGED
        self._classes: Mapping[str, type[Struct]] = {**message.STRUCTS, message.__name__: message}
        self._writer = Writer(layout, self._classes)

    def to_json(self, message: Message) -> dict[str, JsonValue]:
        """Return the message in JSON form. Raises the errors of ``encode`` for values that this version can't have."""
        container = self._writer.to_container(self.layout.root, message)
        return self._write_struct(self.layout.root, container, path="")

    def from_json(self, value: object) -> Message:
        """Read the message. Raises ``JsonFormError`` if a key is missing or unknown, or if a value doesn't fit."""
        message = self._read_value(self.layout.root, value, path="")
        assert isinstance(message, Message)
        return message

    def _write_struct(self, node: nodes.Struct, container: Mapping[str, Any], path: str) -> dict[str, JsonValue]:
        """Convert the reference codec's container of a struct to a JSON object."""
        field_values = [(field, container[field.attribute]) for field in node.fields]
        if node.tags is not None:
            # The container has only the tagged fields that differ from their defaults.
            tagged_values = container[self._tag_section_key]["known"]
            for field in _list_tagged_fields(node):
                if field.attribute in tagged_values:
                    field_values.append((field, tagged_values[field.attribute]))

        prefix = f"{path}." if path else ""
        json_object = {}
        for field, value in field_values:
            json_object[field.json_name] = self._write_value(field.node, value, prefix + field.attribute)
        return json_object

    def _write_value(self, node: nodes.Node, value: Any, path: str) -> JsonValue:
        if value is None:
            if _allows_null(node):
                return None
            raise self._make_encode_error("null, where this version has no null", path)

        match node:
            case nodes.Fixed():
                return self._write_scalar(node.scalar, value, path)
            case nodes.Text():
                self._check_python_type(value, (str,), path)
                return str(value)
            case nodes.Blob():
                self._check_python_type(value, (bytes, bytearray, memoryview), path)
                return base64.b64encode(value).decode("ascii")
            case nodes.Array():
                self._check_python_type(value, (list, tuple), path)
                return [self._write_value(node.element, item, f"{path}[{index}]") for index, item in enumerate(value)]
            case nodes.NullableStruct():
                return self._write_struct(node.struct, value, path)
            case nodes.Struct():
                return self._write_struct(node, value, path)

    def _write_scalar(self, scalar: nodes.Scalar, value: Any, path: str) -> JsonValue:
        if scalar in nodes.INTEGER_RANGES:
            self._check_python_type(value, (int,), path)
            number = int(value)
            low, high = nodes.INTEGER_RANGES[scalar]
            if not low <= number <= high:
                raise self._make_encode_error(f"outside {scalar.value}, {low} to {high}", path)
            return number
        if scalar is nodes.Scalar.BOOL:
            self._check_python_type(value, (bool,), path)
            return bool(value)
        if scalar is nodes.Scalar.UUID:
            self._check_python_type(value, (uuid.UUID,), path)
            return uuid_to_text(value)
        self._check_python_type(value, (float, int), path)
        return write_float(value)

    def _check_python_type(self, value: object, accepted_types: tuple[type, ...], path: str) -> None:
        """Raise ``EncodeError``, which names the first accepted type, unless the value has one of these types."""
        if not isinstance(value, accepted_types):
            raise self._make_encode_error(f"{type(value).__name__}, expected {accepted_types[0].__name__}", path)

    def _make_encode_error(self, reason: str, path: str) -> EncodeError:
        return EncodeError(reason, path, message=self.layout.message)

    def _read_value(self, node: nodes.Node, value: object, path: str) -> object:
        if value is None:
            if _allows_null(node):
                return None
            raise self._make_json_error("null, where this version has no null", path)

        match node:
            case nodes.Fixed():
                return self._read_scalar(node.scalar, value, path)
            case nodes.Text():
                return self._expect(str, value, path)
            case nodes.Blob():
                return self._read_base64(self._expect(str, value, path), path)
            case nodes.Array():
                items: list[object] = self._expect(list, value, path)
                return [self._read_value(node.element, item, f"{path}[{index}]") for index, item in enumerate(items)]
            case nodes.NullableStruct():
                return self._read_value(node.struct, value, path)
            case nodes.Struct():
                return self._read_struct(node, self._expect(dict, value, path), path)

    def _read_struct(self, node: nodes.Struct, json_object: Mapping[str, object], path: str) -> Struct:
        prefix = f"{path}." if path else ""
        fields = [*node.fields, *_list_tagged_fields(node)]
        version = self.layout.version

        valid_keys = {field.json_name for field in fields}
        for key in json_object:
            if key not in valid_keys:
                raise self._make_json_error(f"version {version} has no such field", prefix + key)
        for field in node.fields:
            if field.json_name not in json_object:
                raise self._make_json_error(f"missing, and version {version} always has it", prefix + field.json_name)

        struct = self._classes[node.name]()
        for field in fields:
            if field.json_name in json_object:
                value = self._read_value(field.node, json_object[field.json_name], prefix + field.json_name)
                setattr(struct, field.attribute, value)
        return struct

    def _read_scalar(self, scalar: nodes.Scalar, value: object, path: str) -> object:
        if scalar in nodes.INTEGER_RANGES:
            return self._read_integer(scalar, value, path)
        if scalar is nodes.Scalar.BOOL:
            return self._expect(bool, value, path)
        if scalar is nodes.Scalar.UUID:
            return self._read_uuid(self._expect(str, value, path), path)
        return self._read_float(value, path)

    def _read_integer(self, scalar: nodes.Scalar, value: object, path: str) -> int:
        number = self._expect(int, value, path)
        low, high = nodes.INTEGER_RANGES[scalar]
        if not low <= number <= high:
            raise self._make_json_error(f"an integer outside {scalar.value}, {low} to {high}", path)
        return number

    def _read_float(self, value: object, path: str) -> float:
        if isinstance(value, str) and value in _SPECIAL_FLOATS:
            return _SPECIAL_FLOATS[value]
        if not isinstance(value, float | int) or isinstance(value, bool):
            raise self._make_json_error(f"{_describe_json_type(value)}, expected a number", path)
        try:
            return float(value)
        except OverflowError:
            raise self._make_json_error("an integer beyond float64", path) from None

    def _read_uuid(self, text: str, path: str) -> uuid.UUID:
        try:
            return uuid_from_text(text)
        except ValueError as error:
            raise self._make_json_error(str(error), path) from None

    def _read_base64(self, text: str, path: str) -> bytes:
        try:
            return base64.b64decode(text, validate=True)
        except (binascii.Error, ValueError):
            raise self._make_json_error("invalid padded base64", path) from None

    def _expect(self, json_type: type[T], value: object, path: str) -> T:
        """Return the value if it has this JSON type, and otherwise raise ``JsonFormError``."""
        # In Python, but not in JSON, a bool is also an integer.
        is_unexpected_bool = isinstance(value, bool) and json_type is not bool
        if not isinstance(value, json_type) or is_unexpected_bool:
            raise self._make_json_error(f"{_describe_json_type(value)}, expected {_JSON_TYPE_NAMES[json_type]}", path)
        return value

    def _make_json_error(self, reason: str, path: str) -> JsonFormError:
        return JsonFormError(reason, path, message=self.layout.message)


def _list_tagged_fields(node: nodes.Struct) -> list[nodes.Field]:
    if node.tags is None:
        return []
    return [tagged.field for tagged in node.tags.fields]


def _allows_null(node: nodes.Node) -> bool:
    """Return whether the JSON may have null here. Records may always be null, since that is their default."""
    if isinstance(node, nodes.Blob):
        return node.nullable or node.records
    if isinstance(node, nodes.Text | nodes.Array):
        return node.nullable
    return isinstance(node, nodes.NullableStruct)


def _describe_json_type(value: object) -> str:
    return _JSON_TYPE_NAMES.get(type(value), type(value).__name__)


def write_float(value: float) -> JsonValue:
    """Return the JSON form of a float64, which is a string if JSON has no such number."""
    if math.isnan(value):
        return "NaN"
    if math.isinf(value):
        return "Infinity" if value > 0 else "-Infinity"
    return float(value)
