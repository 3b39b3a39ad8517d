"""The metadata image: the state of the log up to an offset.

Equal logs build equal images. A record that no section can replay is an error, since skipping it would silently corrupt
the image.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple, get_type_hints

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.common.uuids import uuid_to_text
from kafkaproto.kraft.metadata.acls import Acls
from kafkaproto.kraft.metadata.address_redaction import HoldsAddresses, MoveAddress
from kafkaproto.kraft.metadata.brokers import Brokers
from kafkaproto.kraft.metadata.configs import Configs, Resource
from kafkaproto.kraft.metadata.features import FinalizedFeatures
from kafkaproto.kraft.metadata.keyed_records import ClientQuotas, DelegationTokens, ScramCredentials
from kafkaproto.kraft.metadata.log import Batch
from kafkaproto.kraft.metadata.producer_ids import ProducerIds
from kafkaproto.kraft.metadata.quorum import QuorumState
from kafkaproto.kraft.metadata.registrations import Registrations
from kafkaproto.kraft.metadata.section import ImageSection
from kafkaproto.kraft.metadata.topics import Topics
from kafkaproto.messages.base import Message

if TYPE_CHECKING:
    from kafkaproto.messages import RemoveTopicRecord


class UnknownRecordError(Exception):
    """The log holds a record that no section of the image can replay."""

    def __init__(self, message: Message, offset: int) -> None:
        self.record = message
        self.offset = offset
        super().__init__(f"the image cannot replay {message.NAME} (offset {offset})")


class Image:
    """The cluster metadata that results from replaying the log up to ``end_offset`` (exclusive).

    The annotated attributes are the sections, in the order of Kafka's snapshots. To add a section, add its annotation.
    ``parts`` gives the initial sections by attribute name; by default they are empty.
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
        """The image to restore if the open transaction is aborted."""
        sections = parts or {name: section_class() for name, section_class in _SECTION_CLASSES.items()}
        for name, section in sections.items():
            setattr(self, name, section)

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
        """Return whether both images have the same content, regardless of offsets."""
        return all(getattr(self, name) == getattr(other, name) for name in _SECTION_CLASSES)

    def clone(self) -> Image:
        """Return an equal image. Later changes to either image don't affect the other."""
        copy = Image({name: getattr(self, name).clone() for name in _SECTION_CLASSES})
        copy.end_offset = self.end_offset
        copy._before_transaction = self._before_transaction
        return copy

    def replay(self, batch: Batch) -> dict[int, str]:
        """Apply one batch, and return its conflicts by offset: see ``ImageSection.REPLAYS``.

        Raises ``ValueError`` if the batch doesn't begin at ``end_offset``, and ``UnknownRecordError`` if no section can
        replay one of its records.
        """
        if batch.base_offset != self.end_offset:
            raise ValueError(f"the image ends at offset {self.end_offset}, the batch begins at {batch.base_offset}")

        conflicts = {}
        for offset, record in enumerate(batch.records, batch.base_offset):
            message = record.message
            name = message.NAME
            if name in _SECTION_REPLAYS:
                section_name, replay = _SECTION_REPLAYS[name]
                conflict = replay(getattr(self, section_name), message)
            elif name in _IMAGE_REPLAYS:
                conflict = _IMAGE_REPLAYS[name](self, message, offset, batch)
            else:
                raise UnknownRecordError(message, offset)
            if conflict is not None:
                conflicts[offset] = conflict

        if self.quotas.batch_changes:
            self.quotas.end_batch()
        self.end_offset = batch.end_offset
        return conflicts

    def records(self) -> Iterator[Message]:
        """Yield the data records of a snapshot of this image.

        ``record_versions`` determines the version of each record. No record has data that its version cannot hold.
        """
        metadata_version = self.features.metadata_version or 0
        for name in _DATA_SECTION_NAMES:
            yield from getattr(self, name).records(metadata_version)

    def records_of_types(self, types: Collection[str]) -> Iterator[Message]:
        """Yield the `records` with these type names, skipping the sections that cannot have any."""
        metadata_version = self.features.metadata_version or 0
        for name in _DATA_SECTION_NAMES:
            # The main records of these two sections are in ``_IMAGE_REPLAYS``, so their ``REPLAYS`` do not list them.
            is_always_visited = name in ("features", "brokers")
            replays_any_type = not _SECTION_CLASSES[name].REPLAYS.keys().isdisjoint(types)
            if is_always_visited or replays_any_type:
                records = getattr(self, name).records(metadata_version)
                yield from (record for record in records if record.NAME in types)

    def unshared_records(self, other: Image) -> Iterator[Message]:
        """Yield the `records` that may differ in ``other``.

        For clones of one image, the cost depends only on what changed since they were cloned.
        """
        metadata_version = self.features.metadata_version or 0
        for name in _DATA_SECTION_NAMES:
            yield from getattr(self, name).unshared_records(getattr(other, name), metadata_version)

    @property
    def in_transaction(self) -> bool:
        """Whether a metadata transaction is open, so that its records may still be aborted."""
        return self._before_transaction is not None

    def begin_transaction(self) -> str | None:
        """Open a transaction, whose records an abort undoes. Returns any conflict."""
        was_open = self.in_transaction
        self._before_transaction = self.clone()
        return "it begins a transaction inside another" if was_open else None

    def end_transaction(self) -> str | None:
        """Commit the open transaction, and return any conflict."""
        if self._before_transaction is None:
            return "it ends a transaction, but none is open"
        self._before_transaction = None
        return None

    def abort_transaction(self) -> str | None:
        """Undo the data records of the open transaction, and return any conflict."""
        if self._before_transaction is None:
            return "it aborts a transaction, but none is open"

        restored = self._before_transaction.clone()
        # A node replays aborted records too.
        restored.features.highest_level = self.features.highest_level
        for name in _DATA_SECTION_NAMES:
            setattr(self, name, getattr(restored, name))
        self._before_transaction = None
        return None

    def leave_addresses_out(self) -> None:
        """Redact the addresses of all nodes in the image: see ``address_redaction``."""
        for name in _SECTION_CLASSES:
            section = getattr(self, name)
            if isinstance(section, HoldsAddresses):
                section.leave_addresses_out()

    def moved(self, move: MoveAddress) -> Image:
        """Return a clone in which the voters and the registered nodes have other addresses."""
        image = self.clone()
        for section in (image.quorum, image.registrations, image.brokers):
            section.move_addresses(move)
        return image

    def remove_topic(self, record: RemoveTopicRecord) -> str | None:
        """Remove the topic with its partitions and configs, and return any conflict."""
        name = self.topics.remove_topic(record)
        if name is None:
            return f"it removes the topic with id {uuid_to_text(record.topic_id)}, which does not exist"
        self.configs.drop(Resource(ConfigResourceType.TOPIC, name))
        return None


