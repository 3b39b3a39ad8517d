"""A copy-on-write dict, by which the images of a cluster share everything that they have in common."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeVar

K = TypeVar("K")
V = TypeVar("V")


class SharedDict(dict[K, V]):
    """Clones share their values. A value may be changed only through `writable`."""

    __slots__ = ("_copy", "_owned")

    def __init__(self, copy: Callable[[V], V]) -> None:
        self._copy = copy
        self._owned: set[K] = set()

    def writable(self, key: K, default: V | None = None) -> V:
        """The value, copied first if a clone may share it. A missing key gets a copy of ``default``."""
        if key not in self._owned:
            self[key] = self._copy(self[key] if default is None else self.get(key, default))
            self._owned.add(key)
        return self[key]

    def discard(self, key: K) -> V | None:
        """Remove the key and return its value, if it has one."""
        self._owned.discard(key)
        return self.pop(key, None)

    def clone(self) -> SharedDict[K, V]:
        clone = SharedDict[K, V](self._copy)
        clone.update(self)
        self._owned.clear()
        return clone

    def unshared_keys(self, other: SharedDict[K, V]) -> Iterator[K]:
        """The keys whose values are not shared with ``other``."""
        return (key for key, value in self.items() if other.get(key) is not value)
