"""P2: clusters are made, forked, reset and ended over HTTP, and their nodes are elected, killed and started."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import trio

from kafkaproto.client import AdminClient
from mockcontroller.control.clusters import Clusters
from mockcontroller.node.plan import Plan
from tests.unit.control.harness import Port

NODES = "3000=4.4,3001=4.4,3002=4.4"


async def unregister(cluster: dict[str, Any], controller_id: int) -> None:
    async with AdminClient(bootstrap_controllers=cluster["bootstrap_controller"]) as admin:
        await admin.unregister_controller(controller_id)


def registered(port: Port, cluster: dict[str, Any]) -> set[int]:
    state = port.ask("GET", f"/clusters/{cluster['id']}/state").body
    return {one["controllerId"] for one in state["metadata"]["RegisterControllerRecord"]}


async def test_a_cluster_is_made_used_reset_and_ended(port: Port) -> None:
    made = port.make(register=["9990=4.0"])
    path = f"/clusters/{made['id']}"
    assert port.ask("GET", path).body == made
    assert made in port.ask("GET", "/clusters").body
    assert registered(port, made) == {3000, 9990}
    await unregister(made, 9990)
    assert registered(port, made) == {3000}

    assert port.ask("POST", f"{path}/reset").body == made
    assert registered(port, made) == {3000, 9990}
    assert port.ask("DELETE", path).status == 204
    assert port.ask("GET", path) == (404, {"error": f"there is no cluster {made['id']}"})


async def test_a_fork_has_the_state_and_changes_alone(port: Port) -> None:
    made = port.make(register=["9990=4.0", "9991=4.0"])
    await unregister(made, 9991)
    forked = port.ask("POST", f"/clusters/{made['id']}/fork").body
    assert forked["cluster_id"] == made["cluster_id"]
    assert registered(port, forked) == {3000, 9990}
    await unregister(forked, 9990)
    assert registered(port, forked) == {3000}
    assert registered(port, made) == {3000, 9990}
    other = port.ask("POST", f"/clusters/{made['id']}/fork", {"new_cluster_id": True}).body
    assert other["cluster_id"] != made["cluster_id"]


def test_nodes_are_killed_started_and_elected(port: Port) -> None:
    made = port.make(nodes=NODES)
    path = f"/clusters/{made['id']}"
    assert made["node_id"] == 3000
    assert set(made["nodes"]) == {"3000", "3001", "3002"}
    assert port.ask("POST", f"{path}/nodes/3000/kill").status == 200
    state = port.ask("GET", f"{path}/state").body
    assert [one["id"] for one in state["nodes"] if not one["runs"]] == [3000]
    assert port.ask("POST", f"{path}/nodes/3000/elect").status == 409
    assert port.ask("POST", f"{path}/nodes/3000/start").status == 200
    assert port.ask("POST", f"{path}/nodes/3000/elect").body["node_id"] == 3000
    assert port.ask("POST", f"{path}/nodes/3000/start") == (409, {"error": "node 3000 runs"})


def test_what_blocks_an_upgrade_is_told(port: Port) -> None:
    path = f"/clusters/{port.make(metadata_version='4.0', register=['9990=4.0'])['id']}/upgrade"
    found = port.ask("GET", path).body
    assert found["blocked"] is True
    assert [one["nodeId"] for one in found["obstacles"]][:1] == [9990]
    assert "--controller-id 9990 --reregister" in "".join(found["lines"])
    assert port.ask("GET", f"{path}?release_version=4.0").body["blocked"] is False
    assert port.ask("GET", f"{path}?release_version=5.0").status == 400


def test_wrong_options_are_told_as_in_a_program(port: Port) -> None:
    assert port.ask("POST", "/clusters", {"nods": NODES}) == (
        400,
        {"error": "unknown option 'nods' (did you mean nodes?)"},
    )
    assert port.ask("POST", "/clusters", {"log_level": "debug"}) == (
        400,
        {"error": "log_level: available only on the command line"},
    )


def test_what_is_taken_can_not_be_had_twice(port: Port, tmp_path: Path) -> None:
    made = port.make(data_dir=str(tmp_path))
    status, body = port.ask("POST", "/clusters", {"data_dir": str(tmp_path)})
    assert status == 409
    assert str(tmp_path) in body["error"]
    status, body = port.ask("POST", "/clusters", {"listen": made["bootstrap_controller"]})
    assert status == 409
    assert "can't listen" in body["error"]


async def test_a_cluster_that_fails_takes_no_other_along(caplog: pytest.LogCaptureFixture) -> None:
    async with trio.open_nursery() as nursery:
        clusters = Clusters(nursery)
        options = {"listen": "127.0.0.1:0"}
        failing = await clusters.start(Plan.of(options))
        other = await clusters.start(Plan.of(options))

        async def fail() -> None:
            raise RuntimeError("as a bug would")

        inside = clusters[failing].cluster._running.nursery
        assert inside is not None
        inside.start_soon(fail)
        while failing in clusters:
            await trio.lowlevel.checkpoint()
        assert clusters[other].active_id == 3000
        nursery.cancel_scope.cancel()
    assert "cluster 1 failed; the others keep running" in caplog.text
