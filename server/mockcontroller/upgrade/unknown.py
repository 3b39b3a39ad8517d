"""The value of a fact that could not be read."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import NoReturn, TypeVar

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Unknown:
    """A fact that is not known. ``reason`` says why, and how to supply it, as a clause without a full stop.

    It is ``inherent`` if the source can never show the fact. That is an assumption unless a hazard depends on it. Any
    other unknown should have been readable, and makes a report incomplete.
    """

    reason: str
    inherent: bool = False

    def __bool__(self) -> NoReturn:
        # Otherwise `if running` or `value or ""` would silently choose a side.
        raise TypeError(f"an unknown fact is neither true nor false: {self.reason}")


class UnknownFactError(Exception):
    """A rule or a step needs a fact that is unknown."""

    def __init__(self, subject: str, unknown: Unknown) -> None:
        self.subject = subject
        self.unknown = unknown
        super().__init__(f"{subject}: {unknown.reason}")


def require(subject: str, fact: T | Unknown) -> T:
    """Return the fact, or raise ``UnknownFactError``. The rule that asked is then not checked."""
    if isinstance(fact, Unknown):
        raise UnknownFactError(subject, fact)
    return fact


def collect_until_unknown(produce: Callable[[], Iterable[T]], conclude: Callable[[UnknownFactError], T]) -> list[T]:
    """The items that are produced. If an unknown fact ends that, the earlier ones stand, and ``conclude`` adds one."""
    items = []
    try:
        for item in produce():
            items.append(item)  # noqa: PERF402, since list() would lose the earlier items
    except UnknownFactError as error:
        items.append(conclude(error))
    return items
