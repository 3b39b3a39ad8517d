"""Reads the states of topics from the metadata log, since controllers have no API that describes topics."""

from __future__ import annotations

import copy
import uuid
from collections.abc import Collection, Mapping
from typing import cast

from kafkaproto.client.committed_batches import read_committed
from kafkaproto.client.errors import ClientError
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.topic_states import TopicState
from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.errors import DecodeError
from kafkaproto.messages import ConfigRecord, PartitionRecord, RemoveTopicRecord, TopicRecord
from kafkaproto.messages.base import Message
from kafkaproto.protocol.prefixes import METADATA_FRAME_VERSION, decode_metadata_record
from kafkaproto.records import BatchError, RecordBatch
from kafkaproto.records.snapshot import SnapshotId
from kafkaproto.sets import SchemaSet

_RECORD_TYPES: tuple[type[Message], ...] = (ConfigRecord, PartitionRecord, RemoveTopicRecord, TopicRecord)
_PREFIXES = tuple(
    bytes([METADATA_FRAME_VERSION, cast("int", record_type.schema().api_key)]) for record_type in _RECORD_TYPES
)
"""The first two bytes of a record of each type, which identify it without decoding."""


async def read_topic_states(
    observer: MetadataObserver, names: Collection[str], offset: int
) -> tuple[Mapping[str, TopicState], Mapping[str, TopicState]]:
    """Return the states of the named topics before and after ``offset``, each by name.

    The first mapping has the topics that existed before the record at ``offset``. The second has the latest topic
    of each name that has existed since then, even if that topic has been deleted. The read needs CLUSTER_ACTION on the
    cluster.
    """
    consumer = _TopicConsumer(frozenset(names), offset, observer.router.schema_set)
    try:
        await read_committed(observer, consumer)
    except (BatchError, DecodeError) as error:
        raise ClientError(f"invalid metadata log: {error}") from error

    if consumer.snapshot_end_offset > offset:
        raise ClientError("a snapshot has replaced that part of the log")
    if consumer.topics_before is None:
        # The log has no record from the offset on, so nothing has changed.
        return consumer.topics, consumer.topics
    return consumer.topics_before, consumer.topics


class _TopicConsumer:
    """A `BatchConsumer` that tracks topics, and copies their states when it reaches ``offset``.

    Only the named topics are kept, so memory use does not grow with the cluster.
    """

    def __init__(self, names: Collection[str], offset: int, schema_set: SchemaSet) -> None:
        self._names = names
        self._offset = offset
        self._schema_set = schema_set
        self._names_by_id: dict[uuid.UUID, str] = {}
        self.topics: dict[str, TopicState] = {}
        self.topics_before: dict[str, TopicState] | None = None
        """The states before ``offset``, or ``None`` until the log has been read that far."""
        self.snapshot_end_offset = 0

    def reset(self) -> None:
        self._names_by_id = {}
        self.topics = {}
        self.topics_before = None
        self.snapshot_end_offset = 0

    def begin_snapshot(self, snapshot: SnapshotId) -> None:
        self.snapshot_end_offset = snapshot.end_offset

    def apply_snapshot_batch(self, batch: RecordBatch, position: int, snapshot_size: int) -> None:
        self._replay(batch)

    def end_snapshot(self) -> None:
        """Do nothing, since the snapshot's batches have already been applied."""

    def apply_batch(self, batch: RecordBatch, high_watermark: int) -> None:
        if self.topics_before is None and batch.last_offset >= self._offset:
            self.topics_before = copy.deepcopy(self.topics)
        self._replay(batch)

    def _replay(self, batch: RecordBatch) -> None:
        if batch.is_control:
            return
        for record in batch:
            if record.value and record.value.startswith(_PREFIXES):
                self._apply(decode_metadata_record(self._schema_set, record.value).message)

    def _apply(self, record: Message) -> None:
        match record:
            case TopicRecord() if record.name in self._names:
                self.topics[record.name] = TopicState(record.topic_id)
                self._names_by_id[record.topic_id] = record.name
            case RemoveTopicRecord() if record.topic_id in self._names_by_id:
                name = self._names_by_id.pop(record.topic_id)
                # A topic that is deleted after the offset is kept, since the change may have applied to it.
                if self.topics_before is None:
                    del self.topics[name]
            case PartitionRecord() if record.topic_id in self._names_by_id:
                topic = self.topics[self._names_by_id[record.topic_id]]
                topic.replicas[record.partition_id] = tuple(record.replicas)
            case ConfigRecord(resource_type=ConfigResourceType.TOPIC) if record.resource_name in self.topics:
                self.topics[record.resource_name].configs[record.name] = record.value
