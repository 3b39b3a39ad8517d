"""Writes the source that writes tag sections. They only have the fields that differ from their defaults."""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.compiler import runtime
from kafkaproto.compiler.source import MOST_TAGS, TooDeep
from kafkaproto.layout import nodes

if TYPE_CHECKING:
    from kafkaproto.compiler.encoder import Place, Writer


def tag_section(writer: Writer, section: nodes.TagSection, place: Place) -> None:
    """Write the tag section of an object without unknown tagged fields."""
    source = writer.source
    if not section.fields:
        writer.fixed("x")
        return
    if len(section.fields) > MOST_TAGS:
        raise TooDeep
    count, tagged = source.fresh("tags"), source.fresh("tagged")
    source.line(f"{count} = 0")
    source.line(f'{tagged} = b""')
    for field in section.fields:
        value = writer.local(place(field.field), field.field.attribute)
        with source.block(f"if {_differs(writer, field.field, value)}:"):
            source.line(f"{count} += 1")
            _tagged_field(writer, field, value, tagged)
    writer.fixed("B", count)
    writer.flush()
    with source.block(f"if {count}:"):
        writer.piece(tagged)


def _differs(writer: Writer, field: nodes.Field, value: str) -> str:
    inner = field.node.struct if isinstance(field.node, nodes.NullableStruct) else field.node
    struct = inner.name if isinstance(inner, nodes.Struct) else ""
    return writer.differs(value, field.default, struct, field.attribute)


def _tagged_field(writer: Writer, tagged_field: nodes.TaggedField, value: str, tagged: str) -> None:
    """Add the tag, the size and the value to the fields before it."""
    source, node = writer.source, tagged_field.field.node
    head = runtime.varints[tagged_field.tag]
    with writer.joined():
        writer.value(node, value, tagged_field.field.attribute)
    if isinstance(node, nodes.Fixed):
        head += runtime.varints[node.scalar.size]
        source.line(f"{tagged} += {head!r} + {writer.result}")
    else:
        piece = source.fresh(f"piece_{tagged_field.field.attribute}")
        source.line(f"{piece} = {writer.result}")
        source.line(f"{tagged} += {head!r} + {writer.varints()}[len({piece})] + {piece}")
