"""Writes a metadata directory with any records, including those that the mock would not write."""

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.kraft.metadata import bootstrap
from kafkaproto.kraft.metadata.quorum import Voter
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from tests.support.large_cluster import CLUSTER_ID
from tests.support.log_writer import LogWriter

CONTROLLER_ID = 1
LEADER_EPOCH = 1
RECORD_VERSION = 0


def write_log(root, records):
    """Write the records in version 0, from offset 1 on. Controller 1 is the only voter."""
    write_meta_properties(root / "meta.properties", MetaProperties(CLUSTER_ID, CONTROLLER_ID))
    header = {"base_offset": 0, "leader_epoch": LEADER_EPOCH, "timestamp": 1_790_000_000_000}
    leader_change = bootstrap.leader_change(CONTROLLER_ID, voters=[Voter(CONTROLLER_ID)])
    versioned_records = [(record, RECORD_VERSION) for record in records]
    with LogWriter(root / METADATA_PARTITION) as log:
        log.append(control_batch([leader_change], **header), LEADER_EPOCH)
        log.append(metadata_batch(versioned_records, **header), LEADER_EPOCH)
