"""Client quotas, SCRAM credentials and delegation tokens: the latest record for each key is kept as it is.

They have no effect on the mock itself. Tokens come only with the log of a real cluster.
"""

from __future__ import annotations

import copy
from abc import abstractmethod
from collections.abc import Hashable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, ClassVar, Self, TypeVar

from kafkaproto.messages.base import Message, Struct
from mockcontroller.metadata.section import ImageSection

if TYPE_CHECKING:
    from kafkaproto.messages import (
        ClientQuotaRecord,
        DelegationTokenRecord,
        RemoveDelegationTokenRecord,
        RemoveUserScramCredentialRecord,
        UserScramCredentialRecord,
    )

R = TypeVar("R", bound=Struct)


def drop_unknown_tags(record: R) -> R:
    """The record without fields that its definition doesn't declare. The image has none of these, as in Kafka."""
    if not record.unknown_tagged_fields and isinstance(record, Message) and not record.STRUCTS:
        # Most records of a snapshot are such plain ones.
        return record
    nested = [name for name in record.FIELDS if _holds_structs(getattr(record, name))]
    if not record.unknown_tagged_fields and not nested:
        return record
    made = copy.copy(record)
    made.unknown_tagged_fields = ()
    for name in nested:
        setattr(made, name, [drop_unknown_tags(element) for element in getattr(record, name)])
    return made


def _holds_structs(value: object) -> bool:
    return isinstance(value, list) and bool(value) and isinstance(value[0], Struct)


class LatestRecordByKey(ImageSection, Mapping[Hashable, Message]):
    """Records by key, in insertion order."""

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
        """The key of a record. A later record with the same key replaces or removes it."""

    def keep(self, record: Message) -> None:
        """Replay the record, which replaces the one before."""
        self._by_key[self.key(record)] = drop_unknown_tags(record)

    def drop(self, record: Message) -> None:
        """Replay the record, which removes the previous one, if any."""
        self._by_key.pop(self.key(record), None)

    def clone(self) -> Self:
        return type(self)(self._by_key)

    def records(self, metadata_version: int) -> Iterator[Message]:
        return iter(self._by_key.values())


class ClientQuotas(LatestRecordByKey):
    """Quotas by the entity, whatever the order of its parts, and by what is limited."""

    @staticmethod
    def key(record: ClientQuotaRecord) -> Hashable:
        return frozenset((component.entity_type, component.entity_name) for component in record.entity), record.key

    def change(self, record: ClientQuotaRecord) -> None:
        """Replay the record."""
        if record.remove:
            self.drop(record)
        else:
            self.keep(record)

    REPLAYS: ClassVar = {"ClientQuotaRecord": change}


class ScramCredentials(LatestRecordByKey):
    """Credentials by user and mechanism."""

    @staticmethod
    def key(record: UserScramCredentialRecord | RemoveUserScramCredentialRecord) -> Hashable:
        return record.name, record.mechanism

    def remove(self, record: RemoveUserScramCredentialRecord) -> str | None:
        """Replay the record."""
        if self.key(record) not in self._by_key:
            return f"it removes a SCRAM credential of user {record.name!r}, which does not exist"
        self.drop(record)
        return None

    REPLAYS: ClassVar = {
        "UserScramCredentialRecord": LatestRecordByKey.keep,
        "RemoveUserScramCredentialRecord": remove,
    }


class DelegationTokens(LatestRecordByKey):
    """Tokens by their ids."""

    @staticmethod
    def key(record: DelegationTokenRecord | RemoveDelegationTokenRecord) -> Hashable:
        return record.token_id

    REPLAYS: ClassVar = {
        "DelegationTokenRecord": LatestRecordByKey.keep,
        "RemoveDelegationTokenRecord": LatestRecordByKey.drop,
    }
