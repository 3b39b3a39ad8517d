"""Generates the source of ``decode(data, o)``, which returns a message and the offset after it.

The input is a *layout*: a tree of nodes that describes the bytes of one version. HeartbeatResponse v1 becomes::

    def decode(data, o):
        if type(data) is not bytes: data = view_bytes(data)
        message = new(HeartbeatResponse)
        message.unknown_tagged_fields = ()
        message.throttle_time_ms, message.error_code = READ_ih(data, o)
        return message, o + 6

``new`` is ``object.__new__``, which skips ``__init__``, so the function must set every attribute. Formats are those of
the module ``struct``: ``i`` is an int32, ``h`` an int16, ``b`` an int8, ``B`` an unsigned byte and ``?`` a boolean.

``data`` is ``bytes`` or a flat view of the caller's buffer. A slice of a view shares its memory, so a value is a copy.

Consecutive fields of fixed size are gathered in a *run*, which is unpacked in one call. A run ends with a value that
determines what follows: a length, a number of tagged fields, or the byte that says whether a struct is null.

The generated code addresses a run as ``o`` plus a constant distance, so most fields need not change the variable ``o``.

The *shift* of a length is what its encoding adds to it: 1 in a compact length, and otherwise 0.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import NamedTuple

from kafkaproto.backends.compiler import decoder_arrays, decoder_tags, runtime
from kafkaproto.backends.compiler.source import (
    CODES,
    Source,
    encode_format_as_name,
    format_targets,
    literal,
    plus,
    size_of,
)
from kafkaproto.common.buffers import view_bytes
from kafkaproto.layout import nodes
from kafkaproto.messages.base import Struct as MessageStruct

Classes = Mapping[str, type[MessageStruct]]
"""The class of a message and of each struct in its layout, by name."""

Store = Callable[[str], str]
"""Receives an expression, and returns the statement that stores its value."""

_VarintReader = Callable[[bytes, int, int, int], tuple[int, int]]
"""Receives the data, ``o``, the distance and the first byte of a varint. Returns its value and the new ``o``."""

_INT32_SIGN_BIT = 1 << 31
_MAX_ONE_BYTE_VARINT = 127


class _RunField(NamedTuple):
    """A field of fixed size in a run."""

    code: str
    """The ``struct`` format of the value."""
    target: str
    """The variable or attribute that gets the value."""


class _PendingText(NamedTuple):
    """A string whose length has been read. Its bytes are unpacked together with the following run."""

    length: str
    """The local variable with the encoded length."""
    shift: int
    """What the encoding adds to the length: 1 in a compact string, and otherwise 0."""
    nullable: bool
    store: Store
    name: str
    """The field's name, from which the names of local variables are derived."""


def write_reader(source: Source, layout: nodes.Layout, classes: Classes) -> None:
    """Write ``decode(data, o)``, which returns the message and the offset after it."""
    with source.open_function("decode(data, o)"):
        reader = Reader(source, classes)
        with reader.collect_prologue():
            reader.accept_any_buffer()
            message = source.allocate_local("message")
            reader.read_struct(layout.root, message)
            reader.flush()
            source.add_line(f"return {message}, {reader.run_offset}")


