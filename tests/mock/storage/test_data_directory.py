"""Tests restarting a mock on its data directory (S2).

Below metadata.version 33, `Client.unregister_controller` marks a registration as decommissioned.
Ids such as S2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.kraft.log_reading.directory import MetadataDirectory
from kafkaproto.kraft.log_reading.errors import DirectoryError
from kafkaproto.kraft.log_reading.loader import load
from kafkaproto.messages import (
    BeginTransactionRecord,
)
from kafkaproto.messages.register_controller_record import ControllerFeature
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.entries import metadata_batch
from kafkaproto.records.log import read_log
from mockcontroller import running
from tests.mock.storage.mock_records import get_voters, list_record_names
from tests.support.kraft.metadata_directories import PARTITION, build_registration, write_cluster_directory
from tests.support.log_writer import LogWriter
from tests.support.mocks.blocking_client import Client

MOCK_ID = 3000
"""The node id of a mock in a new directory."""
STALE_ID = 9990
DECOMMISSION_MARKER = "__decommissioned_controller"
RECORD_VERSION = 0


def test_restart_continues_the_log_in_a_new_epoch(tmp_path: Path) -> None:
    """The node writes its new port into the voter set, and registers again."""
    with running(data_dir=tmp_path, register=["9990=4.0"], release="4.2") as mock, Client(mock.port) as client:
        cluster_id = mock.cluster_id
        first_registration = mock.registrations[MOCK_ID]
        assert client.unregister_controller(STALE_ID) == ErrorCode.NONE
        marked = mock.registrations[STALE_ID]
        before = mock.records

    with running(data_dir=str(tmp_path), register=["9990=4.0"], release="4.2") as restarted:
        assert restarted.cluster_id == cluster_id
        assert restarted.registrations[STALE_ID] == marked
        assert restarted.registrations[MOCK_ID].incarnation_id != first_registration.incarnation_id
        assert restarted.records[: len(before)] == before
        assert list_record_names(restarted)[len(before) :] == [
            "LeaderChangeMessage",
            "VotersRecord",
            "RegisterControllerRecord",
        ]
        (voter,) = get_voters(restarted)
        assert voter.endpoints[0].host == restarted.host
        assert voter.endpoints[0].port == restarted.port
        assert [batch.leader_epoch for batch in read_log(tmp_path / PARTITION)][-1] == 2


def append_marker(root: Path, *, node_id: int) -> None:
    """Mark a stopped node as decommissioned in its own log, as another leader would."""
    directory = MetadataDirectory.find(root)
    image = load(directory).image
    record = image.registrations[node_id].record()
    record.features.append(
        ControllerFeature(name=DECOMMISSION_MARKER, min_supported_version=1, max_supported_version=1)
    )
    with LogWriter(directory.partition) as log:
        log.append(
            metadata_batch([(record, RECORD_VERSION)], base_offset=0, leader_epoch=0, timestamp=1), leader_epoch=1
        )
    assert not load(directory).image.registrations.counts_for_upgrades(node_id)


def test_d3_node_that_was_marked_counts_again_after_its_restart(tmp_path: Path) -> None:
    """The fresh registration of the new incarnation has no marker."""
    with running(data_dir=tmp_path, node_id=3001, release="4.2") as mock:
        assert mock.registrations[3001].features

    append_marker(tmp_path, node_id=3001)

    with running(data_dir=tmp_path, release="4.2") as restarted:
        assert DECOMMISSION_MARKER not in [feature.name for feature in restarted.registrations[3001].features]


def test_seeded_node_is_a_new_incarnation_after_a_restart(tmp_path: Path) -> None:
    """D3: otherwise a decommissioned node would find itself registered, and stay decommissioned."""
    incarnation_ids = set()
    for _ in range(3):
        with running(data_dir=tmp_path, seed=1) as mock:
            incarnation_ids.add(mock.registrations[MOCK_ID].incarnation_id)
    assert len(incarnation_ids) == 3


def test_seeded_voters_have_directories_of_their_own(tmp_path: Path) -> None:
    """This holds for a new directory, and after a restart."""
    for _ in range(2):
        with running(data_dir=tmp_path, seed=1, voters="3000,9991,9992") as mock:
            voters = get_voters(mock)
            assert len({voter.voter_directory_id for voter in voters}) == 3


def test_two_mocks_cannot_share_a_directory(tmp_path: Path) -> None:
    with running(data_dir=tmp_path) as mock:
        with pytest.raises(DirectoryError, match="another process uses it"), running(data_dir=tmp_path):
            pass
        with Client(mock.port) as client:
            assert client.register(1, port=1) == ErrorCode.NONE
    with running(data_dir=tmp_path) as restarted:
        assert 1 in restarted.registrations


def test_transaction_whose_leader_is_gone_is_aborted(tmp_path: Path) -> None:
    """As in Kafka, the next leader aborts it before registering. A second start writes no further abort."""
    root = write_cluster_directory(tmp_path, extra_records=[BeginTransactionRecord(name="t"), build_registration(7)])
    for preceding_record in ("AbortTransactionRecord", "VotersRecord"):
        with running(data_dir=root) as mock:
            assert 7 not in mock.registrations
            assert list_record_names(mock).count("AbortTransactionRecord") == 1
            assert list_record_names(mock)[-2:] == [preceding_record, "RegisterControllerRecord"]
