"""Writes small metadata logs as input for ``kafka-upgrade``."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.kraft.metadata.quorum import Voter as RecordedVoter
from kafkaproto.messages import (
    FeatureLevelRecord,
    KRaftVersionRecord,
    LeaderChangeMessage,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.leader_change_message import Voter
from kafkaproto.records.entries import control_batch, metadata_batch
from tests.support.kraft.contexts import RANGES_4_4, build_controller
from tests.support.log_writer import LogWriter

RECORD_VERSION = 0
LEVEL_3_9 = 21
VOTER_IDS = (3000, 3001)


def write_log(root: Path, *records: Message, dynamic: bool = True, metadata_version: int = LEVEL_3_9) -> Path:
    """Write a log in which two voters of Kafka 4.4 elect a leader, followed by ``records``. Return ``root``.

    ``dynamic`` selects a dynamic quorum (KIP-853), whose voters are recorded in the log.
    """
    control: list[Message] = [
        LeaderChangeMessage(leader_id=3000, voters=[Voter(voter_id=node_id) for node_id in VOTER_IDS])
    ]
    if dynamic:
        control.append(KRaftVersionRecord(kraft_version=1))
        control.append(VotersRecord(voters=[RecordedVoter(node_id).entry() for node_id in VOTER_IDS]))
    level = FeatureLevelRecord(name="metadata.version", feature_level=metadata_version)
    registrations = [build_controller(node_id, RANGES_4_4) for node_id in VOTER_IDS]
    with LogWriter(root / "__cluster_metadata-0") as log:
        log.append(control_batch(control, base_offset=0, leader_epoch=1, timestamp=0), leader_epoch=1)
    append_records(root, level, *registrations, *records)
    return root


def append_records(root: Path, *records: Message) -> None:
    """Append the records to the metadata log, as one batch."""
    messages = [(record, RECORD_VERSION) for record in records]
    with LogWriter(root / "__cluster_metadata-0") as log:
        log.append(metadata_batch(messages, base_offset=0, leader_epoch=1, timestamp=0), leader_epoch=1)
