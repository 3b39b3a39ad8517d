"""The feature levels with which a new cluster is bootstrapped."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, ReleaseFacts


def bootstrap_feature_levels(
    facts: ReleaseFacts, metadata_version: int, chosen: Mapping[str, int] | None = None
) -> dict[str, int]:
    """Return the initial feature levels of a metadata log that is formatted at the given metadata.version.

    metadata.version comes first, and the other features follow in order of name. ``chosen`` overrides the default
    levels. kraft.version is omitted, because control records store it. Features at level 0 are also omitted, because
    that level is equivalent to not being finalized.
    """
    overrides = chosen or {}
    levels = {METADATA_VERSION: metadata_version}
    for name, feature in sorted(facts.features.items()):
        eligible_levels = [
            candidate.level for candidate in feature.levels if candidate.bootstrap_metadata_version <= metadata_version
        ]
        default_level = max(eligible_levels, default=0)
        level = overrides.get(name, default_level)
        if level > 0 and name != KRAFT_VERSION:
            levels[name] = level
    return levels


def feature_level_records(levels: Mapping[str, int]) -> Iterator[FeatureLevelRecord]:
    """Yield a ``FeatureLevelRecord`` for each feature level, in the order of the mapping."""
    for name, level in levels.items():
        yield FeatureLevelRecord(name=name, feature_level=level)
