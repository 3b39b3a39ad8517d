"""Converts a caller's values to the types of their annotations, or rejects them.

A ``TypeError`` describes only the value's type, since the value may be secret. Its path does include the keys of
mappings.
"""

from __future__ import annotations

import copy
import dataclasses
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from enum import Enum, IntEnum
from functools import cache
from types import NoneType, UnionType
from typing import Any, Protocol, Union, cast, get_args, get_origin, get_type_hints

from kafkaproto.client.errors import ConfigError

_COLLECTIONS = (Collection, Iterable, Sequence, tuple)
_UNIONS = (Union, UnionType)

read_annotations: Callable[[Any], dict[str, Any]] = cache(get_type_hints)
"""Return the annotations of a function or class. They are resolved on first use, which keeps imports fast."""


def convert_value(path: str, value: Any, expected: Any) -> Any:
    """Return the value as the type that the annotation ``expected`` describes. ``path`` names the value in errors.

    A whole number becomes an int, and a code becomes the member of an enum. Any iterable becomes a tuple, so that a
    retry can read it again. The items of a collection or mapping and the fields of a dataclass are converted in a copy.

    Raises ``TypeError`` for a value of another type, and ``ConfigError`` for a code that the enum lacks.
    """
    alternatives = get_args(expected) if get_origin(expected) in _UNIONS else (expected,)
    errors = []
    for alternative in alternatives:
        if _has_outer_type(value, alternative):
            try:
                return _convert_to(path, value, alternative)
            except TypeError as error:
                # A union may have another type of mapping.
                errors.append(error)
    if errors:
        raise errors[0]
    raise TypeError(f"{path}: expected {_describe_annotation(expected)}, got {_describe_value_type(value)}")


def convert_fields(owner: Any, instance: object, prefix: str = "") -> None:
    """Convert the fields that the frozen dataclass ``owner`` declares, in place. ``prefix`` begins their paths."""
    for name, expected in read_annotations(owner).items():
        object.__setattr__(instance, name, convert_value(prefix + name, getattr(instance, name), expected))


def _has_outer_type(value: object, expected: Any) -> bool:
    """Return whether the value itself can have the expected type, regardless of its items or fields."""
    if type(value) is expected:
        return True
    if isinstance(value, bool):
        # A bool is an int to Python, but is not accepted as a number.
        return False
    if expected is int:
        return value.is_integer() if isinstance(value, float) else hasattr(type(value), "__index__")
    if expected is float:
        return isinstance(value, int | float)

    origin = get_origin(expected)
    if origin in _COLLECTIONS:
        # These are iterable, but a caller means them as one value.
        return isinstance(value, Iterable) and not isinstance(value, str | bytes | bytearray | Mapping)
    if origin is type:
        return isinstance(value, type) and issubclass(value, _find_base(expected))
    if origin is not None:
        return isinstance(value, origin)
    if issubclass(expected, IntEnum):
        # A member of another enum is a mistake.
        return isinstance(value, int) and not isinstance(value, Enum)
    if Protocol in expected.__bases__:
        # ``isinstance`` rejects a protocol that is not runtime-checkable, so its members are looked up instead.
        return all(hasattr(value, name) for name in vars(expected) if not name.startswith("_"))
    return isinstance(value, expected)


def _convert_to(path: str, value: Any, expected: Any) -> Any:
    """Convert a value that `_has_outer_type` has accepted."""
    if expected is int:
        return int(value)

    origin = get_origin(expected)
    if origin in _COLLECTIONS:
        item_type = get_args(expected)[0]
        return tuple(convert_value(f"{path}[{index}]", item, item_type) for index, item in enumerate(value))
    if origin is Mapping:
        key_type, item_type = get_args(expected)
        return {
            convert_value(f"a key of {path}", key, key_type): convert_value(f"{path}[{key!r}]", item, item_type)
            for key, item in value.items()
        }
    if origin is not None:
        return value

    if issubclass(expected, IntEnum):
        try:
            return expected(value)
        except ValueError:
            raise ConfigError(path, f"expected one of {', '.join(expected.__members__)}, got {value}") from None
    if dataclasses.is_dataclass(expected):
        value = copy.copy(value)
        convert_fields(expected, value, f"{path}.")
    return value


def _find_base(class_annotation: Any) -> type:
    """Return the class X in ``type[X]``, or the bound of X if it is a type variable."""
    parameter = get_args(class_annotation)[0]
    return cast("type", getattr(parameter, "__bound__", parameter))


def _describe_value_type(value: object) -> str:
    if isinstance(value, type):
        return f"the class {value.__name__}"
    if value is None:
        return "None"
    if isinstance(value, float) and not value.is_integer():
        return "a float that is not whole"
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
