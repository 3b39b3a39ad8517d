"""Stale, decommissioned and unregistered controllers in the decision on UpdateFeatures.

Levels of metadata.version: Kafka 3.9 ends at 21, 4.0 supports 7 to 25, 4.1 ends at 27, 4.2 at 29 and 4.4 at 33.
By default, the controller is node 3000 and runs 4.4.
Encoding A only appends the marker to a registration. A+G also widens its feature ranges, up to level 32767.
Requirement ids (such as f2) refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import logging

import pytest

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from tests.support.mocks.controller_harness import (
    STALE_4_0,
    STALE_ID,
    build_controller_registration,
    running_controller,
)
from tests.support.mocks.feature_requests import build_feature_update, send_feature_update, update_features

BLOCKED_BY_STALE_CONTROLLER = {"release": "4.2", "metadata_version": "3.9", "register": [STALE_4_0]}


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
