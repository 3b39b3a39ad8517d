"""P2: faults, received requests and records over HTTP, with waiting for them; secrets are hidden (C8)."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from kafkaproto.client import AdminClient, ClientConfig
from kafkaproto.constants import ConfigOperation, ConfigResourceType
from kafkaproto.messages import IncrementalAlterConfigsRequest
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.unit.control.harness import ControlPortClient
from tests.unit.storage.client import Client


def connect(cluster) -> Client:
    return Client(Address.parse(cluster["bootstrap_controller"]).port)


async def test_fault_is_injected_triggered_and_removed(port: ControlPortClient) -> None:
    cluster = port.start_cluster(register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}/faults"
    parameters = {"api": "UnregisterController", "error": "NOT_CONTROLLER", "times": None}
    status, fault = port.request("POST", path, parameters)
    assert status == 201
    assert fault["hits"] == 0
    assert fault["words"] == parameters
    failures: list[Exception] = []

    def remove(error: Exception) -> None:
        failures.append(error)
        assert port.request("GET", f"{path}/{fault['id']}?hits=1&wait=30").body["hits"] == 1
        assert port.request("DELETE", f"{path}/{fault['id']}").status == 204

    config = ClientConfig(retry_backoff_ms=1)
    async with AdminClient(
        bootstrap_controllers=cluster["bootstrap_controller"], config=config, on_retry=remove
    ) as admin:
        await admin.unregister_controller(9990)
    (failure,) = failures
    assert "NOT_CONTROLLER" in str(failure)
    assert port.request("GET", path).body == []
    assert port.request("GET", f"{path}/{fault['id']}").status == 404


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
        "offset": 1,
        "api": "UnregisterController",
        "version": 0,
        "client_id": "test",
        "principal": "User:ANONYMOUS",
        "node": 3000,
        "body": {"controllerId": 9990},
    }


@pytest.fixture
def cluster_path(port: ControlPortClient) -> str:
    """The path of a cluster that has received DescribeCluster, and then unregistered controller 9990."""
    cluster = port.start_cluster(register=["9990=4.0"])
    with connect(cluster) as client:
        client.list_controller_ports()
        assert client.unregister_controller(9990) == ErrorCode.NONE
    return f"/clusters/{cluster['id']}"


def test_request_is_explained_by_its_offset(port: ControlPortClient, cluster_path: str) -> None:
    explained = port.request("GET", f"{cluster_path}/requests/1").body
    assert [row["value"] for row in explained["rows"] if row["path"] == "body.controller_id"] == [9990]
    assert port.request("GET", f"{cluster_path}/requests/2").status == 404


def test_records_are_filtered_by_type_and_offset(port: ControlPortClient, cluster_path: str) -> None:
    (record,) = port.request("GET", f"{cluster_path}/records?type=UnregisterControllerRecord").body
    assert record["data"] == {"controllerId": 9990}
    later_records = f"{cluster_path}/records?offset={record['offset'] + 1}"
    assert port.request("GET", later_records).body == []
    assert port.request("GET", f"{later_records}&wait=0.01") == (408, {"error": "no record arrived within 0.01 s"})


def test_requests_are_listed_until_the_history_is_cleared(port: ControlPortClient, cluster_path: str) -> None:
    path = f"{cluster_path}/requests"
    assert [request["api"] for request in port.request("GET", path).body] == ["DescribeCluster", "UnregisterController"]
    assert port.request("DELETE", path).status == 204
    assert port.request("GET", path).body == []
    response = port.request("GET", f"{path}?api=DescribeCluster&wait=0.01")
    assert response == (408, {"error": "no DescribeCluster arrived within 0.01 s"})


def test_a_fault_holds_until_it_is_released(port: ControlPortClient) -> None:
    cluster = port.start_cluster(register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}/faults"
    fault = port.request("POST", path, {"api": ApiKey.UNREGISTER_CONTROLLER, "hold": True}).body
    with ThreadPoolExecutor() as pool, connect(cluster) as client:
        error_code = pool.submit(client.unregister_controller, 9990)
        assert port.request("GET", f"{path}/{fault['id']}?wait=30").body["hits"] == 1
        assert not error_code.done()
        assert port.request("POST", f"{path}/{fault['id']}/release").status == 200
        assert error_code.result() == ErrorCode.NONE


def test_secrets_are_hidden(port: ControlPortClient) -> None:
    cluster = port.start_cluster()
    canary = "swordfish"
    config = AlterableConfig(name="ssl.keystore.password", config_operation=ConfigOperation.SET, value=canary)
    resource = AlterConfigsResource(resource_type=ConfigResourceType.BROKER, resource_name="", configs=[config])
    with connect(cluster) as client:
        client.send(IncrementalAlterConfigsRequest(resources=[resource]), version=1)
    for route in ("requests", "records", "state"):
        text = str(port.request("GET", f"/clusters/{cluster['id']}/{route}").body)
        assert "ssl.keystore.password" in text
        assert "[hidden]" in text
        assert canary not in text
