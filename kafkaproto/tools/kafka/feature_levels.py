"""Parses and prints feature levels. It knows those of Kafka 4.4.0, including unstable ones."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from kafkaproto.protocol.releases import METADATA_VERSION, RELEASES, MetadataVersionFacts, release_facts
from kafkaproto.tools.runner import ToolError

FACTS = release_facts(RELEASES[-1])
_PARTS = re.compile(r"([^.]*\.[^.]*)\..*[^.].*", re.DOTALL)
_INT16 = range(-(2**15), 2**15)


def metadata_version(text: str) -> MetadataVersionFacts:
    """The metadata.version with a name such as ``3.9-IV0``, or that of a release such as ``3.9``.

    For a release, it is the last level for production. As in Kafka, a second point and what follows it are ignored, as
    in ``3.9.1``. A level's number is not accepted here: it is written as ``metadata.version=21``. Raises ``ToolError``.
    """
    match = _PARTS.fullmatch(text)
    name = text if match is None else match[1]
    found = next((version for version in FACTS.metadata_versions if version.version == name), None)
    if found is None:
        of_it = [version for version in FACTS.metadata_versions if version.release == name and version.production]
        found = of_it[-1] if of_it else None
    if found is None:
        known = ", ".join(version.version for version in FACTS.metadata_versions)
        raise ToolError(f"unknown metadata.version {text!r}; known are {known}")
    return found


def latest() -> MetadataVersionFacts:
    """The newest metadata.version for production."""
    return FACTS.latest_production_metadata_version


def metadata_version_name(level: int) -> str:
    """The name of a level, such as ``3.9-IV0`` for 21."""
    return next((version.version for version in FACTS.metadata_versions if version.level == level), f"UNKNOWN {level}")


def level_text(feature: str, level: int) -> str:
    """A level as people read it: a name for metadata.version, and a number for other features."""
    return metadata_version_name(level) if feature == METADATA_VERSION else str(level)


def default_levels(version: MetadataVersionFacts) -> dict[str, int]:
    """The levels of all other features in a cluster that was formatted at this metadata.version, even if they are 0."""
    return {
        name: max(level.level for level in feature.levels if level.bootstrap_metadata_version <= version.level)
        for name, feature in FACTS.features.items()
    }


def mapping_lines(text: str | None) -> Iterable[str]:
    """What ``version-mapping`` prints: the levels of a release, which is the latest one by default."""
    version = latest() if text is None else metadata_version(text)
    yield f"{METADATA_VERSION}={version.level} ({version.version if text is None else text})"
    for name, level in default_levels(version).items():
        yield f"{name}={level}"


def dependency_lines(entries: Iterable[str]) -> Iterable[str]:
    """What ``feature-dependencies`` prints: what each ``feature=level`` needs.

    Raises ``ToolError`` for an unknown one.
    """
    for entry in entries:
        feature, level = parse_level(entry)
        needs = _dependencies(feature, level)
        shown = _with_name(feature, level)
        yield f"{shown} requires:" if needs else f"{shown} has no dependencies."
        for name, lowest in needs.items():
            yield f"    {_with_name(name, lowest)}"


def _with_name(feature: str, level: int) -> str:
    name = f" ({metadata_version_name(level)})" if feature == METADATA_VERSION else ""
    return f"{feature}={level}{name}"


def _dependencies(feature: str, level: int) -> Mapping[str, int]:
    if feature == METADATA_VERSION:
        if all(version.level != level for version in FACTS.metadata_versions):
            raise ToolError(f"unknown metadata.version {level}")
        return {}
    if feature not in FACTS.features:
        raise ToolError(f"unknown feature {feature!r}")
    found = next((known for known in FACTS.features[feature].levels if known.level == level), None)
    if found is None:
        raise ToolError(f"feature {feature} has no level {level}")
    return found.depends


def parse_level(entry: str) -> tuple[str, int]:
    """The two parts of ``feature=level``. Raises ``ToolError``."""
    feature, separator, text = entry.partition("=")
    if not separator:
        raise ToolError(f"not of the form feature=level: {entry!r} has no equals sign")
    feature, text = feature.strip(), text.strip()
    if not re.fullmatch(r"[+-]?\d+", text) or int(text) not in _INT16:
        raise ToolError(f"not of the form feature=level: {entry!r}, as {text!r} is not a 16-bit integer")
    return feature, int(text)


def upgrade_levels(text: str) -> dict[str, int]:
    """The levels for ``upgrade --release-version``. Features that the release doesn't have are left as they are."""
    version = metadata_version(text)
    levels = {name: level for name, level in default_levels(version).items() if level > 0}
    return {METADATA_VERSION: version.level, **levels}


def downgrade_levels(text: str) -> dict[str, int]:
    """The levels for ``downgrade --release-version``. Features that the release doesn't have go to 0."""
    version = metadata_version(text)
    return {METADATA_VERSION: version.level, **default_levels(version)}
