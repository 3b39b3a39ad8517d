"""Tests `mock-controller --nodes`, which runs several nodes of one quorum in one process.

The first node is the initial leader. Covers D16 and S4 of docs/dev/requirements.md.
"""

from __future__ import annotations

import contextlib
import socket

import pytest

from kafkaproto.messages import (
    ApiVersionsRequest,
    ApiVersionsResponse,
    UnregisterControllerRequest,
    UnregisterControllerResponse,
)
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.real_kafka.process import reserve_port
from mockcontroller.state.raft import NO_LEADER, UNKNOWN_ADDRESS
from tests.mock.command.socket_client import describe_cluster, send_request
from tests.support.adjacent_ports import reserve_adjacent_addresses
from tests.support.mocks.controller_process import MockProcess, run_mock_controller
from tests.support.mocks.layouts import BROKER_IDS, CONTROLLER_IDS, separate_roles

NODES = "3000=4.2/patched,3001=4.2/vanilla,3002=4.4"


def _parse_port(address: str) -> int:
    _host, _, port = address.rpartition(":")
    return int(port)


@pytest.mark.extended
def test_ready_line_and_every_node_list_all_addresses() -> None:
    with MockProcess("--nodes", NODES, "--cluster-id", "three", "--register", "9990=4.0") as mock:
        assert list(mock.ready) == ["event", "bootstrap_controller", "cluster_id", "node_id", "nodes"]
        nodes = mock.ready["nodes"]
        assert list(nodes) == ["3000", "3001", "3002"]
        assert mock.ready["bootstrap_controller"] == ",".join(nodes.values())
        assert mock.ready["node_id"] == 3000
        assert mock.ready["cluster_id"] == "three"

        endpoints = [(int(node_id), "127.0.0.1", _parse_port(address)) for node_id, address in nodes.items()]
        for address in nodes.values():
            response = describe_cluster(_parse_port(address))
            listed = [(node.broker_id, node.host, node.port) for node in response.brokers]
            assert listed == [*endpoints, (9990, *UNKNOWN_ADDRESS)]
            assert response.controller_id == 3000
        result = mock.end()
    assert result.returncode == 0
    assert result.stdout == ""


@pytest.mark.extended
def test_each_node_has_the_apis_of_its_release_and_behaviour() -> None:
    """Kafka 4.4 has UnregisterController. The patched 4.2 uses the same API key for decommissioning."""
    with MockProcess("--nodes", NODES) as mock:
        has_unregister_api = {}
        for node_id, address in mock.ready["nodes"].items():
            body = send_request(_parse_port(address), ApiVersionsRequest(), version=0)
            assert isinstance(body, ApiVersionsResponse)
            has_unregister_api[node_id] = ApiKey.UNREGISTER_CONTROLLER in {api.api_key for api in body.api_keys}
    assert has_unregister_api == {"3000": True, "3001": False, "3002": True}


def _listen_after_a_reserved_port() -> socket.socket:
    """Return a socket that listens on the port after a reserved one. Other sockets may use some such ports."""
    for _ in range(100):
        with contextlib.suppress(OSError):
            return socket.create_server(("127.0.0.1", reserve_port() + 1))
    pytest.fail("found no two consecutive free ports")


@pytest.mark.extended
def test_first_node_takes_the_given_port_and_the_others_the_next_free_ports() -> None:
    with _listen_after_a_reserved_port() as taken:
        _, taken_port = taken.getsockname()
        first_port = taken_port - 1
        with MockProcess("--nodes", NODES, "--listen", f"127.0.0.1:{first_port}") as mock:
            ports = [_parse_port(address) for address in mock.ready["nodes"].values()]
        assert ports[0] == first_port
        assert ports == sorted(ports)
        assert taken_port not in ports


@pytest.mark.extended
@pytest.mark.parametrize(("option", "key"), [("--broker-listen", "bootstrap_server"), ("--control", "control")])
def test_later_nodes_skip_the_port_of_another_option(option: str, key: str) -> None:
    first, second = reserve_adjacent_addresses()
    with MockProcess("--nodes", NODES, "--listen", first, option, second) as mock:
        assert mock.ready["nodes"]["3000"] == first
        assert mock.ready[key].split(",")[0].endswith(second)


@pytest.mark.extended
def test_later_nodes_skip_the_port_of_another_named_listener() -> None:
    first, second = reserve_adjacent_addresses()
    listeners = f"listeners=A://{first},B://{second}"
    protocols = "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,CONTROLLER:PLAINTEXT"
    with MockProcess("--nodes", NODES, "--override", listeners, "--override", protocols) as mock:
        addresses_of_a = mock.ready["bootstrap_server"].split(",")
    assert addresses_of_a[0] == first
    assert second not in addresses_of_a


