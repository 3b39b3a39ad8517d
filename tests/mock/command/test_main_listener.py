"""Tests the options of ``mock-controller`` for its listener: addresses, access and limits."""

from __future__ import annotations

import socket

import pytest

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterRequest,
    DescribeClusterResponse,
)
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.frames import LENGTH_BYTES
from tests.mock.command.socket_client import describe_cluster, send_request
from tests.support.mocks.controller_process import TIMEOUT_S, MockProcess, run_mock_controller

DEFAULT_NODE_ID = 3000


@pytest.mark.extended
def test_port_in_use_prints_one_line_and_exits_with_1() -> None:
    with MockProcess() as mock:
        address = str(mock.ready["bootstrap_controller"])
        result = run_mock_controller("--listen", address)
    assert result.returncode == 1
    assert result.stdout == ""
    assert result.stderr == f"mock-controller: can't listen on {address}: Address already in use\n"


def test_unknown_host_prints_one_line_and_exits_with_1() -> None:
    result = run_mock_controller("--listen", "no-such-host.invalid:0")
    assert result.returncode == 1
    assert result.stdout == ""
    assert len(result.stderr.splitlines()) == 1
    assert result.stderr.startswith("mock-controller: can't listen on no-such-host.invalid:0: ")


@pytest.mark.extended
@pytest.mark.parametrize("options", [["--super-users", "User:ANONYMOUS"], ["--allow-everyone-if-no-acl-found"]])
def test_options_can_authorize_the_anonymous_user(options: list[str]) -> None:
    with MockProcess("--authorizer", "standard", *options) as mock:
        assert describe_cluster(mock.port).error_code == ErrorCode.NONE


@pytest.mark.extended
def test_clients_get_the_advertised_address() -> None:
    with MockProcess("--advertise", "controller.example:19093") as mock:
        (node,) = describe_cluster(mock.port).brokers
        assert node.host == "controller.example"
        assert node.port == 19093
        assert mock.ready["bootstrap_controller"] == f"127.0.0.1:{mock.port}"


@pytest.mark.extended
def test_advertised_port_0_means_the_bound_port() -> None:
    with MockProcess("--advertise", "localhost:0") as mock:
        assert [(node.host, node.port) for node in describe_cluster(mock.port).brokers] == [("localhost", mock.port)]


@pytest.mark.extended
def test_wildcard_is_reached_by_loopback() -> None:
    with MockProcess("--listen", "0.0.0.0:0", "--advertise", "127.0.0.1:0") as mock:
        assert mock.ready["bootstrap_controller"] == f"127.0.0.1:{mock.port}"
        assert describe_cluster(mock.port).controller_id == DEFAULT_NODE_ID


@pytest.mark.extended
def test_mock_listens_on_ipv6() -> None:
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
    except OSError:
        pytest.skip("this machine has no IPv6")
    with MockProcess("--listen", "[::1]:0") as mock:
        assert mock.ready["bootstrap_controller"] == f"[::1]:{mock.port}"
        body = send_request(
            mock.port, DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2, host="::1"
        )
        assert isinstance(body, DescribeClusterResponse)
        assert body.brokers[0].host == "::1"


@pytest.mark.extended
def test_connection_and_frame_limits_are_enforced() -> None:
    with MockProcess("--max-connections", "1", "--max-frame-bytes", "5") as mock:
        address = "127.0.0.1", mock.port
        with (
            socket.create_connection(address, timeout=TIMEOUT_S) as first,
            socket.create_connection(address, timeout=TIMEOUT_S) as second,
        ):
            assert first.recv(1) == b"", "the second connection evicts the first"
            oversized_length = 6
            second.sendall(oversized_length.to_bytes(LENGTH_BYTES, "big"))
            assert second.recv(1) == b""
        log = mock.end().stderr
    assert "was evicted for a new connection: 1 connections are open" in log
    assert "frame length 6 is over the limit of 5 bytes" in log
