"""Names the types of fields in Kafka's terms, and finds the fields of a layout by their paths."""

from __future__ import annotations

import re
from collections.abc import Iterator

from kafkaproto.layout import nodes

_INDEX = re.compile(r"\[\d+\]")


def type_name(node: nodes.Node) -> str:
    """The name of the type, such as ``int32``, ``compact nullable string`` or ``compact []Topic``."""
    match node:
        case nodes.Fixed():
            return node.scalar.value
        case nodes.Text():
            return _prefixed(node, "string")
        case nodes.Blob():
            return _prefixed(node, "records" if node.records else "bytes")
        case nodes.Array():
            return _prefixed(node, f"[]{type_name(node.element)}")
        case nodes.NullableStruct():
            return f"nullable {node.struct.name}"
        case nodes.Struct():
            return node.name


def _prefixed(node: nodes.Text | nodes.Blob | nodes.Array, name: str) -> str:
    return "compact " * node.compact + "nullable " * node.nullable + name


def fields_of(layout: nodes.Layout) -> Iterator[tuple[str, nodes.Field, int | None]]:
    """The path, the field, and the tag of each field. The tag is ``None`` outside of tag sections.

    In a path, ``[]`` stands for the elements of an array.
    """
    return _fields(layout.root, "")


def _fields(node: nodes.Node, path: str) -> Iterator[tuple[str, nodes.Field, int | None]]:
    struct = node.struct if isinstance(node, nodes.NullableStruct) else node
    if isinstance(struct, nodes.Array):
        yield from _fields(struct.element, f"{path}[]")
    if isinstance(struct, nodes.Struct):
        tagged = () if struct.tags is None else struct.tags.fields
        for field, tag in (
            *((field, None) for field in struct.fields),
            *((tagged_field.field, tagged_field.tag) for tagged_field in tagged),
        ):
            below = f"{path}.{field.attribute}" if path else field.attribute
            yield below, field, tag
            yield from _fields(field.node, below)


class TypeTable:
    """The types in a layout by their paths. An element of an array may have any index."""

    def __init__(self, layout: nodes.Layout) -> None:
        self._nodes: dict[str, nodes.Node] = {"": layout.root}
        for path, field, _ in fields_of(layout):
            self._nodes[path] = field.node
            if isinstance(field.node, nodes.Array):
                self._nodes[f"{path}[]"] = field.node.element

        self._structs = {path: _struct_name(node) for path, node in self._nodes.items()}
        # The names are made only once, since there may be as many rows as bytes.
        self._types = {path: type_name(node) for path, node in self._nodes.items()}

    def type_at(self, path: str) -> str:
        """The type of the field with this path, as ``type_name`` writes it."""
        return self._types[_INDEX.sub("[]", path)]

    def struct_at(self, path: str) -> str:
        """The name of the struct with this path. Empty if there is none."""
        return self._structs.get(_INDEX.sub("[]", path), "")


def _struct_name(node: nodes.Node) -> str:
    struct = node.struct if isinstance(node, nodes.NullableStruct) else node
    return struct.name if isinstance(struct, nodes.Struct) else ""
