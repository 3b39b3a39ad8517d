"""Writes sample metadata directories in the layout of real nodes."""

from __future__ import annotations

import hashlib
import uuid
from collections.abc import Iterable, Sequence
from pathlib import Path

from kafkaproto.messages import (
    FeatureLevelRecord,
    KRaftVersionRecord,
    LeaderChangeMessage,
    QuorumStateData,
    RegisterControllerRecord,
    VotersRecord,
)
from kafkaproto.messages.base import Message
from kafkaproto.messages.leader_change_message import Voter as LeaderChangeVoter
from kafkaproto.messages.quorum_state_data import Voter as StateVoter
from kafkaproto.messages.register_controller_record import ControllerEndpoint, ControllerFeature
from kafkaproto.messages.voters_record import Endpoint, KRaftVersionFeature
from kafkaproto.messages.voters_record import Voter as RecordVoter
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from kafkaproto.records.entries import control_batch, metadata_batch
from kafkaproto.records.state_files import MetaProperties, write_meta_properties, write_quorum_state
from tests.support.log_writer import LogWriter

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
NOW_MS = 1_790_000_000_000
PARTITION = "__cluster_metadata-0"
LEVEL_3_3 = 7
LEVEL_4_0 = 25
LOG_EPOCH = 3
QUORUM_STATE_EPOCH = 5
"""Above the log's epoch, as after elections that had no winner."""
BASE_PORT = 9000
END_OFFSET = 9
"""The end offset of the default sample's log."""


def build_directory_id(node_id: int) -> uuid.UUID:
    return uuid.UUID(int=node_id, version=4)


def build_registration(
    node_id: int,
    *,
    marked: bool = False,
    host: str = "there.example",
    listener: str = "CONTROLLER",
    max_level: int = LEVEL_4_0,
) -> RegisterControllerRecord:
    """Build a registration that supports metadata.version up to ``max_level``. ``marked`` decommissions it."""
    features = [
        ControllerFeature(name="metadata.version", min_supported_version=LEVEL_3_3, max_supported_version=max_level)
    ]
    if marked:
        features.append(ControllerFeature(name=DECOMMISSION_MARKER, min_supported_version=1, max_supported_version=1))
    return RegisterControllerRecord(
        controller_id=node_id,
        incarnation_id=uuid.UUID(int=node_id + 1, version=4),
        end_points=[ControllerEndpoint(name=listener, host=host, port=BASE_PORT + node_id)],
        features=features,
    )


def build_leader_change(node_id: int, voters: Iterable[int]) -> LeaderChangeMessage:
    entries = [LeaderChangeVoter(voter_id=voter_id) for voter_id in voters]
    return LeaderChangeMessage(leader_id=node_id, voters=entries, granting_voters=entries)


def build_voters(ids: Iterable[int], listener: str = "CONTROLLER") -> VotersRecord:
    return VotersRecord(
        voters=[
            RecordVoter(
                voter_id=voter_id,
                voter_directory_id=build_directory_id(voter_id),
                endpoints=[Endpoint(name=listener, host="there.example", port=BASE_PORT + voter_id)],
                kraft_version_feature=KRaftVersionFeature(min_supported_version=0, max_supported_version=1),
            )
            for voter_id in ids
        ]
    )


def build_feature(name: str = "metadata.version", level: int = LEVEL_4_0) -> FeatureLevelRecord:
    return FeatureLevelRecord(name=name, feature_level=level)


def write_batch(
    log: LogWriter, *messages: Message, epoch: int = LOG_EPOCH, control: bool = False, version: int = 0
) -> int:
    """Append one batch, and return its base offset."""
    # The log assigns the offset and the epoch.
    if control:
        data = control_batch(messages, base_offset=0, leader_epoch=0, timestamp=NOW_MS)
    else:
        pairs = [(message, version) for message in messages]
        data = metadata_batch(pairs, base_offset=0, leader_epoch=0, timestamp=NOW_MS)
    return log.append(data, epoch)


def write_cluster_directory(
    root: Path,
    *,
    voters: Sequence[int] = (1, 2, 3),
    dynamic: bool = True,
    level: int = LEVEL_4_0,
    node_id: int = 1,
    leader_id: int = 2,
    extra_records: Sequence[Message] = (),
    listener: str = "CONTROLLER",
    with_meta_properties: bool = True,
    with_quorum_state: bool = True,
) -> Path:
    """Write a controller's log directory, and return ``root``.

    The log registers the voters, the stale controller 9990 and the decommissioned 9991. ``extra_records`` follow.
    """
    partition = root / PARTITION
    with LogWriter(partition) as log:
        control_records: list[Message] = [build_leader_change(leader_id, voters)]
        if dynamic:
            control_records += [KRaftVersionRecord(kraft_version=1), build_voters(voters, listener)]
        write_batch(log, *control_records, control=True)
        write_batch(log, build_feature(level=level))
        write_batch(log, *[build_registration(voter_id, listener=listener) for voter_id in voters])
        write_batch(
            log, build_registration(9990, listener=listener), build_registration(9991, marked=True, listener=listener)
        )
        if extra_records:
            write_batch(log, *extra_records)
    if with_meta_properties:
        write_meta_properties(
            root / "meta.properties", MetaProperties(CLUSTER_ID, node_id, build_directory_id(node_id))
        )
    if with_quorum_state:
        quorum_state = QuorumStateData(leader_id=leader_id, leader_epoch=QUORUM_STATE_EPOCH, voted_id=-1)
        if not dynamic:
            quorum_state.current_voters = [StateVoter(voter_id=voter_id) for voter_id in voters]
        # Only version 0 of the file, which static quorums use, has the voters.
        version = 1 if dynamic else 0
        write_quorum_state(partition / "quorum-state", quorum_state, version)
    return root


def fingerprint_files(root: Path) -> dict[str, tuple[str, int]]:
    """Return the hash and modification time of each file, by relative path."""
    return {
        str(path.relative_to(root)): (hashlib.sha256(path.read_bytes()).hexdigest(), path.stat().st_mtime_ns)
        for path in sorted(root.rglob("*"))
        if path.is_file()
    }
