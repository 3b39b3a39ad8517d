"""The feature levels that a new cluster begins with."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, ReleaseFacts


def bootstrap_feature_levels(
    facts: ReleaseFacts, metadata_version: int, chosen: Mapping[str, int] | None = None
) -> dict[str, int]:
    """The levels with which a log begins that is formatted at this metadata.version. The others follow it by name.

    ``chosen`` has levels to use instead of the defaults. kraft.version is left out, since it is in control records.
    Features at level 0 are left out too, because that is the same as not finalized.
    """
    levels = {METADATA_VERSION: metadata_version}
    for name, feature in sorted(facts.features.items()):
        level = max(
            (level.level for level in feature.levels if level.bootstrap_metadata_version <= metadata_version), default=0
        )
        level = (chosen or {}).get(name, level)
        if level > 0 and name != KRAFT_VERSION:
            levels[name] = level
    return levels


def feature_level_records(levels: Mapping[str, int]) -> Iterator[FeatureLevelRecord]:
    """The records of these levels, in the same order."""
    for name, level in levels.items():
        yield FeatureLevelRecord(name=name, feature_level=level)
