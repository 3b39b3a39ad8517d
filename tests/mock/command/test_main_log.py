"""Tests the request log that ``mock-controller`` writes to stderr.

``send_request`` and ``describe_cluster`` use the client id "test" by default. The latter sends version 2.

Covers S4 of docs/dev/requirements.md.
"""

from __future__ import annotations

import contextlib
import json
import re
import socket

import pytest

from kafkaproto.messages import (
    ApiVersionsRequest,
    UnregisterControllerRequest,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.mock.command.socket_client import describe_cluster, send_request
from tests.support.mocks.controller_process import TIMEOUT_S, MockProcess


@pytest.mark.extended
def test_each_request_is_one_line_of_text() -> None:
    """The patched Kafka 4.2 that the mock simulates calls UnregisterController's API key DecommissionController."""
    with MockProcess("--release", "4.2", "--metadata-version", "3.7-IV0", "--register", "9990=4.0") as mock:
        describe_cluster(mock.port)
        send_request(mock.port, UnregisterControllerRequest(controller_id=9990), version=0, client_id="evil\nline")
        send_request(mock.port, UnregisterControllerRequest(controller_id=1), version=0, client_id=None)
        log = mock.end().stderr
    # A request's line has a peer but no log level.
    lines = [line for line in log.splitlines() if " 127.0.0.1:" in line and "INFO" not in line]
    time_and_peer = re.compile(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z 127\.0\.0\.1:\d+ ")
    assert all(time_and_peer.match(line) for line in lines)
    first, second, third = (time_and_peer.sub("", line) for line in lines)
    assert first == "test DescribeCluster v2 NONE"
    assert second.startswith(
        r'"evil\nline" DecommissionController v0 NONE RegisterControllerRecord(controller_id=9990,'
    )
    assert "__decommissioned_controller: 1-1]" in second
    assert third == "- DecommissionController v0 CONTROLLER_ID_NOT_REGISTERED"


@pytest.mark.extended
def test_denied_request_is_rejected_and_logged() -> None:
    """One log line gives the principal, the operation and the reason."""
    with MockProcess("--authorizer", "standard", "--super-users", "User:admin;User:kafka") as mock:
        assert describe_cluster(mock.port).error_code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        log = mock.end().stderr
    denial = "User:ANONYMOUS from 127.0.0.1 is denied ALTER on CLUSTER kafka-cluster for DescribeCluster: "
    assert len([line for line in log.splitlines() if denial in line]) == 1


@pytest.mark.extended
def test_each_request_is_one_line_of_json() -> None:
    with MockProcess("--log-format", "json") as mock:
        send_request(mock.port, ApiVersionsRequest(client_software_name="x", client_software_version="1"), version=4)
        events = [json.loads(line) for line in mock.end().stderr.splitlines()]
    (event,) = [entry for entry in events if entry["event"] == "request"]
    assert event.pop("time").endswith("Z")
    assert event.pop("peer").startswith("127.0.0.1:")
    assert event == {
        "level": "info",
        "event": "request",
        "principal": "User:ANONYMOUS",
        "client_id": "test",
        "api": "ApiVersions",
        "api_key": ApiKey.API_VERSIONS,
        "api_version": 4,
        "outcome": "NONE",
        "records": [],
    }


def test_other_protocols_are_named_in_one_line() -> None:
    with MockProcess() as mock:
        with socket.create_connection(("127.0.0.1", mock.port), timeout=TIMEOUT_S) as client:
            client.sendall(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
            with contextlib.suppress(ConnectionResetError):
                assert client.recv(1) == b""
        (line,) = mock.end().stderr.splitlines()
    assert "it looks like HTTP" in line
