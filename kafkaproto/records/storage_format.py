"""Make the log folders of a node, as ``kafka-storage format`` of Kafka 4.4.0 leaves them.

Each folder has a ``meta.properties``. The metadata folder of a controller also has the snapshot at offset 0, with which
its log begins.

    write_first_snapshot(folder, levels, timestamp=now_ms, kraft_version=1, voters=[first_voter(...)])
    format_folder(folder, MetaProperties(cluster_id, 3000, directory_id))

A folder counts as formatted once its ``meta.properties`` is there, so that file has to be written last. Releases before
4.4 start on such a folder too (measured with 4.2.1).
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping, Sequence
from pathlib import Path

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.messages import KRaftVersionRecord, VotersRecord
from kafkaproto.messages.voters_record import Endpoint, KRaftVersionFeature, Voter
from kafkaproto.protocol.bootstrap_features import feature_level_records
from kafkaproto.records.files import make_directory
from kafkaproto.records.snapshot import SnapshotWriter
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
) -> Path:
    """Write the snapshot at offset 0 into a log folder.

    It has the finalized levels and, in a dynamic quorum, its version and voters. Without voters, other controllers have
    to begin the quorum. ``timestamp`` is in ms. Raises ``OSError``.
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
        for record in feature_level_records(levels):
            writer.append(record, 0)
    return writer.path


def format_directory(folder: Path, properties: MetaProperties) -> None:
    """Make the folder if it is missing, and write its ``meta.properties``. Raises ``OSError``."""
    make_directory(folder)
    write_meta_properties(folder / META_PROPERTIES_FILE, properties)
