"""Writes a node's initial log directories.

A controller's bootstrap records have two layouts. Kafka 4.4 puts them into the snapshot at offset 0. An older
controller starts with such a snapshot but never appends its records to the log, so separate brokers wait forever for a
metadata.version. The older layout is ``bootstrap.checkpoint``, which every release reads, including 4.4.

A directory counts as formatted once it has ``meta.properties``, so write that file last.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from pathlib import Path

from kafkaproto.common.constants import METADATA_PARTITION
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
    """Build the ``VotersRecord`` entry for an initial controller with one endpoint."""
    lowest, highest = KRAFT_VERSIONS
    return Voter(
        voter_id=voter_id,
        voter_directory_id=directory_id,
        endpoints=[Endpoint(name=listener, host=host, port=port)],
        kraft_version_feature=KRaftVersionFeature(min_supported_version=lowest, max_supported_version=highest),
    )


def write_first_snapshot(
    directory: Path,
    levels: Mapping[str, int],
    *,
    timestamp: int,
    kraft_version: int,
    voters: Sequence[Voter] = (),
    records: Sequence[Message] = (),
) -> Path:
    """Write the bootstrap snapshot at offset 0 into ``directory``, and return its path.

    The snapshot contains the feature ``levels`` followed by ``records``. For a dynamic quorum, it also contains
    ``kraft_version`` and ``voters``. ``timestamp`` is in ms. Raises ``OSError``.
    """
    partition_directory = directory / METADATA_PARTITION
    make_directory(partition_directory)

    kraft_version_record = None
    if kraft_version:
        kraft_version_record = KRaftVersionRecord(kraft_version=kraft_version)
    voters_record = None
    if voters:
        voters_record = VotersRecord(voters=sorted(voters, key=lambda voter: voter.voter_id))

    with SnapshotWriter(
        partition_directory,
        end_offset=0,
        epoch=0,
        timestamp=timestamp,
        kraft_version=kraft_version_record,
        voters=voters_record,
    ) as writer:
        _append_bootstrap_records(writer, levels, records)
    return writer.path


def write_bootstrap_checkpoint(
    directory: Path,
    levels: Mapping[str, int],
    *,
    timestamp: int,
    kraft_version: int,
    voters: Sequence[Voter] = (),
    records: Sequence[Message] = (),
) -> Path:
    """Write ``bootstrap.checkpoint`` into ``directory``, and return its path.

    The arguments are those of `write_first_snapshot`. In this older layout, the snapshot at offset 0 holds only the
    initial voters and their kraft.version, and is omitted if there are no voters.
    """
    make_directory(directory)
    if voters:
        write_first_snapshot(directory, levels={}, timestamp=timestamp, kraft_version=kraft_version, voters=voters)

    # The file has the format of a snapshot, so it is written as one and then renamed.
    with SnapshotWriter(directory, end_offset=0, epoch=0, timestamp=timestamp) as writer:
        _append_bootstrap_records(writer, levels, records)
    path = writer.path.replace(directory / BOOTSTRAP_SNAPSHOT)
    sync_directory(directory)
    return path


def _append_bootstrap_records(writer: SnapshotWriter, levels: Mapping[str, int], records: Sequence[Message]) -> None:
    for record in (*feature_level_records(levels), *records):
        writer.append(record, version=0)


def format_directory(directory: Path, properties: MetaProperties) -> None:
    """Create the directory if it is missing, and write its ``meta.properties``. Raises ``OSError``."""
    make_directory(directory)
    write_meta_properties(directory / META_PROPERTIES_FILE, properties)
