"""A node does not start on a release that lacks a finalized feature level."""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.protocol.releases import METADATA_VERSION, ReleaseFacts, release_facts


def describe_unsupported_feature(release: str, features: Mapping[str, int]) -> str | None:
    """Describe a finalized feature that the release does not support, or return ``None`` if it supports all."""
    facts = release_facts(release)
    for name, level in features.items():
        lowest, highest = _find_supported_range(facts, name)
        if not lowest <= level <= highest:
            return f"release {release} supports {name} {lowest} to {highest}, not {level}"
    return None


def _find_supported_range(facts: ReleaseFacts, feature: str) -> tuple[int, int]:
    """Return the lowest and highest level of a feature that a release supports. Both are 0 for an unknown feature."""
    if feature == METADATA_VERSION:
        # This includes the levels that are not for production, since a cluster may have enabled them.
        levels = [version.level for version in facts.metadata_versions]
        return min(levels), max(levels)
    if feature in facts.features:
        return facts.features[feature].min, facts.features[feature].max
    return 0, 0
