"""How the input of a run arrives. In a *situation* it comes in parts, between which something happens."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

PART_COUNT = 4
PARTS_BEFORE_POINT = 2
UNDECODABLE_VALUE = b"\xff\xfe\xfdundecodable"
"""This is neither UTF-8, Avro, Protobuf, a schema registry's frame, nor a number of Kafka's serializers."""

Place = tuple[str, int, int]
"""The topic, partition and offset of a record."""


class Arrival(NamedTuple):
    """The plan for the input. By default, all of it is there at the start."""

    nth: int = 1
    """The number of the record with which the third part begins."""
    first_parts: int = PART_COUNT
    """The number of parts that are written before the situation takes over."""
    has_gaps: bool = False
    has_bad_records: bool = False
    has_expiry: bool = False
    lacks_start_offsets: bool = False
    """Whether the runner commits nothing for a consumer that starts at the latest offset."""

    @property
    def is_staged(self) -> bool:
        """Whether it is that of a situation."""
        return self.first_parts < PART_COUNT

    @property
    def shifts_offsets(self) -> bool:
        """Whether records have other offsets than without faults."""
        return self.has_gaps or self.has_bad_records or self.has_expiry

    @property
    def resets_position(self) -> bool:
        """Whether a restart finds no valid offset, so that auto.offset.reset decides."""
        return self.has_expiry or self.lacks_start_offsets


class SituationLog(NamedTuple):
    """What became of that plan. The ledger's input has the records that were deleted, and not the bad ones."""

    arrival: Arrival = Arrival()
    fed_topics: Collection[str] = ()
    """The topics whose records are all from the runner."""
    bad_keys: Collection[bytes] = ()
    has_uncommitted_bad_record: bool = False
    expired_places: Collection[Place] = ()
    """The records that were deleted before the service had committed them."""
    waits_for_batches: bool = False
    """Whether the service is known to leave an incomplete batch uncommitted until more input arrives."""
    has_second_instance: bool = False
    was_second_killed: bool = False
    second_failure: str | None = None
    """The output of the second instance, if it has exited by itself."""
