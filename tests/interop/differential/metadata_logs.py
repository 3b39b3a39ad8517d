"""Compares the records that a real controller and the mock append to their metadata logs.

No-op records, broker epochs, topic ids and hash order may differ.
"""

import uuid
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby

import kafkaproto
from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.jsonform import JsonValue
from kafkaproto.kraft.metadata.log import Record
from kafkaproto.messages.base import Message
from kafkaproto.records.entries import Entry, read_entries
from kafkaproto.records.log import read_log
from tests.interop.differential.pair import Pair
from tests.support.differential.steps import View

_REPORTED_STEP_COUNT = 40
_UNORDERED_RECORDS = frozenset(
    {"PartitionChangeRecord", "UserScramCredentialRecord", "RemoveUserScramCredentialRecord", "ClientQuotaRecord"}
)

NormalizedRecord = dict[str, JsonValue]
"""A record's JSON fields, with its type under "record" and its version under "version"."""


@dataclass
class NewRecords:
    """The records that each side wrote in the same period."""

    real: list[NormalizedRecord] = field(default_factory=list)
    mock: list[NormalizedRecord] = field(default_factory=list)


class MetadataLogs:
    """Reads both logs of a pair, from the time of its construction on."""

    def __init__(self, pair: Pair) -> None:
        self._pair = pair
        self._real_log_dir = pair.real_node.data_folder / METADATA_PARTITION
        self._real_offset = 0
        self._mock_offset = 0
        self._steps: list[str] = []
        # Skip the bootstrap records.
        self.read_new_records()

    def read_new_records(self) -> NewRecords:
        """Return the records since the last call, and add the ids of new topics to each side's view."""
        real_entries = self._read_real_log()
        mock_entries = self._read_mock_log()
        _remember_topic_ids(real_entries, self._pair.real.view)
        _remember_topic_ids(mock_entries, self._pair.mock.view)
        return NewRecords(
            real=_normalize_entries(real_entries, self._pair.real.view),
            mock=_normalize_entries(mock_entries, self._pair.mock.view),
        )

    def assert_same_records(self, step_description: str, records: NewRecords) -> None:
        """Check that both sides wrote the same records for a step. A failure also lists the preceding steps."""
        self._steps.append(step_description)
        real = list(_sort_unordered_runs(records.real))
        mock = list(_sort_unordered_runs(records.mock))
        recent_steps = self._steps[-_REPORTED_STEP_COUNT:]
        assert real == mock, "\n".join(["different records after", *recent_steps, f"real: {real}", f"mock: {mock}"])

    def _read_real_log(self) -> list[Entry]:
        entries = []
        # With `tail`, a batch that the node is still writing is skipped.
        for batch in read_log(self._real_log_dir, self._real_offset, tail=[]):
            if batch.base_offset >= self._real_offset:
                entries += read_entries(batch)
                self._real_offset = batch.last_offset + 1
        return entries

    def _read_mock_log(self) -> list[Record]:
        # This mock has no data directory, so read its log in memory.
        controller = self._pair.mock_node._node.controller
        entries = []
        for batch in controller.log.between(self._mock_offset, controller.state.committed.end_offset):
            entries += batch.records
            self._mock_offset = batch.end_offset
        return entries


def _remember_topic_ids(entries: Sequence[Entry | Record], view: View) -> None:
    for entry in entries:
        if entry.message.NAME == "TopicRecord":
            view.topic_ids[entry.message.name] = entry.message.topic_id


def _normalize_entries(entries: Sequence[Entry | Record], view: View) -> list[NormalizedRecord]:
    names = {topic_id: name for name, topic_id in view.topic_ids.items()}
    return [
        _normalize_record(entry.message, entry.version, names)
        for entry in entries
        if entry.message.NAME != "NoOpRecord"
    ]


def _normalize_record(message: Message, version: int, names: dict[uuid.UUID, str]) -> NormalizedRecord:
    """Return a record's fields without the broker epoch, and with the topic's name in place of its id."""
    fields = kafkaproto.to_json(message, version)
    assert isinstance(fields, dict)
    fields.pop("brokerEpoch", None)
    if "topicId" in fields:
        fields["topicId"] = names[message.topic_id]  # type: ignore[attr-defined]
    if message.NAME == "ClientQuotaRecord":
        # Kafka writes the entity's components in hash order.
        entity = fields["entity"]
        assert isinstance(entity, list)
        entity.sort(key=str)
    return {"record": message.NAME, "version": version, **fields}


def _sort_unordered_runs(records: Sequence[NormalizedRecord]) -> Iterator[NormalizedRecord]:
    """Sort consecutive changes of partitions, users and quotas, which Kafka writes in hash order."""
    for unordered, run in groupby(records, lambda record: record["record"] in _UNORDERED_RECORDS):
        group = list(run)
        yield from sorted(group, key=str) if unordered else group
