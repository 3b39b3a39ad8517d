"""Writes a metadata directory with any records, including those that the mock would not write."""

from kafkaproto.constants import METADATA_PARTITION
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.log import LogWriter
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from mockcontroller.metadata import bootstrap
from mockcontroller.metadata.quorum import Voter
from tests.large_cluster import CLUSTER_ID


def write_log(root, records):
    """Write the records in version 0, from offset 1 on. Controller 1 is the only voter."""
    write_meta_properties(root / "meta.properties", MetaProperties(CLUSTER_ID, 1))
    header = {"base_offset": 0, "leader_epoch": 1, "timestamp": 1_790_000_000_000}
    with LogWriter(root / METADATA_PARTITION) as log:
        log.append(control_batch([bootstrap.leader_change(1, [Voter(1)])], **header), 1)
        log.append(metadata_batch([(record, 0) for record in records], **header), 1)
