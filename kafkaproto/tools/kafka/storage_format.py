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
from kafkaproto.secrets import HIDDEN
from kafkaproto.tools.kafka.feature_levels import FACTS, latest, metadata_version, parse_level
from kafkaproto.tools.kafka.node_properties import NodeProperties
from kafkaproto.tools.kafka.storage_scram import parse_credential
from kafkaproto.tools.runner import ToolError
from kafkaproto.uuids import random_uuid, uuid_from_text

if TYPE_CHECKING:
    from kafkaproto.messages import UserScramCredentialRecord
    from kafkaproto.messages.voters_record import Voter

_SNAPSHOT_LEVEL = metadata_version("4.4-IV0").level
_VOTER = re.compile(r"(?P<id>[0-9]+)@(?P<host>\[[^\]]+\]|[^:\[\]]+):(?P<port>[0-9]{1,5}):(?P<directory>[A-Za-z0-9_-]+)")


@dataclass(frozen=True, slots=True)
class Format:
    """What formatting will write.

    ``voters`` is empty if the voters are configured, or if other controllers name them.
    """

    properties: NodeProperties
    cluster_id: str
    version: MetadataVersionFacts
    levels: Mapping[str, int]
    kraft_version: int
    voters: Sequence[Voter]
    metadata_directory_id: uuid.UUID
    folders: Sequence[Path]
    credentials: Sequence[UserScramCredentialRecord] = ()
    skipped: Sequence[str] = ()
    """The errors of unreadable data directories."""

    @property
    def is_voter(self) -> bool:
        return any(voter.voter_id == self.properties.node_id for voter in self.voters)

    def kind(self, folder: Path) -> str:
        """What Kafka calls this kind of directory."""
        if folder != self.properties.metadata_dir:
            return "data directory"
        if not self.voters:
            return "metadata directory"
        return "dynamic metadata voter directory" if self.is_voter else "dynamic metadata directory"

    def bootstrap_line(self) -> str:
        """The bootstrap records as Kafka's tool prints them, but without the SCRAM keys."""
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
    """Check everything, and return what formatting would write. Raises ``ToolError`` for the first obstacle."""
    version, chosen = chosen_levels(arguments, properties)
    directory_id, voters = _voters(arguments, properties, source)
    kraft_version = _kraft_version(chosen, properties)
    credentials = [parse_credential(text) for text in getattr(arguments, "add_scram", ())]
    if credentials and version.level < SCRAM_LEVEL:
        raise ToolError(f"--add-scram needs metadata.version 3.5-IV2 or later, not {version.version}")
    folders, skipped = _directories_to_format(arguments, properties)
    levels = bootstrap_feature_levels(FACTS, version.level, chosen)
    return Format(
        properties, arguments.cluster_id, version, levels, kraft_version, voters, directory_id, tuple(folders),
        credentials, skipped,
    )  # fmt: skip


def write(planned: Format, source: random.Random) -> None:
    """Format the directories. Raises ``ToolError`` for I/O errors."""
    # Below 4.4's levels, the node may run a release that reads only bootstrap.checkpoint.
    write_bootstrap = write_first_snapshot if planned.version.level >= _SNAPSHOT_LEVEL else write_bootstrap_checkpoint
    for folder in planned.folders:
        is_metadata = folder == planned.properties.metadata_dir
        directory_id = planned.metadata_directory_id if is_metadata else random_uuid(source)
        try:
            if is_metadata and planned.properties.is_controller:
                write_bootstrap(
                    folder, planned.levels, timestamp=time.time_ns() // 1_000_000,
                    kraft_version=planned.kraft_version, voters=planned.voters, records=planned.credentials,
                )  # fmt: skip
            format_directory(folder, MetaProperties(planned.cluster_id, planned.properties.node_id, directory_id))
        except OSError as error:
            raise ToolError(f"{folder}: {error.strerror or error}") from None


# -- levels


def chosen_levels(
    arguments: argparse.Namespace, properties: NodeProperties
) -> tuple[MetadataVersionFacts, dict[str, int]]:
    """The metadata.version, and the levels that ``--feature`` gives to other features.

    If a feature is given more than once, the last level counts, as in Kafka.
    """
    chosen = dict(parse_level(entry) for entry in arguments.feature)
    level = chosen.pop(METADATA_VERSION, None)
    if arguments.release_version is not None:
        if level is not None:
            raise ToolError(
                "--release-version and --feature metadata.version both set the level; give --release-version alone"
            )
        version = metadata_version(arguments.release_version)
    elif level is not None:
        found = next((version for version in FACTS.metadata_versions if version.level == level), None)
        if found is None:
            ends = FACTS.metadata_versions[0].level, FACTS.metadata_versions[-1].level
            raise ToolError(f"unknown metadata.version {level}; levels are {ends[0]} to {ends[1]}")
        version = found
    else:
        version = FACTS.metadata_versions[-1] if properties.allows_unstable_versions else latest()
    if not version.production and not properties.allows_unstable_versions:
        raise ToolError(f"metadata.version {version.version} is not yet stable")
    for name, wanted in chosen.items():
        _check_level(name, wanted, version, chosen)
    return version, chosen


def _check_level(name: str, wanted: int, version: MetadataVersionFacts, chosen: Mapping[str, int]) -> None:
    if name not in FACTS.features:
        raise ToolError(f"unknown feature {name!r}; known are {', '.join(sorted(FACTS.features))}")
    found = next((known for known in FACTS.features[name].levels if known.level == wanted), None)
    if found is None:
        raise ToolError(f"feature {name} has no level {wanted}")
    levels = {METADATA_VERSION: version.level, **chosen}
    for needed, lowest in found.depends.items():
        if levels.get(needed, 0) < lowest:
            raise ToolError(f"{name}={wanted} needs {needed} {lowest} or later; here it is {levels.get(needed, 0)}")


