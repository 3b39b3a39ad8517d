"""Tests how the control port reports the requests that a cluster received and the records that it wrote (P2, C8).

Requirement ids, such as P2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.messages import IncrementalAlterConfigsRequest
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.control_port import ControlPortClient

UNREGISTRATION_OFFSET = 1
"""The position of UnregisterController in the request history. These tests send one DescribeCluster before it."""


def connect(cluster) -> Client:
    """Connect without authentication. The client has the id "test", and sends UnregisterController v0."""
    return Client(Address.parse(cluster["bootstrap_controller"]).port)


@pytest.fixture
def cluster_path(port: ControlPortClient) -> str:
    """The path of a cluster that has received DescribeCluster, and then unregistered controller 9990."""
    cluster = port.start_cluster(register=["9990=4.0"])
    with connect(cluster) as client:
        client.list_controller_ports()
        assert client.unregister_controller(9990) == ErrorCode.NONE
    return f"/clusters/{cluster['id']}"


def test_waiting_query_returns_the_request_when_it_arrives(port: ControlPortClient) -> None:
    cluster = port.start_cluster(register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}/requests"
    with ThreadPoolExecutor() as pool, connect(cluster) as client:
        pending_query = pool.submit(port.request, "GET", f"{path}?api={ApiKey.UNREGISTER_CONTROLLER:d}&wait=30")
        client.list_controller_ports()
        assert client.unregister_controller(9990) == ErrorCode.NONE
        (received,) = pending_query.result().body
    assert received.pop("time") > 0
    assert received.pop("duration_ms") >= 0
    assert received.pop("errors") == {}
    assert received == {
        "offset": UNREGISTRATION_OFFSET,
        "api": "UnregisterController",
        "version": 0,
        "client_id": "test",
        "principal": "User:ANONYMOUS",
        "node": cluster["node_id"],
        "fault": None,
        "body": {"controllerId": 9990},
    }


def test_request_is_explained_by_its_offset(port: ControlPortClient, cluster_path: str) -> None:
    explained = port.request("GET", f"{cluster_path}/requests/{UNREGISTRATION_OFFSET}").body
    assert [row["value"] for row in explained["rows"] if row["path"] == "body.controller_id"] == [9990]


def test_offset_after_the_last_request_is_not_found(port: ControlPortClient, cluster_path: str) -> None:
    assert port.request("GET", f"{cluster_path}/requests/{UNREGISTRATION_OFFSET + 1}").status == 404


def test_records_are_filtered_by_type(port: ControlPortClient, cluster_path: str) -> None:
    (record,) = port.request("GET", f"{cluster_path}/records?type=UnregisterControllerRecord").body
    assert record["data"] == {"controllerId": 9990}


def test_query_after_the_last_record_is_empty_or_times_out(port: ControlPortClient, cluster_path: str) -> None:
    (last_record,) = port.request("GET", f"{cluster_path}/records?type=UnregisterControllerRecord").body
    path = f"{cluster_path}/records?offset={last_record['offset'] + 1}"
    assert port.request("GET", path).body == []
    assert port.request("GET", f"{path}&wait=0.01") == (408, {"error": "no record arrived within 0.01 s"})


def test_requests_are_listed_until_the_history_is_cleared(port: ControlPortClient, cluster_path: str) -> None:
    path = f"{cluster_path}/requests"
    assert [request["api"] for request in port.request("GET", path).body] == ["DescribeCluster", "UnregisterController"]
    assert port.request("DELETE", path).status == 204
    assert port.request("GET", path).body == []
    response = port.request("GET", f"{path}?api=DescribeCluster&wait=0.01")
    assert response == (408, {"error": "no DescribeCluster arrived within 0.01 s"})


def test_password_is_hidden_in_requests_records_and_state(port: ControlPortClient) -> None:
    cluster = port.start_cluster()
    password = "swordfish"
    config = AlterableConfig(name="ssl.keystore.password", config_operation=ConfigOperation.SET, value=password)
    resource = AlterConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="", configs=[config])
    with connect(cluster) as client:
        client.send(IncrementalAlterConfigsRequest(resources=[resource]), version=1)
    for route in ("requests", "records", "state"):
        text = str(port.request("GET", f"/clusters/{cluster['id']}/{route}").body)
        assert "ssl.keystore.password" in text
        assert "[hidden]" in text
        assert password not in text
