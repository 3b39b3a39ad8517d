"""Blocks of producer ids (ProducerIdsRecord, key 15)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, ClassVar

from kafkaproto import messages
from kafkaproto.kraft.metadata.section import PlainSection

if TYPE_CHECKING:
    from kafkaproto.messages import ProducerIdsRecord


class ProducerIds(PlainSection):
    """Tracks the allocation of producer ids.

    ``next_id`` is the first id of the next block that a broker gets, or -1 before the first block.
    """

    def __init__(self) -> None:
        self.next_id = -1

    def set_next(self, record: ProducerIdsRecord) -> str | None:
        """Set the next producer id from the record.

        If the id does not increase, Kafka's replay would fail, and a description of that conflict is returned.
        """
        previous_id = self.next_id
        self.next_id = record.next_producer_id
        if previous_id >= 0 and self.next_id <= previous_id:
            return f"it sets the next producer id to {self.next_id}, which is not above {previous_id}"
        return None

    def records(self, metadata_version: int) -> Iterator[ProducerIdsRecord]:
        if self.next_id >= 0:
            # The image does not keep which broker got the last block, so a snapshot names no broker.
            yield messages.ProducerIdsRecord(broker_id=-1, broker_epoch=-1, next_producer_id=self.next_id)

    REPLAYS: ClassVar = {"ProducerIdsRecord": set_next}
