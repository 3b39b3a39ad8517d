"""Generates the source of ``encode(message)``, which returns the bytes of a message.

The input is a *layout*: a tree of nodes that describes the bytes of one version. HeartbeatResponse v1 becomes::

    def encode(message):
        if type(message) is not HeartbeatResponse:
            raise Refused
        if message.unknown_tagged_fields is not NO_TAGS:
            raise Refused
        return PACK_ih(message.throttle_time_ms, message.error_code)

Formats are those of the module ``struct``: ``i`` is an int32, ``h`` an int16, ``B`` an unsigned byte and ``s`` bytes.

Values are gathered in a *segment*, which is packed by one call of ``pack``. It may have values of fixed size, and some
with a length, for which a table keeps a ``Struct`` per length. The bytes of several segments are joined as *pieces*.

The *shift* of a length is what its encoding adds to it: 1 in a compact length, and otherwise 0.

The function rejects invalid values and some valid ones, such as unknown tagged fields or a subclass of a struct. The
slower reference codec then encodes the message or reports the error.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import NamedTuple

from kafkaproto.backends.compiler import encoder_arrays, encoder_tags, runtime
from kafkaproto.backends.compiler.decoder import Classes
from kafkaproto.backends.compiler.source import CODES, Source, encode_format_as_name, literal, plus, size_of
from kafkaproto.layout import nodes

FRAME_LENGTH = "frame_length"
"""A placeholder for the frame's length in its first segment."""

_NULL_LENGTH = -1

Place = Callable[[nodes.Field], str]
"""Returns the expression for the value of a field."""


class Part(NamedTuple):
    """A part of a segment: values of fixed size, or a length and the value with that length."""

    code: str
    """The ``struct`` format of the values, or of the length."""
    values: tuple[str, ...] = ()
    """The expressions for the values."""
    length: str = ""
    """The local variable with the encoded length, if the part has one."""
    shift: int = 0
    """What the encoding adds to the length: 1 in a compact one, and otherwise 0."""
    element: str = ""
    """The ``struct`` format of one element of the value, which is ``s`` for a string."""


def write_writer(source: Source, layout: nodes.Layout, classes: Classes) -> None:
    """Write ``encode(message)``, which returns the bytes."""
    with source.open_function("encode(message)"):
        writer = Writer(source, classes)
        message = source.allocate_local("message")
        with writer.collect_bytes():
            writer.write_struct(layout.root, message)
        source.add_line(f"return {writer.bytes_expression}")


