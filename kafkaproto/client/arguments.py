"""Names an argument of an invalid type in a ``TypeError``.

`check_arguments` rejects such an argument before anything is sent. A released call must not do that: programs pass it
wrappers, mocks and other values that work although they don't match the annotation. `diagnose_arguments` therefore
passes every value on unchanged, and looks at the types only after the call has failed.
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

_CONSTRUCTOR_SUSPECTS = "_find_constructor_mismatches"
"""The attribute of a client with the function that checks the arguments of its constructor."""
_SUSPECTS_MAX = 5
"""Each item of a long list may be a suspect, and an error is one line."""


class ArgumentTypeError(TypeError):
    """Already names its argument, so no diagnosis replaces it."""


def require_type(name: str, value: object, expected: Any) -> None:
    """Raise ``TypeError`` unless the annotation ``expected`` describes the value."""
    _reject(find_mismatches(name, value, expected))


def check_arguments(method: F) -> F:
    """Decorate a call, so that it rejects arguments which don't match their annotations."""
    # An argument of the constructor may still make it fail.
    diagnosed_method = diagnose_arguments(method)

    @wraps(method)
    async def call(*args: object, **kwargs: object) -> object:
        try:
            bound = inspect.signature(method).bind(*args, **kwargs)
        except TypeError as error:
            raise TypeError(f"{method.__name__}(): {error}") from None
        for name, value in bound.arguments.items():
            # The check would consume a generator.
            if name != "self" and isinstance(value, Iterable) and not isinstance(value, Collection):
                bound.arguments[name] = list(value)
        _reject(find_named_mismatches(method, bound.arguments))
        return await diagnosed_method(*bound.args, **bound.kwargs)

    return cast("F", call)


def diagnose_arguments(method: F) -> F:
    """Decorate a released call or constructor, so that it names the arguments which may have made it fail."""

    @wraps(method)
    def construct(self: object, *args: object, **kwargs: object) -> None:
        find = partial(_find_argument_mismatches, method, args, kwargs)
        with diagnose_failure(lambda _: find()):
            method(self, *args, **kwargs)
        # The constructor only stores most of its arguments, so an invalid one makes a later call fail.
        setattr(self, _CONSTRUCTOR_SUSPECTS, find)

    @wraps(method)
    async def call(self: object, *args: object, **kwargs: object) -> object:
        def find_suspects(error: Exception) -> Iterator[Mismatch]:
            yield from _find_argument_mismatches(method, args, kwargs)
            find_in_constructor = getattr(self, _CONSTRUCTOR_SUSPECTS, list)
            for mismatch in find_in_constructor():
                # Python's message names the type that failed. The other mismatches may be harmless.
                if type(mismatch.value).__name__ in str(error):
                    yield mismatch

        with diagnose_failure(find_suspects):
            return await method(self, *args, **kwargs)

    return cast("F", call if inspect.iscoroutinefunction(method) else construct)


@contextmanager
def diagnose_failure(find_suspects: Callable[[Exception], Iterable[Mismatch]]) -> Iterator[None]:
    """Replace the error that a value of an invalid type causes by one that names the suspects, if there are any."""
    try:
        yield
    except (AttributeError, TypeError) as error:
        if isinstance(error, ArgumentTypeError) or _is_from_callers_code(error):
            raise
        suspects = list(find_suspects(error))
        if not suspects:
            raise
        raise ArgumentTypeError("; ".join(map(str, suspects[:_SUSPECTS_MAX]))) from error


def _is_from_callers_code(error: Exception) -> bool:
    """Whether the error was raised in a callback or another object of the caller, and so is not about an argument."""
    *_, (innermost_frame, _) = traceback.walk_tb(error.__traceback__)
    package = innermost_frame.f_globals.get("__name__", "").partition(".")[0]
    return package not in ("kafkaproto", "trio") and package not in sys.stdlib_module_names


def is_keyed_by_names(value: object) -> TypeGuard[Mapping[str, Any]]:
    """Whether this is the mapping form of an argument. Any other mapping is an iterable of its keys."""
    return isinstance(value, Mapping) and all(isinstance(key, str) for key in value)


def _find_argument_mismatches(
    method: Callable[..., Any], args: Sequence[object], kwargs: Mapping[str, object]
) -> Iterable[Mismatch]:
    try:
        # ``None`` stands for ``self``, which has no annotation.
        bound = inspect.signature(method).bind(None, *args, **kwargs)
    except TypeError:
        # Python's own error names a missing or unknown argument.
        return ()
    return find_named_mismatches(method, bound.arguments)


def _reject(mismatches: Iterable[Mismatch]) -> None:
    for mismatch in mismatches:
        raise ArgumentTypeError(str(mismatch))
