"""The controller registrations of an embedded mock, with commits that succeed, are held or fail.

``register`` adds the registration of a controller that does not run, as ``ID=RELEASE``.
Requirement ids refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import socket

import trio

from kafkaproto import SchemaSet
from kafkaproto.messages import (
    ControllerRegistrationRequest,
    FeatureLevelRecord,
    LeaderChangeMessage,
    RegisterControllerRecord,
    UnregisterControllerRecord,
    UnregisterControllerRequest,
)
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller import arunning, running
from tests.mock.embedded.node_requests import PendingRequest, receive_error_code, unregister
from tests.support.real_kafka.nodes import wait_until

SCHEMA_SET = SchemaSet.bundled()
TIMEOUT_S = 30.0
DEFAULT_NODE_ID = 3000


def test_registrations_and_records_show_what_is_committed() -> None:
    with running(register=["9990=4.0@stale.example:19093", "9991=4.2"]) as mock:
        assert list(mock.registrations) == [DEFAULT_NODE_ID, 9990, 9991]
        assert mock.registrations[9990].end_points[0].host == "stale.example"
        before = mock.records
        assert isinstance(before[0], LeaderChangeMessage)
        assert any(isinstance(record, FeatureLevelRecord) for record in before)
        assert unregister(mock, controller_id=9990) == ErrorCode.NONE
        assert list(mock.registrations) == [DEFAULT_NODE_ID, 9991]
        assert mock.records[len(before) :] == [UnregisterControllerRecord(controller_id=9990)]


def test_repeated_decommissioning_during_and_after_a_held_commit_writes_one_record() -> None:
    """U1, D6: each request sees the record of the first, even before its commit."""
    with running(release="4.2", metadata_version="3.7", register=["9990=4.0"]) as mock:
        before = len(mock.records)
        mock.hold_commits()
        calls = [PendingRequest(mock, UnregisterControllerRequest(controller_id=9990), version=0) for _ in range(2)]
        mock.wait_for(lambda: len(mock.received) == 2)
        assert len(mock.records) == before
        mock.release_commits()
        assert [receive_error_code(call) for call in calls] == [ErrorCode.NONE, ErrorCode.NONE]
        (record,) = mock.records[before:]
        assert isinstance(record, RegisterControllerRecord)
        assert unregister(mock, controller_id=9990) == ErrorCode.NONE
        assert len(mock.records) == before + 1


def test_failed_commit_returns_not_controller_and_is_rolled_back() -> None:
    """U1. Leadership is lost and won again, so the only new record is the new leader's."""
    with running(register=["9990=4.0"]) as mock:
        before = mock.records
        mock.hold_commits()
        call = PendingRequest(mock, UnregisterControllerRequest(controller_id=9990), version=0)
        mock.wait_for(lambda: len(mock.received) == 1)
        mock.fail_commits()
        assert receive_error_code(call) == ErrorCode.NOT_CONTROLLER
        assert 9990 in mock.registrations
        assert not any(isinstance(record, UnregisterControllerRecord) for record in mock.records[len(before) :])


def test_block_ends_although_a_response_is_held() -> None:
    with running(register=["9990=4.0"]) as mock:
        mock.hold_commits()
        call = PendingRequest(mock, UnregisterControllerRequest(controller_id=9990), version=0)
        mock.wait_for(lambda: len(mock.received) == 1)
    assert call.is_closed_without_response()


async def test_async_mock_commits_after_a_hold_is_released() -> None:
    async with arunning(register=["9990=4.0"]) as mock:
        mock.hold_commits()
        mock.release_commits()
        assert await trio.to_thread.run_sync(unregister, mock, 9990) == ErrorCode.NONE


def test_a_registered_controller_is_connected_as_long_as_its_connection() -> None:
    """D3: the warning about a live controller depends on this."""
    with running() as mock, socket.create_connection((mock.host, mock.port), timeout=TIMEOUT_S) as client:
        node = mock._node

        def is_connected() -> bool:
            return mock._portal(lambda: node.is_connected(9990))

        assert not is_connected()
        client.sendall(SCHEMA_SET.encode_request(ControllerRegistrationRequest(controller_id=9990), version=0))
        assert client.recv(LENGTH_BYTES)
        assert is_connected()
        client.shutdown(socket.SHUT_RDWR)
        wait_until(lambda: not is_connected(), "the mock notices the closed connection")
