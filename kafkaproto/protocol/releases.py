"""What each Kafka release supports: APIs and their versions, metadata versions, features, and error codes.

The facts are stored in ``schemas/releases``. They were measured by running the code of each release.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from functools import cache, lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import Any, NamedTuple

from kafkaproto.errors import SchemaError
from kafkaproto.schema.directories import data_directory

METADATA_VERSION = "metadata.version"
"""The feature whose levels are the metadata versions."""

KRAFT_VERSION = "kraft.version"
"""The feature that determines where the voters are stored: in the configuration (0), or in the log (1, KIP-853)."""

ELIGIBLE_LEADER_REPLICAS_VERSION = "eligible.leader.replicas.version"

UNREGISTERS_CONTROLLERS = "4.4"
"""The first release with API key 94. The fork's earlier releases get it from a patch that this one lacks."""
DECOMMISSION_MARKER = "__decommissioned_controller"
"""An entry in a registration's features that marks a decommissioned controller. No release has such a feature."""


class ApiFacts(NamedTuple):
    """The versions and properties of one API in a release.

    ``max`` is -1 if the API was removed. ``max_unstable`` includes unreleased versions.
    """

    key: int
    name: str
    min: int
    max: int
    max_unstable: int
    listeners: tuple[str, ...]
    """The types of listener that serve the API."""
    forwardable: bool
    """Whether a broker may forward the request to the controller in an Envelope."""
    cluster_action: bool
    """Kafka's ``ApiKeys.clusterAction``, which marks the APIs that nodes use among themselves."""

    @property
    def rejected_versions(self) -> range:
        """The versions of clients that are too old. Kafka's deprecation flag is also on many that it has kept.

        An API that was removed altogether has none, since only nodes in ZooKeeper mode sent it.
        """
        return range(self.min)


class MetadataVersionFacts(NamedTuple):
    """A level of metadata.version. ``version`` is its name, such as ``3.7-IV0``."""

    level: int
    version: str
    release: str
    """The release that introduced the level, such as ``3.7``."""
    production: bool
    """Whether the level can be finalized without enabling unstable versions."""
    metadata_changed: bool
    """Whether the level changed the metadata format, so that a downgrade below it may lose metadata."""


class FeatureLevelFacts(NamedTuple):
    """One level of a feature.

    The level is the default of a new cluster from ``bootstrap_metadata_version`` on. ``depends`` maps other features
    to the levels that this level requires.
    """

    level: int
    bootstrap_metadata_version: int
    depends: Mapping[str, int]


class FeatureFacts(NamedTuple):
    """A feature other than metadata.version, with the lowest and highest level that the release supports."""

    name: str
    min: int
    max: int
    levels: tuple[FeatureLevelFacts, ...]


class ErrorFacts(NamedTuple):
    """An error code. If it is ``retriable``, the same request may succeed later."""

    code: int
    name: str
    retriable: bool


class ReleaseFacts(NamedTuple):
    """The capabilities of one Kafka release. ``release`` is written as ``4.4``, and ``full`` as ``4.4.0``."""

    release: str
    full: str
    apis: Mapping[int, ApiFacts]
    metadata_versions: tuple[MetadataVersionFacts, ...]
    features: Mapping[str, FeatureFacts]
    errors: Mapping[int, ErrorFacts]

    @property
    def latest_production_metadata_version(self) -> MetadataVersionFacts:
        """The highest level that a cluster can finalize without enabling unstable versions."""
        return next(version for version in reversed(self.metadata_versions) if version.production)

    def metadata_version(self, text: str) -> MetadataVersionFacts:
        """Find a metadata.version by its level (``15``), its name (``3.7-IV0``) or a release (``3.7``).

        A release selects its latest production level. Raises ``ValueError`` if this release has no such version.
        """
        query = str(text).strip()
        for version in self.metadata_versions:
            if query in (str(version.level), version.version):
                return version
        for version in reversed(self.metadata_versions):
            if version.release == query and version.production:
                return version

        oldest = self.metadata_versions[0]
        # An unstable level would be no example, since its release selects nothing.
        newest = self.latest_production_metadata_version
        raise ValueError(
            f"Kafka {self.release} knows no metadata.version {query!r}; it knows {oldest.level} ({oldest.version}) "
            f"to {newest.level} ({newest.version}), by level, name ({newest.version}) or release ({newest.release})"
        )

    def feature_ranges(self) -> dict[str, tuple[int, int]]:
        """Return the lowest and highest level of each feature, as a node registers and advertises them.

        metadata.version comes first. As on real nodes, a feature is omitted if the release supports only its level 0
        (streams.version in 4.1).
        """
        lowest = self.metadata_versions[0].level
        ranges = {METADATA_VERSION: (lowest, self.latest_production_metadata_version.level)}
        for feature in self.features.values():
            if feature.max > 0:
                ranges[feature.name] = (feature.min, feature.max)
        return ranges


