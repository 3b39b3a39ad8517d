"""Names the types of fields in Kafka's terms, and finds the fields of a layout by their paths.

A *layout* describes the bytes of one version of a message, as a tree with a *node* for the type of each field.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from kafkaproto.layout import nodes

_ARRAY_INDEX = re.compile(r"\[\d+\]")


def type_name(node: nodes.Node) -> str:
    """Return the name of the node's type, such as ``int32``, ``compact nullable string`` or ``compact []Topic``."""
    match node:
        case nodes.Fixed():
            return node.scalar.value
        case nodes.Text():
            return _add_modifiers(node, "string")
        case nodes.Blob(records=True):
            return _add_modifiers(node, "records")
        case nodes.Blob():
            return _add_modifiers(node, "bytes")
        case nodes.Array():
            return _add_modifiers(node, f"[]{type_name(node.element)}")
        case nodes.NullableStruct():
            return f"nullable {node.struct.name}"
        case nodes.Struct():
            return node.name


def _add_modifiers(node: nodes.Text | nodes.Blob | nodes.Array, name: str) -> str:
    if node.nullable:
        name = f"nullable {name}"
    if node.compact:
        name = f"compact {name}"
    return name


def fields_of(layout: nodes.Layout) -> Iterator[tuple[str, nodes.Field, int | None]]:
    """Yield the path, the field and the tag of each field, parents first. The tag is ``None`` for an untagged field.

    In a path, ``[]`` denotes the elements of an array.
    """
    return _walk_fields(layout.root, path="")


def _walk_fields(node: nodes.Node, path: str) -> Iterator[tuple[str, nodes.Field, int | None]]:
    if isinstance(node, nodes.Array):
        yield from _walk_fields(node.element, f"{path}[]")
    elif isinstance(node, nodes.NullableStruct):
        yield from _walk_fields(node.struct, path)
    elif isinstance(node, nodes.Struct):
        for field, tag in _iter_members(node):
            field_path = f"{path}.{field.attribute}" if path else field.attribute
            yield field_path, field, tag
            yield from _walk_fields(field.node, field_path)


def _iter_members(struct: nodes.Struct) -> Iterator[tuple[nodes.Field, int | None]]:
    """Yield the struct's own fields, each with its tag or ``None``."""
    for field in struct.fields:
        yield field, None
    if struct.tags is not None:
        for tagged in struct.tags.fields:
            yield tagged.field, tagged.tag


class TypeTable:
    """Looks up the types in a layout by path. In a path, an element of an array may have any index."""

    def __init__(self, layout: nodes.Layout) -> None:
        nodes_by_path: dict[str, nodes.Node] = {"": layout.root}
        for path, field, _ in fields_of(layout):
            nodes_by_path[path] = field.node
            if isinstance(field.node, nodes.Array):
                nodes_by_path[f"{path}[]"] = field.node.element

        # The names are computed only once, since there may be as many rows as bytes.
        self._struct_names = {path: nodes.find_struct_name(node) for path, node in nodes_by_path.items()}
        self._type_names = {path: type_name(node) for path, node in nodes_by_path.items()}

    def get_type(self, path: str) -> str:
        """Return the type of the field with this path, as ``type_name`` writes it."""
        return self._type_names[_ARRAY_INDEX.sub("[]", path)]

    def struct_at(self, path: str) -> str:
        """Return the name of the struct with this path, or an empty string if the path does not lead to a struct."""
        return self._struct_names.get(_ARRAY_INDEX.sub("[]", path), "")
