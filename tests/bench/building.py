"""Turns a decoded message of any Python codec into a call that builds an equal message from plain values.

The call is one compiled expression of nested constructors, so it has no cost beyond theirs. Numbers, strings, bytes,
UUIDs and arrays of those exist beforehand.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from tests.bench.timing import Call

ListArguments = Callable[[object], Mapping[str, object] | None]
"""Returns the constructor's keywords for a struct, without those that have their default, and None for other values."""


def compile_builder(message: object, list_arguments: ListArguments) -> Call:
    """Return a call that builds the message and each of its structs anew."""
    namespace: dict[str, object] = {}
    name_by_id: dict[int, str] = {}

    def bind(value: object) -> str:
        name = name_by_id.setdefault(id(value), f"value_{len(name_by_id)}")
        namespace[name] = value
        return name

    def format_expression(value: object) -> str:
        if isinstance(value, list | tuple) and value and list_arguments(value[0]) is not None:
            items = "".join(f"{format_expression(item)}," for item in value)
            return f"[{items}]" if isinstance(value, list) else f"({items})"
        arguments = list_arguments(value)
        if arguments is None:
            return bind(value)
        keywords = ",".join(f"{name}={format_expression(argument)}" for name, argument in arguments.items())
        return f"{bind(type(value))}({keywords})"

    build: Call = eval(f"lambda: {format_expression(message)}", namespace)
    return build