_SECTION_CLASSES: Mapping[str, type[ImageSection]] = get_type_hints(Image)
"""The class of each section, by its attribute name in `Image`."""

_DATA_SECTION_NAMES = tuple(name for name in _SECTION_CLASSES if name != "quorum")
"""The sections built from data records. Control records are separate in a snapshot, and never aborted."""


class _SectionReplay(NamedTuple):
    """A section's method for one record type. It takes the section and the record, and returns any conflict."""

    section_name: str
    replay: Callable[[Any, Any], str | None]


def _collect_section_replays() -> dict[str, _SectionReplay]:
    replays = {}
    for section_name, section_class in _SECTION_CLASSES.items():
        for record_name, replay in section_class.REPLAYS.items():
            replays[record_name] = _SectionReplay(section_name, replay)
    return replays


_SECTION_REPLAYS = _collect_section_replays()
"""The section's name and its replay method, by record name.

The key is the record's name and not its class, because an overlay's records have classes of their own.
"""

_IMAGE_REPLAYS: Mapping[str, Callable[[Image, Any, int, Batch], str | None]] = {
    "RegisterBrokerRecord": lambda image, record, offset, _: image.brokers.register(record, offset),
    "RemoveTopicRecord": lambda image, record, *_: image.remove_topic(record),
    "FeatureLevelRecord": lambda image, record, _, batch: image.features.set_level(record, batch.last_offset),
    "BeginTransactionRecord": lambda image, *_: image.begin_transaction(),
    "EndTransactionRecord": lambda image, *_: image.end_transaction(),
    "AbortTransactionRecord": lambda image, *_: image.abort_transaction(),
    "NoOpRecord": lambda *_: None,
}
"""The replay functions of records that affect no section or several sections, or whose offset matters.

Each receives the image, the record, its offset and its batch.
"""
