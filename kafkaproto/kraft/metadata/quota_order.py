"""The order in which a real broker lists quota entities and their keys.

A broker rebuilds its hash maps for each batch of records. A new map is sized for the old one, and gets the old keys
first. So the order depends on the history as well as on the hashes.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from weakref import WeakKeyDictionary

from kafkaproto.kraft.metadata.java_hash import count_buckets, hash_string, sort_by_hash

EntityKey = frozenset[tuple[str, str | None]]
"""The type and name of each component of an entity. The default entity has no name."""

_hashes: WeakKeyDictionary[EntityKey, int] = WeakKeyDictionary()
"""Hashing is slow in Python, so all images share an entity's hash for as long as its key exists."""


def hash_entity(entity: EntityKey) -> int:
    """Return the hash of Kafka's ``ClientQuotaEntity``, which is 31 more than that of its map of components."""
    hash_code = _hashes.get(entity)
    if hash_code is None:
        map_hash = sum(hash_string(entity_type) ^ hash_string(name or "") for entity_type, name in entity)
        hash_code = (31 + map_hash) & 0xFFFFFFFF
        _hashes[entity] = hash_code
    return hash_code


class QuotaOrder:
    """Tracks the order of the entities, and of each entity's quota keys."""

    def __init__(self) -> None:
        self._keys_by_entity: dict[EntityKey, list[str]] = {}
        """Only entities of the same bucket are in order here, so that a write need not sort all of them."""
        self._bucket_count = 1

    def clone(self) -> QuotaOrder:
        """Return an independent copy."""
        copy = QuotaOrder()
        copy._keys_by_entity = self._keys_by_entity.copy()
        copy._bucket_count = self._bucket_count
        return copy

    def list_entities(self, matches: Callable[[EntityKey], bool] = lambda _: True) -> list[EntityKey]:
        """Return the entities that have a quota and match."""
        entities = [entity for entity in self._keys_by_entity if matches(entity)]
        return sort_by_hash(entities, hash_entity, self._bucket_count)

    def list_keys(self, entity: EntityKey) -> list[str]:
        """Return the quota keys of an entity. The list must not be modified."""
        return self._keys_by_entity.get(entity, [])

    def apply(self, changes: Mapping[EntityKey, Mapping[str, bool]]) -> None:
        """Apply one batch. For each changed key of an entity, ``changes`` says whether it now has a value."""
        previous_size = len(self._keys_by_entity)
        added = {}
        # Kafka collects the changes with computeIfAbsent, which puts a new key first in its bucket.
        for entity in sort_by_hash(list(changes)[::-1], hash_entity):
            keys = _change_keys(self.list_keys(entity), changes[entity])
            if not keys:
                self._keys_by_entity.pop(entity, None)
            elif entity in self._keys_by_entity:
                self._keys_by_entity[entity] = keys
            else:
                added[entity] = keys

        bucket_count = count_buckets(len(self._keys_by_entity) + len(added), capacity=previous_size)
        if bucket_count < self._bucket_count:
            # Buckets merge, and their entities keep the order of the larger map.
            self._keys_by_entity = {entity: self._keys_by_entity[entity] for entity in self.list_entities()}
        self._keys_by_entity.update(added)
        self._bucket_count = bucket_count


def _change_keys(keys: list[str], has_value: Mapping[str, bool]) -> list[str]:
    kept = [key for key in keys if has_value.get(key, True)]
    added = [key for key in sort_by_hash(has_value, hash_string) if has_value[key] and key not in keys]
    return sort_by_hash(kept + added, hash_string, capacity=len(keys))
