"""Generates the source that writes tag sections, which have only the fields that differ from their defaults.

A *tag section* ends each struct of a flexible version: a count, then the tag, size and value of each tagged field.

``writer.add_fixed`` queues a value with its ``struct`` format, and ``writer.flush`` packs the queue into the output.
``writer.append_piece`` appends bytes directly, so the queue must be flushed before it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.backends.compiler import runtime
from kafkaproto.backends.compiler.source import MOST_TAGS, TooDeep
from kafkaproto.layout import nodes

if TYPE_CHECKING:
    from kafkaproto.backends.compiler.encoder import Place, Writer


def tag_section(writer: Writer, section: nodes.TagSection, place: Place) -> None:
    """Emit the lines that write the tag section of an object without unknown tagged fields.

    ``place`` returns the source expression for the value of a field.
    """
    source = writer.source
    if not section.fields:
        # A pad byte is zero, which is the number of tagged fields.
        writer.add_fixed("x")
        return
    # The count is written as one byte. TooDeep leaves a larger section to the reference codec.
    if len(section.fields) > MOST_TAGS:
        raise TooDeep

    # The count precedes the fields, so they are collected in a buffer until it is known.
    count = source.allocate_local("tags")
    buffer = source.allocate_local("tagged")
    source.add_line(f"{count} = 0")
    source.add_line(f'{buffer} = b""')
    for tagged_field in section.fields:
        field = tagged_field.field
        value = writer.assign_local(place(field), field.attribute)
        is_set = writer.format_is_not_default(
            value, field.default, struct_name=nodes.find_struct_name(field.node), name=field.attribute
        )
        with source.open_block(f"if {is_set}:"):
            source.add_line(f"{count} += 1")
            _write_tagged_field(writer, tagged_field, value, buffer)
    writer.add_fixed("B", count)
    writer.flush()
    with source.open_block(f"if {count}:"):
        writer.append_piece(buffer)


def _write_tagged_field(writer: Writer, tagged_field: nodes.TaggedField, value: str, buffer: str) -> None:
    """Append the field's tag, size and value to the bytes in the variable ``buffer``."""
    source = writer.source
    node = tagged_field.field.node
    head = runtime.varints[tagged_field.tag]
    # The size precedes the value, so the value is diverted from the output into ``writer.bytes_expression``.
    with writer.collect_bytes():
        writer.write_value(node, value, tagged_field.field.attribute)
    if isinstance(node, nodes.Fixed):
        head += runtime.varints[node.scalar.size]
        source.add_line(f"{buffer} += {head!r} + {writer.bytes_expression}")
    else:
        piece = source.allocate_local(f"piece_{tagged_field.field.attribute}")
        source.add_line(f"{piece} = {writer.bytes_expression}")
        source.add_line(f"{buffer} += {head!r} + {writer.bind_varints()}[len({piece})] + {piece}")
