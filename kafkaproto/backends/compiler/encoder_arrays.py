"""Generates the source that writes arrays.

Numbers join the writer's *segment*: the consecutive values that one call of ``struct.pack`` encodes. Structs of fixed
size are packed in one comprehension. All other arrays are written item by item.

``writer.flush`` packs the segment and appends it to the output. ``writer.append_piece`` appends bytes directly. A
segment cannot span a branch or a loop of the generated code, so it is flushed at their boundaries.

String arguments, such as ``value``, are fragments of the generated source. A message that the generated code rejects is
passed to the slower reference codec, which encodes it or reports the error.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.backends.compiler import runtime
from kafkaproto.backends.compiler.source import CODES, plus, singular
from kafkaproto.layout import nodes

if TYPE_CHECKING:
    from kafkaproto.backends.compiler.encoder import Writer

_MAX_ARRAYS_PER_SEGMENT = 4
"""The limit for numeric arrays in a segment, since each combination of their lengths gets a function."""


def array(writer: Writer, node: nodes.Array, expression: str, name: str) -> None:
    """Write the array that is the value of an expression."""
    value = writer.assign_local(expression, name)
    # A compact length is the count + 1.
    shift = int(node.compact)
    element = node.element
    # UUIDs and booleans need a type check of each element, so they are not packed as numbers.
    if isinstance(element, nodes.Fixed) and element.scalar not in (nodes.Scalar.UUID, nodes.Scalar.BOOL):
        _write_numbers(writer, node, CODES[element.scalar], value)
    elif node.nullable:
        writer.flush()
        null_length = b"\0" if node.compact else b"\xff\xff\xff\xff"
        with writer.source.open_block(f"if {value} is None:"):
            writer.append_piece(repr(null_length))
        with writer.source.open_block("else:"):
            _write_items(writer, element, value, shift)
    else:
        _write_items(writer, element, value, shift)


def _write_numbers(writer: Writer, node: nodes.Array, code: str, value: str) -> None:
    """Add an array of numbers, each with the ``struct`` format ``code``, to the segment."""
    source = writer.source
    shift = int(node.compact)
    encoded_length = source.allocate_local(f"n_{value}")

    with writer.branch_on_null(node, value, if_null=f"{value} = ()", length=encoded_length):
        _check_list(writer, value)
        source.add_line(f"{encoded_length} = {plus(f'len({value})', shift)}")

    # Each combination of lengths in a segment gets a function, and the lengths of strings vary too much to combine.
    has_string = any(part.element == "s" for part in writer.sized_parts)
    if has_string or len(writer.sized_parts) >= _MAX_ARRAYS_PER_SEGMENT:
        writer.flush()
    # An unsigned byte or an int32. The byte is replaced at run time if the varint needs more than one.
    length_format = "B" if node.compact else "i"
    writer.add_sized(length_format, length=encoded_length, shift=shift, element=code, value=f"*{value}")


def _check_list(writer: Writer, value: str) -> None:
    """Emit the check that rejects anything but a list or a tuple. A plain list passes without a call."""
    with writer.source.open_block(f"if type({value}) is not list:"):
        writer.source.add_line(f"{value} = {writer.source.bind_global(runtime.sequence)}({value})")


def _write_items(
    writer: Writer, element: nodes.Fixed | nodes.Text | nodes.Blob | nodes.Struct, value: str, shift: int
) -> None:
    """Write the length and the items of an array that is not null."""
    source = writer.source
    _check_list(writer, value)
    encoded_length = source.allocate_local(f"n_{value}")
    source.add_line(f"{encoded_length} = {plus(f'len({value})', shift)}")
    writer.write_length(encoded_length, shift)
    item = source.allocate_local(singular(value))
    if isinstance(element, nodes.Struct) and _has_constant_size(element):
        _pack_constant_size_items(writer, element, value, item=item, count=plus(encoded_length, -shift))
        return
    with source.open_block(f"for {item} in {value}:"):
        if isinstance(element, nodes.Struct):
            writer.write_struct(element, item)
        else:
            writer.write_value(element, expression=item, name=item)
        writer.flush()


def _has_constant_size(node: nodes.Struct) -> bool:
    """Whether the struct has only fields of fixed size, and defines no tagged fields."""
    has_fixed_size = bool(node.fields) and all(isinstance(field.node, nodes.Fixed) for field in node.fields)
    has_tagged_fields = node.tags is not None and bool(node.tags.fields)
    return has_fixed_size and not has_tagged_fields


def _pack_constant_size_items(writer: Writer, node: nodes.Struct, value: str, *, item: str, count: str) -> None:
    """Pack all items in a comprehension that skips unusual ones, and reject the message if any is skipped.

    An item is unusual if it, a UUID or a boolean is not of the exact class, if it has unknown tagged fields, or if it
    sets a non-ignorable field that this version lacks.
    """
    source = writer.source
    packed = source.allocate_local(f"packed_{value}")
    requirements = [f"type({item}) is {writer.bind_class(node.name)}"]
    requirements += [f"not ({condition})" for condition in writer.iter_rejection_conditions(node, item)]
    item_format = ""
    values = []
    for field in node.fields:
        assert isinstance(field.node, nodes.Fixed)
        expression = f"{item}.{field.attribute}"
        item_format += CODES[field.node.scalar]
        match field.node.scalar:
            case nodes.Scalar.UUID:
                requirements.append(f"type({expression}) is {writer.bind_uuid_class()}")
                expression = writer.format_uuid_bytes(expression)
            case nodes.Scalar.BOOL:
                requirements.append(f"type({expression}) is bool")
        values.append(expression)
    if node.tags is not None:
        # A pad byte is zero, which is the number of tagged fields.
        item_format += "x"
    source.add_line(f"{packed} = [")
    source.add_line(f"    {source.define_pack(item_format)}({', '.join(values)})")
    source.add_line(f"    for {item} in {value}")
    source.add_line(f"    if {' and '.join(requirements)}")
    source.add_line("]")
    writer.reject_if(f"len({packed}) != {count}")
    writer.append_pieces(packed)
