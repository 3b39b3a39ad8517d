"""``kafka-storage format``: plans and checks everything before it writes, in the order of Kafka 4.4.0's tool."""

from __future__ import annotations

import argparse
import ipaddress
import os
import random
import re
import time
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.common.uuids import random_uuid, uuid_from_text
from kafkaproto.protocol.bootstrap_features import bootstrap_feature_levels
from kafkaproto.protocol.levels import SCRAM_LEVEL
from kafkaproto.protocol.releases import KRAFT_VERSION, METADATA_VERSION, MetadataVersionFacts
from kafkaproto.records.errors import FileError
from kafkaproto.records.state_files import META_PROPERTIES_FILE, MetaProperties, read_meta_properties
from kafkaproto.records.storage_format import (
    first_voter,
    format_directory,
    write_bootstrap_checkpoint,
    write_first_snapshot,
)
from kafkaproto.schema.secrets import HIDDEN
from kafkaproto.tools.kafka.feature_levels import (
    FACTS,
    find_metadata_version,
    get_feature_level,
    latest,
    metadata_version,
    parse_level,
)
from kafkaproto.tools.kafka.node_properties import NodeProperties
from kafkaproto.tools.kafka.storage_scram import parse_credential
from kafkaproto.tools.runner import ToolError

if TYPE_CHECKING:
    from kafkaproto.messages import UserScramCredentialRecord
    from kafkaproto.messages.voters_record import Voter

_SNAPSHOT_LEVEL = metadata_version("4.4-IV0").level
"""The first metadata.version at which the bootstrap records are written to a snapshot."""

_VOTER = re.compile(r"(?P<id>[0-9]+)@(?P<host>\[[^\]]+\]|[^:\[\]]+):(?P<port>[0-9]{1,5}):(?P<directory>[A-Za-z0-9_-]+)")
"""Matches ``id@host:port:directory``, where an IPv6 host is in square brackets."""

_MAX_NODE_ID = 2**31 - 1
_MAX_PORT = 2**16 - 1


@dataclass(frozen=True, slots=True)
class Format:
    """The checked plan for formatting a node.

    * ``version`` is the initial metadata.version, and ``levels`` has the bootstrap level of each feature.
    * ``voters`` is empty if the voters are configured statically, or if other controllers name them.
    * ``directories`` has the directories that are not formatted yet.
    * ``skipped`` has the errors of unreadable data directories.
    """

    properties: NodeProperties
    cluster_id: str
    version: MetadataVersionFacts
    levels: Mapping[str, int]
    kraft_version: int
    voters: Sequence[Voter]
    metadata_directory_id: uuid.UUID
    directories: Sequence[Path]
    credentials: Sequence[UserScramCredentialRecord] = ()
    skipped: Sequence[str] = ()

    @property
    def is_voter(self) -> bool:
        """Whether this node is one of the initial voters."""
        return any(voter.voter_id == self.properties.node_id for voter in self.voters)

    def kind(self, directory: Path) -> str:
        """Return the term that Kafka's tool uses for the role of this directory."""
        if directory != self.properties.metadata_dir:
            return "data directory"
        if not self.voters:
            return "metadata directory"
        if self.is_voter:
            return "dynamic metadata voter directory"
        return "dynamic metadata directory"

    def format_bootstrap_records(self) -> str:
        """Return the bootstrap records as Kafka's tool prints them, but with the SCRAM salts and keys hidden."""
        texts = [f"FeatureLevelRecord(name='{name}', featureLevel={level})" for name, level in self.levels.items()]
        texts += [
            f"UserScramCredentialRecord(name='{user.name}', mechanism={user.mechanism}, salt={HIDDEN}, "
            f"storedKey={HIDDEN}, serverKey={HIDDEN}, iterations={user.iterations})"
            for user in self.credentials
        ]
        records = ", ".join(f"ApiMessageAndVersion({text} at version 0)" for text in texts)
        return (
            f"Bootstrap metadata: BootstrapMetadata(records=[{records}], "
            f"metadataVersionLevel={self.version.level}, source=format command)"
        )


def plan(arguments: argparse.Namespace, properties: NodeProperties, source: random.Random) -> Format:
    """Run all checks, and return the plan for formatting. Raises ``ToolError`` for the first problem."""
    version, explicit_levels = chosen_levels(arguments, properties)
    directory_id, voters = _plan_quorum(arguments, properties, source)
    kraft_version = _select_kraft_version(explicit_levels, properties)

    credentials = [parse_credential(text) for text in getattr(arguments, "add_scram", ())]
    if credentials and version.level < SCRAM_LEVEL:
        raise ToolError(f"--add-scram needs metadata.version 3.5-IV2 or later, not {version.version}")

    directories, skipped = _select_directories(arguments, properties)
    return Format(
        properties=properties,
        cluster_id=arguments.cluster_id,
        version=version,
        levels=bootstrap_feature_levels(FACTS, version.level, explicit_levels),
        kraft_version=kraft_version,
        voters=voters,
        metadata_directory_id=directory_id,
        directories=tuple(directories),
        credentials=credentials,
        skipped=skipped,
    )


