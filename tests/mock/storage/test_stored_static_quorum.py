"""Tests decommissioning in a stored static quorum, whose voter list can change only with a restart.

`write_cluster_directory` writes the directory of node 1 in a quorum of 1, 2 and 3, last led by 2, at metadata.version
25. The stale controller 9990 and the decommissioned 9991 are registered too. Each port is 9000 plus the node id.
Below metadata.version 33, `Client.unregister_controller` marks a registration as decommissioned.
Ids such as d9 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.common.constants import UpgradeType
from kafkaproto.messages import (
    LeaderChangeMessage,
    UpdateFeaturesRequest,
    UpdateFeaturesResponse,
)
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import MockController, running
from tests.support.kraft.metadata_directories import write_cluster_directory
from tests.support.mocks.blocking_client import Client

STALE_ID = 9990


def get_last_election(mock: MockController) -> LeaderChangeMessage:
    return [record for record in mock.records if isinstance(record, LeaderChangeMessage)][-1]


def check_decommissioning_is_rejected(**options) -> None:
    with running(release="4.2", **options) as mock, Client(mock.port) as client:
        before = mock.registrations[STALE_ID]
        assert client.unregister_controller(STALE_ID) == ErrorCode.INVALID_REQUEST
        assert mock.registrations[STALE_ID] == before


def check_decommissioning_succeeds(**options) -> None:
    with running(release="4.2", **options) as mock, Client(mock.port) as client:
        before = mock.registrations[STALE_ID]
        assert client.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert mock.registrations[STALE_ID] != before


@pytest.mark.parametrize("directory_option", ["data_dir", "from_"])
def test_d9_static_voter_can_be_decommissioned_after_a_restart_without_it_in_the_list(
    tmp_path: Path, directory_option: str
) -> None:
    options = {directory_option: write_cluster_directory(tmp_path, voters=(1, STALE_ID), dynamic=False, leader_id=1)}
    check_decommissioning_is_rejected(**options)
    check_decommissioning_is_rejected(**options, static_voters=f"1,{STALE_ID}")
    check_decommissioning_succeeds(**options, static_voters="1")


def test_d9_shortened_static_voter_list_survives_a_restart(tmp_path: Path) -> None:
    root = write_cluster_directory(tmp_path, voters=(1, STALE_ID), dynamic=False, leader_id=1)
    check_decommissioning_succeeds(data_dir=root, static_voters="1")
    with running(data_dir=root, release="4.2") as restarted, Client(restarted.port) as client:
        assert client.unregister_controller(STALE_ID) == ErrorCode.NONE
        assert [voter.voter_id for voter in get_last_election(restarted).voters] == [1]


def test_d10_static_quorum_has_no_other_voters_than_its_list(tmp_path: Path) -> None:
    """With the static-list guard off, the live-voter guard uses the list too."""
    root = write_cluster_directory(tmp_path, voters=(1, STALE_ID), dynamic=False, leader_id=1)
    for static_voters, code in ((f"1,{STALE_ID}", ErrorCode.INVALID_REQUEST), ("1", ErrorCode.NONE)):
        with (
            running(from_=root, static_voters=static_voters, guards="live", release="4.2") as mock,
            Client(mock.port) as client,
        ):
            assert client.unregister_controller(STALE_ID) == code


def validate_downgrade(root: Path, *, static_voters: str) -> UpdateFeaturesResponse:
    """Send a dry run of a safe downgrade to a static quorum in which 9991 is decommissioned."""
    write_cluster_directory(root, dynamic=False)
    update = FeatureUpdateKey(feature="metadata.version", max_version_level=24, upgrade_type=UpgradeType.SAFE_DOWNGRADE)
    request = UpdateFeaturesRequest(timeout_ms=1000, feature_updates=[update], validate_only=True)
    with running(from_=root, static_voters=static_voters, release="4.2") as mock, Client(mock.port) as client:
        return client.send(request, version=1)


def test_d17_decommissioned_id_outside_the_static_list_allows_feature_updates(tmp_path: Path) -> None:
    assert validate_downgrade(tmp_path, static_voters="1,2,3").error_code == ErrorCode.NONE


def test_d17_decommissioned_id_in_the_static_list_blocks_feature_updates(tmp_path: Path) -> None:
    response = validate_downgrade(tmp_path, static_voters="1,2,3,9991")
    assert response.error_code == ErrorCode.INVALID_UPDATE_VERSION
    assert "9991" in response.error_message
