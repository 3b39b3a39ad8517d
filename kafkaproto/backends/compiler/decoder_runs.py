"""Generates the source that reads arrays of structs, many items at a time where that is possible.

* Items of fixed size are read by one ``iter_unpack``, if none of them has tagged fields.
* Other items contain lengths, which are often the same from one item to the next. Consecutive items with the same
  lengths are read together if all those lengths belong to compact arrays of numbers (`is_regular`).
* All remaining items are read one by one.

A *shape* is one combination of lengths, such as 3 replicas and 2 in-sync replicas, with a function compiled for it. A
*run* here is a sequence of consecutive items with the same shape.

The generated code reads ``data`` at the offset ``o``, and leaves ``o`` after the array. Its ``new`` is
``object.__new__``. The arguments ``count`` and ``items`` are pieces of that code, and ``store`` turns the expression
for the list into the statement that stores it.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from itertools import repeat
from types import MappingProxyType
from typing import TYPE_CHECKING

from kafkaproto.backends.compiler import runtime
from kafkaproto.backends.compiler.source import CODES, Source, format_targets, singular, size_of
from kafkaproto.layout import nodes

if TYPE_CHECKING:
    from kafkaproto.backends.compiler.decoder import Reader, Store

_MIN_RUN_LENGTH = 3
"""Fewer items with the same shape are read one by one, which is faster then."""

_MAX_MISSES = 4
"""A shape is dropped after more than this many consecutive attempts that found too few items with it."""


def is_fixed(node: nodes.Struct) -> bool:
    """Whether all fields have a fixed size. Then items differ in size only by their tagged fields."""
    return bool(node.fields) and all(isinstance(field.node, nodes.Fixed) for field in node.fields)


def is_regular(node: nodes.Struct) -> bool:
    """Whether the size of an item depends only on the lengths of arrays of numbers. Most such lengths have one byte."""
    variable_nodes = [field.node for field in node.fields if not isinstance(field.node, nodes.Fixed)]
    return node.tags is not None and bool(variable_nodes) and all(map(_has_short_length, variable_nodes))


def _has_short_length(node: nodes.Node) -> bool:
    # Strings are excluded: their lengths vary more, and reading them individually is faster.
    return (
        isinstance(node, nodes.Array)
        and node.compact
        and isinstance(node.element, nodes.Fixed)
        and node.element.scalar is not nodes.Scalar.UUID
    )


def plain_items(reader: Reader, node: nodes.Struct, count: str, items: str, store: Store) -> None:
    """Read the items one by one into the variable ``items``. ``count`` is the expression for their number."""
    source = reader.source
    source.add_line(f"{items} = []")
    source.add_line(store(items))
    with source.open_block(f"for _ in range({count}):"):
        _read_item(reader, node, items)


def _read_item(reader: Reader, node: nodes.Struct, items: str) -> list[str]:
    """Read one item. Returns the local variables with the lengths in it."""
    item = reader.source.allocate_local(singular(items))
    lengths = reader.read_struct(node, item)
    reader.flush_and_advance()
    reader.source.add_line(f"{items}.append({item})")
    return lengths


def fixed_items(reader: Reader, node: nodes.Struct, count: str, items: str, store: Store) -> None:
    """Read all items by one ``iter_unpack``, or one by one if any item has tagged fields."""
    source = reader.source
    item_format = "".join(CODES[field.node.scalar] for field in node.fields if isinstance(field.node, nodes.Fixed))
    if node.tags is not None:
        # A pad byte skips the number of tagged fields.
        item_format += "x"
    item_size = size_of(item_format)
    item_count = source.allocate_local(f"count_{items}")
    chunk = source.allocate_local(f"chunk_{items}")
    source.add_line(f"{item_count} = {count}")
    source.add_line(f"{chunk} = data[o:o + {item_size} * {item_count}]")

    def read_chunk() -> None:
        _unpack_items(reader, node, item_format, count=item_count, chunk=chunk, items=items)
        source.add_line(store(items))
        source.add_line(f"o += len({chunk})")

    if node.tags is None:
        reader.reject_if(f"len({chunk}) != {item_size} * {item_count}")
        read_chunk()
        return
    # No item has tagged fields if the last byte of each, the number of its tagged fields, is zero. If there are as many
    # zeros as items, there are also enough bytes for all items.
    with source.open_block(f"if bytes({chunk})[{item_size - 1}::{item_size}].count(0) == {item_count}:"):
        read_chunk()
    with source.open_block("else:"):
        plain_items(reader, node, count=item_count, items=items, store=store)


def regular_items(reader: Reader, node: nodes.Struct, count: str, items: str, store: Store) -> None:
    """Read consecutive items with the same lengths together, and all others one by one."""
    source = reader.source
    table_name = source.allocate_local(f"shapes_{items}").upper()
    shapes = source.define_global(table_name, lambda: runtime.Shapes(partial(_compile_shape, reader, node)))
    remaining = source.allocate_local(f"left_{items}")
    shape = source.allocate_local(f"shape_{items}")
    previous_lengths = source.allocate_local(f"last_{items}")
    lengths = source.allocate_local(f"lengths_{items}")
    misses = source.allocate_local(f"misses_{items}")
    run_length = source.allocate_local(f"found_{items}")
    end = source.allocate_local(f"end_{items}")

    # These are kept from one array to the next, since the arrays within an array are mostly alike.
    reader.add_to_prologue(f"{shape} = {previous_lengths} = None")
    reader.add_to_prologue(f"{misses} = 0")
    source.add_line(f"{items} = []")
    source.add_line(store(items))
    source.add_line(f"{remaining} = {count}")
    with source.open_block(f"while {remaining} > 0:"):
        # Try the current shape on as many of the next items as possible.
        with source.open_block(f"if {shape} is not None and {remaining} >= {_MIN_RUN_LENGTH}:"):
            source.add_line(f"{run_length} = {shape}.count(data, o, {remaining})")
            with source.open_block(f"if {run_length} >= {_MIN_RUN_LENGTH}:"):
                source.add_line(f"{end} = o + {run_length} * {shape}.size")
                source.add_line(f"{items} += {shape}.read(data[o:{end}], {run_length})")
                source.add_line(f"o = {end}")
                source.add_line(f"{remaining} -= {run_length}")
                source.add_line(f"{misses} = 0")
                source.add_line("continue")
            source.add_line(f"{misses} += 1")
            with source.open_block(f"if {misses} > {_MAX_MISSES}:"):
                source.add_line(f"{shape} = None")

        # Otherwise read a single item. Two consecutive items with the same lengths select the next shape.
        length_variables = _read_item(reader, node, items)
        source.add_line(f"{lengths} = ({', '.join(length_variables)},)")
        source.add_line(f"{remaining} -= 1")
        with source.open_block(f"if {lengths} == {previous_lengths}:"):
            # The table returns None for lengths that it has not compiled, such as rare ones.
            source.add_line(f"{shape} = {shapes}[{lengths}]")
            source.add_line(f"{misses} = 0")
        source.add_line(f"{previous_lengths} = {lengths}")


def _compile_shape(reader: Reader, node: nodes.Struct, lengths: tuple[int, ...]) -> runtime.Shape:
    """Compile the reader for items that contain these lengths. Each length is one byte, which is the count + 1."""
    item_format = ""
    # The offsets of the bytes that identify the shape, with their expected values.
    marks: list[tuple[int, tuple[bytes, ...]]] = []
    array_variables: dict[str, list[str]] = {}
    remaining_lengths = iter(lengths)
    for field in node.fields:
        if isinstance(field.node, nodes.Array):
            assert isinstance(field.node.element, nodes.Fixed)
            length = next(remaining_lengths)
            marks.append((size_of(item_format), runtime.repeated(length)))
            # A pad byte skips the length, which ``Shape.count`` compares with the mark before the items are read.
            item_format += f"x{length - 1}{CODES[field.node.element.scalar]}"
            element_name = singular(field.attribute)
            array_variables[field.attribute] = [f"{element_name}_{number}" for number in range(1, length)]
        elif isinstance(field.node, nodes.Fixed):
            item_format += CODES[field.node.scalar]
    # The item ends with its number of tagged fields, which must be zero.
    marks.append((size_of(item_format), runtime.repeated(0)))
    item_format += "x"

    source = Source()
    with source.open_function("read(chunk, count)"):
        _unpack_items(
            reader.create_sibling(source),
            node,
            item_format,
            count="count",
            chunk="chunk",
            items="items",
            array_variables=array_variables,
        )
        source.add_line("return items")
    read = source.compile(f"items of {node.name}")["read"]
    return runtime.Shape(size_of(item_format), tuple(marks), read)


def _unpack_items(
    reader: Reader,
    node: nodes.Struct,
    item_format: str,
    *,
    count: str,
    chunk: str,
    items: str,
    array_variables: Mapping[str, Sequence[str]] = MappingProxyType({}),
) -> None:
    """Build the objects of all ``count`` items in the variable ``chunk``, as a list in the variable ``items``.

    ``array_variables`` has, for each array field, one local variable per element.
    """
    source = reader.source
    item = source.allocate_local(singular(items))
    targets: list[str] = []
    conversions: list[str] = []
    for field in node.fields:
        destination = f"{item}.{field.attribute}"
        if isinstance(field.node, nodes.Array):
            elements = array_variables[field.attribute]
            targets += elements
            conversions.append(f"{destination} = [{', '.join(elements)}]")
        elif field.node == nodes.Fixed(nodes.Scalar.UUID):
            raw = source.allocate_local(f"raw_{field.attribute}")
            targets.append(raw)
            conversions.append(f"{destination} = {reader.format_uuid(raw)}")
        else:
            targets.append(destination)

    source.add_line(f"{items} = [*map(new, {source.bind_global(repeat)}({reader.bind_class(node.name)}, {count}))]")
    unpacked_values = f"{source.define_iter_unpack(item_format)}({chunk})"
    with source.open_block(f"for {item}, ({format_targets(targets)}) in zip({items}, {unpacked_values}):"):
        # ``new`` skips ``__init__``, so set the defaults of tagged fields and of those that this version lacks.
        reader.set_defaults(node, item)
        for line in conversions:
            source.add_line(line)
