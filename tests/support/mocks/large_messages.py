"""Builds messages with many items in every array, from their definitions.

A nested array has many items only in the first item of its parent, and one in each of the others, so ten times as many
items make a message ten times as large. No two items of an array are equal. Strings and numbers have types whose
comparisons a profiler sees.
"""

from __future__ import annotations

import uuid
from collections.abc import Callable, Mapping
from typing import Any

from kafkaproto import Message, SchemaSet, Struct
from kafkaproto.layout import nodes
from kafkaproto.layout.resolve import resolve

# Keeps generated UUIDs clear of the low values that Kafka reserves.
_FIRST_UUID = 1000
# Generated integers wrap around, so that they fit their types.
_INT8_MODULUS = 100
_INT16_MODULUS = 30_000


class Text(str):
    """A string that compares in Python, so that a profiler counts the comparisons of ``x in a_list``."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return str.__eq__(self, other)

    def __hash__(self) -> int:
        return str.__hash__(self)

    def split(self, *args: Any) -> list[str]:
        return [Text(part) for part in super().split(*args)]


class Number(int):
    """An integer that compares in Python, for the same reason as `Text`."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return int.__eq__(self, other)

    def __hash__(self) -> int:
        return int.__hash__(self)


FieldFactories = Mapping[str, Callable[[int, int], object]]
"""Maps ``attribute`` or ``Class.attribute`` to a function that returns its value for an item index and array size."""


def build_large_message(
    schema_set: SchemaSet,
    message_class: type[Message],
    version: int,
    size: int,
    factories: FieldFactories,
    *,
    nested: bool = False,
    index: int = 0,
) -> Message:
    """Build a message with ``size`` items in each array.

    Nested arrays are empty unless ``nested``. Different values of ``index`` give different top-level fields.
    """
    classes = {**message_class.STRUCTS, message_class.NAME: message_class}

    def build_struct(node: nodes.Struct, index: int, size: int) -> Struct:
        struct = classes[node.name]()
        fields = list(node.fields)
        if node.tags is not None:
            fields += [tagged.field for tagged in node.tags.fields]
        for field in fields:
            factory = factories.get(f"{node.name}.{field.attribute}", factories.get(field.attribute))
            value = build_value(field.node, index, size) if factory is None else factory(index, size)
            setattr(struct, field.attribute, value)
        return struct

    def build_value(node: nodes.Node, index: int, size: int) -> Any:
        match node:
            case nodes.Array(element=element):
                items = []
                nested_size = size if nested else 0
                for item_index in range(size):
                    items.append(build_value(element, item_index, nested_size))
                    # Only the first item has large nested arrays, or the size would grow quadratically.
                    nested_size = min(nested_size, 1)
                return items
            case nodes.Struct():
                return build_struct(node, index, size)
            case nodes.NullableStruct():
                return build_struct(node.struct, index, size)
            case nodes.Text():
                return Text(f"a{index}")
            case nodes.Blob():
                return b"%d" % index
            case nodes.Fixed(scalar=nodes.Scalar.UUID):
                return uuid.UUID(int=_FIRST_UUID + index)
            case nodes.Fixed(scalar=nodes.Scalar.BOOL):
                return False
            case nodes.Fixed(scalar=nodes.Scalar.INT8):
                return index % _INT8_MODULUS
            case nodes.Fixed():
                return Number(index % _INT16_MODULUS)

    layout = resolve(schema_set.schema(message_class.NAME), version)
    message = build_struct(layout.root, index, size)
    assert isinstance(message, Message)
    return message
