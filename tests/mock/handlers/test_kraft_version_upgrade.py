"""Raising kraft.version to 1 converts a static quorum into a dynamic one. Node 3000 is the leader."""

from __future__ import annotations

import pytest

from kafkaproto.messages import (
    KRaftVersionRecord,
    NoOpRecord,
    VotersRecord,
)
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.handlers.finalized_features import get_finalized_levels
from tests.support.mocks.controller_harness import running_controller
from tests.support.mocks.feature_requests import build_feature_update, send_feature_update, update_features

SAFE_DOWNGRADE = 2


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
