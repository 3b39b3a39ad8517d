"""Builds small metadata logs for the tests of ``dump-log``."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.messages.base import Message
from kafkaproto.records.entries import metadata_batch
from kafkaproto.records.segment import segment_name
from tests.support.log_writer import LogWriter

NOW = 1_796_022_145_586
FEATURE = FeatureLevelRecord(name="metadata.version", feature_level=33)
FEATURE_TEXT = (
    'payload: {"type":"FEATURE_LEVEL_RECORD","version":0,"data":{"name":"metadata.version","featureLevel":33}}'
)
"""How the text output shows `FEATURE`."""


def build_batch(*messages: Message, version: int = 0) -> bytes:
    return metadata_batch([(message, version) for message in messages], base_offset=0, leader_epoch=0, timestamp=NOW)


def write_log(directory: Path, *batches: bytes) -> Path:
    """Write a metadata log in leader epoch 1, and return the path of its segment."""
    with LogWriter(directory / "__cluster_metadata-0") as log:
        for batch in batches:
            log.append(batch, leader_epoch=1)
    return directory / "__cluster_metadata-0" / segment_name(0)
