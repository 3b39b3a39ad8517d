"""The metadata image: the state of the log up to an offset.

Equal logs build equal images. A record that no section can replay is an error, since skipping it would silently corrupt
the image.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from typing import TYPE_CHECKING, Any, get_type_hints

from kafkaproto.constants import ConfigResourceType
from kafkaproto.messages.base import Message
from kafkaproto.uuids import uuid_to_text
from mockcontroller.metadata.acls import Acls
from mockcontroller.metadata.address_redaction import HoldsAddresses
from mockcontroller.metadata.brokers import Brokers
from mockcontroller.metadata.configs import Configs, Resource
from mockcontroller.metadata.features import FinalizedFeatures
from mockcontroller.metadata.keyed_records import ClientQuotas, DelegationTokens, ScramCredentials
from mockcontroller.metadata.log import Batch
from mockcontroller.metadata.producer_ids import ProducerIds
from mockcontroller.metadata.quorum import QuorumState
from mockcontroller.metadata.registrations import Registrations
from mockcontroller.metadata.section import ImageSection
from mockcontroller.metadata.topics import Topics

if TYPE_CHECKING:
    from kafkaproto.messages import RemoveTopicRecord


class UnknownRecordError(Exception):
    """The log holds a record that no part of the image can replay."""

    def __init__(self, message: Message, offset: int) -> None:
        self.record, self.offset = message, offset
        super().__init__(f"the image cannot replay {message.NAME} (offset {offset})")


class Image:
    """All parts, and ``end_offset``, which is the offset after the last record that was replayed.

    The annotated attributes are the parts, in the order of Kafka's snapshots. To add a part, add its line.
    """

    quorum: QuorumState
    features: FinalizedFeatures
    brokers: Brokers
    registrations: Registrations
    topics: Topics
    configs: Configs
    quotas: ClientQuotas
    producer_ids: ProducerIds
    acls: Acls
    credentials: ScramCredentials
    tokens: DelegationTokens

    def __init__(self, parts: Mapping[str, ImageSection] | None = None) -> None:
        self.end_offset = 0
        self._before_transaction: Image | None = None
        for name, part in (parts or {name: make() for name, make in _PARTS.items()}).items():
            setattr(self, name, part)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Image):
            return NotImplemented
        return (
            self.end_offset == other.end_offset
            and self.features.epoch == other.features.epoch
            and self.same_content(other)
        )

    __hash__ = None  # type: ignore[assignment]

    def same_content(self, other: Image) -> bool:
        """Whether both images have the same content, regardless of offsets."""
        return all(getattr(self, name) == getattr(other, name) for name in _PARTS)

    def clone(self) -> Image:
        """An equal image. Later changes of one don't affect the other."""
        copy = Image({name: getattr(self, name).clone() for name in _PARTS})
        copy.end_offset = self.end_offset
        copy._before_transaction = self._before_transaction
        return copy

    def replay(self, batch: Batch) -> dict[int, str]:
        """Take in one batch, and return its conflicts by offset: see ``ImageSection.REPLAYS``.

        Raises ``ValueError`` if it doesn't begin at ``end_offset``, and ``UnknownRecordError`` if no part knows a
        record of it.
        """
        if batch.base_offset != self.end_offset:
            raise ValueError(f"the image ends at offset {self.end_offset}, the batch begins at {batch.base_offset}")
        conflicts = {}
        for offset, record in enumerate(batch.records, batch.base_offset):
            message = record.message
            name = message.NAME
            if name in _BY_PART:
                part, replay = _BY_PART[name]
                conflict = replay(getattr(self, part), message)
            elif name in _BY_IMAGE:
                conflict = _BY_IMAGE[name](self, message, offset, batch)
            else:
                raise UnknownRecordError(message, offset)
            if conflict is not None:
                conflicts[offset] = conflict
        self.end_offset = batch.end_offset
        return conflicts

    def records(self) -> Iterator[Message]:
        """The data records of a snapshot of this image.

        ``record_versions`` has the version of each. No record has more than its version can hold.
        """
        level = self.features.metadata_version or 0
        for name in _OF_DATA_RECORDS:
            yield from getattr(self, name).records(level)

    def records_of_types(self, types: Collection[str]) -> Iterator[Message]:
        """The `records` of these types. Sections that have none of them are not visited."""
        level = self.features.metadata_version or 0
        for name in _OF_DATA_RECORDS:
            if name in ("features", "brokers") or not _PARTS[name].REPLAYS.keys().isdisjoint(types):
                yield from (record for record in getattr(self, name).records(level) if record.NAME in types)

    def unshared_records(self, other: Image) -> Iterator[Message]:
        """The `records` that may differ in ``other``. Clones of one image pay only for what changed since."""
        level = self.features.metadata_version or 0
        for name in _OF_DATA_RECORDS:
            yield from getattr(self, name).unshared_records(getattr(other, name), level)

    @property
    def in_transaction(self) -> bool:
        """Whether a metadata transaction is open, so that its records may still be aborted."""
        return self._before_transaction is not None

    def begin_transaction(self) -> str | None:
        """Replay the record. What comes next may be taken back."""
        was_open = self.in_transaction
        self._before_transaction = self.clone()
        return "it begins a transaction inside another" if was_open else None

    def end_transaction(self) -> str | None:
        """Replay the record, which commits the transaction."""
        if self._before_transaction is None:
            return "it ends a transaction, but none is open"
        self._before_transaction = None
        return None

    def abort_transaction(self) -> str | None:
        """Replay the record. Data records of the transaction are taken back."""
        if self._before_transaction is None:
            return "it aborts a transaction, but none is open"
        before = self._before_transaction.clone()
        # A node replays aborted records too.
        before.features.highest_level = self.features.highest_level
        for name in _OF_DATA_RECORDS:
            setattr(self, name, getattr(before, name))
        self._before_transaction = None
        return None

    def leave_addresses_out(self) -> None:
        """Forget the addresses of the nodes that the log names: see ``address_redaction``."""
        for name in _PARTS:
            part = getattr(self, name)
            if isinstance(part, HoldsAddresses):
                part.leave_addresses_out()

    def remove_topic(self, record: RemoveTopicRecord) -> str | None:
        """Replay the record. The topic's partitions and configs go with it."""
        name = self.topics.remove_topic(record)
        if name is None:
            return f"it removes the topic with id {uuid_to_text(record.topic_id)}, which does not exist"
        self.configs.drop(Resource(ConfigResourceType.TOPIC, name))
        return None


_PARTS: Mapping[str, type[ImageSection]] = get_type_hints(Image)
_OF_DATA_RECORDS = tuple(name for name in _PARTS if name != "quorum")
"""The sections built from data records. Control records are separate in a snapshot, and never aborted."""

# By name, not by class: an overlay's records have classes of their own.
_BY_PART: Mapping[str, tuple[str, Callable[[Any, Any], str | None]]] = {
    record: (name, replay) for name, part in _PARTS.items() for record, replay in part.REPLAYS.items()
}
_BY_IMAGE: Mapping[str, Callable[[Image, Any, int, Batch], str | None]] = {
    "RegisterBrokerRecord": lambda image, record, offset, _: image.brokers.register(record, offset),
    "RemoveTopicRecord": lambda image, record, *_: image.remove_topic(record),
    "FeatureLevelRecord": lambda image, record, _, batch: image.features.set_level(record, batch.last_offset),
    "BeginTransactionRecord": lambda image, *_: image.begin_transaction(),
    "EndTransactionRecord": lambda image, *_: image.end_transaction(),
    "AbortTransactionRecord": lambda image, *_: image.abort_transaction(),
    "NoOpRecord": lambda *_: None,
}
"""Records that are about no part or several parts, or whose place in the log matters."""
