"""P2: faults, received requests and records over HTTP, with waiting for them; secrets are hidden (C8)."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

from kafkaproto.client import AdminClient, ClientConfig
from kafkaproto.messages import IncrementalAlterConfigsRequest
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from tests.unit.control.harness import Port
from tests.unit.storage.client import Client


async def test_a_fault_is_set_met_and_removed(port: Port) -> None:
    made = port.make(register=["9990=4.0"])
    path = f"/clusters/{made['id']}/faults"
    words = {"api": "UnregisterController", "error": "NOT_CONTROLLER", "times": None}
    status, fault = port.ask("POST", path, words)
    assert status == 201
    assert fault["hits"] == 0
    assert fault["words"] == words
    failures: list[Exception] = []

    def remove(error: Exception) -> None:
        failures.append(error)
        assert port.ask("GET", f"{path}/{fault['id']}?hits=1&wait=30").body["hits"] == 1
        assert port.ask("DELETE", f"{path}/{fault['id']}").status == 204

    config = ClientConfig(retry_backoff_ms=1)
    async with AdminClient(bootstrap_controllers=made["bootstrap_controller"], config=config, on_retry=remove) as admin:
        await admin.unregister_controller(9990)
    assert ["NOT_CONTROLLER" in str(one) for one in failures] == [True]
    assert port.ask("GET", path).body == []
    assert port.ask("GET", f"{path}/{fault['id']}").status == 404


def test_requests_are_waited_for(port: Port) -> None:
    made = port.make(register=["9990=4.0"])
    path = f"/clusters/{made['id']}/requests"
    with ThreadPoolExecutor() as pool, Client(int(made["bootstrap_controller"].rpartition(":")[2])) as client:
        waiting = pool.submit(port.ask, "GET", f"{path}?api=94&wait=30")
        client.listed()
        assert client.retire(9990) == 0
        (came,) = waiting.result().body
    assert came.pop("time") > 0
    assert came.pop("duration_ms") >= 0
    assert came.pop("errors") == {}
    assert came == {
        "offset": 1, "api": "UnregisterController", "version": 0, "client_id": "test", "principal": "User:ANONYMOUS",
        "node": 3000, "body": {"controllerId": 9990},
    }  # fmt: skip
    assert [one["api"] for one in port.ask("GET", path).body] == ["DescribeCluster", "UnregisterController"]
    explained = port.ask("GET", f"{path}/1").body
    assert [row["value"] for row in explained["rows"] if row["path"] == "body.controller_id"] == [9990]
    assert port.ask("GET", f"{path}/2").status == 404
    (record,) = port.ask("GET", f"/clusters/{made['id']}/records?type=UnregisterControllerRecord").body
    assert record["data"] == {"controllerId": 9990}
    after = f"/clusters/{made['id']}/records?offset={record['offset'] + 1}"
    assert port.ask("GET", after).body == []
    assert port.ask("GET", f"{after}&wait=0.01") == (408, {"error": "no record arrived within 0.01 s"})

    assert port.ask("DELETE", path).status == 204
    assert port.ask("GET", path).body == []
    assert port.ask("GET", f"{path}?api=DescribeCluster&wait=0.01") == (
        408,
        {"error": "no DescribeCluster arrived within 0.01 s"},
    )


def test_a_fault_holds_until_it_is_released(port: Port) -> None:
    made = port.make(register=["9990=4.0"])
    path = f"/clusters/{made['id']}/faults"
    fault = port.ask("POST", path, {"api": 94, "hold": True}).body
    with ThreadPoolExecutor() as pool, Client(int(made["bootstrap_controller"].rpartition(":")[2])) as client:
        answer = pool.submit(client.retire, 9990)
        assert port.ask("GET", f"{path}/{fault['id']}?wait=30").body["hits"] == 1
        assert not answer.done()
        assert port.ask("POST", f"{path}/{fault['id']}/release").status == 200
        assert answer.result() == 0


def test_secrets_are_hidden(port: Port) -> None:
    made = port.make()
    canary = "swordfish"
    config = AlterableConfig(name="ssl.keystore.password", config_operation=0, value=canary)
    resource = AlterConfigsResource(resource_type=4, resource_name="", configs=[config])
    with Client(int(made["bootstrap_controller"].rpartition(":")[2])) as client:
        client.ask(IncrementalAlterConfigsRequest(resources=[resource]), 1)
    for what in ("requests", "records", "state"):
        text = str(port.ask("GET", f"/clusters/{made['id']}/{what}").body)
        assert "ssl.keystore.password" in text
        assert "[hidden]" in text
        assert canary not in text
