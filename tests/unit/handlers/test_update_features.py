"""Tests the UpdateFeatures request (key 57): its responses, its records and the levels that ApiVersions then reports.

A prefix such as ``f2`` in a test's name is the id of a requirement in docs/requirements.md.
"""

from __future__ import annotations

import logging

import pytest
import trio
import trio.testing

from kafkaproto.messages import (
    ConfigRecord,
    FeatureLevelRecord,
    KRaftVersionRecord,
    NoOpRecord,
    UpdateFeaturesRequest,
    VotersRecord,
)
from kafkaproto.messages.update_features_request import FeatureUpdateKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.state.committer import HeldCommitter
from tests.unit.controller.harness import STALE_4_0, STALE_ID, Peer, build_controller_registration, running_controller
from tests.unit.handlers.feature_requests import (
    build_feature_update,
    send_feature_update,
    update_features,
)

BLOCKED_BY_STALE_CONTROLLER = {"release": "4.2", "metadata_version": "3.9", "register": [STALE_4_0]}
SAFE_DOWNGRADE = 2


async def get_finalized_levels(peer: Peer) -> dict[str, int]:
    """Return the finalized feature levels that ApiVersions reports."""
    response = await peer.api_versions()
    return {feature.name: feature.max_version_level for feature in response.finalized_features}


async def get_finalized_epoch(peer: Peer) -> int:
    response = await peer.api_versions()
    return response.finalized_features_epoch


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


async def test_f2_rejection_names_the_node_its_range_and_the_remedy() -> None:
    async with running_controller(BLOCKED_BY_STALE_CONTROLLER) as peer:
        response = await send_feature_update(peer, build_feature_update(("metadata.version", 29)))

    for fact in ("metadata.version", "29", str(STALE_ID), "7", "25", "decommission-controller"):
        assert fact in response.error_message


async def test_f2_update_names_the_first_obstacle_and_dry_run_names_all() -> None:
    """Real Kafka also names only the first obstacle of an update."""
    options = {"release": "4.2", "metadata_version": 21, "register": ["9990=4.0", "9991=4.1"]}
    async with running_controller(options, is_connected=lambda node_id: node_id == 9991) as peer:
        update = await send_feature_update(peer, build_feature_update(("metadata.version", 29)))
        dry_run = await send_feature_update(peer, build_feature_update(("metadata.version", 29), dry_run=True))

    assert "9990" in update.error_message
    assert "9991" not in update.error_message

    expected_parts = ["[1/2]", "controller 9990 supports", "[2/2]", "controller 9991 supports"]
    positions = [dry_run.error_message.index(part) for part in expected_parts]
    assert positions == sorted(positions)


@pytest.mark.parametrize(
    ("dry_run", "expected_ending"),
    [
        (True, " … (the controller's log has all of it)"),
        (False, " (first of 800 obstacles; the controller's log and a dry run name all)"),
    ],
)
async def test_error_message_for_hundreds_of_obstacles_is_shortened(dry_run: bool, expected_ending: str) -> None:
    stale_controllers = [f"{node_id}=4.0" for node_id in range(9000, 9800)]
    async with running_controller(release="4.2", metadata_version=21, register=stale_controllers) as peer:
        response = await send_feature_update(peer, build_feature_update(("metadata.version", 29), dry_run=dry_run))

    assert response.error_code == ErrorCode.INVALID_UPDATE_VERSION
    assert response.error_message.endswith(expected_ending)


async def test_d2_decommissioned_controller_is_skipped_and_logged(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)
    async with running_controller(BLOCKED_BY_STALE_CONTROLLER) as peer:
        assert await update_features(peer, ("metadata.version", 29)) == ErrorCode.INVALID_UPDATE_VERSION
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        for dry_run in (True, False):
            caplog.clear()
            assert await update_features(peer, ("metadata.version", 29), dry_run=dry_run) == ErrorCode.NONE
            assert f"metadata.version=29 without controller {STALE_ID}: it is decommissioned" in caplog.text


async def test_d3_decommissioned_controller_blocks_again_after_it_registers() -> None:
    async with running_controller(BLOCKED_BY_STALE_CONTROLLER) as peer:
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE

        await peer.reply(build_controller_registration(STALE_ID, ("metadata.version", 7, 25)))

        assert await update_features(peer, ("metadata.version", 29)) == ErrorCode.INVALID_UPDATE_VERSION


