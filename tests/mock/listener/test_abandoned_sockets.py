"""Tests that the mock closes the sockets of clients that have given up, and still handles their requests."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
from collections.abc import Iterable

import pytest
import trio

from mockcontroller import arunning_cluster
from mockcontroller.listener import abandoned_sockets
from mockcontroller.listener.abandoned_sockets import KEPT_SOCKETS
from mockcontroller.listener.server import Server
from tests.mock.listener.clients import connect, expect, start_serving
from tests.mock.listener.frames import build_requests, build_responses, build_unregister
from tests.mock.listener.inputs import SCHEMA_SET
from tests.mock.listener.stand_ins import HELD_ID, StandIn
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.control_port import ControlPortClient
from tests.support.mocks.controller_process import COMMAND, TIMEOUT_S
from tests.support.mocks.requests import build_request

CLIENT_COUNT = KEPT_SOCKETS + 20


@pytest.fixture(autouse=True)
def _sweep_often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(abandoned_sockets, "SWEEP_INTERVAL_S", 0.01)


def build_creation(name: str) -> bytes:
    topics = [{"name": name, "num_partitions": 1, "replication_factor": 1}]
    return SCHEMA_SET.encode_request(build_request("CreateTopics", topics=topics), version=7, correlation_id=1)


def get_port(address: str) -> int:
    return int(address.rpartition(":")[2])


async def wait_until(is_done) -> None:
    with trio.fail_after(TIMEOUT_S):
        while not is_done():
            await trio.lowlevel.checkpoint()


async def send_and_leave(port: int, frames: Iterable[bytes]) -> None:
    """Send each frame on a connection of its own, and close that."""
    for frame in frames:
        async with await connect(port) as client:
            await client.send_all(frame)


@pytest.mark.extended
@pytest.mark.parametrize("cause", ["pause", "held commits", "hold fault", "no leader"])
async def test_sockets_are_released_and_their_requests_are_handled_later(cause: str) -> None:
    async with arunning_cluster(nodes="1=4.4,2=4.4", broker_listen="127.0.0.1:0") as cluster:
        port = cluster.nodes[1].port
        if cause == "pause":
            await cluster.pause(1)
        elif cause == "held commits":
            cluster.hold_commits()
        elif cause == "hold fault":
            fault = cluster.fault("CreateTopics", hold=True, times=None)
        else:
            await cluster.kill(2)
            await cluster.kill(1)
            await cluster.start(1)
            port = get_port(cluster.nodes[1].bootstrap_server)

        names = [f"t{index}" for index in range(CLIENT_COUNT)]
        await send_and_leave(port, map(build_creation, names))
        server = cluster.cluster.nodes[1].server
        await wait_until(lambda: len(cluster.received) == CLIENT_COUNT and server.connections == KEPT_SOCKETS)

        if cause == "pause":
            await cluster.resume(1)
        elif cause == "held commits":
            cluster.release_commits()
        elif cause == "hold fault":
            fault.release()
        else:
            await cluster.start(2)
        await wait_until(lambda: server.connections == 0)
        await cluster.wait_for(lambda: all(map(cluster.cluster.state.committed.topics.find, names)))


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux reports a close that is behind unread data")
async def test_release_keeps_unread_requests_and_a_recent_half_closed_client(nursery: trio.Nursery) -> None:
    controller = StandIn()
    controller.held[HELD_ID] = trio.Event()
    server = Server(controller)
    port = await start_serving(nursery, server)
    async with await connect(port) as first:
        await first.send_all(build_unregister(HELD_ID))
        await wait_until(lambda: controller.handled)
        await first.send_all(build_requests(1000, 1001))
    await send_and_leave(port, [build_unregister(HELD_ID)] * CLIENT_COUNT)

    async with await connect(port) as half_closed:
        await half_closed.send_all(build_unregister(HELD_ID, correlation_id=99))
        await half_closed.send_eof()
        await wait_until(lambda: 99 in controller.handled and server.connections == KEPT_SOCKETS)
        controller.held[HELD_ID].set()
        await expect(half_closed, build_responses(99))
    await wait_until(lambda: 1001 in controller.handled)
    assert 1000 in controller.handled


@pytest.mark.extended
def test_clients_of_a_paused_node_leave_descriptors_for_a_healthy_node() -> None:
    options = ["--listen=127.0.0.1:0", "--nodes=1=4.4,2=4.4,3=4.4", "--control=127.0.0.1:0", "--log-level=error"]
    command = ["sh", "-c", 'ulimit -n 128; exec "$@"', "sh", *COMMAND, *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            ready = json.loads(process.stdout.readline())
            assert ControlPortClient(ready["control"]).request("POST", "/clusters/1/nodes/3/pause", {}).status == 200
            paused_address = ("127.0.0.1", get_port(ready["nodes"]["3"]))
            for index in range(300):
                with socket.create_connection(paused_address, timeout=TIMEOUT_S) as client:
                    client.sendall(build_creation(f"t{index}"))
                with Client(get_port(ready["nodes"]["1"])) as healthy:
                    assert set(healthy.list_controller_ports()) == {1, 2, 3}
        finally:
            process.kill()
