"""Generates the source that writes tag sections, which have only the fields that differ from their defaults."""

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
        # A pad byte is zero, which is the number of tagged fields.
        writer.fixed("x")
        return
    if len(section.fields) > MOST_TAGS:
        raise TooDeep
    count = source.fresh("tags")
    tagged = source.fresh("tagged")
    source.line(f"{count} = 0")
    source.line(f'{tagged} = b""')
    for tagged_field in section.fields:
        field = tagged_field.field
        value = writer.local(place(field), field.attribute)
        is_set = writer.differs(value, field.default, nodes.find_struct_name(field.node), field.attribute)
        with source.block(f"if {is_set}:"):
            source.line(f"{count} += 1")
            _write_tagged_field(writer, tagged_field, value, tagged)
    writer.fixed("B", count)
    writer.flush()
    with source.block(f"if {count}:"):
        writer.piece(tagged)


def _write_tagged_field(writer: Writer, tagged_field: nodes.TaggedField, value: str, tagged: str) -> None:
    """Append the field's tag, size and value to the bytes in the variable ``tagged``."""
    source = writer.source
    node = tagged_field.field.node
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
