"""Builds the source of compiled functions: their lines, their variables, and the objects that they use as globals.

A ``struct_format`` is a format of the module ``struct`` without the byte order, which is always big endian. For
example, ``ih`` is an int32 followed by an int16.
"""

from __future__ import annotations

import builtins
import keyword
import math
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from struct import Struct
from types import FunctionType
from typing import Any, cast

from kafkaproto.backends.compiler import runtime
from kafkaproto.errors import Refused
from kafkaproto.layout import nodes
from kafkaproto.layout.text import JAVA_MALFORMED

CODES = {
    nodes.Scalar.BOOL: "?",
    nodes.Scalar.INT8: "b",
    nodes.Scalar.INT16: "h",
    nodes.Scalar.UINT16: "H",
    nodes.Scalar.INT32: "i",
    nodes.Scalar.UINT32: "I",
    nodes.Scalar.INT64: "q",
    nodes.Scalar.FLOAT64: "d",
    nodes.Scalar.UUID: "16s",
}
"""The format code of each scalar type in the module ``struct``."""

MOST_DEPTH = 12
"""The maximum nesting of loops in one function. Python rejects more than 20."""

_MAX_BLOCK_DEPTH = 2 * MOST_DEPTH
"""The limit for nested blocks of any kind, which allows for a condition, such as a null check, around each loop."""

MOST_TAGS = 127
"""The maximum number of tagged fields of a struct in compiled functions.

The encoder writes their count as one byte. The decoder has an ``elif`` branch for each, and Python limits those.
"""

_RESERVED = frozenset(vars(builtins)) | frozenset(vars(runtime)) | {"data", "o", "d", "size"}
"""The names that `Source.allocate_local` avoids. Generated decoders use the last four for their input and position."""


class TooDeep(Exception):  # noqa: N818 - a decision, not an error
    """A message version cannot be compiled, usually for its nesting depth, so the slower reference codec is used."""


def plus(expression: str, number: int) -> str:
    """Return the expression for a sum, such as ``o + 4``, ``o - 1`` or ``o``."""
    if number > 0:
        return f"{expression} + {number}"
    if number < 0:
        return f"{expression} - {-number}"
    return expression


def singular(name: str) -> str:
    """Return a variable name for one item of the array with this name."""
    if name.endswith("s") and not name.endswith("ss"):
        return name.removesuffix("s")
    return f"{name}_item"


def size_of(form: str) -> int:
    """Return the number of bytes of a ``struct`` format."""
    return Struct(f">{form}").size


def format_targets(targets: list[str]) -> str:
    """Return the left side of an assignment that unpacks a tuple."""
    return f"{targets[0]}," if len(targets) == 1 else ", ".join(targets)


class Source:
    """The source of some functions, and their globals."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.globals: dict[str, object] = {"MALFORMED": JAVA_MALFORMED, "Refused": Refused, "new": object.__new__}
        """The globals of the functions.

        ``MALFORMED`` names the error handler that replaces invalid UTF-8 as Java does. ``Refused`` is raised to reject
        input. ``new`` creates an object without running its ``__init__``.
        """
        self.functions: list[list[str]] = []
        """The lines of each finished function."""
        self.sections: dict[str, nodes.TagSection] = {}
        """The tag sections by the names of the functions that read them."""
        self._depth = 0
        self._local_names: dict[str, int] = {}
        """The current function's variables, each with the highest suffix that it has been given."""

    def add_line(self, text: str) -> None:
        """Add a line, which is indented as deep as the current block."""
        self.lines.append("    " * self._depth + text)

    @contextmanager
    def open_block(self, head: str) -> Iterator[None]:
        """Add ``head``, and indent below it what is written inside the ``with`` block."""
        if self._depth > _MAX_BLOCK_DEPTH:
            raise TooDeep
        self.add_line(head)
        self._depth += 1
        line_count = len(self.lines)
        yield
        if len(self.lines) == line_count:
            self.add_line("pass")
        self._depth -= 1

    @contextmanager
    def open_function(self, head: str) -> Iterator[None]:
        """Write a separate function inside the ``with`` block. It may be begun while another function is written."""
        outer_function = (self.lines, self._depth, self._local_names)
        self.lines = []
        self._depth = 0
        self._local_names = {}
        with self.open_block(f"def {head}:"):
            yield
        self.functions.append(self.lines)
        self.lines, self._depth, self._local_names = outer_function

    def render(self) -> str:
        """Return the source of all functions."""
        return "\n\n\n".join("\n".join(lines) for lines in self.functions) + "\n"

    def allocate_local(self, name: str) -> str:
        """Return an unused name for a local variable: this name, or this name with a numeric suffix."""
        suffix = self._local_names.get(name, 1)
        candidate = name if suffix == 1 else f"{name}_{suffix}"
        while not self._is_unused(candidate):
            suffix += 1
            candidate = f"{name}_{suffix}"
        self._local_names[name] = suffix
        self._local_names.setdefault(candidate, 1)
        return candidate

    def _is_unused(self, name: str) -> bool:
        is_taken = name in self._local_names or name in self.globals
        return not is_taken and name not in _RESERVED and not keyword.iskeyword(name)

    def bind_global(self, value: Any, name: str = "") -> str:
        """Return the name of the global that holds ``value``, such as a runtime function or a message class."""
        name = name or value.__name__
        suffix = 1
        candidate = name
        while candidate in self.globals and self.globals[candidate] is not value:
            suffix += 1
            candidate = f"{name}_{suffix}"
        self.globals[candidate] = value
        return candidate

    def define_global(self, name: str, make: Callable[[], object]) -> str:
        """Define a global unless it exists, and return its name, which must encode everything that it depends on."""
        if name not in self.globals:
            self.globals[name] = make()
        return name

    def define_unpack(self, struct_format: str) -> str:
        """Return the name of a function that unpacks this format at an offset."""
        name = f"READ_{encode_format_as_name(struct_format)}"
        return self.define_global(name, lambda: Struct(f">{struct_format}").unpack_from)

    def define_iter_unpack(self, struct_format: str) -> str:
        """Return the name of a function that unpacks this format repeatedly, up to the end of the data."""
        name = f"EACH_{encode_format_as_name(struct_format)}"
        return self.define_global(name, lambda: Struct(f">{struct_format}").iter_unpack)

    def define_pack(self, struct_format: str) -> str:
        """Return the name of a function that packs this format."""
        name = f"PACK_{encode_format_as_name(struct_format)}"
        return self.define_global(name, lambda: Struct(f">{struct_format}").pack)

    def compile(self, title: str) -> dict[str, FunctionType]:
        """Compile the source, and return the functions by name."""
        namespace = dict(self.globals)
        exec(compile(self.render(), f"<kafkaproto {title}>", "exec", dont_inherit=True), namespace)
        return cast("dict[str, FunctionType]", namespace)


def encode_format_as_name(struct_format: str) -> str:
    """Return a ``struct`` format as part of an identifier. Only the code of a boolean is not a letter or digit."""
    return struct_format.replace("?", "o")


def literal(source: Source, value: object, name: str) -> str:
    """Return the expression for a default that is neither a list nor a struct."""
    if value is None or isinstance(value, bool | int | str | bytes):
        return repr(value)
    # Infinity and NaN have no literal.
    if isinstance(value, float) and math.isfinite(value):
        return repr(value)
    return source.bind_global(value, f"DEFAULT_{name}")
