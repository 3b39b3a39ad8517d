"""Tests injecting, releasing and deleting faults through the control port (P2).

Requirement ids, such as P2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

from kafkaproto.client import AdminClient, ClientConfig
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.control_port import ControlPortClient

UNLIMITED = None
"""The value of ``times`` for a fault that never expires."""


def connect(cluster) -> Client:
    """Connect without authentication. The client has the id "test", and sends UnregisterController v0."""
    return Client(Address.parse(cluster["bootstrap_controller"]).port)


async def test_unlimited_fault_rejects_requests_until_it_is_deleted(port: ControlPortClient) -> None:
    cluster = port.start_cluster(register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}/faults"
    parameters = {"api": "UnregisterController", "error": "NOT_CONTROLLER", "times": UNLIMITED}
    status, fault = port.request("POST", path, parameters)
    assert status == 201
    assert fault["hits"] == 0
    assert fault["words"] == parameters
    failures: list[Exception] = []

    def record_failure_and_delete_fault(error: Exception) -> None:
        failures.append(error)
        assert port.request("GET", f"{path}/{fault['id']}?hits=1&wait=30").body["hits"] == 1
        assert port.request("DELETE", f"{path}/{fault['id']}").status == 204

    config = ClientConfig(retry_backoff_ms=1)
    async with AdminClient(
        bootstrap_controllers=cluster["bootstrap_controller"], config=config, on_retry=record_failure_and_delete_fault
    ) as admin:
        await admin.unregister_controller(9990)
    (failure,) = failures
    assert "NOT_CONTROLLER" in str(failure)
    assert port.request("GET", path).body == []
    assert port.request("GET", f"{path}/{fault['id']}").status == 404


def test_held_request_completes_when_its_fault_is_released(port: ControlPortClient) -> None:
    cluster = port.start_cluster(register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}/faults"
    fault = port.request("POST", path, {"api": ApiKey.UNREGISTER_CONTROLLER, "hold": True}).body
    with ThreadPoolExecutor() as pool, connect(cluster) as client:
        pending_unregistration = pool.submit(client.unregister_controller, 9990)
        assert port.request("GET", f"{path}/{fault['id']}?wait=30").body["hits"] == 1
        assert not pending_unregistration.done()
        assert port.request("POST", f"{path}/{fault['id']}/release").status == 200
        assert pending_unregistration.result() == ErrorCode.NONE
