"""The placeholder for a fact that could not be read, and helpers for code that needs such a fact."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import NoReturn, TypeVar

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Unknown:
    """A fact that is not known.

    ``reason`` says why the fact is unknown and how to supply it, as a clause without a full stop.

    ``inherent`` is true if no read of the fact has failed. A report then lists the fact as an assumption, unless a
    hazard depends on it. Any other unknown fact should have been readable, and makes the report incomplete.
    """

    reason: str
    inherent: bool = False

    def __bool__(self) -> NoReturn:
        # Otherwise `if running` or `value or ""` would silently treat an unknown fact as true.
        raise TypeError(f"an unknown fact is neither true nor false: {self.reason}")


REPLACED_IN_COPY = Unknown("the copy of the cluster has a placeholder; run the plan against the source cluster")


class UnknownFactError(Exception):
    """A rule or a step needs a fact that is unknown."""

    def __init__(self, subject: str, unknown: Unknown) -> None:
        self.subject = subject
        self.unknown = unknown
        super().__init__(f"{subject}: {unknown.reason}")


def require(subject: str, fact: T | Unknown) -> T:
    """Return the fact, or raise ``UnknownFactError`` if it is unknown. ``subject`` names the fact in a report."""
    if isinstance(fact, Unknown):
        raise UnknownFactError(subject, fact)
    return fact


def collect_until_unknown(
    produce_items: Callable[[], Iterable[T]], convert_error: Callable[[UnknownFactError], T]
) -> list[T]:
    """Collect the produced items into a list.

    If the producer raises ``UnknownFactError``, the earlier items are kept, and the converted error is the last item.
    """
    items = []
    try:
        for item in produce_items():
            items.append(item)  # noqa: PERF402, since list() would lose the earlier items
    except UnknownFactError as error:
        items.append(convert_error(error))
    return items
