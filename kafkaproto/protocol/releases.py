"""What each Kafka release supports: APIs and their versions, metadata versions, features, and error codes.

These facts are in ``schemas/releases``. They were measured on the code of the releases.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from types import MappingProxyType
from typing import Any, NamedTuple

from kafkaproto.errors import SchemaError
from kafkaproto.schema.directories import data_directory

METADATA_VERSION = "metadata.version"
"""The feature whose levels are the metadata versions."""

KRAFT_VERSION = "kraft.version"
"""The feature that says where the voters are named: in the configuration (0), or in the log (1, KIP-853)."""

ELIGIBLE_LEADER_REPLICAS_VERSION = "eligible.leader.replicas.version"

DECOMMISSION_MARKER = "__decommissioned_controller"
"""An entry in a registration's features that marks a decommissioned controller. No release has such a feature."""


class ApiFacts(NamedTuple):
    """An API of a release. ``max`` is -1 if the API was removed. ``max_unstable`` includes unreleased versions."""

    key: int
    name: str
    min: int
    max: int
    max_unstable: int
    listeners: tuple[str, ...]
    forwardable: bool
    cluster_action: bool


class MetadataVersionFacts(NamedTuple):
    """A level of metadata.version. ``version`` is its name, such as ``3.7-IV0``."""

    level: int
    version: str
    release: str
    production: bool
    metadata_changed: bool


class FeatureLevelFacts(NamedTuple):
    """A level of a feature.

    From ``bootstrap_metadata_version`` on, it is the default of a new cluster. ``depends`` has the levels of other
    features that it needs.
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
    """One release. ``release`` is written as ``4.4``, and ``full`` as ``4.4.0``."""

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

        For a release, it is the latest one for production. Raises ``ValueError`` if this release doesn't know it.
        """
        wanted = str(text).strip()
        found = [version for version in self.metadata_versions if wanted in (str(version.level), version.version)]
        if not found:
            found = [version for version in self.metadata_versions if version.release == wanted and version.production][
                -1:
            ]
        if not found:
            low, high = self.metadata_versions[0], self.metadata_versions[-1]
            raise ValueError(
                f"Kafka {self.release} knows no metadata.version {wanted!r}; it knows {low.level} ({low.version}) "
                f"to {high.level} ({high.version}), by level, name ({high.version}) or release ({high.release})"
            )
        return found[0]

    def feature_ranges(self) -> dict[str, tuple[int, int]]:
        """The lowest and highest level of each feature, as a node registers and advertises them.

        metadata.version comes first. As on real nodes, a feature is left out if the release only has its level 0
        (streams.version in 4.1).
        """
        lowest = self.metadata_versions[0].level
        ranges = {METADATA_VERSION: (lowest, self.latest_production_metadata_version.level)}
        ranges.update(
            (feature.name, (feature.min, feature.max)) for feature in self.features.values() if feature.max > 0
        )
        return ranges


def load_facts(path: Path) -> ReleaseFacts:
    """Read the facts of one release. Raises ``SchemaError`` if the file is invalid."""
    try:
        raw: dict[str, Any] = json.loads(path.read_text(encoding="utf-8"))
        facts = _facts(raw)
    except (OSError, ValueError) as error:
        raise SchemaError(f"can't be read: {error}", file=path.name) from None
    except (AttributeError, KeyError, TypeError) as error:
        raise SchemaError(f"not in the form of release facts: {error!r}", file=path.name) from None
    if DECOMMISSION_MARKER in facts.features:
        raise SchemaError(
            f"{DECOMMISSION_MARKER} marks retired controllers and can't be a feature", file=path.name, field="features"
        )
    return facts


