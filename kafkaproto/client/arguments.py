"""Checks the arguments of the client's calls against their annotations, before anything is sent."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping, Sequence
from functools import wraps
from typing import Any, TypeVar, cast

from kafkaproto.client.argument_types import list_converters

F = TypeVar("F", bound=Callable[..., Any])


def check_arguments(method: F) -> F:
    """Decorate an async method or a constructor, so that each argument passes through its `Converter`."""

    @wraps(method)
    def construct(*args: object, **kwargs: object) -> None:
        _call_converted(method, args, kwargs)

    @wraps(method)
    async def call(*args: object, **kwargs: object) -> object:
        return await _call_converted(method, args, kwargs)

    return cast("F", call if inspect.iscoroutinefunction(method) else construct)


def _call_converted(method: Callable[..., Any], args: Sequence[object], kwargs: Mapping[str, object]) -> Any:
    converters = list_converters(method)

    def convert(name: str, value: object) -> object:
        return converters[name].convert(name, value) if name in converters else value

    # Surplus and unknown arguments are passed on, so that Python reports them.
    names = method.__code__.co_varnames[: method.__code__.co_argcount]
    positional = [*map(convert, names, args), *args[len(names) :]]
    return method(*positional, **{name: convert(name, value) for name, value in kwargs.items()})