# -- the quorum


def _voters(
    arguments: argparse.Namespace, properties: NodeProperties, source: random.Random
) -> tuple[uuid.UUID, list[Voter]]:
    """The id of the metadata directory, and the voters that the snapshot names."""
    dynamic = arguments.standalone or arguments.initial_controllers is not None
    if properties.has_static_voters and dynamic:
        raise ToolError(
            "--standalone and --initial-controllers begin a dynamic quorum, and controller.quorum.voters makes it "
            "static; take that out of the file, and set controller.quorum.bootstrap.servers"
        )
    if arguments.standalone:
        if not properties.is_controller:
            raise ToolError("--standalone is for controllers, and process.roles has no controller")
        directory_id = random_uuid(source)
        found = properties.controller_endpoint()
        return directory_id, [first_voter(properties.node_id, directory_id, found.listener, found.host, found.port)]
    if arguments.initial_controllers is not None:
        voters = parse_voters(arguments.initial_controllers, properties.controller_listener)
        own = next((voter.voter_directory_id for voter in voters if voter.voter_id == properties.node_id), None)
        return own or random_uuid(source), voters
    if properties.is_controller and not properties.has_static_voters and not arguments.no_initial_controllers:
        raise ToolError(
            "controller.quorum.voters is not set on this controller, so one of --standalone, --initial-controllers "
            "and --no-initial-controllers must say how its quorum begins"
        )
    return random_uuid(source), []


def parse_voters(text: str, listener: str) -> list[Voter]:
    """The voters in a comma-separated list of ``id@host:port:directory`` entries. Raises ``ToolError``."""
    voters: dict[int, Voter] = {}
    # Empty entries are ignored, unless there is no other entry.
    for entry in filter(None, text.split(",")) if text.strip(",") else [text]:
        match = _VOTER.fullmatch(entry.strip())
        if match is None:
            raise ToolError(f"--initial-controllers: {entry!r} is not of the form id@host:port:directory")
        voter_id, port = int(match["id"]), int(match["port"])
        try:
            directory_id = uuid_from_text(match["directory"])
        except ValueError as error:
            raise ToolError(f"--initial-controllers: {entry}: {error}") from None
        if voter_id >= 2**31 or not 0 < port < 2**16:
            raise ToolError(f"--initial-controllers: {entry}: the id or port is out of range")
        if voter_id in voters:
            raise ToolError(f"--initial-controllers: {voter_id} is given more than once")
        voters[voter_id] = first_voter(voter_id, directory_id, listener, _host(match["host"]), port)
    return list(voters.values())


def _host(text: str) -> str:
    """The host without brackets. An IPv6 address is expanded, as Java does."""
    host = text.strip("[]")
    try:
        address = ipaddress.IPv6Address(host)
    except ValueError:
        return host
    return str(address.ipv4_mapped or ":".join(f"{int(group, 16):x}" for group in address.exploded.split(":")))


def _kraft_version(chosen: Mapping[str, int], properties: NodeProperties) -> int:
    """1 for a dynamic quorum, and 0 for a static one. If a level was asked for, it must be the same."""
    level = int(not properties.has_static_voters)
    if chosen.get(KRAFT_VERSION, level) != level:
        why = (
            "controller.quorum.voters is set, which makes the quorum static"
            if properties.has_static_voters
            else "controller.quorum.voters is not set, which makes the quorum dynamic"
        )
        raise ToolError(f"{KRAFT_VERSION} can't be {chosen[KRAFT_VERSION]} here: {why}")
    return level


# -- directories


def _directories_to_format(arguments: argparse.Namespace, properties: NodeProperties) -> tuple[list[Path], list[str]]:
    """The unformatted directories, and the errors of those that are skipped, as a failed JBOD disk is."""
    empty, formatted, skipped = [], [], []
    for folder in properties.folders:
        meta = folder / META_PROPERTIES_FILE
        try:
            found = read_meta_properties(meta)
        except FileNotFoundError:
            found = None
        except (FileError, OSError) as error:
            reason = f"{meta}: {error.strerror or error}" if isinstance(error, OSError) else str(error)
            if folder == properties.metadata_dir:
                raise ToolError(reason) from None
            skipped.append(reason)
            continue
        if found is None:
            _check_place(folder)
            empty.append(folder)
            continue
        formatted.append(folder)
        for name, theirs, ours in (
            ("cluster.id", found.cluster_id, arguments.cluster_id),
            ("node.id", found.node_id, properties.node_id),
        ):
            if theirs != ours:
                raise ToolError(f"{meta}: {name} is {theirs}, and not {ours}")
    if formatted and not arguments.ignore_formatted:
        raise ToolError(
            f"{formatted[0]} is already formatted; --ignore-formatted leaves it as it is and formats the others"
        )
    return empty, skipped


def _check_place(folder: Path) -> None:
    """Raise ``ToolError`` if the directory can't be created or written."""
    there = next(ancestor for ancestor in (folder, *folder.absolute().parents) if ancestor.exists())
    if not there.is_dir():
        raise ToolError(f"{folder}: {there} is not a directory")
    if not os.access(there, os.W_OK | os.X_OK):
        raise ToolError(f"{folder}: {there} can't be written to")
