"""What the rows of a layout have in common, whatever the bytes are: names, types, constructs and kinds of secret."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from kafkaproto.explanation.types import TypeTable
from kafkaproto.layout import nodes
from kafkaproto.layout.resolve import resolve
from kafkaproto.reference.tree import construct_of
from kafkaproto.schema.model import MessageSchema
from kafkaproto.secrets import Secret, secret_of


@dataclass(slots=True)
class Outline:
    """A message, a field or the elements of an array, with the construct of the reference codec that reads it."""

    message: str
    node: nodes.Node
    construct: Any
    type: str
    secret: Secret | None = None
    element: Outline | None = None
    fields: Mapping[str, Outline] = field(default_factory=dict)
    """The untagged fields of a struct, by attribute and in the order of their bytes."""
    tagged_fields: Mapping[str, Outline] = field(default_factory=dict)
    tag_section: Any = None


@cache
def outline_of(schema: MessageSchema, version: int) -> Outline:
    """The outline of a message. Raises ``UnsupportedVersionError`` if it doesn't have this version."""
    return build_outline(resolve(schema, version))


def build_outline(layout: nodes.Layout) -> Outline:
    """The outline of a layout."""
    types = TypeTable(layout)

    def build(node: nodes.Node, path: str) -> Outline:
        outline = Outline(layout.message, node, construct_of(node), types.type_at(path))
        parent, _, attribute = path.rpartition(".")
        parent_attribute = parent.rpartition(".")[2].removesuffix("[]")
        outline.secret = secret_of(layout.message, types.struct_at(parent), attribute, parent_attribute)
        if isinstance(node, nodes.Array):
            outline.element = build(node.element, f"{path}[]")
        struct = node.struct if isinstance(node, nodes.NullableStruct) else node
        if isinstance(struct, nodes.Struct):
            outline.fields = build_fields(struct.fields, path)
            if struct.tags is not None:
                outline.tagged_fields = build_fields(tuple(tagged.field for tagged in struct.tags.fields), path)
                outline.tag_section = construct_of(struct.tags)
        return outline

    def build_fields(fields: tuple[nodes.Field, ...], path: str) -> dict[str, Outline]:
        prefix = f"{path}." if path else ""
        return {member.attribute: build(member.node, prefix + member.attribute) for member in fields}

    return build(layout.root, "")
