"""What the runner has done to the input of a run, such as deleting records or adding bad ones.

The log holds facts about records, and never the name of a situation. So a new situation needs no change in the code
that judges a run.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from everyfault.application.model.entries import Entry, Place

UNDECODABLE_VALUE = b"\xff\xfe\xfdundecodable"
"""A value that is invalid as UTF-8, Avro, Protobuf, a schema registry's frame, and a number of Kafka's serializers."""

_UNDECODABLE_WORD = UNDECODABLE_VALUE.decode("ascii", "ignore").encode()
"""What remains of `UNDECODABLE_VALUE` after an application has decoded it and dropped the invalid bytes."""


class Step(NamedTuple):
    """One step of a churn, and the number of copies that the runner had written before that step."""

    name: str
    copy_count: int


class InputLog(NamedTuple):
    """What has happened to the input records of one run.

    `Ledger.inputs` includes the records that the runner has deleted, and excludes the undecodable ones.
    """

    fed_topics: Collection[str] = ()
    """The input topics that contain only records which the runner has written."""
    bad_keys: Collection[bytes] = ()
    """The keys of the *bad records* that the runner has added: a tombstone, and a value that cannot be decoded."""
    has_uncommitted_bad_record: bool = False
    deleted: Collection[Place] = ()
    """The records that the runner has deleted, as retention would. The application's offsets are invalid after that."""
    expired: Collection[Place] = ()
    """The deleted records that the application had not committed."""
    skipped: Collection[Place] = ()
    """The records that the application has passed over when it started without a valid offset."""
    has_markers: bool = False
    """Whether transaction markers leave gaps between the offsets of the input."""
    has_repetitions: bool = False
    """Whether the runner has written some inputs a second time, at a moment that differs between runs."""
    originals: Mapping[Place, Place] = MappingProxyType({})
    """For each input that the runner has generated, the input of which it is a copy with another id.

    The copies are in the order in which they were written.
    """
    steps: Sequence[Step] = ()

    @property
    def may_change_outputs(self) -> bool:
        """Whether a correct application's output may differ from the baseline, for example if it contains offsets."""
        return bool(self.bad_keys or self.deleted or self.has_markers or self.has_repetitions)


def quotes_bad_record(entry: Entry, bad_keys: Collection[bytes]) -> bool:
    """Return whether an output record has the key or the value of a bad record."""
    return entry.key in bad_keys or _UNDECODABLE_WORD in (entry.value or b"")
