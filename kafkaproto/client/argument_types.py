"""Converts a caller's values to the types of their annotations, or rejects them.

A whole number becomes an int, and a code becomes the member of an enum. Any iterable becomes a tuple, so that a retry
can read it again. A mapping or a dataclass is copied if one of its values needs conversion.

A ``TypeError`` describes only the value's type, since the value may be secret. Its path does include the keys of
mappings. Each annotation is analysed once, and a path is built only for an error, since a call may have thousands of
items.
"""

from __future__ import annotations

import copy
import dataclasses
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from enum import Enum, IntEnum
from functools import cache, partial
from types import NoneType, UnionType
from typing import Any, Protocol, TypeVar, Union, cast, get_args, get_origin, get_type_hints

from kafkaproto.client.errors import ConfigError

_COLLECTIONS = (Collection, Iterable, Sequence, tuple)
_UNIONS = (Union, UnionType)
_SINGLE_VALUES = (str, bytes, bytearray, Mapping)
"""These are iterable, but a caller means them as one value."""


class _InvalidValueError(Exception):
    """A value that can't be converted. Each enclosing value adds its part of the path."""

    def __init__(self, reason: str, *, has_valid_type: bool = False) -> None:
        self._reason = reason
        self._has_valid_type = has_valid_type
        self.prefix = ""
        self.suffix = ""

    def build_error(self, name: str) -> Exception:
        """Return the error for the caller, whose argument has this name."""
        path = f"{self.prefix}{name}{self.suffix}"
        return ConfigError(path, self._reason) if self._has_valid_type else TypeError(f"{path}: {self._reason}")


class Converter:
    """Converts values to the type that the annotation ``expected`` describes."""

    def __init__(self, expected: Any) -> None:
        if isinstance(expected, TypeVar):
            expected = expected.__bound__
        alternatives = get_args(expected) if get_origin(expected) in _UNIONS else (expected,)
        self._expected = expected
        self._alternatives = [(_build_test(option), _build_conversion(option)) for option in alternatives]
        self.plain_types = frozenset(
            option for option in alternatives if get_origin(option) is None and not dataclasses.is_dataclass(option)
        )
        """The types whose direct instances stay as they are."""

    def convert(self, name: str, value: Any) -> Any:
        """Return the converted value. ``name`` is the value's name in errors.

        Raises ``TypeError`` for a value of another type, and ``ConfigError`` for a code that the enum lacks.
        """
        try:
            return self.convert_part(value)
        except _InvalidValueError as error:
            raise error.build_error(name) from None

    def convert_part(self, value: Any) -> Any:
        """Return the converted value, or raise an error whose path the caller completes."""
        if type(value) in self.plain_types:
            return value
        first_error = None
        for has_outer_type, convert in self._alternatives:
            if has_outer_type(value):
                try:
                    return convert(value)
                except _InvalidValueError as error:
                    # A union may have another type of mapping.
                    first_error = first_error or error
        raise first_error or _InvalidValueError(
            f"expected {_describe_annotation(self._expected)}, got {_describe_value_type(value)}"
        )


@cache
def list_converters(owner: Any) -> dict[str, Converter]:
    """Return a converter for each parameter of a function, or each field of a class.

    The annotations are resolved on first use, which keeps imports fast.
    """
    return {name: Converter(expected) for name, expected in get_type_hints(owner).items() if name != "return"}


def convert_fields(owner: Any, instance: object) -> None:
    """Convert the fields that the frozen dataclass ``owner`` declares, in place."""
    for name, converter in list_converters(owner).items():
        object.__setattr__(instance, name, converter.convert(name, getattr(instance, name)))


def _build_test(expected: Any) -> Callable[[Any], bool]:
    """Return a test of whether a value itself can have the expected type, regardless of its items or fields."""
    origin = get_origin(expected)
    if expected is int:
        return _is_whole_number
    if expected is float:
        return lambda value: isinstance(value, int | float) and not isinstance(value, bool)
    if origin in _COLLECTIONS:
        return lambda value: isinstance(value, Iterable) and not isinstance(value, _SINGLE_VALUES)
    if origin is type:
        return lambda value: isinstance(value, type) and issubclass(value, _find_base(expected))
    if origin is not None:
        return lambda value: isinstance(value, origin)
    if issubclass(expected, IntEnum):
        # A member of another enum is a mistake.
        return lambda value: isinstance(value, int) and not isinstance(value, bool | Enum)
    if Protocol in expected.__bases__:
        # ``isinstance`` rejects a protocol that is not runtime-checkable, so its members are looked up instead.
        return lambda value: all(hasattr(value, name) for name in vars(expected) if not name.startswith("_"))
    return lambda value: isinstance(value, expected)


def _is_whole_number(value: object) -> bool:
    if isinstance(value, float):
        return value.is_integer()
    # A bool is an int to Python, but is not accepted as a number.
    return hasattr(type(value), "__index__") and not isinstance(value, bool)


def _build_conversion(expected: Any) -> Callable[[Any], Any]:
    """Return the conversion of a value that has passed the test of `_build_test`."""
    origin = get_origin(expected)
    if expected is int:
        return int
    if origin in _COLLECTIONS:
        return partial(_convert_collection, Converter(get_args(expected)[0]))
    if origin is Mapping:
        key_type, value_type = get_args(expected)
        return partial(_convert_mapping, Converter(key_type), Converter(value_type))
    if origin is None and issubclass(expected, IntEnum):
        return partial(_convert_code, expected)
    if origin is None and dataclasses.is_dataclass(expected):
        return partial(_convert_dataclass, expected)
    return lambda value: value


def _convert_collection(converter: Converter, collection: Iterable[Any]) -> tuple[Any, ...]:
    items = tuple(collection)
    if converter.plain_types.issuperset(map(type, items)):
        return items
    converted: list[Any] = []
    try:
        for item in items:
            converted.append(converter.convert_part(item))
    except _InvalidValueError as error:
        error.suffix = f"[{len(converted)}]{error.suffix}"
        raise
    return tuple(converted)


def _convert_mapping(keys: Converter, values: Converter, mapping: Mapping[Any, Any]) -> Mapping[Any, Any]:
    if keys.plain_types.issuperset(map(type, mapping)) and values.plain_types.issuperset(map(type, mapping.values())):
        return mapping
    converted = {}
    for key, value in mapping.items():
        try:
            converted_key = keys.convert_part(key)
        except _InvalidValueError as error:
            error.prefix = "a key of "
            raise
        try:
            converted[converted_key] = values.convert_part(value)
        except _InvalidValueError as error:
            error.suffix = f"[{key!r}]{error.suffix}"
            raise
    return converted


def _convert_code(enum: type[IntEnum], code: int) -> IntEnum:
    try:
        return enum(code)
    except ValueError:
        reason = f"expected one of {', '.join(enum.__members__)}, got {code}"
        raise _InvalidValueError(reason, has_valid_type=True) from None


def _convert_dataclass(owner: Any, instance: object) -> object:
    result = instance
    for name, converter in list_converters(owner).items():
        value = getattr(instance, name)
        if type(value) in converter.plain_types:
            continue
        try:
            converted = converter.convert_part(value)
        except _InvalidValueError as error:
            error.suffix = f".{name}{error.suffix}"
            raise
        if converted is not value:
            if result is instance:
                # A subclass may have a constructor of its own.
                result = copy.copy(instance)
            object.__setattr__(result, name, converted)
    return result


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
    if isinstance(expected, TypeVar):
        expected = expected.__bound__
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
