"""Tests the control port's routes that manage clusters and their nodes (P2).

Requirement ids, such as P2, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
import trio

from kafkaproto.client import AdminClient
from mockcontroller.control.clusters import Clusters
from mockcontroller.control.routes import OPERATIONS, Operation
from mockcontroller.node.plan import Plan
from tests.support.commands.command_lines import run_line
from tests.support.mocks.control_port import ControlPortClient

NODES = "3000=4.4,3001=4.4,3002=4.4"
DEFAULT_NODE_ID = 3000
"""The only node of a cluster that is started without ``nodes``."""


async def unregister(cluster: dict[str, Any], controller_id: int) -> None:
    async with AdminClient(bootstrap_controllers=cluster["bootstrap_controller"]) as admin:
        await admin.unregister_controller(controller_id)


def list_registered_ids(port: ControlPortClient, cluster: dict[str, Any]) -> set[int]:
    state = port.request("GET", f"/clusters/{cluster['id']}/state").body
    return {record["controllerId"] for record in state["metadata"]["RegisterControllerRecord"]}


def test_started_cluster_is_described_and_listed(port: ControlPortClient) -> None:
    cluster = port.start_cluster()
    assert port.request("GET", f"/clusters/{cluster['id']}").body == cluster
    assert cluster in port.request("GET", "/clusters").body


async def test_the_nodes_of_a_vanilla_cluster_unregister_a_voter(port: ControlPortClient) -> None:
    cluster = port.start_cluster(nodes=NODES, behaviour="vanilla", killed=[3002])
    await unregister(cluster, controller_id=3002)
    assert list_registered_ids(port, cluster) == {3000, 3001}


async def test_reset_restores_the_initial_registrations(port: ControlPortClient) -> None:
    cluster = port.start_cluster(register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}"
    assert list_registered_ids(port, cluster) == {DEFAULT_NODE_ID, 9990}
    await unregister(cluster, controller_id=9990)
    assert list_registered_ids(port, cluster) == {DEFAULT_NODE_ID}

    assert port.request("POST", f"{path}/reset").body == cluster
    assert list_registered_ids(port, cluster) == {DEFAULT_NODE_ID, 9990}


def test_cluster_can_be_deleted_after_a_reset(port: ControlPortClient) -> None:
    cluster = port.start_cluster()
    path = f"/clusters/{cluster['id']}"
    assert port.request("POST", f"{path}/reset").status == 200

    assert port.request("DELETE", path).status == 204
    assert port.request("GET", path) == (404, {"error": f"there is no cluster {cluster['id']}"})


async def test_fork_starts_with_the_same_state_and_changes_independently(port: ControlPortClient) -> None:
    cluster = port.start_cluster(register=["9990=4.0", "9991=4.0"])
    await unregister(cluster, controller_id=9991)
    forked = port.request("POST", f"/clusters/{cluster['id']}/fork").body
    assert forked["cluster_id"] == cluster["cluster_id"]
    assert list_registered_ids(port, forked) == {DEFAULT_NODE_ID, 9990}
    await unregister(forked, controller_id=9990)
    assert list_registered_ids(port, forked) == {DEFAULT_NODE_ID}
    assert list_registered_ids(port, cluster) == {DEFAULT_NODE_ID, 9990}


def test_fork_can_have_a_new_cluster_id(port: ControlPortClient) -> None:
    cluster = port.start_cluster()
    other = port.request("POST", f"/clusters/{cluster['id']}/fork", {"new_cluster_id": True}).body
    assert other["cluster_id"] != cluster["cluster_id"]


def test_fork_rejects_an_unknown_option(port: ControlPortClient) -> None:
    cluster = port.start_cluster()
    response = port.request("POST", f"/clusters/{cluster['id']}/fork", {"new_id": True})
    assert response == (400, {"error": "new_id: unknown option; expected new_cluster_id"})


@pytest.mark.parametrize("value", ["true", "false", 1])
def test_fork_rejects_a_value_that_is_no_boolean(port, value):
    cluster = port.start_cluster()
    response = port.request("POST", f"/clusters/{cluster['id']}/fork", {"new_cluster_id": value})
    assert (response.status, response.body["error"]) == (400, "new_cluster_id: expected a JSON boolean")


def test_description_names_the_leader_and_every_node(port: ControlPortClient) -> None:
    cluster = port.start_cluster(nodes=NODES)
    assert cluster["node_id"] == 3000, "the first node leads"
    assert set(cluster["nodes"]) == {"3000", "3001", "3002"}


def test_state_reports_a_killed_node(port: ControlPortClient) -> None:
    cluster = port.start_cluster(nodes=NODES)
    path = f"/clusters/{cluster['id']}"
    assert port.request("POST", f"{path}/nodes/3000/kill").status == 200
    state = port.request("GET", f"{path}/state").body
    assert [node["id"] for node in state["nodes"] if not node["runs"]] == [3000]


def test_controller_can_be_paused_resumed_and_stopped(port: ControlPortClient) -> None:
    cluster = port.start_cluster(nodes=NODES)
    path = f"/clusters/{cluster['id']}"
    for action, runs, paused in [("pause", True, True), ("resume", True, False), ("stop", False, False)]:
        assert port.request("POST", f"{path}/nodes/3002/{action}").status == 200
        node = port.request("GET", f"{path}/state").body["nodes"][-1]
        assert (node["runs"], node["paused"]) == (runs, paused)


def test_killed_node_can_be_elected_only_after_it_is_started(port: ControlPortClient) -> None:
    cluster = port.start_cluster(nodes=NODES)
    node_path = f"/clusters/{cluster['id']}/nodes/3000"
    assert port.request("POST", f"{node_path}/kill").status == 200
    assert port.request("POST", f"{node_path}/elect").status == 409

    assert port.request("POST", f"{node_path}/start").status == 200
    assert port.request("POST", f"{node_path}/elect").body["node_id"] == 3000


def test_starting_a_node_twice_is_a_conflict(port: ControlPortClient) -> None:
    cluster = port.start_cluster(nodes=NODES)
    node_path = f"/clusters/{cluster['id']}/nodes/3000"
    assert port.request("POST", f"{node_path}/kill").status == 200
    assert port.request("POST", f"{node_path}/start").status == 200
    assert port.request("POST", f"{node_path}/start") == (409, {"error": "cannot start: node 3000 is running"})


def test_upgrade_report_names_the_blocking_controller(port: ControlPortClient) -> None:
    cluster = port.start_cluster(metadata_version="4.0", register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}/upgrade"
    report = port.request("GET", path).body
    assert report["blocked"] is True
    assert report["obstacles"][0]["nodeId"] == 9990
    assert "--controller-id 9990 --reregister" in "".join(report["lines"])


@pytest.mark.usefixtures("short_guard_waits")
def test_remedy_of_the_upgrade_report_works_while_the_first_controller_is_down(port: ControlPortClient) -> None:
    cluster = port.start_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", metadata_version="4.0", register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}"
    assert port.request("POST", f"{path}/nodes/3001/elect").status == 200
    assert port.request("POST", f"{path}/nodes/3000/kill").status == 200
    remedy = port.request("GET", f"{path}/upgrade").body["obstacles"][0]["remedy"]
    command, _, _ = remedy.removeprefix("if it is gone: ").partition(";")

    code, _, err = run_line(command)

    assert code == 0, err
    assert cluster["cluster_id"] in command
    assert port.request("GET", f"{path}/upgrade").body["obstacles"] == []


def test_old_controller_does_not_block_an_upgrade_to_its_own_release(port: ControlPortClient) -> None:
    cluster = port.start_cluster(metadata_version="4.0", register=["9990=4.0"])
    path = f"/clusters/{cluster['id']}/upgrade"
    assert port.request("GET", f"{path}?release_version=4.0").body["blocked"] is False


@pytest.mark.parametrize(("guards", "is_blocked"), [("live", True), ("none", False)])
def test_upgrade_report_predicts_that_trunk_rejects_an_unregistered_voter(port, guards, is_blocked):
    options = {"behaviour": "vanilla", "guards": guards, "metadata_version": "4.3", "voters": [3000, 9991]}
    _, cluster = port.request("POST", "/clusters", options)

    _, report = port.request("GET", f"/clusters/{cluster['id']}/upgrade?release_version=4.4")

    assert report["blocked"] is is_blocked
    assert {obstacle["nodeId"] for obstacle in report["obstacles"]} == ({9991} if is_blocked else set())


def test_upgrade_report_rejects_an_unknown_release(port: ControlPortClient) -> None:
    cluster = port.start_cluster()
    assert port.request("GET", f"/clusters/{cluster['id']}/upgrade?release_version=5.0").status == 400


@pytest.mark.parametrize(
    ("options", "error"),
    [
        pytest.param({"nods": NODES}, "unknown option 'nods' (did you mean nodes?)", id="misspelt"),
        pytest.param({"log_level": "debug"}, "log_level: available only on the command line", id="command line only"),
    ],
)
def test_invalid_option_is_reported_by_its_keyword(
    port: ControlPortClient, options: dict[str, str], error: str
) -> None:
    assert port.request("POST", "/clusters", options) == (400, {"error": error})


def test_directory_in_use_is_a_conflict(token_port: ControlPortClient, tmp_path: Path) -> None:
    token_port.start_cluster(data_dir=str(tmp_path))
    status, body = token_port.request("POST", "/clusters", {"data_dir": str(tmp_path)})
    assert status == 409
    assert str(tmp_path) in body["error"]


def test_address_in_use_is_a_conflict(port: ControlPortClient) -> None:
    cluster = port.start_cluster()
    status, body = port.request("POST", "/clusters", {"listen": cluster["bootstrap_controller"]})
    assert status == 409
    assert "can't listen" in body["error"]


async def test_failure_of_one_cluster_leaves_the_others_running(caplog: pytest.LogCaptureFixture) -> None:
    async with trio.open_nursery() as nursery:
        clusters = Clusters(nursery)
        options = {"listen": "127.0.0.1:0"}
        failing = await clusters.start(Plan.of(options))
        other = await clusters.start(Plan.of(options))

        async def fail() -> None:
            raise RuntimeError("a simulated bug")

        cluster_nursery = clusters[failing].cluster._node_nursery
        assert cluster_nursery is not None
        cluster_nursery.start_soon(fail)
        while failing in clusters:
            await trio.lowlevel.checkpoint()
        assert clusters[other].active_id == DEFAULT_NODE_ID
        nursery.cancel_scope.cancel()
    assert f"cluster {failing} failed; the others keep running" in caplog.text


@pytest.mark.parametrize("body", [b"", b"{}", b"null", b" null\n"])
def test_null_and_empty_bodies_mean_no_options(port: ControlPortClient, body: bytes) -> None:
    status, cluster = port.request("POST", "/clusters", body)
    assert status == 201
    assert port.request("DELETE", f"/clusters/{cluster['id']}", body).status == 204

    path = f"/clusters/{port.start_cluster(nodes=NODES)['id']}"
    for action in ("nodes/3001/kill", "nodes/3001/start", "nodes/3001/elect", "reset"):
        assert port.request("POST", f"{path}/{action}", body).status == 200, action
    assert port.request("POST", f"{path}/fork", body).status == 201


@pytest.mark.parametrize("operation", OPERATIONS, ids=lambda operation: operation.run.__name__)
def test_no_route_rejects_a_null_body(port: ControlPortClient, operation: Operation) -> None:
    """The body is parsed before the cluster is looked up, so the cluster need not exist."""
    path = re.sub(r"\{\w+\}", "99999", operation.path)

    assert port.request(operation.method, path, b"null").status in (operation.status, 404)


@pytest.mark.parametrize(
    ("version", "subject"),
    [
        ("4.0", "Upgrade from 25 (4.0-IV3) to 29 (4.2-IV1)"),
        ("4.2", "The cluster is already at 29 (4.2-IV1). Finalizing its features"),
    ],
)
def test_headline_names_an_upgrade_only_to_another_level(port, version, subject):
    cluster = port.start_cluster(release="4.2", metadata_version=version, register=["9990=4.0"])

    report = port.request("GET", f"/clusters/{cluster['id']}/upgrade").body

    assert report["headline"].startswith(f"{subject}: blocked by ")
    assert report["lines"][0].startswith("Upgrade from "), "scripts read this line"


def test_state_shows_the_roles_and_the_first_address_of_each_node(port):
    cluster = port.start_cluster(nodes="1=4.4,2=4.4/roles=broker+controller,11=4.4/roles=broker")
    assert port.request("POST", f"/clusters/{cluster['id']}/nodes/11/elect").status == 409
    assert port.request("POST", f"/clusters/{cluster['id']}/nodes/11/kill").status == 200
    nodes = port.request("GET", f"/clusters/{cluster['id']}/state").body["nodes"]
    assert [(node["id"], node["roles"], node["runs"]) for node in nodes] == [
        (1, ["controller"], True),
        (2, ["broker", "controller"], True),
        (11, ["broker"], False),
    ]
    addresses = [*cluster["bootstrap_controller"].split(","), cluster["bootstrap_server"].split(",")[-1]]
    assert [node["address"] for node in nodes] == addresses
