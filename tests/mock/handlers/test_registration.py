"""ControllerRegistration, as real controllers handle it: docs/dev/kafka-behaviour.md, §3.

The harness runs the decommissioning fork, which on 4.2 marks a registration instead of deleting it.
Requirement ids (U3, D3, E2 and others) refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import uuid

import pytest

from kafkaproto.messages import ControllerRegistrationRequest, ControllerRegistrationResponse, RegisterControllerRecord
from kafkaproto.messages.controller_registration_request import Listener
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from tests.support.mocks.controller_harness import (
    STALE_4_0,
    STALE_ID,
    Peer,
    build_controller_registration,
    running_controller,
)

LEADER_ID = 3000
"""The default id of the controller under test."""
FIRST_INCARNATION = uuid.UUID(int=1)
UNKNOWN_PROTOCOL = 9


async def register(peer: Peer, request: ControllerRegistrationRequest) -> ControllerRegistrationResponse:
    return await peer.send(ControllerRegistrationResponse, request)


@pytest.mark.parametrize(
    "features",
    [
        pytest.param([("of.a.plugin", 0, 9), ("", -5, 5), (DECOMMISSION_MARKER, 0, 7)], id="E2 any names"),
        pytest.param([("metadata.version", 34, 99)], id="E8 above the finalized level"),
        pytest.param([("metadata.version", 7, 8)], id="E8 below the finalized level"),
        pytest.param([("metadata.version", 9, 8)], id="inverted"),
        pytest.param([("metadata.version", 7, 30), ("metadata.version", 7, 31)], id="twice"),
        pytest.param([], id="none"),
    ],
)
async def test_f1_any_features_are_accepted_and_stored_unchanged(features):
    """The controller has finalized metadata.version 33."""
    async with running_controller() as peer:
        response = await register(peer, build_controller_registration(STALE_ID, *features))

        stored = peer.registration(STALE_ID).features

    assert response.error_code == ErrorCode.NONE
    assert response.error_message == ""
    ranges = [(feature.name, feature.min_supported_version, feature.max_supported_version) for feature in stored]
    assert ranges == features


@pytest.mark.parametrize("listener", [None, "OTHER"])
async def test_controller_without_the_requests_listener_is_not_listed_but_counts(listener):
    async with running_controller() as peer:
        await register(peer, build_controller_registration(STALE_ID, ("metadata.version", 7, 30), listener=listener))

        assert await peer.list_controller_ids() == [LEADER_ID]
        assert peer.controller.state.committed.registrations.counts_for_upgrades(STALE_ID)
        assert await peer.unregister_controller(STALE_ID) == ErrorCode.NONE


@pytest.mark.parametrize("next_incarnation", [uuid.UUID(int=2), FIRST_INCARNATION], ids=["new incarnation", "same"])
async def test_d3_registering_again_removes_the_marker_and_the_widened_ranges(next_incarnation):
    request = build_controller_registration(STALE_ID, ("metadata.version", 7, 25))
    request.incarnation_id = FIRST_INCARNATION
    async with running_controller(release="4.2") as peer:
        await register(peer, request)
        await peer.unregister_controller(STALE_ID)
        # These are the seven features of 4.2, and the marker.
        assert len(peer.feature_names(STALE_ID)) == 8
        record_count = len(peer.records)

        request.incarnation_id = next_incarnation
        await register(peer, request)

        assert isinstance(peer.records[record_count], RegisterControllerRecord)
        assert peer.feature_names(STALE_ID) == ["metadata.version"]
        assert peer.registration(STALE_ID).incarnation_id == next_incarnation


@pytest.mark.parametrize(("release", "is_stored"), [("3.9", True), ("4.0", False), ("4.4", False)])
async def test_zk_migration_ready_is_stored_only_before_4_0(release, is_stored):
    async with running_controller(release=release) as peer:
        await register(peer, ControllerRegistrationRequest(controller_id=STALE_ID, zk_migration_ready=True))

        assert peer.registration(STALE_ID).zk_migration_ready is is_stored


async def test_repeated_listener_keeps_its_first_position_and_its_last_address():
    listeners = [
        Listener(name=name, host=host, port=1) for name, host in (("CONTROLLER", "a"), ("B", "b"), ("CONTROLLER", "c"))
    ]
    async with running_controller() as peer:
        await register(peer, ControllerRegistrationRequest(controller_id=STALE_ID, listeners=listeners))

        endpoints = peer.registration(STALE_ID).end_points

    assert [(endpoint.name, endpoint.host) for endpoint in endpoints] == [("CONTROLLER", "c"), ("B", "b")]


@pytest.mark.parametrize("security_protocol", [-1, 4, 32767])
async def test_unknown_security_protocol_is_rejected_without_a_change(security_protocol):
    """The known protocols have the ids 0 to 3."""
    async with running_controller() as peer:
        record_count = len(peer.records)

        response = await register(peer, build_controller_registration(STALE_ID, security_protocol=security_protocol))

        assert response.error_code == ErrorCode.UNKNOWN_SERVER_ERROR
        assert len(peer.records) == record_count
        assert peer.controller.state.is_active


@pytest.mark.parametrize(
    ("is_allowed", "is_active", "expected_error"),
    [
        (False, False, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        (True, False, ErrorCode.NOT_CONTROLLER),
        (True, True, ErrorCode.UNSUPPORTED_VERSION),
    ],
)
async def test_permission_leadership_and_level_are_checked_in_this_order(is_allowed, is_active, expected_error):
    """Registering needs metadata.version 15. The invalid protocol is checked only after all three."""
    async with running_controller(
        release="4.0", metadata_version=14, authorizer=lambda principal, operation: is_allowed
    ) as peer:
        if not is_active:
            peer.controller.resign()

        response = await register(peer, build_controller_registration(STALE_ID, security_protocol=UNKNOWN_PROTOCOL))

    assert response.error_code == expected_error


async def test_d17_marked_controller_keeps_a_registration():
    """An unpatched node looks up the registration of every static voter."""
    async with running_controller(release="4.2", register=[STALE_4_0]) as peer:
        await peer.unregister_controller(STALE_ID)

        assert STALE_ID in peer.controller.state.committed.registrations