class Writer:
    """Generates the body of one function that returns bytes.

    Where a method "writes" a value, it emits the lines that write it. Its string arguments and results are pieces of
    the generated source.
    """

    def __init__(self, source: Source, classes: Classes) -> None:
        self.source = source
        self.classes = classes
        self.segment: list[Part] = []
        self._pieces_variable = ""
        self._piece_count = 0
        self.bytes_expression = ""
        """The expression for all bytes, which `collect_bytes` sets."""
        self.has_frame_length = False
        """Whether ``bytes_expression`` includes the length of a frame."""

    @contextmanager
    def collect_bytes(self) -> Iterator[None]:
        """Set ``bytes_expression`` to the expression for all bytes that are written inside the ``with`` block.

        If they are a single segment, this is the call that packs it. Otherwise the pieces are joined.
        """
        source = self.source
        # Blocks nest: the value of a tagged field is encoded separately, because its size precedes it.
        outer_state = (self.segment, self._pieces_variable, self._piece_count)
        self.segment = []
        self._pieces_variable = source.allocate_local("parts")
        self._piece_count = 0
        lines = source.lines
        setup_start = len(lines)
        source.add_line(f"{self._pieces_variable} = []")
        source.add_line(f"add_{self._pieces_variable} = {self._pieces_variable}.append")
        setup_end = len(lines)

        yield

        if self._piece_count:
            self.flush()
            self.bytes_expression = f'b"".join({self._pieces_variable})'
            self.has_frame_length = False
        else:
            # A single segment needs no list of pieces.
            del lines[setup_start:setup_end]
            self.has_frame_length = self._fill_frame_length()
            self.bytes_expression = self._pack_segment() or 'b""'
        self.segment, self._pieces_variable, self._piece_count = outer_state

    def _fill_frame_length(self) -> bool:
        """Put the frame's length into its only segment, if the lengths of its strings determine its size.

        Returns whether that was possible.
        """
        has_varint_or_array = any(part.shift or part.element not in ("", "s") for part in self.segment)
        if not _starts_frame(self.segment) or has_varint_or_array:
            return False
        fixed_size = sum(size_of(part.code) for part in self.segment[1:])
        string_sizes = [f"len({part.values[0]})" for part in self.segment if part.element == "s"]
        frame_length = " + ".join([str(fixed_size), *string_sizes])
        self.segment[0] = Part("i", values=(frame_length,))
        return True

    def append_piece(self, expression: str) -> None:
        """Append the bytes of an expression to the output."""
        self.source.add_line(f"add_{self._pieces_variable}({expression})")
        self._piece_count += 1

    def append_pieces(self, expression: str) -> None:
        """Append a list of bytes to the output."""
        self.source.add_line(f"{self._pieces_variable} += {expression}")
        self._piece_count += 1

    def add_fixed(self, code: str, *values: str) -> None:
        """Add values of fixed size to the segment."""
        self.segment.append(Part(code, values))

    def add_sized(self, code: str, *, length: str, shift: int, element: str, value: str) -> None:
        """Add a length and its value to the segment. `Part` describes the arguments."""
        self.segment.append(Part(code, values=(value,), length=length, shift=shift, element=element))

    def flush(self) -> None:
        """Write the segment as a piece of its own, and begin a new one."""
        if self.segment:
            self.append_piece(self._pack_segment())

    def _pack_segment(self) -> str:
        """Return the expression for the segment's bytes, and begin a new segment."""
        segment = self.segment
        self.segment = []
        # A frame length that is still a placeholder is prepended by the caller.
        if _starts_frame(segment):
            del segment[0]

        lengths = [part.length for part in segment if part.length]
        values: list[str] = []
        for part in segment:
            if part.length:
                values.append(part.length)
            values += part.values
        arguments = ", ".join(values)

        if lengths:
            table = self.source.define_global(
                _name_packs_table(segment), lambda: runtime.Packs(_describe_parts(segment))
            )
            return f"{table}[{', '.join(lengths)}]({arguments})"
        segment_format = "".join(part.code for part in segment)
        if values:
            return f"{self.source.define_pack(segment_format)}({arguments})"
        if segment_format:
            # The segment has only pad bytes, which are zero.
            return repr(bytes(size_of(segment_format)))
        return ""

    @property
    def sized_parts(self) -> list[Part]:
        """The parts of the segment that have a length."""
        return [part for part in self.segment if part.length]

    def reject_if(self, condition: str) -> None:
        """Reject the message if the condition holds, leaving it to the reference codec."""
        with self.source.open_block(f"if {condition}:"):
            self.source.add_line("raise Refused")

    def write_struct(self, node: nodes.Struct, target: str) -> None:
        """Write an object's fields."""
        self.reject_if(f"type({target}) is not {self.bind_class(node.name)}")
        for condition in self.iter_rejection_conditions(node, target):
            self.reject_if(condition)
        self.write_fields(node, lambda field: f"{target}.{field.attribute}")

    def iter_rejection_conditions(self, node: nodes.Struct, target: str) -> Iterator[str]:
        """Yield the conditions that reject an object.

        They are unknown tagged fields, and each set, non-ignorable field that this version lacks.
        """
        yield f"{target}.unknown_tagged_fields is not {self.source.bind_global((), 'NO_TAGS')}"
        yield from self.iter_absent_conditions(node, lambda attribute: f"{target}.{attribute}")

    def iter_absent_conditions(self, node: nodes.Struct, format_value: Callable[[str], str]) -> Iterator[str]:
        """Yield for each non-ignorable field that this version lacks the condition that it is set."""
        for absent in node.absent:
            if not absent.ignorable:
                yield self.format_is_not_default(
                    format_value(absent.attribute), absent.default, struct_name=absent.struct, name=absent.attribute
                )

    def bind_class(self, name: str) -> str:
        """Return the name of the global that holds a struct's class."""
        return self.source.bind_global(self.classes[name])

    def format_is_not_default(self, value: str, default: nodes.Default, *, struct_name: str, name: str) -> str:
        """Return the condition that a value is not the default.

        ``struct_name`` names the field's struct type, if it has one, and ``name`` is the name of the field.
        """
        match default:
            case nodes.Blank.EMPTY_ARRAY:
                # A tuple is written like a list, so an empty one is a default too.
                return f"{value} != [] and {value} != ()"
            case nodes.Blank.NEW_STRUCT:
                default_struct = self.source.define_global(f"DEFAULT_{struct_name}", self.classes[struct_name])
                return f"{value} != {default_struct}"
            case _:
                return f"{value} != {literal(self.source, default, name)}"

    def write_fields(self, node: nodes.Struct, place: Place) -> None:
        """Write the fields and the tag section."""
        for field in node.fields:
            self.write_value(field.node, place(field), field.attribute)
        if node.tags is not None:
            encoder_tags.tag_section(self, node.tags, place)

    def write_value(self, node: nodes.Node, expression: str, name: str) -> None:
        """Write the value of an expression, which may be evaluated more than once."""
        match node:
            case nodes.Fixed():
                self._write_fixed(node, expression, name)
            case nodes.Text():
                self._write_text(node, expression, name)
            case nodes.Blob():
                self._write_blob(node, expression, name)
            case nodes.Array():
                encoder_arrays.array(self, node, expression, name)
            case nodes.NullableStruct():
                self._write_nullable_struct(node, expression, name)
            case nodes.Struct():
                inner = self.assign_local(expression, name)
                self.write_struct(node, inner)

    def assign_local(self, expression: str, name: str) -> str:
        """Return a local variable with the expression's value: the expression itself if it is a name, or a new one."""
        if expression.isidentifier():
            return expression
        local = self.source.allocate_local(name)
        self.source.add_line(f"{local} = {expression}")
        return local

    def _write_fixed(self, node: nodes.Fixed, expression: str, name: str) -> None:
        match node.scalar:
            case nodes.Scalar.UUID:
                local = self.assign_local(expression, name)
                self.reject_if(f"type({local}) is not {self.bind_uuid_class()}")
                self.add_fixed(CODES[nodes.Scalar.UUID], self.format_uuid_bytes(local))
            case nodes.Scalar.BOOL:
                # ``struct`` would pack the truth value of any object.
                self.reject_if(f"type({expression}) is not bool")
                self.add_fixed(CODES[nodes.Scalar.BOOL], expression)
            case scalar:
                self.add_fixed(CODES[scalar], expression)

    def bind_varints(self) -> str:
        """Return the name of the global table of varints."""
        return self.source.bind_global(runtime.varints, "varints")

    @staticmethod
    def format_uuid_bytes(expression: str) -> str:
        """Return an expression for the sixteen bytes of a UUID, which is faster than its property ``bytes``."""
        return f'{expression}.int.to_bytes(16, "big")'

    def bind_uuid_class(self) -> str:
        """Return the name of the global that holds ``uuid.UUID``."""
        return self.source.bind_global(runtime.UUID)

    @contextmanager
    def branch_on_null(
        self, node: nodes.Text | nodes.Blob | nodes.Array, value: str, *, if_null: str, length: str
    ) -> Iterator[None]:
        """Make the lines of the ``with`` block skip a null value, if the node is nullable.

        For null, the statement ``if_null`` runs instead, and the variable ``length`` gets the encoded length of null.
        """
        if not node.nullable:
            yield
            return
        shift = int(node.compact)
        with self.source.open_block(f"if {value} is None:"):
            self.source.add_line(if_null)
            self.source.add_line(f"{length} = {_NULL_LENGTH + shift}")
        with self.source.open_block("else:"):
            yield

    def _write_text(self, node: nodes.Text, expression: str, name: str) -> None:
        source = self.source
        shift = int(node.compact)
        # The table has a function for each combination of lengths, so a string shares its segment with no other length.
        if self.sized_parts:
            self.flush()
        value = self.assign_local(expression, name) if node.nullable else expression
        encoded = source.allocate_local(f"utf8_{name}")
        length = source.allocate_local(f"n_{name}")

        with self.branch_on_null(node, value, if_null=f'{encoded} = b""', length=length):
            # As a function, and not as a method of the value, it rejects everything but strings. It also rejects single
            # surrogates, which the reference codec then writes.
            source.add_line(f"{encoded} = {source.bind_global(str.encode, 'utf8')}({value})")
            source.add_line(f"{length} = {plus(f'len({encoded})', shift)}")
        length_format = "B" if node.compact else "h"
        self.add_sized(length_format, length=length, shift=shift, element="s", value=encoded)

    def _write_blob(self, node: nodes.Blob, expression: str, name: str) -> None:
        source = self.source
        shift = int(node.compact)
        value = self.assign_local(expression, name)
        length = source.allocate_local(f"n_{name}")

        with self.branch_on_null(node, value, if_null=f'{value} = b""', length=length):
            with source.open_block(f"if type({value}) is not bytes:"):
                source.add_line(f"{value} = {source.bind_global(runtime.blob)}({value})")
            source.add_line(f"{length} = {plus(f'len({value})', shift)}")

        self.write_length(length, shift)
        self.append_piece(value)

    def write_length(self, length: str, shift: int) -> None:
        """Write a length without its value, and end the segment."""
        is_compact = shift != 0
        if not is_compact:
            self.add_fixed("i", length)
        elif self.segment and not self.sized_parts:
            # One call packs the varint together with the fixed-size values before it.
            self.segment.append(Part("B", length=length, shift=shift))
        else:
            # A varint on its own needs no packing, and a second length would multiply the entries of the table.
            self.flush()
            self.append_piece(f"{self.bind_varints()}[{length}]")
        self.flush()

    def _write_nullable_struct(self, node: nodes.NullableStruct, expression: str, name: str) -> None:
        """Write the marker that says whether the struct is null, and then the struct unless it is."""
        source = self.source
        value = self.assign_local(expression, name)
        # The pending values precede both branches, so they must be written outside them.
        self.flush()
        # The marker of a tagged struct is an unsigned varint, and any other is a signed byte.
        null_marker = b"\0" if node.tagged else b"\xff"
        with source.open_block(f"if {value} is None:"):
            self.append_piece(repr(null_marker))
        with source.open_block("else:"):
            present_marker = "1"
            self.add_fixed("B", present_marker)
            self.write_struct(node.struct, value)
            self.flush()


def _starts_frame(segment: list[Part]) -> bool:
    return bool(segment) and segment[0].values == (FRAME_LENGTH,)


def _name_packs_table(segment: list[Part]) -> str:
    """Return a name for a segment's table that encodes everything that the table depends on."""
    description = ""
    for part in segment:
        if part.length:
            description += f"_{part.code}{part.shift}{part.element}_"
        else:
            description += part.code
    return f"PACKS_{encode_format_as_name(description).strip('_')}"


def _describe_parts(segment: list[Part]) -> list[tuple[str, int] | tuple[str, int, str]]:
    """Return a segment in the form that ``runtime.Packs`` takes."""
    descriptions: list[tuple[str, int] | tuple[str, int, str]] = []
    for part in segment:
        if part.length:
            descriptions.append((part.code, part.shift, part.element))
        else:
            descriptions.append((part.code, len(part.values)))
    return descriptions
