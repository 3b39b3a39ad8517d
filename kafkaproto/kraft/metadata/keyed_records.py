"""Client quotas, SCRAM credentials and delegation tokens: sections that keep the latest record for each key.

Quotas and tokens have no effect on the mock itself. Tokens come only with the log of a real cluster.
"""

from __future__ import annotations

import copy
from abc import abstractmethod
from collections.abc import Hashable, Iterable, Iterator, Mapping
from operator import attrgetter
from typing import TYPE_CHECKING, Any, ClassVar, Self, TypeVar, cast

from kafkaproto.kraft.metadata.section import ImageSection
from kafkaproto.messages.base import Message, Struct

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.index import Index
    from kafkaproto.kraft.metadata.quota_order import EntityKey, QuotaOrder
    from kafkaproto.messages import (
        ClientQuotaRecord,
        DelegationTokenRecord,
        RemoveDelegationTokenRecord,
        RemoveUserScramCredentialRecord,
        UserScramCredentialRecord,
    )

R = TypeVar("R", bound=Struct)


def drop_unknown_tags(record: R) -> R:
    """Return the record without unknown tagged fields, which the image does not keep, as in Kafka.

    The original record is never modified.
    """
    if not record.unknown_tagged_fields and isinstance(record, Message) and not record.STRUCTS:
        # This is the fast path: most records of a snapshot have neither unknown tags nor nested structs.
        return record

    struct_list_fields = [name for name in record.FIELDS if _is_struct_list(getattr(record, name))]
    if not record.unknown_tagged_fields and not struct_list_fields:
        return record

    stripped = copy.copy(record)
    stripped.unknown_tagged_fields = ()
    for name in struct_list_fields:
        setattr(stripped, name, [drop_unknown_tags(element) for element in getattr(record, name)])
    return stripped


def _is_struct_list(value: object) -> bool:
    return isinstance(value, list) and bool(value) and isinstance(value[0], Struct)


class LatestRecordByKey(ImageSection, Mapping[Hashable, Message]):
    """A section that holds the latest record for each key, in insertion order."""

    def __init__(self, by_key: Mapping[Hashable, Message] | None = None) -> None:
        self._by_key = dict(by_key or {})

    def __getitem__(self, key: Hashable) -> Message:
        return self._by_key[key]

    def __iter__(self) -> Iterator[Hashable]:
        return iter(self._by_key)

    def __len__(self) -> int:
        return len(self._by_key)

    @staticmethod
    @abstractmethod
    def key(record: Any) -> Hashable:
        """Return the key of a record. A later record with the same key replaces or removes the earlier record."""

    def keep(self, record: Message) -> None:
        """Store the record, replacing any record with the same key."""
        self._by_key[self.key(record)] = drop_unknown_tags(record)

    def drop(self, record: Message) -> None:
        """Remove the stored record that has the same key, if any."""
        self._by_key.pop(self.key(record), None)

    def clone(self) -> Self:
        return type(self)(self._by_key)

    def records(self, metadata_version: int) -> Iterator[Message]:
        return iter(self._by_key.values())


_get_unknown_tags = attrgetter("unknown_tagged_fields")
_get_type_and_name = attrgetter("entity_type", "entity_name")


def build_entity_key(components: Iterable[Struct]) -> EntityKey:
    """Return the key of the quota entity that has these components in a record or a request."""
    return frozenset(map(_get_type_and_name, components))


class ClientQuotas(LatestRecordByKey):
    """Quota records by entity and quota key. The order of an entity's components does not matter."""

    def __init__(self, by_key: Mapping[Hashable, Message] | None = None, order: QuotaOrder | None = None) -> None:
        super().__init__(by_key)
        self._order = order
        self.batch_changes: dict[EntityKey, dict[str, bool]] = {}
        """The changes that `end_batch` has yet to apply to the order."""

    @property
    def order(self) -> QuotaOrder:
        """The order in which a broker lists the replayed quotas."""
        if self._order is None:
            # Imported only here, because most mocks have no quotas.
            from kafkaproto.kraft.metadata.quota_order import QuotaOrder

            self._order = QuotaOrder()
        return self._order

    @staticmethod
    def key(record: ClientQuotaRecord) -> tuple[EntityKey, str]:
        return build_entity_key(record.entity), record.key

    def find_value(self, entity: EntityKey, quota_key: str) -> float | None:
        """Return the value of a quota, or ``None`` if it is not set."""
        record: Any = self._by_key.get((entity, quota_key))
        return None if record is None else record.value

    def change(self, record: ClientQuotaRecord) -> None:
        """Set or remove the record's quota."""
        key = self.key(record)
        if record.remove:
            self._by_key.pop(key, None)
        else:
            # `keep` would copy every record, since each has nested structs.
            has_tags = record.unknown_tagged_fields or any(map(_get_unknown_tags, record.entity))
            self._by_key[key] = drop_unknown_tags(record) if has_tags else record
        entity, quota_key = key
        self.batch_changes.setdefault(entity, {})[quota_key] = not record.remove

    def end_batch(self) -> None:
        """Update the order after the last record of a batch."""
        self.order.apply(self.batch_changes)
        self.batch_changes = {}

    def clone(self) -> Self:
        order = None if self._order is None else self._order.clone()
        cloned = type(self)(self._by_key, order)
        # A transaction that begins in the middle of a batch clones the image there.
        cloned.batch_changes = copy.deepcopy(self.batch_changes)
        return cloned

    REPLAYS: ClassVar = {"ClientQuotaRecord": change}


def _list_user_of_key(key: Any) -> list[str]:
    user, _mechanism = key
    return [user]


class ScramCredentials(LatestRecordByKey):
    """SCRAM credential records by user and mechanism."""

    _keys_by_user: Index[Hashable] | None = None

    def list_of_user(self, user: str) -> list[UserScramCredentialRecord]:
        """Return the credentials of a user, in insertion order."""
        if self._keys_by_user is None:
            # Imported only here, because most mocks never search.
            from kafkaproto.kraft.metadata.index import Index

            self._keys_by_user = Index(self._by_key, _list_user_of_key)
        return [cast("UserScramCredentialRecord", self._by_key[key]) for key in self._keys_by_user.find(user)]

    def keep(self, record: Message) -> None:
        super().keep(record)
        if self._keys_by_user is not None:
            self._keys_by_user.add(self.key(record))

    def drop(self, record: Message) -> None:
        super().drop(record)
        if self._keys_by_user is not None:
            self._keys_by_user.discard(self.key(record))

    @staticmethod
    def key(record: Any) -> Hashable:
        return record.name, record.mechanism

    def remove(self, record: RemoveUserScramCredentialRecord) -> str | None:
        """Remove the credential. Returns a conflict if it does not exist."""
        if self.key(record) not in self._by_key:
            return f"it removes a SCRAM credential of user {record.name!r}, which does not exist"
        self.drop(record)
        return None

    REPLAYS: ClassVar = {
        "UserScramCredentialRecord": keep,
        "RemoveUserScramCredentialRecord": remove,
    }


class DelegationTokens(LatestRecordByKey):
    """Delegation token records by token id."""

    @staticmethod
    def key(record: DelegationTokenRecord | RemoveDelegationTokenRecord) -> Hashable:
        return record.token_id

    REPLAYS: ClassVar = {
        "DelegationTokenRecord": LatestRecordByKey.keep,
        "RemoveDelegationTokenRecord": LatestRecordByKey.drop,
    }