def _facts(raw: Mapping[str, Any]) -> ReleaseFacts:
    apis = {
        api["key"]: ApiFacts(
            api["key"], api["name"], api["min"], api["max"], api["max_unstable"], tuple(api["listeners"]),
            api["forwardable"], api["cluster_action"],
        )
        for api in raw["apis"]
    }  # fmt: skip
    features = {
        feature["name"]: FeatureFacts(
            feature["name"], feature["min"], feature["max"],
            tuple(
                FeatureLevelFacts(at["level"], at["bootstrap_metadata_version"], MappingProxyType(dict(at["depends"])))
                for at in feature["levels"]
            ),
        )
        for feature in raw["features"]
    }  # fmt: skip
    return ReleaseFacts(
        release=".".join(raw["release"].split(".")[:2]),
        full=raw["release"],
        apis=MappingProxyType(apis),
        metadata_versions=tuple(
            MetadataVersionFacts(
                level["level"], level["version"], level["release"], level["production"], level["metadata_changed"]
            )
            for level in raw["metadata_versions"]
        ),
        features=MappingProxyType(features),
        errors=MappingProxyType(
            {error["code"]: ErrorFacts(error["code"], error["name"], error["retriable"]) for error in raw["errors"]}
        ),
    )


@cache
def _files() -> Mapping[str, Path]:
    files = {}
    for path in sorted((data_directory() / "releases").glob("kafka-*.json")):
        full = path.stem.removeprefix("kafka-")
        files[".".join(full.split(".")[:2])] = path
    return MappingProxyType(files)


RELEASES: tuple[str, ...] = tuple(_files())
"""The releases that have facts, from the oldest to the newest, written as ``4.0``."""


_OLDER_REGISTRATIONS: Mapping[str, Mapping[str, tuple[int, int]]] = {
    "3.7": {METADATA_VERSION: (1, 19)},
    "3.8": {METADATA_VERSION: (1, 20)},
}
"""The feature ranges that controllers of older releases register. Only their configs are known besides."""

_OLDER_VERSIONS = {"3.7": "3.7.2", "3.8": "3.8.1"}

REGISTERING_RELEASES = (*_OLDER_REGISTRATIONS, *RELEASES)
"""The releases whose controllers register (KIP-919), from the oldest to the newest."""


def is_since(release: str, first: str) -> bool:
    """Whether a release is ``first`` or a later one."""
    return release_number(release) >= release_number(first)


def release_number(release: str) -> tuple[int, ...]:
    """``4.2`` as a sort key."""
    return tuple(map(int, release.split(".")))


def release_of(version: str) -> str:
    """Turn ``4.2.1`` into ``4.2``. Other strings are returned unchanged."""
    return re.sub(r"^(\d+\.\d+)\.\d+$", r"\1", version.strip(), flags=re.ASCII)


@cache
def release_facts(release: str) -> ReleaseFacts:
    """The facts of a release, such as ``4.4`` or ``4.4.0``. Raises ``ValueError`` if there are none."""
    path = _files().get(release_of(release))
    if path is None or release not in (release_of(release), path.stem.removeprefix("kafka-")):
        raise ValueError(f"no facts of Kafka {release!r}; there are {', '.join(RELEASES)}")
    return load_facts(path)


def get_measured_version(release: str) -> str:
    """The patch release on which one of ``REGISTERING_RELEASES`` was measured, such as ``4.2.1``."""
    return _OLDER_VERSIONS.get(release) or release_facts(release).full


def registered_features(release: str) -> Mapping[str, tuple[int, int]]:
    """The feature ranges that a controller of one of ``REGISTERING_RELEASES`` registers."""
    return _OLDER_REGISTRATIONS.get(release) or release_facts(release).feature_ranges()


@cache
def known_metadata_versions() -> Mapping[int, MetadataVersionFacts]:
    """Every level of metadata.version, including those that the newest release has dropped."""
    oldest, newest = release_facts(RELEASES[0]), release_facts(RELEASES[-1])
    return {version.level: version for version in (*oldest.metadata_versions, *newest.metadata_versions)}


def infer_release(ranges: Mapping[str, tuple[int, int]]) -> str | None:
    """The release of a node that supports these feature ranges. ``None`` if they match no known release."""
    version = known_metadata_versions().get(ranges.get(METADATA_VERSION, (0, 0))[1])
    return None if version is None else version.release


def format_level(feature: str, level: int) -> str:
    """A level with its name, such as ``21 (3.9-IV0)``. Only those of metadata.version have names."""
    version = known_metadata_versions().get(level) if feature == METADATA_VERSION else None
    return str(level) if version is None else f"{level} ({version.version})"
