"""Compares values with type annotations.

No value is changed or consumed. A mismatch describes only the value's type, since the value may be secret. Its path
does include the keys of mappings.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from enum import IntEnum
from functools import cache
from types import NoneType, UnionType
from typing import Any, NamedTuple, Protocol, Union, cast, get_args, get_origin, get_type_hints

_COLLECTIONS = (Collection, Iterable, Sequence)
_UNIONS = (Union, UnionType)

_read_annotations: Callable[[Any], dict[str, Any]] = cache(get_type_hints)


class Mismatch(NamedTuple):
    """A value that does not have the annotated type. ``path`` names it, such as ``topics[0].name``."""

    path: str
    expected: Any
    value: object

    def __str__(self) -> str:
        return f"{self.path}: expected {_describe_annotation(self.expected)}, got {_describe_value_type(self.value)}"


def find_named_mismatches(owner: Any, values: Mapping[str, object], prefix: str = "") -> Iterator[Mismatch]:
    """Yield the mismatches among ``values``, which are the arguments of a function or the fields of a class.

    ``owner`` is that function or class. ``prefix`` is put before each name in the path of a mismatch.
    """
    annotations = _read_annotations(owner)
    for name, value in values.items():
        if name in annotations:
            yield from find_mismatches(prefix + name, value, annotations[name])


def find_field_mismatches(owner: Any, instance: object, prefix: str = "") -> Iterator[Mismatch]:
    """Return the mismatches among those fields of ``instance`` that the dataclass ``owner`` declares."""
    values = {field.name: getattr(instance, field.name, None) for field in dataclasses.fields(owner)}
    return find_named_mismatches(owner, values, prefix)


def find_mismatches(path: str, value: object, expected: Any) -> Iterator[Mismatch]:
    """Yield a mismatch for the value, or for each of its parts, that the annotation ``expected`` does not describe."""
    alternatives = get_args(expected) if get_origin(expected) in _UNIONS else (expected,)
    candidates = [alternative for alternative in alternatives if _has_outer_type(value, alternative)]
    if not candidates:
        yield Mismatch(path, expected, value)
        return

    # Of the members of a union, report the one that the value comes closest to.
    mismatches_by_candidate = [list(_find_inner_mismatches(path, value, candidate)) for candidate in candidates]
    yield from min(mismatches_by_candidate, key=len)


def _has_outer_type(value: object, expected: Any) -> bool:
    """Return whether the value itself has the expected type, regardless of its items or fields."""
    origin = get_origin(expected)
    if origin in _COLLECTIONS:
        # These are iterable, but a caller means them as one value.
        is_single_value = isinstance(value, str | bytes | bytearray | Mapping)
        return isinstance(value, origin) and not is_single_value
    if origin is type:
        return isinstance(value, type) and issubclass(value, _find_base(expected))
    if isinstance(value, bool):
        # A bool is an int to Python, but is not accepted as a number.
        return expected is bool
    if expected is float:
        return isinstance(value, int | float)
    if Protocol in getattr(expected, "__bases__", ()):
        # ``isinstance`` rejects a protocol that is not runtime-checkable, so its members are looked up instead.
        return all(hasattr(value, name) for name in vars(expected) if not name.startswith("_"))
    return isinstance(value, origin or expected)


def _find_inner_mismatches(path: str, value: Any, expected: Any) -> Iterator[Mismatch]:
    """Yield the mismatches among the items of a collection or mapping, or the fields of a dataclass."""
    origin = get_origin(expected)
    # Reading an iterator would consume it.
    if origin in _COLLECTIONS and isinstance(value, Collection):
        item_type = get_args(expected)[0]
        for index, item in enumerate(value):
            yield from find_mismatches(f"{path}[{index}]", item, item_type)
    elif origin is Mapping:
        key_type, item_type = get_args(expected)
        for key, item in value.items():
            yield from find_mismatches(f"a key of {path}", key, key_type)
            yield from find_mismatches(f"{path}[{key!r}]", item, item_type)
    elif dataclasses.is_dataclass(expected):
        yield from find_field_mismatches(expected, value, f"{path}.")


def _find_base(class_annotation: Any) -> type:
    """Return the class X in ``type[X]``, or the bound of X if it is a type variable."""
    parameter = get_args(class_annotation)[0]
    return cast("type", getattr(parameter, "__bound__", parameter))


def _describe_value_type(value: object) -> str:
    if isinstance(value, type):
        return f"the class {value.__name__}"
    if value is None:
        return "None"
    return type(value).__name__


def _describe_annotation(expected: Any) -> str:
    """Describe an annotation in words, such as ``an iterable of str``."""
    origin = get_origin(expected)
    parameters = get_args(expected)
    if origin in _UNIONS:
        return " or ".join(map(_describe_annotation, parameters))
    if origin in _COLLECTIONS:
        return f"an iterable of {_describe_annotation(parameters[0])}"
    if origin is Mapping:
        key_type, item_type = parameters
        return f"a mapping from {_describe_annotation(key_type)} to {_describe_annotation(item_type)}"
    if origin is type:
        return f"a subclass of {_find_base(expected).__name__}"
    if origin is not None:
        return f"a {origin.__name__.lower()}"
    if expected is NoneType:
        return "None"
    if issubclass(expected, IntEnum):
        return f"{expected.__name__} ({', '.join(expected.__members__)})"
    return str(expected.__name__)
