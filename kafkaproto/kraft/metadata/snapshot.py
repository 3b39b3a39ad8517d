"""Writes an image as a snapshot file in Kafka's format."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.kraft.metadata.image import Image
from kafkaproto.kraft.metadata.record_versions import record_version
from kafkaproto.messages import KRaftVersionRecord, VotersRecord
from kafkaproto.records.snapshot import SnapshotWriter
from kafkaproto.sets import SchemaSet


def write_snapshot(
    partition: Path, image: Image, *, epoch: int, timestamp: int, codec: SchemaSet | None = None
) -> Path:
    """Write the image as a snapshot into the ``partition`` directory, and return the path of the file.

    ``epoch`` is the epoch of the image's last record, and ``timestamp`` is in ms. Raises ``OSError`` if the file can't
    be written, and the errors of ``encode`` if a record can't be encoded.
    """
    metadata_version = image.features.metadata_version or 0
    kraft_version: KRaftVersionRecord | None = None
    voters: VotersRecord | None = None
    for record in image.quorum.records(metadata_version):
        if isinstance(record, KRaftVersionRecord):
            kraft_version = record
        else:
            voters = record

    with SnapshotWriter(
        partition,
        end_offset=image.end_offset,
        epoch=epoch,
        timestamp=timestamp,
        kraft_version=kraft_version,
        voters=voters,
        codec=codec,
    ) as snapshot:
        for message in image.records():
            snapshot.append(message, record_version(message, metadata_version))
    return snapshot.path
