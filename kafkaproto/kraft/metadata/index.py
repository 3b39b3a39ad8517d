"""An index by which an image section finds a few of its items without visiting all of them.

A section builds an index at the first search, so that loading a log costs nothing extra, and updates it from then on.
A clone starts without indexes, so no two images share one.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable
from typing import Generic, TypeVar

T = TypeVar("T", bound=Hashable)


class Index(Generic[T]):
    """Groups items by their labels. ``list_labels`` returns an item's distinct labels, which must never change."""

    def __init__(self, items: Iterable[T], list_labels: Callable[[T], Iterable[Hashable]]) -> None:
        self._list_labels = list_labels
        # The inner dicts are ordered sets.
        self._items_by_label: dict[Hashable, dict[T, None]] = {}
        for item in items:
            self.add(item)

    def find(self, label: Hashable) -> Collection[T]:
        """Return the items with this label, in the order of their addition. The result is valid until a change."""
        return self._items_by_label.get(label, ())

    def add(self, item: T) -> None:
        """Add an item. One that is already present keeps its position, as in a dict."""
        for label in self._list_labels(item):
            self._items_by_label.setdefault(label, {})[item] = None

    def discard(self, item: T) -> None:
        """Remove an item, if it is present."""
        for label in self._list_labels(item):
            items = self._items_by_label.get(label)
            if items is None:
                continue
            items.pop(item, None)
            if not items:
                del self._items_by_label[label]
