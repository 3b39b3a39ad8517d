"""Checks the arguments of the client's calls against their annotations, before anything is sent.

A value of another type is converted where its meaning is plain:

* a single item, such as a string, where several are expected, and any iterable where a sequence is;
* the name or number of an enum's member;
* Kafka's text form of a UUID;
* a whole float for an integer, a numeric string for a float, and 0, 1 or ``None`` for a flag.

Anything else raises a ``TypeError`` that names the argument. It shows types, never values, which may be secret.
"""

from __future__ import annotations

import dataclasses
import inspect
import uuid
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from enum import IntEnum
from functools import cache, wraps
from types import NoneType, UnionType
from typing import Any, SupportsIndex, TypeVar, Union, cast, get_args, get_origin, get_type_hints

from kafkaproto.uuids import uuid_from_text

F = TypeVar("F", bound=Callable[..., Any])

_COLLECTIONS = (Collection, Iterable, Sequence)
_UNIONS = (Union, UnionType)
_INVALID = object()

_read_annotations: Callable[[Any], dict[str, Any]] = cache(get_type_hints)


def check_arguments(method: F) -> F:
    """Decorate a method or constructor. Its annotations are evaluated at the first call, to keep imports fast."""

    @wraps(method)
    def call(*args: object, **kwargs: object) -> object:
        bound = _bind(method, args, kwargs)
        return method(*bound.args, **bound.kwargs)

    @wraps(method)
    async def call_async(*args: object, **kwargs: object) -> object:
        bound = _bind(method, args, kwargs)
        return await method(*bound.args, **bound.kwargs)

    return cast("F", call_async if inspect.iscoroutinefunction(method) else call)


def _bind(method: Callable[..., Any], args: Sequence[object], kwargs: Mapping[str, object]) -> inspect.BoundArguments:
    try:
        bound = inspect.signature(method).bind(*args, **kwargs)
    except TypeError as error:
        raise TypeError(f"{method.__name__}(): {error}") from None
    annotations = _read_annotations(method)
    for name, value in bound.arguments.items():
        if name in annotations:
            bound.arguments[name] = convert_argument(name, value, annotations[name])
    return bound


def convert_argument(path: str, value: object, expected: Any) -> Any:
    """The value as the annotation ``expected`` describes it. ``path`` names it in a ``TypeError``."""
    choices = _list_choices(expected)
    # A value that already has one of the types must not be converted to another.
    for choice in choices:
        if _has_outer_type(value, choice):
            return _convert_contents(path, value, choice)
    for choice in choices:
        converted = _convert_plain_meaning(value, choice)
        if converted is not _INVALID:
            return _convert_contents(path, converted, choice)
    raise TypeError(f"{path}: expected {_describe(expected)}, got {_name_type(value)}")


def _list_choices(expected: Any) -> tuple[Any, ...]:
    return get_args(expected) if get_origin(expected) in _UNIONS else (expected,)


def _has_outer_type(value: object, expected: Any) -> bool:
    origin = get_origin(expected)
    if origin in _COLLECTIONS:
        # These are iterable, but a caller means them as one value.
        is_single = isinstance(value, str | bytes | bytearray | Mapping) or hasattr(value, "_fields")
        return isinstance(value, Iterable) and not is_single
    if origin is type:
        return isinstance(value, type) and issubclass(value, _find_base(expected))
    if isinstance(value, bool):
        return expected is bool
    return isinstance(value, origin or expected)


def _convert_plain_meaning(value: object, expected: Any) -> object:
    if get_origin(expected) in _COLLECTIONS:
        return _convert_to_items(value, get_args(expected)[0])
    if expected is bool:
        return bool(value) if value in (0, 1, None) else _INVALID
    if isinstance(value, bool):
        return _INVALID
    if isinstance(expected, type) and issubclass(expected, IntEnum):
        return _convert_to_member(value, expected)
    if expected is int and (isinstance(value, SupportsIndex) or (isinstance(value, float) and value.is_integer())):
        return int(value)
    with suppress(TypeError, ValueError):
        if expected is float:
            return float(cast("Any", value))
        if expected is uuid.UUID and isinstance(value, str):
            return uuid_from_text(value)
    return _INVALID


def _convert_to_items(value: object, item_type: Any) -> object:
    if isinstance(value, Mapping):
        # Taking only the keys would silently drop what the caller put in the values.
        return _INVALID
    is_item = any(_has_outer_type(value, choice) for choice in _list_choices(item_type))
    return [value] if is_item else _INVALID


def _convert_to_member(value: object, enum: type[IntEnum]) -> object:
    if isinstance(value, str):
        return enum.__members__.get(value.upper(), _INVALID)
    # A member of another enum is a mistake, whatever its number.
    if type(value) is not int:
        return _INVALID
    # A number without a member is sent as it is, since a later release or a fork may know it.
    return next((member for member in enum if member == value), value)


def _convert_contents(path: str, value: Any, expected: Any) -> object:
    origin = get_origin(expected)
    if origin in _COLLECTIONS:
        (item_type,) = get_args(expected)
        # A list, since a retry can't iterate over a generator again.
        return [convert_argument(f"{path}[{index}]", item, item_type) for index, item in enumerate(value)]
    if origin is Mapping:
        key_type, item_type = get_args(expected)
        entries = {}
        for key, item in value.items():
            converted_key = convert_argument(f"a key of {path}", key, key_type)
            entries[converted_key] = convert_argument(f"{path}[{key!r}]", item, item_type)
        return entries
    # A class with __post_init__ checks its own fields.
    if dataclasses.is_dataclass(expected) and not hasattr(expected, "__post_init__"):
        annotations = _read_annotations(expected)
        fields = {
            field.name: convert_argument(f"{path}.{field.name}", getattr(value, field.name), annotations[field.name])
            for field in dataclasses.fields(expected)
        }
        is_unchanged = all(converted is getattr(value, name) for name, converted in fields.items())
        return value if is_unchanged else dataclasses.replace(value, **fields)
    return value


def _find_base(class_annotation: Any) -> type:
    """The class in ``type[X]``, or the bound if X is a type variable."""
    (parameter,) = get_args(class_annotation)
    return cast("type", getattr(parameter, "__bound__", parameter))


def _name_type(value: object) -> str:
    if isinstance(value, type):
        return f"the class {value.__name__}"
    return "None" if value is None else type(value).__name__


def _describe(expected: Any) -> str:
    origin, parameters = get_origin(expected), get_args(expected)
    if origin in _UNIONS:
        return " or ".join(map(_describe, parameters))
    if origin in _COLLECTIONS:
        return f"an iterable of {_describe(parameters[0])}"
    if origin is Mapping:
        return f"a mapping from {_describe(parameters[0])} to {_describe(parameters[1])}"
    if origin is type:
        return f"a subclass of {_find_base(expected).__name__}"
    if origin is not None:
        return f"a {origin.__name__.lower()}"
    if expected is NoneType:
        return "None"
    if issubclass(expected, IntEnum):
        return f"{expected.__name__} ({', '.join(expected.__members__)})"
    return str(expected.__name__)
