"""Finalized feature levels (FeatureLevelRecord, key 12), metadata.version among them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, ClassVar

from kafkaproto.kraft.metadata.section import ImageSection
from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.protocol.levels import CONTROLLED_SHUTDOWN_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION

if TYPE_CHECKING:
    from kafkaproto.messages import ZkMigrationStateRecord

# The states of an unfinished ZooKeeper migration (KIP-866).
MIGRATION = 1
PRE_MIGRATION = 2

_OLDEST_KAFKA_4_LEVEL = CONTROLLED_SHUTDOWN_LEVEL
"""3.3-IV3, the lowest metadata.version that Kafka 4.0 and later can read."""


class FinalizedFeatures(ImageSection, Mapping[str, int]):
    """The finalized feature levels by feature name.

    A feature at level 0 is not finalized, and has no entry. The effective kraft.version is in the quorum state.

    ``epoch`` is the offset of the last record of the batch that last changed a feature, or -1 before the first change.
    On a controller, ApiVersions calls it FinalizedFeaturesEpoch.
    """

    def __init__(self, levels: Mapping[str, int] | None = None, epoch: int = -1) -> None:
        self._levels = dict(levels or {})
        self.epoch = epoch
        self.migration_state = 0
        """The state in the latest ZkMigrationStateRecord, or 0 (NONE) without such a record."""
        self.has_legacy_record = False
        """Whether a metadata.version was replayed that Kafka 4.0 and later cannot read."""
        self.highest_level = 0
        """The highest metadata.version that was replayed. After a downgrade it is above the finalized level."""

    def __getitem__(self, name: str) -> int:
        return self._levels[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._levels)

    def __len__(self) -> int:
        return len(self._levels)

    @property
    def metadata_version(self) -> int | None:
        """The finalized metadata.version, or ``None`` before the log has set it."""
        return self._levels.get(METADATA_VERSION)

    def at_least(self, level: int) -> bool:
        """Return whether metadata.version is finalized at this level or above."""
        finalized = self.metadata_version
        return finalized is not None and finalized >= level

    @property
    def is_migrating(self) -> bool:
        """Whether a ZooKeeper migration is unfinished."""
        return self.migration_state in (MIGRATION, PRE_MIGRATION)

    def set_migration_state(self, record: ZkMigrationStateRecord) -> None:
        """Set the ZooKeeper migration state from the record."""
        self.migration_state = record.zk_migration_state

    def set_level(self, record: FeatureLevelRecord, batch_last_offset: int) -> None:
        """Set the feature's level from the record, whose batch ends at ``batch_last_offset``."""
        if record.feature_level == 0:
            self._levels.pop(record.name, None)
        else:
            self._levels[record.name] = record.feature_level
        self.epoch = batch_last_offset

        if record.name == METADATA_VERSION:
            self.highest_level = max(self.highest_level, record.feature_level)
            if record.feature_level < _OLDEST_KAFKA_4_LEVEL:
                self.has_legacy_record = True

    def clone(self) -> FinalizedFeatures:
        clone = FinalizedFeatures(self._levels, self.epoch)
        clone.migration_state = self.migration_state
        clone.has_legacy_record = self.has_legacy_record
        clone.highest_level = self.highest_level
        return clone

    def records(self, metadata_version: int) -> Iterator[FeatureLevelRecord | ZkMigrationStateRecord]:
        """Yield the snapshot records. metadata.version comes first, since it determines how to read the rest."""
        names = sorted(self._levels, key=lambda name: (name != METADATA_VERSION, name))
        for name in names:
            yield FeatureLevelRecord(name=name, feature_level=self._levels[name])
        if self.is_migrating:
            from kafkaproto.messages import ZkMigrationStateRecord

            yield ZkMigrationStateRecord(zk_migration_state=self.migration_state)

    REPLAYS: ClassVar = {"ZkMigrationStateRecord": set_migration_state}