def write(planned: Format, source: random.Random) -> None:
    """Format the planned directories, with directory ids from ``source``. Raises ``ToolError`` for I/O errors."""
    properties = planned.properties
    for directory in planned.directories:
        is_metadata = directory == properties.metadata_dir
        directory_id = planned.metadata_directory_id if is_metadata else random_uuid(source)
        try:
            if is_metadata and properties.is_controller:
                _write_bootstrap_records(planned, directory)
            # This writes meta.properties, which marks the directory as formatted, so it comes last.
            format_directory(directory, MetaProperties(planned.cluster_id, properties.node_id, directory_id))
        except OSError as error:
            raise ToolError(f"{directory}: {error.strerror or error}") from None


def _write_bootstrap_records(planned: Format, directory: Path) -> None:
    # Below 4.4's levels, the node may run a release that reads only bootstrap.checkpoint.
    write_records = write_first_snapshot if planned.version.level >= _SNAPSHOT_LEVEL else write_bootstrap_checkpoint
    write_records(
        directory,
        planned.levels,
        timestamp=time.time_ns() // 1_000_000,
        kraft_version=planned.kraft_version,
        voters=planned.voters,
        records=planned.credentials,
    )


def chosen_levels(
    arguments: argparse.Namespace, properties: NodeProperties
) -> tuple[MetadataVersionFacts, dict[str, int]]:
    """Return the metadata.version, and the levels that ``--feature`` gives to other features. Raises ``ToolError``.

    If a feature is given more than once, the last level counts, as in Kafka.
    """
    explicit_levels = dict(parse_level(entry) for entry in arguments.feature)
    metadata_level = explicit_levels.pop(METADATA_VERSION, None)
    version = _select_metadata_version(arguments.release_version, metadata_level, properties)
    if not version.production and not properties.allows_unstable_versions:
        raise ToolError(f"metadata.version {version.version} is not yet stable")

    all_levels = {METADATA_VERSION: version.level, **explicit_levels}
    for feature, level in explicit_levels.items():
        _check_level(feature, level, all_levels)
    return version, explicit_levels


def _select_metadata_version(
    release: str | None, level: int | None, properties: NodeProperties
) -> MetadataVersionFacts:
    """Return the metadata.version of the given release or level, or by default the latest one that is allowed."""
    if release is not None:
        if level is not None:
            raise ToolError(
                "--release-version and --feature metadata.version both set the level; give --release-version alone"
            )
        return metadata_version(release)

    oldest = FACTS.metadata_versions[0]
    newest = FACTS.metadata_versions[-1]
    if level is None:
        return newest if properties.allows_unstable_versions else latest()

    version = find_metadata_version(level)
    if version is None:
        raise ToolError(f"unknown metadata.version {level}; levels are {oldest.level} to {newest.level}")
    return version


def _check_level(feature: str, level: int, all_levels: Mapping[str, int]) -> None:
    """Raise ``ToolError`` unless the feature has this level, and ``all_levels`` satisfies its dependencies."""
    if feature not in FACTS.features:
        raise ToolError(f"unknown feature {feature!r}; known are {', '.join(sorted(FACTS.features))}")
    for dependency, required_level in get_feature_level(feature, level).depends.items():
        actual_level = all_levels.get(dependency, 0)
        if actual_level < required_level:
            raise ToolError(
                f"{feature}={level} needs {dependency} {required_level} or later; here it is {actual_level}"
            )


def _plan_quorum(
    arguments: argparse.Namespace, properties: NodeProperties, source: random.Random
) -> tuple[uuid.UUID, list[Voter]]:
    """Return the id of the metadata directory, and the initial voters of a dynamic quorum."""
    names_voters = arguments.standalone or arguments.initial_controllers is not None
    if properties.has_static_voters and names_voters:
        raise ToolError(
            "--standalone and --initial-controllers begin a dynamic quorum, and controller.quorum.voters makes it "
            "static; take that out of the file, and set controller.quorum.bootstrap.servers"
        )

    if arguments.standalone:
        if not properties.is_controller:
            raise ToolError("--standalone is for controllers, and process.roles has no controller")
        directory_id = random_uuid(source)
        endpoint = properties.get_controller_endpoint()
        voter = first_voter(
            properties.node_id, directory_id, listener=endpoint.listener, host=endpoint.host, port=endpoint.port
        )
        return directory_id, [voter]

    if arguments.initial_controllers is not None:
        voters = parse_voters(arguments.initial_controllers, properties.controller_listener)
        for voter in voters:
            if voter.voter_id == properties.node_id:
                # A voter is identified by its node id and directory id, so the directory must get the listed id.
                return voter.voter_directory_id, voters
        return random_uuid(source), voters

    if properties.is_controller and not properties.has_static_voters and not arguments.no_initial_controllers:
        raise ToolError(
            "controller.quorum.voters is not set on this controller, so one of --standalone, --initial-controllers "
            "and --no-initial-controllers must say how its quorum begins"
        )
    return random_uuid(source), []


