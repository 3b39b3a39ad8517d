"""Makes the objects of a class in C, if its constructor only stores its arguments. ``quick_class.c`` explains how."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, TypeAlias

from kafkaproto.backends.native import backend

if TYPE_CHECKING or backend == "native":
    from kafkaproto.backends.native import _native

    QuickClass: TypeAlias = _native.QuickClass
else:
    QuickClass = type

__all__ = ["QuickClass", "speed_up"]


def speed_up(cls: QuickClass, constructor: Callable[..., object]) -> None:
    """Let C do the work of ``constructor``, the ``__init__`` of a class with slots or the ``__new__`` of a tuple."""
    if backend != "native":
        return
    code = constructor.__code__
    # The first parameter is the object or the class.
    names = code.co_varnames[1 : code.co_argcount + code.co_kwonlyargcount]
    defaults = (*(constructor.__defaults__ or ()), *(constructor.__kwdefaults__ or {}).values())
    cls.speed_up(names, code.co_argcount - 1, defaults)