def test_first_port_in_use_exits_with_1() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        _, taken_port = taken.getsockname()
        result = run_mock_controller("--nodes", NODES, "--listen", f"127.0.0.1:{taken_port}")
        assert result.returncode == 1
        assert result.stdout == ""
        assert "can't listen" in result.stderr


@pytest.mark.extended
def test_advertised_host_applies_to_all_nodes() -> None:
    with MockProcess("--nodes", NODES, "--advertise", "mock.example:0") as mock:
        response = describe_cluster(_parse_port(mock.ready["nodes"]["3000"]))
        expected = [("mock.example", _parse_port(address)) for address in mock.ready["nodes"].values()]
        assert [(node.host, node.port) for node in response.brokers] == expected


@pytest.mark.extended
@pytest.mark.parametrize("nodes", [["--nodes", "3000=4.4"], []], ids=["with --nodes", "default node 3000"])
def test_voters_that_are_absent_and_down_leave_no_majority(nodes: list[str]) -> None:
    """The mock still serves requests, like a real node that has never had a leader."""
    with MockProcess(*nodes, "--voters", "3000,3001", "--absent-voters", "down") as mock:
        assert mock.ready["node_id"] == NO_LEADER
        port = _parse_port(mock.ready["bootstrap_controller"])
        versions = send_request(port, ApiVersionsRequest(), version=0)
        assert isinstance(versions, ApiVersionsResponse)
        assert versions.error_code == ErrorCode.NONE
        # DescribeCluster requires a finalized metadata.version, and no leader has committed one.
        assert describe_cluster(port).error_code == ErrorCode.UNSUPPORTED_VERSION
        response = send_request(port, UnregisterControllerRequest(controller_id=9990), version=0)
        assert isinstance(response, UnregisterControllerResponse)
        assert response.error_code == ErrorCode.NOT_CONTROLLER


@pytest.mark.extended
def test_voters_that_are_absent_and_down_may_be_the_minority() -> None:
    with MockProcess("--nodes", NODES, "--voters", "3000,3001,3002,3003", "--absent-voters", "down") as mock:
        assert mock.ready["node_id"] == 3000
        response = describe_cluster(_parse_port(mock.ready["nodes"]["3002"]))
        assert [node.broker_id for node in response.brokers] == [3000, 3001, 3002]


@pytest.mark.extended
def test_seed_determines_the_cluster_id() -> None:
    ids = set()
    for _ in range(2):
        with MockProcess("--nodes", NODES, "--seed", "5") as mock:
            ids.add(mock.ready["cluster_id"])
    assert len(ids) == 1


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param(["--nodes", "3000"], "expected ID=RELEASE", id="no release"),
        pytest.param(["--nodes", "3000=4.2,3000=4.3"], "duplicate", id="duplicate id"),
        pytest.param(
            ["--nodes", "3000=4.2", "--release", "4.3"],
            "--release: with --nodes, set it for each node",
            id="global release",
        ),
        pytest.param(["--nodes", "3000=4.2", "--node-id", "1"], "--node-id: with --nodes", id="global node id"),
        pytest.param(["--nodes", "3000=4.2", "--voters", "5"], "must lead", id="no node is a voter"),
        pytest.param(
            ["--absent-voters", "away"], "--absent-voters away: must be up or down", id="unknown state of absent voters"
        ),
        pytest.param(
            ["--nodes", "3000=4.2", "--advertise", "x:5"],
            "give only the host, as in x:0",
            id="one advertised port for all nodes",
        ),
    ],
)
def test_invalid_options_are_reported_in_one_line(options: list[str], message: str) -> None:
    result = run_mock_controller(*options)
    assert result.returncode == 2
    assert result.stdout == ""
    assert message in result.stderr
    assert result.stderr.count("\n") == 1


@pytest.mark.extended
def test_first_node_of_each_role_takes_the_given_port() -> None:
    first, second = reserve_adjacent_addresses()
    with MockProcess("--nodes", separate_roles(), "--listen", first, "--broker-listen", second) as mock:
        addresses = mock.ready["nodes"]
        assert mock.ready["bootstrap_controller"].split(",") == [addresses[str(node_id)] for node_id in CONTROLLER_IDS]
        assert mock.ready["bootstrap_server"].split(",") == [addresses[str(node_id)] for node_id in BROKER_IDS]
    assert (addresses["1"], addresses["11"]) == (first, second)