def parse_voters(text: str, listener: str) -> list[Voter]:
    """Parse a comma-separated list of ``id@host:port:directory`` entries. Raises ``ToolError``."""
    # Empty entries are ignored. If there is no other entry, the whole text is reported as invalid.
    entries = [entry for entry in text.split(",") if entry]
    if not entries:
        entries = [text]

    voters: dict[int, Voter] = {}
    for entry in entries:
        voter = _parse_voter(entry, listener)
        if voter.voter_id in voters:
            raise ToolError(f"--initial-controllers: {voter.voter_id} is given more than once")
        voters[voter.voter_id] = voter
    return list(voters.values())


def _parse_voter(entry: str, listener: str) -> Voter:
    match = _VOTER.fullmatch(entry.strip())
    if match is None:
        raise ToolError(f"--initial-controllers: {entry!r} is not of the form id@host:port:directory")

    voter_id = int(match["id"])
    port = int(match["port"])
    try:
        directory_id = uuid_from_text(match["directory"])
    except ValueError as error:
        raise ToolError(f"--initial-controllers: {entry}: {error}") from None
    if voter_id > _MAX_NODE_ID or not 0 < port <= _MAX_PORT:
        raise ToolError(f"--initial-controllers: {entry}: the id or port is out of range")

    host = _normalize_host(match["host"])
    return first_voter(voter_id, directory_id, listener=listener, host=host, port=port)


def _normalize_host(text: str) -> str:
    """Return the host without brackets. An IPv6 address is written as in Java: all groups, without leading zeros."""
    host = text.strip("[]")
    try:
        address = ipaddress.IPv6Address(host)
    except ValueError:
        return host
    if address.ipv4_mapped is not None:
        return str(address.ipv4_mapped)
    if address.scope_id is not None:
        # Python cannot expand an address with a zone, so it stays as written.
        return host
    groups = [int(group, 16) for group in address.exploded.split(":")]
    return ":".join(f"{group:x}" for group in groups)


def _select_kraft_version(explicit_levels: Mapping[str, int], properties: NodeProperties) -> int:
    """Return 0 for a static quorum and 1 for a dynamic one. Raises ``ToolError`` if another level was requested."""
    if properties.has_static_voters:
        level = 0
        reason = "controller.quorum.voters is set, which makes the quorum static"
    else:
        level = 1
        reason = "controller.quorum.voters is not set, which makes the quorum dynamic"

    requested_level = explicit_levels.get(KRAFT_VERSION, level)
    if requested_level != level:
        raise ToolError(f"{KRAFT_VERSION} can't be {requested_level} here: {reason}")
    return level


def _select_directories(arguments: argparse.Namespace, properties: NodeProperties) -> tuple[list[Path], list[str]]:
    """Return the unformatted directories, and the errors of the unreadable ones.

    An unreadable data directory is skipped, like a failed JBOD disk. An unreadable metadata directory is an error.
    """
    unformatted = []
    formatted = []
    skipped = []
    for directory in properties.directories:
        try:
            meta_properties = _read_meta_properties_if_present(directory)
        except ToolError as error:
            if directory == properties.metadata_dir:
                raise
            skipped.append(str(error))
            continue

        if meta_properties is None:
            _check_writable(directory)
            unformatted.append(directory)
        else:
            _check_ownership(directory, meta_properties, cluster_id=arguments.cluster_id, node_id=properties.node_id)
            formatted.append(directory)

    if formatted and not arguments.ignore_formatted:
        raise ToolError(
            f"{formatted[0]} is already formatted; --ignore-formatted leaves it as it is and formats the others"
        )
    return unformatted, skipped


def _read_meta_properties_if_present(directory: Path) -> MetaProperties | None:
    """Return ``None`` if the directory is not formatted. Raises ``ToolError`` if its file is unreadable or invalid."""
    meta_path = directory / META_PROPERTIES_FILE
    try:
        return read_meta_properties(meta_path)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise ToolError(f"{meta_path}: {error.strerror or error}") from None
    except FileError as error:
        raise ToolError(str(error)) from None


def _check_ownership(directory: Path, meta_properties: MetaProperties, *, cluster_id: str, node_id: int) -> None:
    """Raise ``ToolError`` if the directory was formatted for another cluster or node."""
    meta_path = directory / META_PROPERTIES_FILE
    if meta_properties.cluster_id != cluster_id:
        raise ToolError(f"{meta_path}: cluster.id is {meta_properties.cluster_id}, and not {cluster_id}")
    if meta_properties.node_id != node_id:
        raise ToolError(f"{meta_path}: node.id is {meta_properties.node_id}, and not {node_id}")


def _check_writable(directory: Path) -> None:
    """Raise ``ToolError`` if the directory cannot be created or written."""
    nearest_existing = next(path for path in (directory, *directory.absolute().parents) if path.exists())
    if not nearest_existing.is_dir():
        raise ToolError(f"{directory}: {nearest_existing} is not a directory")
    if not os.access(nearest_existing, os.W_OK | os.X_OK):
        raise ToolError(f"{directory}: {nearest_existing} can't be written to")
