"""Compiles the conversion between one version of a message and Kafka's JSON form: one function per struct.

The *JSON form* is what Kafka's generated ``*JsonConverter`` classes write, here as dicts and lists. A *layout*
describes the fields of the version, and lists those of other versions as ``absent``.

Each function is ``convert(value)``. Its global ``cls`` is the struct's class, and ``default`` an instance with every
field at its default.

The functions may raise any error for a value without a fast path, such as NaN. The caller, ``JsonForm``, then converts
it, or reports what is invalid.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Mapping
from math import isfinite
from typing import Any, NoReturn
from uuid import UUID

from kafkaproto.common.uuids import uuid_from_text, uuid_to_text
from kafkaproto.errors import Refused
from kafkaproto.layout import nodes
from kafkaproto.messages.base import Struct, UnknownTag


def json_converter(layout: nodes.Layout, classes: Mapping[str, type[Struct]], *, to_json: bool) -> Callable[[Any], Any]:
    """Compile the function that converts a message to its JSON form, or without ``to_json`` the reverse."""
    return _Compiler(classes, to_json=to_json).compile(layout.root)


def _reject() -> NoReturn:
    raise Refused


def _check_tags(tags: object) -> None:
    """Reject anything but a list or tuple of unknown tagged fields, each with a number and bytes."""
    if not isinstance(tags, list | tuple):
        raise Refused
    for tag in tags:
        if (
            type(tag) is not UnknownTag
            or type(tag.tag) is not int
            or type(tag.data) not in (bytes, bytearray, memoryview)
        ):
            raise Refused


class _Compiler:
    """Compiles the converters of one message and its nested structs, in one direction."""

    def __init__(self, classes: Mapping[str, type[Struct]], *, to_json: bool) -> None:
        self._classes = classes
        self._to_json = to_json
        helpers = (UUID, b64decode, b64encode, isfinite, uuid_from_text, uuid_to_text, _check_tags, _reject)
        self._globals: dict[str, Any] = {helper.__name__: helper for helper in helpers}

    def compile(self, struct: nodes.Struct) -> Callable[[Any], Any]:
        """Compile the converter of one struct."""
        tagged = []
        if struct.tags:
            tagged = [tagged_field.field for tagged_field in struct.tags.fields]
        generate_body = self._generate_to_json if self._to_json else self._generate_from_json
        source = "\n    ".join(["def convert(value):", *generate_body(struct, tagged)])

        # Generating the body has added the converters of nested structs to the globals.
        struct_class = self._classes[struct.name]
        namespace = {**self._globals, "cls": struct_class, "default": struct_class()}
        exec(compile(source, f"<JSON form of {struct.name}>", "exec"), namespace)
        converter: Callable[[Any], Any] = namespace["convert"]
        return converter

    def _generate_to_json(self, struct: nodes.Struct, tagged: list[nodes.Field]) -> Iterator[str]:
        yield "if type(value) is not cls: _reject()"
        # The JSON form omits unknown tagged fields, but only a version with a tag section may have them.
        check = "_reject()" if struct.tags is None else "_check_tags(value.unknown_tagged_fields)"
        yield f"if value.unknown_tagged_fields: {check}"
        for absent in struct.absent:
            if not absent.ignorable:
                yield f"if value.{absent.attribute} != default.{absent.attribute}: _reject()"
        yield "form = {}"
        for field in (*struct.fields, *tagged):
            yield f"item = value.{field.attribute}"
            assignment = f"form[{field.json_name!r}] = {self._format_expression(field.node)}"
            if field in tagged:
                # The JSON form omits a tagged field that has its default.
                yield f"if item != default.{field.attribute}: {assignment}"
            else:
                yield assignment
        yield "return form"

    def _generate_from_json(self, struct: nodes.Struct, tagged: list[nodes.Field]) -> Iterator[str]:
        # Counting the expected keys rejects unknown ones.
        optional_key_counts = [f"({field.json_name!r} in value)" for field in tagged]
        key_count = " + ".join([str(len(struct.fields)), *optional_key_counts])
        yield f"if type(value) is not dict or len(value) != {key_count}: _reject()"
        yield "struct = cls()"
        for field in (*struct.fields, *tagged):
            key = repr(field.json_name)
            assignments = f"item = value[{key}]; struct.{field.attribute} = {self._format_expression(field.node)}"
            if field in tagged:
                yield f"if {key} in value: {assignments}"
            else:
                yield assignments
        yield "return struct"

    def _format_expression(self, node: nodes.Node) -> str:
        """Return the expression that converts the variable ``item``, and compile the converters that it calls."""
        if isinstance(node, nodes.NullableStruct):
            return f"None if item is None else {self._format_expression(node.struct)}"
        if isinstance(node, nodes.Struct):
            self._globals[f"convert_{node.name}"] = self.compile(node)
            return f"convert_{node.name}(item)"
        result, is_valid = self._format_conversion(node)
        if not isinstance(node, nodes.Fixed) and node.nullable:
            return f"{result} if {is_valid} else None if item is None else _reject()"
        return f"{result} if {is_valid} else _reject()"

    def _format_conversion(self, node: nodes.Fixed | nodes.Text | nodes.Blob | nodes.Array) -> tuple[str, str]:
        """Return the expression for the converted value, and the condition under which it is valid."""
        match node:
            case nodes.Array():
                return f"[{self._format_expression(node.element)} for item in item]", "type(item) is list"
            case nodes.Text():
                return "item", "type(item) is str"
            case nodes.Blob() if self._to_json:
                return "b64encode(item).decode()", "type(item) in (bytes, bytearray, memoryview)"
            case nodes.Blob():
                return "b64decode(item, validate=True)", "type(item) is str"
        match node.scalar:
            case nodes.Scalar.UUID if self._to_json:
                return "uuid_to_text(item)", "type(item) is UUID"
            case nodes.Scalar.UUID:
                return "uuid_from_text(item)", "type(item) is str"
            case nodes.Scalar.BOOL:
                return "item", "type(item) is bool"
            case nodes.Scalar.FLOAT64:
                return "item", "type(item) is float and isfinite(item)"
        low, high = nodes.INTEGER_RANGES[node.scalar]
        if self._to_json:
            # The unary plus turns an IntEnum into an int.
            return "+item", f"isinstance(item, int) and {low} <= item <= {high}"
        return "item", f"type(item) is int and {low} <= item <= {high}"