def load_facts(path: Path) -> ReleaseFacts:
    """Read the facts of one release. Raises ``SchemaError`` if the file is invalid."""
    try:
        document = json.loads(path.read_text(encoding="utf-8"))
        facts = _parse_release(document)
    except (OSError, ValueError) as error:
        raise SchemaError(f"can't be read: {error}", file=path.name) from None
    except (AttributeError, KeyError, TypeError) as error:
        raise SchemaError(f"not in the form of release facts: {error!r}", file=path.name) from None

    if DECOMMISSION_MARKER in facts.features:
        raise SchemaError(
            f"{DECOMMISSION_MARKER} marks retired controllers and can't be a feature", file=path.name, field="features"
        )
    return facts


def _parse_release(document: Mapping[str, Any]) -> ReleaseFacts:
    apis = {entry["key"]: _parse_api(entry) for entry in document["apis"]}
    features = {entry["name"]: _parse_feature(entry) for entry in document["features"]}
    return ReleaseFacts(
        release=_drop_patch_number(document["release"]),
        full=document["release"],
        apis=MappingProxyType(apis),
        metadata_versions=tuple(_parse_metadata_version(entry) for entry in document["metadata_versions"]),
        features=MappingProxyType(features),
        errors=MappingProxyType({entry["code"]: _parse_error(entry) for entry in document["errors"]}),
    )


def _parse_api(entry: Mapping[str, Any]) -> ApiFacts:
    return ApiFacts(
        key=entry["key"],
        name=entry["name"],
        min=entry["min"],
        max=entry["max"],
        max_unstable=entry["max_unstable"],
        listeners=tuple(entry["listeners"]),
        forwardable=entry["forwardable"],
        cluster_action=entry["cluster_action"],
    )


def _parse_feature(entry: Mapping[str, Any]) -> FeatureFacts:
    return FeatureFacts(
        name=entry["name"],
        min=entry["min"],
        max=entry["max"],
        levels=tuple(_parse_feature_level(level) for level in entry["levels"]),
    )


def _parse_feature_level(entry: Mapping[str, Any]) -> FeatureLevelFacts:
    return FeatureLevelFacts(
        level=entry["level"],
        bootstrap_metadata_version=entry["bootstrap_metadata_version"],
        depends=MappingProxyType(dict(entry["depends"])),
    )


def _parse_metadata_version(entry: Mapping[str, Any]) -> MetadataVersionFacts:
    return MetadataVersionFacts(
        level=entry["level"],
        version=entry["version"],
        release=entry["release"],
        production=entry["production"],
        metadata_changed=entry["metadata_changed"],
    )


def _parse_error(entry: Mapping[str, Any]) -> ErrorFacts:
    return ErrorFacts(code=entry["code"], name=entry["name"], retriable=entry["retriable"])


def release_number(release: str) -> tuple[int, ...]:
    """Convert a release such as ``4.2`` to a tuple of numbers that sorts chronologically."""
    return tuple(map(int, release.split(".")))


def _drop_patch_number(version: str) -> str:
    return ".".join(version.split(".")[:2])


@cache
def _find_fact_files() -> Mapping[str, Path]:
    """Map each release, such as ``4.4``, to the file with its facts."""
    files = {}
    for path in sorted((data_directory() / "releases").glob("kafka-*.json")):
        full_version = path.stem.removeprefix("kafka-")
        files[_drop_patch_number(full_version)] = path
    return MappingProxyType(files)


