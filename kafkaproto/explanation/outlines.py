"""Precomputes the parts of an explanation that depend only on the layout: names, types, constructs and secrets.

An *explanation* is the table of fields that ``kafkaproto explain`` prints. A *layout* describes the bytes of one
version of a message. A *construct* is a parser of the library ``construct``.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from kafkaproto.backends.reference.tree import construct_of
from kafkaproto.explanation.shortcuts import Shortcut, build_shortcut
from kafkaproto.explanation.types import TypeTable
from kafkaproto.layout import nodes
from kafkaproto.layout.resolve import resolve
from kafkaproto.schema.model import MessageSchema
from kafkaproto.schema.secrets import Secret, secret_of


@dataclass(slots=True)
class Outline:
    """Describes a message, a field or the elements of an array."""

    message: str
    """The name of the enclosing message."""
    node: nodes.Node
    construct: Any
    """The construct of the reference codec that reads the node. Its methods depend on the type of the node."""
    type: str
    """The name of the type, in Kafka's terms."""
    secret: Secret | None = None
    element: Outline | None = None
    """The outline of an array's elements."""
    fields: Mapping[str, Outline] = field(default_factory=dict)
    """The untagged fields of a struct, by attribute and in the order of their bytes."""
    tagged_fields: Mapping[str, Outline] = field(default_factory=dict)
    tag_section: Any = None
    """The construct that reads a struct's tagged fields, or ``None`` if the struct has no tag section."""
    shortcut: Shortcut = field(init=False)
    fixed_size: int = field(init=False)
    """The size of a scalar, for which any bytes are valid. It is 0 for other nodes."""

    def __post_init__(self) -> None:
        self.shortcut = build_shortcut(self.node)
        self.fixed_size = self.node.scalar.size if isinstance(self.node, nodes.Fixed) else 0


@cache
def get_outline(schema: MessageSchema, version: int) -> Outline:
    """Return the cached outline of a message. Raises ``UnsupportedVersionError`` if it doesn't have this version."""
    return build_outline(resolve(schema, version))


def build_outline(layout: nodes.Layout) -> Outline:
    """Build the outline of a layout's message, including the outlines of all nested fields."""
    types = TypeTable(layout)

    def find_secret(path: str) -> Secret | None:
        parent_path, _, attribute = path.rpartition(".")
        _, _, parent_attribute = parent_path.removesuffix("[]").rpartition(".")
        return secret_of(layout.message, types.struct_at(parent_path), attribute, within=parent_attribute)

    def build_node(node: nodes.Node, path: str) -> Outline:
        outline = Outline(layout.message, node, construct_of(node), types.get_type(path), find_secret(path))
        if isinstance(node, nodes.Array):
            outline.element = build_node(node.element, f"{path}[]")

        struct = node.struct if isinstance(node, nodes.NullableStruct) else node
        if isinstance(struct, nodes.Struct):
            outline.fields = build_fields(struct.fields, path)
            if struct.tags is not None:
                tagged_fields = tuple(tagged.field for tagged in struct.tags.fields)
                outline.tagged_fields = build_fields(tagged_fields, path)
                outline.tag_section = construct_of(struct.tags)
        return outline

    def build_fields(fields: tuple[nodes.Field, ...], path: str) -> dict[str, Outline]:
        prefix = f"{path}." if path else ""
        return {member.attribute: build_node(member.node, prefix + member.attribute) for member in fields}

    return build_node(layout.root, path="")
