"""Generates the source that reads arrays.

Numbers are unpacked in one call, and structs several at a time where possible. Other elements are read one by one.

The generated code reads ``data`` at the offset ``o`` plus the constant ``reader.distance``.
``reader.advance`` adds that distance to ``o``. The reader's *run* queues fixed-size values, which one call unpacks when
the reader is flushed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.backends.compiler import decoder_runs, runtime
from kafkaproto.backends.compiler.source import CODES, encode_format_as_name, plus, singular
from kafkaproto.layout import nodes

if TYPE_CHECKING:
    from kafkaproto.backends.compiler.decoder import Reader, Store


def array(reader: Reader, node: nodes.Array, store: Store, name: str) -> str:
    """Emit the lines that read an array, and return the name of the local variable with its encoded length.

    ``store`` turns the expression for the list into the statement that stores it. ``name`` is the field's name.
    """
    element = node.element
    if isinstance(element, nodes.Fixed) and element.scalar is not nodes.Scalar.UUID:
        return _read_numbers(reader, node, element.scalar, store=store, name=name)
    source = reader.source
    # A compact length is the count + 1.
    shift = int(node.compact)
    length = reader.read_length(name, compact=node.compact, fixed_format="i", read_varint=runtime.long_count)
    count = plus(length, -shift)
    # A one-byte compact count needs no check: an invalid one fails at the end of the data. `long_count` checks larger
    # ones.
    if not node.compact:
        remaining_bytes = plus(f"{reader.define_data_size()} - o", -reader.distance)
        # Each element takes at least one byte.
        reader.reject_if(f"{count} > {remaining_bytes} or {count} > {nodes.MAX_ELEMENTS}")
    # Every iteration runs the same lines, so each element must start at ``o`` itself.
    reader.advance()

    def read() -> None:
        items = source.allocate_local(name)
        if not isinstance(element, nodes.Struct):
            source.add_line(f"{items} = []")
            source.add_line(store(items))
            with source.open_block(f"for _ in range({count}):"):
                _read_element(reader, element, items)
                reader.flush_and_advance()
        elif decoder_runs.is_fixed(element):
            decoder_runs.fixed_items(reader, element, count=count, items=items, store=store)
        elif decoder_runs.is_regular(element):
            # The elements have only fixed-size fields and compact arrays of numbers, such as replica ids.
            decoder_runs.regular_items(reader, element, count=count, items=items, store=store)
        else:
            decoder_runs.plain_items(reader, element, count=count, items=items, store=store)

    reader.read_unless_null(length, shift, nullable=node.nullable, store=store, read=read)
    return length


def _read_numbers(reader: Reader, node: nodes.Array, scalar: nodes.Scalar, store: Store, name: str) -> str:
    """Read an array of numbers in one call, which a table provides for each length."""
    source = reader.source
    shift = int(node.compact)
    code = CODES[scalar]
    length = reader.read_length(name, compact=node.compact, fixed_format="i", read_varint=runtime.long_length)
    table_prefix = "NUMBERS_COMPACT" if node.compact else "NUMBERS"
    table = source.define_global(f"{table_prefix}_{encode_format_as_name(code)}", lambda: runtime.Numbers(shift, code))

    def read() -> None:
        # A starred target would take three times as long as this list.
        source.add_line(store(f"[*{table}[{length}](data, {reader.run_offset})]"))
        # A compact length counts one element too many, which the constant term subtracts.
        byte_count = f"{scalar.size} * {length}" if scalar.size > 1 else length
        source.add_line(f"o += {plus(byte_count, reader.distance - shift * scalar.size)}")

    if node.nullable:
        reader.read_unless_null(length, shift, nullable=True, store=store, read=read)
    else:
        # Null needs no check, since the table rejects its length.
        read()
        reader.distance = 0
    return length


def _read_element(reader: Reader, element: nodes.Fixed | nodes.Text | nodes.Blob, items: str) -> None:
    """Read one string, bytes value or UUID, and append it to the list in the variable ``items``."""

    def store(expression: str) -> str:
        return f"{items}.append({expression})"

    match element:
        case nodes.Text():
            reader.read_text(element, store, singular(items))
        case nodes.Blob():
            reader.read_blob(element, store, singular(items))
        case nodes.Fixed():
            raw = reader.source.allocate_local(f"raw_{singular(items)}")
            reader.add_to_run(CODES[element.scalar], raw)
            reader.call_after_run(lambda: reader.source.add_line(store(reader.format_uuid(raw))))