RELEASES: tuple[str, ...] = tuple(sorted(_find_fact_files(), key=release_number))
"""The releases that have facts, from the oldest to the newest, written as ``4.0``."""


_OLDER_REGISTRATIONS: Mapping[str, Mapping[str, tuple[int, int]]] = {
    "3.7": {METADATA_VERSION: (1, 19)},
    "3.8": {METADATA_VERSION: (1, 20)},
}
"""The feature ranges that controllers of older releases register. Their configs are the only other known facts."""

_PATCHES_WITHOUT_FACT_FILES = ("3.3.2", "3.4.1", "3.5.2", "3.6.2", "3.7.2", "3.8.1", "3.9.2", "4.2.2", "4.3.2")
"""The tested patch versions of the older releases, and those that share the facts of another patch version."""


def _find_last_patches() -> Mapping[str, str]:
    versions = [path.stem.removeprefix("kafka-") for path in _find_fact_files().values()]
    versions += _PATCHES_WITHOUT_FACT_FILES
    return MappingProxyType({_drop_patch_number(version): version for version in sorted(versions, key=release_number)})


LAST_TESTED_PATCHES = _find_last_patches()
"""The patch version that ``make long NAME=upgrade-test`` runs and plans recommend, for each release from 3.3 on."""

REGISTERING_RELEASES = (*_OLDER_REGISTRATIONS, *RELEASES)
"""The releases whose controllers register (KIP-919), from the oldest to the newest."""


# Cached, since the mock calls this for each item of a request.
@lru_cache(maxsize=256)
def is_since(release: str, first: str) -> bool:
    """Return whether ``release`` is ``first`` or a later release."""
    return release_number(release) >= release_number(first)


def release_of(version: str) -> str:
    """Turn ``4.2.1`` into ``4.2``. Other strings are returned unchanged."""
    return re.sub(r"^(\d+\.\d+)\.\d+$", r"\1", version.strip(), flags=re.ASCII)


@cache
def release_facts(release: str) -> ReleaseFacts:
    """Return the facts of a release, such as ``4.4`` or ``4.4.0``. Raises ``ValueError`` if there are none."""
    minor = release_of(release)
    path = _find_fact_files().get(minor)
    # A full version must be a patch version that was measured.
    if path is None or release not in (minor, path.stem.removeprefix("kafka-"), *_PATCHES_WITHOUT_FACT_FILES):
        raise ValueError(f"no facts of Kafka {release!r}; there are {', '.join(RELEASES)}")
    return load_facts(path)


def get_measured_version(release: str) -> str:
    """Return the patch version, such as ``4.2.1``, on which a release in ``REGISTERING_RELEASES`` was measured."""
    if release in _OLDER_REGISTRATIONS:
        return LAST_TESTED_PATCHES[release]
    return release_facts(release).full


def registered_features(release: str) -> Mapping[str, tuple[int, int]]:
    """Return the feature ranges that a controller registers, for a release in ``REGISTERING_RELEASES``."""
    return _OLDER_REGISTRATIONS.get(release) or release_facts(release).feature_ranges()


@cache
def known_metadata_versions() -> Mapping[int, MetadataVersionFacts]:
    """Return every metadata.version by level, including those that the newest release has dropped."""
    oldest = release_facts(RELEASES[0])
    newest = release_facts(RELEASES[-1])
    return {version.level: version for version in (*oldest.metadata_versions, *newest.metadata_versions)}


def infer_release(ranges: Mapping[str, tuple[int, int]]) -> str | None:
    """Infer a node's release from the highest metadata.version in its feature ranges. Return ``None`` if unknown."""
    if METADATA_VERSION not in ranges:
        return None
    _, highest_level = ranges[METADATA_VERSION]
    version = known_metadata_versions().get(highest_level)
    return None if version is None else version.release


def format_level(feature: str, level: int) -> str:
    """Format a feature level, with its name if it is a known metadata.version, as in ``21 (3.9-IV0)``."""
    if feature == METADATA_VERSION:
        version = known_metadata_versions().get(level)
        if version is not None:
            return f"{level} ({version.version})"
    return str(level)
