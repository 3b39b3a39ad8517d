"""Writes a node's initial log directories.

A controller's bootstrap records have two layouts. Kafka 4.4 puts them into the snapshot at offset 0. An older
controller starts on that, but never appends them to its log, so separate brokers wait forever for a metadata.version.
Every release, 4.4 included, reads ``bootstrap.checkpoint``.

A directory counts as formatted once it has ``meta.properties``, so write that file last.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from pathlib import Path

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.messages import KRaftVersionRecord, VotersRecord
from kafkaproto.messages.base import Message
from kafkaproto.messages.voters_record import Endpoint, KRaftVersionFeature, Voter
from kafkaproto.protocol.bootstrap_features import feature_level_records
from kafkaproto.records.files import make_directory, sync_directory
from kafkaproto.records.snapshot import BOOTSTRAP_SNAPSHOT, SnapshotWriter
from kafkaproto.records.state_files import META_PROPERTIES_FILE, MetaProperties, write_meta_properties

KRAFT_VERSIONS = (0, 1)
"""The levels of kraft.version that every release from 3.9 on supports."""


def first_voter(voter_id: int, directory_id: uuid.UUID, listener: str, host: str, port: int) -> Voter:
    """The entry of a VotersRecord for a controller with one endpoint."""
    lowest, highest = KRAFT_VERSIONS
    return Voter(
        voter_id=voter_id,
        voter_directory_id=directory_id,
        endpoints=[Endpoint(name=listener, host=host, port=port)],
        kraft_version_feature=KRaftVersionFeature(min_supported_version=lowest, max_supported_version=highest),
    )


def write_first_snapshot(
    folder: Path,
    levels: Mapping[str, int],
    *,
    timestamp: int,
    kraft_version: int,
    voters: Sequence[Voter] = (),
    records: Sequence[Message] = (),
) -> Path:
    """Write the snapshot at offset 0, with the levels, further ``records``, and a dynamic quorum's version and voters.

    ``timestamp`` is in ms. Raises ``OSError``.
    """
    partition = folder / METADATA_PARTITION
    make_directory(partition)
    writer = SnapshotWriter(
        partition,
        end_offset=0,
        epoch=0,
        timestamp=timestamp,
        kraft_version=KRaftVersionRecord(kraft_version=kraft_version) if kraft_version else None,
        voters=VotersRecord(voters=sorted(voters, key=lambda voter: voter.voter_id)) if voters else None,
    )
    with writer:
        for record in (*feature_level_records(levels), *records):
            writer.append(record, 0)
    return writer.path


def write_bootstrap_checkpoint(
    folder: Path,
    levels: Mapping[str, int],
    *,
    timestamp: int,
    kraft_version: int,
    voters: Sequence[Voter] = (),
    records: Sequence[Message] = (),
) -> Path:
    """Like `write_first_snapshot`, in the older layout: only initial voters go into the snapshot at offset 0."""
    make_directory(folder)
    if voters:
        write_first_snapshot(folder, {}, timestamp=timestamp, kraft_version=kraft_version, voters=voters)
    with SnapshotWriter(folder, end_offset=0, epoch=0, timestamp=timestamp) as writer:
        for record in (*feature_level_records(levels), *records):
            writer.append(record, 0)
    path = writer.path.replace(folder / BOOTSTRAP_SNAPSHOT)
    sync_directory(folder)
    return path


def format_directory(folder: Path, properties: MetaProperties) -> None:
    """Create the directory if it is missing, and write its ``meta.properties``. Raises ``OSError``."""
    make_directory(folder)
    write_meta_properties(folder / META_PROPERTIES_FILE, properties)
