"""Raises a ``TypeError`` that names the argument whose type is invalid.

`check_arguments` rejects such an argument before anything is sent. A call from an earlier release must not do that:
programs pass it wrappers, mocks and other values that work although they don't match the annotation.
`diagnose_arguments` therefore passes every value on unchanged, and checks the types only after the call has failed.
"""

from __future__ import annotations

import inspect
import sys
import traceback
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial, wraps
from typing import Any, TypeGuard, TypeVar, cast

from kafkaproto.client.type_mismatches import Mismatch, find_mismatches, find_named_mismatches

F = TypeVar("F", bound=Callable[..., Any])

_CONSTRUCTOR_CHECK_ATTRIBUTE = "_find_constructor_mismatches"
"""The client attribute that holds a function which returns the mismatches among the constructor's arguments."""
_MAX_REPORTED_MISMATCHES = 5
"""Keeps the error message short, since every item of a long list may be a mismatch."""


class ArgumentTypeError(TypeError):
    """A ``TypeError`` that already names its argument, so `diagnose_failure` does not replace it."""


def require_type(name: str, value: object, expected: Any) -> None:
    """Raise ``TypeError`` unless the annotation ``expected`` describes the value."""
    _raise_first_mismatch(find_mismatches(name, value, expected))


def check_arguments(method: F) -> F:
    """Decorate an async method, so that it rejects arguments which don't match their annotations."""
    # Valid arguments don't rule out a failure that is caused by an invalid argument of the constructor.
    diagnosed_method = diagnose_arguments(method)

    @wraps(method)
    async def call(*args: object, **kwargs: object) -> object:
        try:
            bound = inspect.signature(method).bind(*args, **kwargs)
        except TypeError as error:
            raise TypeError(f"{method.__name__}(): {error}") from None

        for name, value in bound.arguments.items():
            # Checking the items would consume a generator, so the method gets a list instead.
            if name != "self" and isinstance(value, Iterable) and not isinstance(value, Collection):
                bound.arguments[name] = list(value)

        _raise_first_mismatch(find_named_mismatches(method, bound.arguments))
        return await diagnosed_method(*bound.args, **bound.kwargs)

    return cast("F", call)


def diagnose_arguments(method: F) -> F:
    """Decorate an async method or a constructor, so that a failure names the arguments which may have caused it."""

    @wraps(method)
    def construct(self: object, *args: object, **kwargs: object) -> None:
        find_constructor_mismatches = partial(_find_argument_mismatches, method, args, kwargs)
        with diagnose_failure(lambda _error: find_constructor_mismatches()):
            method(self, *args, **kwargs)
        # The constructor only stores most of its arguments, so an invalid argument makes a later call fail.
        setattr(self, _CONSTRUCTOR_CHECK_ATTRIBUTE, find_constructor_mismatches)

    @wraps(method)
    async def call(self: object, *args: object, **kwargs: object) -> object:
        def find_suspects(error: Exception) -> Iterator[Mismatch]:
            yield from _find_argument_mismatches(method, args, kwargs)

            find_constructor_mismatches = getattr(self, _CONSTRUCTOR_CHECK_ATTRIBUTE, None)
            if find_constructor_mismatches is None:
                return
            for mismatch in find_constructor_mismatches():
                # Python's message names the type that failed. The other mismatches may be harmless.
                if type(mismatch.value).__name__ in str(error):
                    yield mismatch

        with diagnose_failure(find_suspects):
            return await method(self, *args, **kwargs)

    if inspect.iscoroutinefunction(method):
        return cast("F", call)
    return cast("F", construct)


@contextmanager
def diagnose_failure(find_suspects: Callable[[Exception], Iterable[Mismatch]]) -> Iterator[None]:
    """Replace an ``AttributeError`` or ``TypeError`` with an error that names the values which may have caused it.

    ``find_suspects`` takes the error and returns those values. If there are none, the original error is raised.
    """
    try:
        yield
    except (AttributeError, TypeError) as error:
        if isinstance(error, ArgumentTypeError) or _is_from_callers_code(error):
            raise
        suspects = list(find_suspects(error))
        if not suspects:
            raise
        reported = suspects[:_MAX_REPORTED_MISMATCHES]
        raise ArgumentTypeError("; ".join(map(str, reported))) from error


def _is_from_callers_code(error: Exception) -> bool:
    """Return whether the error was raised in the caller's code, such as a callback, and so is not about an argument."""
    frames = [frame for frame, _line_number in traceback.walk_tb(error.__traceback__)]
    innermost_module = frames[-1].f_globals.get("__name__", "")
    package, _, _ = innermost_module.partition(".")
    return package not in ("kafkaproto", "trio") and package not in sys.stdlib_module_names


def is_keyed_by_names(value: object) -> TypeGuard[Mapping[str, Any]]:
    """Return whether the value is a mapping with only string keys.

    A call that accepts a mapping or a sequence treats any other mapping as an iterable of its keys.
    """
    return isinstance(value, Mapping) and all(isinstance(key, str) for key in value)


def _find_argument_mismatches(
    method: Callable[..., Any], args: Sequence[object], kwargs: Mapping[str, object]
) -> Iterable[Mismatch]:
    try:
        # ``None`` is a placeholder for ``self``, which has no annotation.
        bound = inspect.signature(method).bind(None, *args, **kwargs)
    except TypeError:
        # Python's own error names a missing or unknown argument.
        return ()
    return find_named_mismatches(method, bound.arguments)


def _raise_first_mismatch(mismatches: Iterable[Mismatch]) -> None:
    mismatch = next(iter(mismatches), None)
    if mismatch is not None:
        raise ArgumentTypeError(str(mismatch))
