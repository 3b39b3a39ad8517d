"""The order in which a real broker lists quota entities and their keys.

A broker rebuilds its hash maps for each batch of records. A new map is sized for the old one, and gets the old keys
first. So the order depends on the history as well as on the hashes.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from functools import lru_cache
from weakref import WeakKeyDictionary

from kafkaproto.kraft.metadata.index import Index
from kafkaproto.kraft.metadata.java_hash import count_buckets, hash_string, sort_by_hash

EntityKey = frozenset[tuple[str, str | None]]
"""The type and name of each component of an entity. The default entity has no name."""

EntityLabel = str | tuple[str, str | None]
"""Selects the entities that have a component of this type, or of this type and name."""

_hashes: WeakKeyDictionary[EntityKey, int] = WeakKeyDictionary()
"""Hashing is slow in Python, so all images share an entity's hash for as long as its key exists."""

hash_keyword = lru_cache(maxsize=16)(hash_string)
"""Returns the hash of an entity type or a quota key, of which only a few are valid."""


def hash_entity(entity: EntityKey) -> int:
    """Return the hash of Kafka's ``ClientQuotaEntity``, which is 31 more than that of its map of components."""
    hash_code = _hashes.get(entity)
    if hash_code is None:
        map_hash = 0
        for entity_type, name in entity:
            map_hash += hash_keyword(entity_type) ^ hash_string(name or "")
        hash_code = (31 + map_hash) & 0xFFFFFFFF
        _hashes[entity] = hash_code
    return hash_code


class QuotaOrder:
    """Tracks the order of the entities, and of each entity's quota keys."""

    def __init__(self) -> None:
        self._keys_by_entity: dict[EntityKey, list[str]] = {}
        """Only entities of the same bucket are in order here, so that a write need not sort all of them."""
        self._bucket_count = 1
        self._index: Index[EntityKey] | None = None

    def clone(self) -> QuotaOrder:
        """Return an independent copy."""
        copy = QuotaOrder()
        copy._keys_by_entity = self._keys_by_entity.copy()
        copy._bucket_count = self._bucket_count
        return copy

    def list_entities(
        self, matches: Callable[[EntityKey], bool] = lambda _: True, labels: Iterable[EntityLabel] = ()
    ) -> list[EntityKey]:
        """Return the entities that have a quota and match. Every match must have all ``labels``, which save time."""
        candidates = min(map(self.find_entities, labels), key=len, default=self._keys_by_entity)
        entities = [entity for entity in candidates if matches(entity)]
        return sort_by_hash(entities, hash_entity, self._bucket_count)

    def find_entities(self, label: EntityLabel) -> Collection[EntityKey]:
        """Return the entities that have a quota and this label. The result is valid until a change."""
        if self._index is None:
            self._index = Index(self._keys_by_entity, _list_labels)
        return self._index.find(label)

    def list_keys(self, entity: EntityKey) -> list[str]:
        """Return the quota keys of an entity. The list must not be modified."""
        return self._keys_by_entity.get(entity, [])

    def apply(self, changes: Mapping[EntityKey, Mapping[str, bool]]) -> None:
        """Apply one batch. For each changed key of an entity, ``changes`` says whether it now has a value."""
        previous_size = len(self._keys_by_entity)
        added = {}
        for entity, has_value in changes.items():
            old_keys = self.list_keys(entity)
            keys = _change_keys(old_keys, has_value)
            if keys and old_keys:
                self._keys_by_entity[entity] = keys
            elif keys:
                added[entity] = keys
            elif old_keys:
                del self._keys_by_entity[entity]
                if self._index is not None:
                    self._index.discard(entity)

        bucket_count = count_buckets(len(self._keys_by_entity) + len(added), capacity=previous_size)
        if bucket_count < self._bucket_count:
            # Buckets merge, and their entities keep the order of the larger map.
            self._keys_by_entity = {entity: self._keys_by_entity[entity] for entity in self.list_entities()}
            self._index = None
        self._bucket_count = bucket_count

        # Kafka collects all changes with computeIfAbsent, which puts a new key first in its bucket.
        for entity in sort_by_hash(list(added)[::-1], hash_entity, capacity=count_buckets(len(changes))):
            self._keys_by_entity[entity] = added[entity]
            if self._index is not None:
                self._index.add(entity)


def _list_labels(entity: EntityKey) -> list[EntityLabel]:
    names_by_type = dict(entity)
    return [*names_by_type, *names_by_type.items()]


def _change_keys(keys: list[str], has_value: Mapping[str, bool]) -> list[str]:
    """Return the keys that an entity keeps, followed by those that it gains, in the order of its new map."""
    new_keys = keys.copy()
    for key in sort_by_hash(has_value, hash_keyword):
        if key not in keys:
            if has_value[key]:
                new_keys.append(key)
        elif not has_value[key]:
            new_keys.remove(key)
    return sort_by_hash(new_keys, hash_keyword, capacity=len(keys))