async def test_d13_decommission_marker_cannot_be_finalized() -> None:
    async with running_controller(BLOCKED_BY_STALE_CONTROLLER) as peer:
        await peer.unregister_controller(STALE_ID)

        for level in (0, 1):
            assert await update_features(peer, (DECOMMISSION_MARKER, level)) == ErrorCode.INVALID_UPDATE_VERSION


async def test_d16_unpatched_controller_ignores_the_decommission_marker(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)
    async with running_controller(BLOCKED_BY_STALE_CONTROLLER, encoding="A") as patched:
        await patched.unregister_controller(STALE_ID)
        marked_registration = patched.registration(STALE_ID)

    async with running_controller({**BLOCKED_BY_STALE_CONTROLLER, "behaviour": "vanilla"}) as vanilla:
        await vanilla.controller.append(PendingBatch.data(marked_registration))
        caplog.clear()

        assert await update_features(vanilla, ("metadata.version", 29)) == ErrorCode.INVALID_UPDATE_VERSION
        assert "without controller" not in caplog.text


async def test_u2_unregistered_static_voter_blocks_every_update() -> None:
    options = {"quorum": "static", "voters": [3000, 3001], "register": ["3001=4.4"], "behaviour": "vanilla"}
    async with running_controller(options) as peer:
        assert await update_features(peer, ("metadata.version", 33)) == ErrorCode.NONE
        assert await peer.unregister_controller(3001) == ErrorCode.NONE

        response = await send_feature_update(peer, build_feature_update(("group.version", 1)))

    assert response.error_code == ErrorCode.INVALID_UPDATE_VERSION
    assert "3001" in response.error_message
    assert "has not registered" in response.error_message


async def test_kraft_version_upgrade_records_the_voters_with_directory_ids() -> None:
    async with running_controller(quorum="static", voters=[3000, 3001], register=["3001=4.4"]) as peer:
        assert "kraft.version" not in await get_finalized_levels(peer)
        assert await update_features(peer, ("kraft.version", 1), dry_run=True) == ErrorCode.NONE

        assert await update_features(peer, ("kraft.version", 1)) == ErrorCode.NONE

        version_record, voters_record, last_record = peer.records[-3:]
        assert version_record == KRaftVersionRecord(kraft_version=1)
        assert last_record == NoOpRecord()
        assert isinstance(voters_record, VotersRecord)
        assert [voter.voter_id for voter in voters_record.voters] == [3000, 3001]
        assert all(voter.voter_directory_id.int != 0 for voter in voters_record.voters)

        assert [voter.voter_id for voter in peer.controller.state.live_voters()] == [3000, 3001]
        levels = await get_finalized_levels(peer)
        assert levels["kraft.version"] == 1


async def test_kraft_version_cannot_be_downgraded() -> None:
    async with running_controller(quorum="static", voters=[3000, 3001], register=["3001=4.4"]) as peer:
        assert await update_features(peer, ("kraft.version", 1)) == ErrorCode.NONE

        error_code = await update_features(peer, ("kraft.version", 0), upgrade_type=SAFE_DOWNGRADE)

    assert error_code == ErrorCode.INVALID_UPDATE_VERSION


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


async def test_release_3_9_decides_on_each_feature_separately() -> None:
    request = build_feature_update(("metadata.version", 21), ("group.version", 1))
    async with running_controller(release="3.9", metadata_version=19) as peer:
        response = await send_feature_update(peer, request, version=1)
        levels = await get_finalized_levels(peer)

    assert response.error_code == ErrorCode.NONE
    error_codes = [(result.feature, result.error_code) for result in response.results]
    assert error_codes == [("group.version", ErrorCode.INVALID_UPDATE_VERSION), ("metadata.version", ErrorCode.NONE)]
    assert levels["metadata.version"] == 21


@pytest.mark.parametrize(
    ("release", "reported_level", "effective_level"), [("3.9", 1, 0), ("4.0", None, 0), ("4.1", 1, 1)]
)
async def test_kraft_version_upgrade_takes_effect_from_release_4_1(release, reported_level, effective_level) -> None:
    """Older releases accept the upgrade without applying it to the quorum, and 3.9 even reports it in ApiVersions."""
    async with running_controller(
        release=release, quorum="static", voters="3000,3001", register=[f"3001={release}"]
    ) as peer:
        response = await send_feature_update(peer, build_feature_update(("kraft.version", 1)), version=1)
        levels = await get_finalized_levels(peer)

        assert response.results[0].error_code == ErrorCode.NONE
        assert levels.get("kraft.version") == reported_level
        assert peer.controller.state.committed.quorum.kraft_version == effective_level
