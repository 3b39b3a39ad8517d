"""A copy-on-write dict, by which the images of a cluster share everything that they have in common."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeVar

K = TypeVar("K")
V = TypeVar("V")


class SharedDict(dict[K, V]):
    """A dict whose clones share their values until one of them changes a value.

    A value may be modified only through `writable`. ``copy`` is the function that copies a value.
    """

    __slots__ = ("_copy_value", "_owned_keys")

    def __init__(self, copy: Callable[[V], V]) -> None:
        self._copy_value = copy
        self._owned_keys: set[K] = set()
        """The keys whose values no clone shares."""

    def writable(self, key: K, default: V | None = None) -> V:
        """Return the value, copied first if a clone may share it. A missing key gets a copy of ``default``."""
        if key not in self._owned_keys:
            shared_value = self[key] if default is None else self.get(key, default)
            self[key] = self._copy_value(shared_value)
            self._owned_keys.add(key)
        return self[key]

    def discard(self, key: K) -> V | None:
        """Remove the key, and return its value or ``None``."""
        self._owned_keys.discard(key)
        return self.pop(key, None)

    def clone(self) -> SharedDict[K, V]:
        """Return a clone. From then on, both dicts treat all current values as shared."""
        clone = SharedDict[K, V](self._copy_value)
        clone.update(self)
        self._owned_keys.clear()
        return clone

    def unshared_keys(self, other: SharedDict[K, V]) -> Iterator[K]:
        """Iterate over the keys whose values are not shared with ``other``."""
        return (key for key, value in self.items() if other.get(key) is not value)