class Reader:
    """Generates the body of one function that reads from ``data`` at ``o``.

    Where a method "reads" a value, it emits the lines that read it. Its string arguments and results are pieces of the
    generated source.
    """

    def __init__(self, source: Source, classes: Classes) -> None:
        self.source = source
        self.classes = classes
        self._run: list[_RunField] = []
        """The fields to read at ``run_offset``."""
        self.distance = 0
        """The number of bytes between ``o`` and the start of the run."""
        self._pending_text: _PendingText | None = None
        self._after_run: list[Callable[[], None]] = []
        self._prologue: dict[str, None] = {}
        """An ordered set of the lines with which the function begins."""

    def create_sibling(self, source: Source) -> Reader:
        """Return a reader for another function, with the same classes."""
        return Reader(source, self.classes)

    @property
    def run_offset(self) -> str:
        """The expression for the offset where the run starts."""
        return plus("o", self.distance)

    @property
    def remaining_bytes(self) -> str:
        """The expression for the number of bytes from the start of the run to the end of the data."""
        return plus("len(data) - o", -self.distance)

    @contextmanager
    def collect_prologue(self) -> Iterator[None]:
        """Insert the lines requested with `add_to_prologue` before everything written in the ``with`` block."""
        lines = self.source.lines
        start = len(lines)
        yield
        lines[start:start] = ["    " + line for line in self._prologue]

    def add_to_prologue(self, line: str) -> None:
        """Add this line to the function's prologue."""
        self._prologue[line] = None

    def accept_any_buffer(self) -> None:
        """Begin the function by replacing a buffer other than ``bytes`` with a flat view of it."""
        self.add_to_prologue(f"if type(data) is not bytes: data = {self.source.bind_global(view_bytes)}(data)")

    def define_data_size(self) -> str:
        """Return the name of the local variable with the size of the data."""
        self.add_to_prologue("size = len(data)")
        return "size"

    def flush_and_advance(self) -> None:
        """Read the run, and set ``o`` to the offset after it."""
        self.flush()
        self.advance()

    def advance(self) -> None:
        """Set ``o`` to the offset where the run starts."""
        if self.distance:
            self.source.add_line(f"o += {self.distance}")
            self.distance = 0

    def add_to_run(self, code: str, target: str) -> None:
        """Add a field with this ``struct`` format to the run, to be read into ``target``."""
        self._run.append(_RunField(code, target))

    def call_after_run(self, action: Callable[[], None]) -> None:
        """Call ``action`` after the run is read. It may write more lines."""
        self._after_run.append(action)

    def flush(self) -> None:
        """Read the run and the pending string before it, then call the actions that waited for them."""
        run = self._run
        pending_text = self._pending_text
        actions = self._after_run
        self._run = []
        self._pending_text = None
        self._after_run = []

        run_format = "".join(field.code for field in run)
        targets = [field.target for field in run]
        if pending_text is not None:
            self._read_text_and_run(pending_text, run_format, targets)
        elif run:
            self._read_run(run_format, targets)
            self.distance += size_of(run_format)
        for action in actions:
            action()

    def _read_run(self, run_format: str, targets: list[str]) -> None:
        # Indexing is faster than unpacking a single byte.
        match run_format:
            case "":
                return
            case "B":
                self.source.add_line(f"{targets[0]} = data[{self.run_offset}]")
            case "?":
                self.source.add_line(f"{targets[0]} = data[{self.run_offset}] != 0")
            case _:
                unpack = self.source.define_unpack(run_format)
                self.source.add_line(f"{format_targets(targets)} = {unpack}(data, {self.run_offset})")

    def _read_text_and_run(self, text: _PendingText, run_format: str, targets: list[str]) -> None:
        """Unpack a string and the run after it in one call, which a table provides for each length of the string."""
        source = self.source
        distance_after_run = self.distance + size_of(run_format)
        table_name = "TEXT_COMPACT" if text.shift else "TEXT"
        if run_format:
            table_name += f"_{encode_format_as_name(run_format)}"
        table = source.define_global(table_name, lambda: runtime.TextThen(text.shift, run_format))
        raw = source.allocate_local(f"raw_{text.name}")

        def read() -> None:
            source.add_line(f"{format_targets([raw, *targets])} = {table}[{text.length}](data, {self.run_offset})")
            source.add_line(f"o += {plus(text.length, distance_after_run - text.shift)}")
            # The error handler MALFORMED replaces invalid UTF-8 as Java does.
            source.add_line(text.store(f'{raw}.decode("utf-8", MALFORMED)'))

        if text.nullable:
            with source.open_block(_format_if_not_null(text.length, text.shift)):
                read()
            with source.open_block("else:"):
                source.add_line(text.store("None"))
                self._read_run(run_format, targets)
                if distance_after_run:
                    source.add_line(f"o += {distance_after_run}")
        else:
            read()
        self.distance = 0

    def read_struct(self, node: nodes.Struct, target: str, *, reject_tags: bool = False) -> list[str]:
        """Create the object and read its fields. Returns the variables that hold its string and array lengths.

        With ``reject_tags``, tagged fields are rejected. This is checked only after the next fields, which are read
        as if there were no tagged ones, so that they can be in the same run.
        """
        source = self.source
        source.add_line(f"{target} = new({self.bind_class(node.name)})")
        self.set_defaults(node, target)
        lengths = []
        for field in node.fields:
            if length := self.read_field(field, target):
                lengths.append(length)
        if node.tags is not None:
            count = source.allocate_local("tags")
            self.add_to_run("B", count)
            if reject_tags:
                self.call_after_run(lambda: self.reject_if(count))
            else:
                self.flush()
                decoder_tags.tag_section(self, node.name, node.tags, target=target, count=count)
        return lengths

    def set_defaults(self, node: nodes.Struct, target: str) -> None:
        """Set the defaults of the fields that the bytes may lack: those of other versions, and tagged ones."""
        self.source.add_line(f"{target}.unknown_tagged_fields = ()")
        for absent in node.absent:
            default = self._format_default(absent.default, absent.struct, absent.attribute)
            self.source.add_line(f"{target}.{absent.attribute} = {default}")
        if node.tags is None:
            return
        for tagged in node.tags.fields:
            field = tagged.field
            default = self._format_default(field.default, nodes.find_struct_name(field.node), field.attribute)
            self.source.add_line(f"{target}.{field.attribute} = {default}")

    def bind_class(self, name: str) -> str:
        """Return the name of the global that holds a struct's class."""
        return self.source.bind_global(self.classes[name])

    def _format_default(self, default: nodes.Default, struct_name: str, name: str) -> str:
        """Return the expression for a default. A list or struct is mutable, so each message gets its own.

        ``name`` is the field's name, and ``struct_name`` that of its struct type, if it has one.
        """
        if default is nodes.Blank.EMPTY_ARRAY:
            return "[]"
        if default is nodes.Blank.NEW_STRUCT:
            return f"{self.bind_class(struct_name)}()"
        return literal(self.source, default, name)

    def reject_if(self, condition: str) -> None:
        """Reject the bytes if the condition holds."""
        with self.source.open_block(f"if {condition}:"):
            self.source.add_line("raise Refused")

    def read_field(self, field: nodes.Field, target: str) -> str:
        """Read one field into an attribute of ``target``.

        Returns the local variable with the length of a string or array, and an empty string for any other field.
        """
        node = field.node
        name = field.attribute
        destination = f"{target}.{name}"

        def store(expression: str) -> str:
            return f"{destination} = {expression}"

        match node:
            case nodes.Fixed():
                self._read_fixed(node, destination, name)
            case nodes.Text():
                return self.read_text(node, store, name)
            case nodes.Blob():
                self.read_blob(node, store, name)
            case nodes.Array():
                return decoder_arrays.array(self, node, store, name)
            case nodes.NullableStruct():
                self._read_nullable_struct(node, store, name)
            case nodes.Struct():
                inner = self.source.allocate_local(name)
                self.read_struct(node, inner)
                self.source.add_line(store(inner))
        return ""

    def _read_fixed(self, node: nodes.Fixed, destination: str, name: str) -> None:
        if node.scalar is nodes.Scalar.UUID:
            raw = self.source.allocate_local(f"raw_{name}")
            self.add_to_run(CODES[node.scalar], raw)
            self.call_after_run(lambda: self.source.add_line(f"{destination} = {self.format_uuid(raw)}"))
        else:
            self.add_to_run(CODES[node.scalar], destination)

    def format_uuid(self, raw: str) -> str:
        """Return the expression that builds a UUID from the sixteen bytes in a local variable."""
        return f"{self.source.bind_global(runtime.uuid_of)}({raw})"

    def read_length(self, name: str, *, compact: bool, fixed_format: str, read_varint: _VarintReader) -> str:
        """Read a length, and return its local variable.

        A compact length is length + 1 in that variable, and 0 for null. ``read_varint`` reads it if it has several
        bytes. Any other length has ``fixed_format``, and is negative for null.
        """
        length = self.source.allocate_local(f"n_{name}")
        length_format = "B" if compact else fixed_format
        self.add_to_run(length_format, length)
        self.flush()
        if compact:
            self._finish_varint(length, read_varint)
        return length

    def _finish_varint(self, variable: str, read_varint: _VarintReader) -> None:
        """Read the remaining bytes of a varint with ``read_varint``, if the byte in ``variable`` is not the last."""
        with self.source.open_block(f"if {variable} > {_MAX_ONE_BYTE_VARINT}:"):
            function = self.source.bind_global(read_varint)
            self.source.add_line(f"{variable}, o = {function}(data, o, {self.distance}, {variable})")

    def read_text(self, node: nodes.Text, store: Store, name: str) -> str:
        """Read a string's length, and return its local variable. The next `flush` reads and stores the string."""
        length = self.read_length(name, compact=node.compact, fixed_format="h", read_varint=runtime.long_length)
        self._pending_text = _PendingText(
            length, shift=int(node.compact), nullable=node.nullable, store=store, name=name
        )
        return length

    def read_blob(self, node: nodes.Blob, store: Store, name: str) -> None:
        """Read a bytes field."""
        source = self.source
        shift = int(node.compact)
        length = self.read_length(name, compact=node.compact, fixed_format="i", read_varint=runtime.long_length)
        end = source.allocate_local(f"end_{name}")
        start = self.run_offset

        def read() -> None:
            source.add_line(f"{end} = {plus(f'o + {length}', self.distance - shift)}")
            # A slice past the end of the data would be truncated without an error.
            self.reject_if(f"{end} > {self.define_data_size()}")
            source.add_line(store(f"data[{start}:{end}] if type(data) is bytes else data[{start}:{end}].tobytes()"))
            source.add_line(f"o = {end}")

        self.read_unless_null(length, shift, nullable=node.nullable, store=store, read=read)

    def read_unless_null(
        self, length: str, shift: int, *, nullable: bool, store: Store, read: Callable[[], None]
    ) -> None:
        """Call ``read`` for a value that is not null. Store null as ``None`` if ``nullable``, or else reject it.

        ``read`` must leave ``o`` at the end of the value, since the distance is 0 after either branch.
        """
        if nullable:
            with self.source.open_block(_format_if_not_null(length, shift)):
                read()
            with self.source.open_block("else:"):
                self.source.add_line(store("None"))
                self.advance()
        else:
            is_null = f"not {length}" if shift else f"{length} < 0"
            self.reject_if(is_null)
            read()
        self.distance = 0

    def _read_nullable_struct(self, node: nodes.NullableStruct, store: Store, name: str) -> None:
        """Read the marker that says whether the struct is null, and then the struct unless it is."""
        source = self.source
        marker = source.allocate_local(f"has_{name}")
        if node.tagged:
            # In a tagged field the marker is an unsigned varint, which Kafka keeps in a signed int.
            self.add_to_run("B", marker)
            self.flush()
            self._finish_varint(marker, runtime.varint)
            is_present = f"0 < {marker} < {_INT32_SIGN_BIT}"
        else:
            self.add_to_run("b", marker)
            self.flush()
            is_present = f"{marker} >= 0"
        # Both branches must end with the same distance, so it is made 0 before them.
        self.advance()
        inner = source.allocate_local(name)
        with source.open_block(f"if {is_present}:"):
            self.read_struct(node.struct, inner)
            self.flush_and_advance()
            source.add_line(store(inner))
        with source.open_block("else:"):
            source.add_line(store("None"))


def _format_if_not_null(length: str, shift: int) -> str:
    """Return the head of a block that runs unless the encoded length means null."""
    return f"if {length}:" if shift else f"if {length} >= 0:"
