"""UpdateFeatures: its responses, its records, and the levels that ApiVersions then reports.

Levels of metadata.version: Kafka 3.9 ends at 21, 4.0 supports 7 to 25, 4.1 ends at 27, 4.2 at 29 and 4.4 at 33.
By default, the controller is node 3000 and runs 4.4.
Requirement ids (u1) refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from kafkaproto.client import AdminClient
from kafkaproto.messages import (
    ConfigRecord,
    FeatureLevelRecord,
    UpdateFeaturesRequest,
)
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning_cluster
from mockcontroller.state.committer import HeldCommitter
from tests.mock.handlers.finalized_features import get_finalized_epoch, get_finalized_levels
from tests.support.mocks.controller_harness import Peer, running_controller
from tests.support.mocks.feature_requests import build_feature_update, send_feature_update, update_features

SAFE_DOWNGRADE = 2


async def test_upgrade_changes_the_finalized_levels_and_their_epoch() -> None:
    async with running_controller(metadata_version=21) as peer:
        epoch_before = await get_finalized_epoch(peer)
        assert await get_finalized_levels(peer) == {"metadata.version": 21, "kraft.version": 1}

        response = await send_feature_update(peer, build_feature_update(("metadata.version", 25), ("group.version", 1)))

        assert response.error_code == ErrorCode.NONE
        assert response.error_message is None
        assert await get_finalized_levels(peer) == {"metadata.version": 25, "group.version": 1, "kraft.version": 1}
        epoch_after = await get_finalized_epoch(peer)
        assert epoch_after == peer.controller.log.end_offset - 1
        assert epoch_after > epoch_before


async def test_feature_downgraded_to_level_0_is_no_longer_reported() -> None:
    async with running_controller(metadata_version=25) as peer:
        assert await update_features(peer, ("group.version", 1)) == ErrorCode.NONE

        assert await update_features(peer, ("group.version", 0), upgrade_type=SAFE_DOWNGRADE) == ErrorCode.NONE

        assert "group.version" not in await get_finalized_levels(peer)


async def test_one_invalid_update_rejects_the_whole_request() -> None:
    request = build_feature_update(("group.version", 1), ("metadata.version", 34), ("nope.version", 0))
    async with running_controller(metadata_version=21) as peer:
        records_before = peer.records

        response = await send_feature_update(peer, request)

        assert response.error_code == ErrorCode.INVALID_UPDATE_VERSION
        assert "metadata.version" in response.error_message
        assert peer.records == records_before


async def test_dry_run_validates_but_writes_nothing() -> None:
    async with running_controller(metadata_version=21) as peer:
        records_before = peer.records

        assert await update_features(peer, ("metadata.version", 33), dry_run=True) == ErrorCode.NONE
        assert await update_features(peer, ("metadata.version", 34), dry_run=True) == ErrorCode.INVALID_UPDATE_VERSION
        assert peer.records == records_before


@pytest.mark.parametrize("version", [0, 1])
async def test_old_versions_list_each_feature_after_a_success(version: int) -> None:
    request = build_feature_update(("group.version", 1), ("transaction.version", 2))
    async with running_controller(metadata_version=21) as peer:
        response = await send_feature_update(peer, request, version)

    results = [(result.feature, result.error_code) for result in response.results]
    assert results == [("group.version", ErrorCode.NONE), ("transaction.version", ErrorCode.NONE)]


@pytest.mark.parametrize("version", [0, 1])
async def test_old_versions_list_no_features_after_a_rejection(version: int) -> None:
    async with running_controller(metadata_version=21) as peer:
        response = await send_feature_update(peer, build_feature_update(("group.version", 9)), version)

    assert response.error_code == ErrorCode.INVALID_UPDATE_VERSION
    assert response.results == []


async def test_version_0_cannot_downgrade_even_with_allow_downgrade() -> None:
    downgrade = UpdateFeaturesRequest(feature_updates=[FeatureUpdateKey(feature="group.version", allow_downgrade=True)])
    async with running_controller(metadata_version=21) as peer:
        assert await update_features(peer, ("group.version", 1)) == ErrorCode.NONE

        response = await send_feature_update(peer, downgrade, version=0)

    assert response.error_code == ErrorCode.INVALID_UPDATE_VERSION


async def test_enabling_eligible_leader_replicas_sets_min_insync_replicas() -> None:
    async with running_controller(metadata_version=25) as peer:
        assert await update_features(peer, ("eligible.leader.replicas.version", 1)) == ErrorCode.NONE

        config_record, level_record = peer.records[-2:]

    assert isinstance(config_record, ConfigRecord)
    assert config_record.name == "min.insync.replicas"
    assert level_record == FeatureLevelRecord(name="eligible.leader.replicas.version", feature_level=1)


async def test_u1_update_is_validated_against_pending_state_and_succeeds_after_the_commit() -> None:
    committer = HeldCommitter(holding=False)
    error_codes: list[int] = []

    async def send_in_background(peer: Peer, request: UpdateFeaturesRequest) -> None:
        response = await send_feature_update(peer, request)
        error_codes.append(response.error_code)

    upgrade = build_feature_update(("metadata.version", 25))
    dependent_dry_run = build_feature_update(("eligible.leader.replicas.version", 1), dry_run=True)
    async with running_controller(metadata_version=21, committer=committer) as peer:
        committer.hold()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(send_in_background, peer, upgrade)
            await committer.held()

            # The dry run writes nothing, but waits for the uncommitted upgrade that makes it valid.
            nursery.start_soon(send_in_background, peer, dependent_dry_run)
            await trio.testing.wait_all_tasks_blocked()
            assert error_codes == []
            levels = await get_finalized_levels(peer)
            assert levels["metadata.version"] == 21

            # A rejection does not wait. Level 21 is a downgrade from the pending 25.
            assert await update_features(peer, ("metadata.version", 21)) == ErrorCode.INVALID_UPDATE_VERSION
            committer.release()

        assert error_codes == [ErrorCode.NONE, ErrorCode.NONE]
        levels = await get_finalized_levels(peer)
        assert levels["metadata.version"] == 25


async def test_unauthorized_update_is_rejected() -> None:
    async with running_controller(authorizer=lambda *_: False) as peer:
        assert await update_features(peer, ("group.version", 1)) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_inactive_controller_rejects_update_and_names_the_leader() -> None:
    async with running_controller() as peer:
        peer.controller.resign(3001)

        response = await send_feature_update(peer, build_feature_update(("group.version", 1)))

    assert response.error_code == ErrorCode.NOT_CONTROLLER
    assert "3001" in response.error_message


async def test_a_later_broker_reports_the_rejection_of_a_3_9_controller() -> None:
    async with arunning_cluster(nodes="1=3.9,2=4.4", metadata_version="3.9", broker_listen="127.0.0.1:0") as cluster:
        later_broker = cluster.bootstrap_server.split(",")[1]
        async with AdminClient(bootstrap_servers=later_broker) as admin:
            errors = await admin.update_features({"metadata.version": 25})

    assert "INVALID_UPDATE_VERSION" in str(errors["metadata.version"])


async def test_release_3_9_decides_on_each_feature_separately() -> None:
    """3.9 has no group.version 1. Later releases would reject the whole request for one invalid update."""
    request = build_feature_update(("metadata.version", 21), ("group.version", 1))
    async with running_controller(release="3.9", metadata_version=19) as peer:
        response = await send_feature_update(peer, request, version=1)
        levels = await get_finalized_levels(peer)

    assert response.error_code == ErrorCode.NONE
    error_codes = [(result.feature, result.error_code) for result in response.results]
    assert error_codes == [("group.version", ErrorCode.INVALID_UPDATE_VERSION), ("metadata.version", ErrorCode.NONE)]
    assert levels["metadata.version"] == 21
