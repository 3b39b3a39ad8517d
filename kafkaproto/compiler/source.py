"""Gathers the source of compiled functions: the lines, their names, and the objects that they use as globals."""

from __future__ import annotations

import builtins
import keyword
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from struct import Struct
from types import FunctionType
from typing import Any, cast

from kafkaproto.compiler import runtime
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
"""The code of each type in the formats of the module ``struct``."""

MOST_DEPTH = 12
"""The most loops within loops in one function. Python rejects more than 20."""

MOST_TAGS = 127
"""The most tagged fields of a struct in compiled functions. When they are written, their number has to fit into one
byte. When they are read, each is an ``elif`` branch, and Python limits the number of these.
"""

_RESERVED = frozenset(vars(builtins)) | frozenset(vars(runtime)) | {"data", "o", "d", "size"}


class TooDeep(Exception):  # noqa: N818 - a decision, not an error
    """The layout cannot be compiled, usually for its nesting depth, so the reference codec is used."""


def plus(expression: str, number: int) -> str:
    """The expression for the sum, such as ``o + 4``, ``o - 1`` or ``o``."""
    return f"{expression} + {number}" if number > 0 else f"{expression} - {-number}" if number else expression


def singular(name: str) -> str:
    """A name for one item of an array with this name."""
    return name[:-1] if name.endswith("s") and not name.endswith("ss") else f"{name}_item"


def size_of(form: str) -> int:
    """The number of bytes of a format."""
    return Struct(f">{form}").size


class Source:
    """The source of some functions, and their globals."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.names: dict[str, Any] = {"MALFORMED": JAVA_MALFORMED, "Refused": Refused, "new": object.__new__}
        self.functions: list[list[str]] = []
        self.sections: dict[str, nodes.TagSection] = {}
        """The tag sections by the names of the functions that read them."""
        self._depth = 0
        self._taken: dict[str, int] = {}
        """The names in use, each with the highest number that was added to it."""

    # -- Text

    def line(self, text: str) -> None:
        """Add a line, which is indented as deep as the current block."""
        self.lines.append("    " * self._depth + text)

    @contextmanager
    def block(self, head: str) -> Iterator[None]:
        """Add ``head``, and indent below it what is written inside the ``with`` block."""
        if self._depth > 2 * MOST_DEPTH:
            raise TooDeep
        self.line(head)
        self._depth += 1
        before = len(self.lines)
        yield
        if len(self.lines) == before:
            self.line("pass")
        self._depth -= 1

    @contextmanager
    def function(self, head: str) -> Iterator[None]:
        """Write a separate function inside the ``with`` block. It may be begun while another function is written."""
        lines, depth, taken = self.lines, self._depth, self._taken
        self.lines, self._depth, self._taken = [], 0, {}
        with self.block(f"def {head}:"):
            yield
        self.functions.append(self.lines)
        self.lines, self._depth, self._taken = lines, depth, taken

    def text(self) -> str:
        """The source of all functions."""
        return "\n\n\n".join("\n".join(lines) for lines in self.functions) + "\n"

    # -- Names

    def fresh(self, name: str) -> str:
        """A name for a new local variable."""
        number = self._taken.get(name, 1)
        found = name if number == 1 else f"{name}_{number}"
        while found in self._taken or found in _RESERVED or found in self.names or keyword.iskeyword(found):
            number += 1
            found = f"{name}_{number}"
        self._taken[name] = number
        self._taken.setdefault(found, 1)
        return found

    def use(self, thing: Any, name: str = "") -> str:
        """The name of the global that holds ``thing``, such as a function of the runtime or a message's class."""
        name = name or thing.__name__
        number = 1
        found = name
        while found in self.names and self.names[found] is not thing:
            number += 1
            found = f"{name}_{number}"
        self.names[found] = thing
        return found

    def once(self, name: str, make: Callable[[], Any]) -> str:
        """The global with this name. It is computed once, so the name must encode everything it depends on."""
        if name not in self.names:
            self.names[name] = make()
        return name

    def reader(self, form: str) -> str:
        """The name of a function that reads this format at an offset."""
        return self.once(f"READ_{_spelled(form)}", lambda: Struct(f">{form}").unpack_from)

    def each(self, form: str) -> str:
        """The name of a function that reads this format repeatedly, up to the end of the data."""
        return self.once(f"EACH_{_spelled(form)}", lambda: Struct(f">{form}").iter_unpack)

    def packer(self, form: str) -> str:
        """The name of a function that packs this format."""
        return self.once(f"PACK_{_spelled(form)}", lambda: Struct(f">{form}").pack)

    # -- Code

    def compiled(self, title: str) -> dict[str, FunctionType]:
        """Compile the source, and return the functions by name."""
        namespace: dict[str, Any] = dict(self.names)
        exec(compile(self.text(), f"<kafkaproto {title}>", "exec", dont_inherit=True), namespace)
        return cast("dict[str, FunctionType]", namespace)


def _spelled(form: str) -> str:
    return form.replace("?", "o")


def literal(source: Source, value: object, name: str) -> str:
    """The expression for a default that is neither a list nor a struct."""
    if value is None or isinstance(value, bool | int | str | bytes):
        return repr(value)
    if isinstance(value, float):
        return repr(value) if value - value == 0 else source.use(value, f"DEFAULT_{name}")
    return source.use(value, f"DEFAULT_{name}")
