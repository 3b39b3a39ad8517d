"""Parses and formats the feature levels of Kafka 4.4.0, including the unstable ones."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from kafkaproto.protocol.releases import (
    METADATA_VERSION,
    RELEASES,
    FeatureLevelFacts,
    MetadataVersionFacts,
    release_facts,
)
from kafkaproto.tools.runner import ToolError

FACTS = release_facts(RELEASES[-1])
"""The features and metadata versions of the latest release."""

_VERSION_WITH_PATCH = re.compile(r"(?P<major_minor>[^.]*\.[^.]*)\..*[^.].*", re.DOTALL)
"""A version with at least a third part, such as ``3.9.1``."""

_INT16_RANGE = range(-(2**15), 2**15)


def metadata_version(text: str) -> MetadataVersionFacts:
    """Return the metadata.version with a name such as ``3.9-IV0``, or that of a release such as ``3.9``.

    A release selects its last production level. As in Kafka, a patch version such as the 1 in ``3.9.1`` is ignored.
    A numeric level is not accepted here, since it is written as ``metadata.version=21``. Raises ``ToolError``.
    """
    match = _VERSION_WITH_PATCH.fullmatch(text)
    name = text if match is None else match["major_minor"]
    for version in FACTS.metadata_versions:
        if version.version == name:
            return version
    for version in reversed(FACTS.metadata_versions):
        if version.release == name and version.production:
            return version

    raise ToolError(f"unknown metadata.version {text!r}; {_describe_valid_versions(name)}")


def _describe_valid_versions(name: str) -> str:
    """Say what could replace an unknown name. Unstable levels are left out, since a cluster rejects them."""
    versions = [version for version in FACTS.metadata_versions if version.production]
    release, _, _ = name.partition("-")
    if names := [version.version for version in versions if version.release == release]:
        return f"release {release} has {', '.join(names)}"
    oldest, newest = versions[0], versions[-1]
    return f"the newest supported release is {newest.release}, and the levels are {oldest.version} to {newest.version}"


def find_metadata_version(level: int) -> MetadataVersionFacts | None:
    """Return the metadata.version with this level, or ``None`` if the level is unknown."""
    return next((version for version in FACTS.metadata_versions if version.level == level), None)


def get_feature_level(feature: str, level: int) -> FeatureLevelFacts:
    """Return the facts of a level of a known feature. Raises ``ToolError`` if the feature has no such level."""
    for level_facts in FACTS.features[feature].levels:
        if level_facts.level == level:
            return level_facts
    raise ToolError(f"feature {feature} has no level {level}")


def latest() -> MetadataVersionFacts:
    """Return the latest production metadata.version."""
    return FACTS.latest_production_metadata_version


def metadata_version_name(level: int) -> str:
    """Return the name of a metadata.version level, such as ``3.9-IV0`` for 21."""
    version = find_metadata_version(level)
    return f"UNKNOWN {level}" if version is None else version.version


def level_text(feature: str, level: int) -> str:
    """Format a level for display: as a name for metadata.version, and as a number for other features."""
    return metadata_version_name(level) if feature == METADATA_VERSION else str(level)


def default_levels(version: MetadataVersionFacts) -> dict[str, int]:
    """Return the level of every other feature in a cluster that is formatted at this metadata.version, even if 0."""
    levels = {}
    for name, feature in FACTS.features.items():
        available = [facts.level for facts in feature.levels if facts.bootstrap_metadata_version <= version.level]
        levels[name] = max(available)
    return levels


def mapping_lines(text: str | None) -> Iterable[str]:
    """Yield the output of ``version-mapping``: the levels of the release ``text``, or the latest production ones."""
    if text is None:
        version = latest()
        label = version.version
    else:
        version = metadata_version(text)
        label = text
    yield f"{METADATA_VERSION}={version.level} ({label})"
    for name, level in default_levels(version).items():
        yield f"{name}={level}"


def dependency_lines(entries: Iterable[str]) -> Iterable[str]:
    """Yield the output of ``feature-dependencies``: the levels that each ``feature=level`` entry requires.

    Raises ``ToolError`` for an unknown feature or level.
    """
    for entry in entries:
        feature, level = parse_level(entry)
        dependencies = _get_dependencies(feature, level)
        if not dependencies:
            yield f"{_format_level(feature, level)} has no dependencies."
            continue
        yield f"{_format_level(feature, level)} requires:"
        for required_feature, required_level in dependencies.items():
            yield f"    {_format_level(required_feature, required_level)}"


def _format_level(feature: str, level: int) -> str:
    if feature == METADATA_VERSION:
        return f"{feature}={level} ({metadata_version_name(level)})"
    return f"{feature}={level}"


def _get_dependencies(feature: str, level: int) -> Mapping[str, int]:
    if feature == METADATA_VERSION:
        if find_metadata_version(level) is None:
            raise ToolError(f"unknown metadata.version {level}")
        return {}
    if feature not in FACTS.features:
        raise ToolError(f"unknown feature {feature!r}")
    return get_feature_level(feature, level).depends


def parse_level(entry: str) -> tuple[str, int]:
    """Parse ``feature=level`` into the feature's name and the level. Raises ``ToolError``."""
    feature, separator, value = entry.partition("=")
    if not separator:
        raise ToolError(f"not of the form feature=level: {entry!r} has no equals sign")
    value = value.strip()
    if not re.fullmatch(r"[+-]?\d+", value) or int(value) not in _INT16_RANGE:
        raise ToolError(f"not of the form feature=level: {entry!r}, as {value!r} is not a 16-bit integer")
    return feature.strip(), int(value)


def upgrade_levels(text: str) -> dict[str, int]:
    """Return the levels for ``upgrade --release-version``. Features that the release lacks are left out."""
    version = metadata_version(text)
    levels = {name: level for name, level in default_levels(version).items() if level > 0}
    return {METADATA_VERSION: version.level, **levels}


def downgrade_levels(text: str) -> dict[str, int]:
    """Return the levels for ``downgrade --release-version``. Features that the release lacks get level 0."""
    version = metadata_version(text)
    return {METADATA_VERSION: version.level, **default_levels(version)}
