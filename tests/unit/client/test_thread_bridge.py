"""L3: the clients for programs without trio have the calls of the one for trio, and wait as such programs do."""

from __future__ import annotations

import asyncio
import inspect
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from typing import assert_type

import pytest

from kafkaproto.client import AdminClient, AdminError, ClusterDescription, ConfigError, blocking
from kafkaproto.client import asyncio as for_asyncio
from kafkaproto.messages import UnregisterControllerRequest, UnregisterControllerResponse
from kafkaproto.protocol.frames import Request
from mockcontroller import MockController
from mockcontroller.testing.plugin import MakeMockController
from tests.unit.client.scripted import SILENCE, Answer, ScriptedNode, tcp_nodes

REQUEST = UnregisterControllerRequest(controller_id=9990)


def test_their_calls_are_those_of_the_client_for_trio() -> None:
    calls = [name for name, value in inspect.getmembers(AdminClient, inspect.iscoroutinefunction) if name[0] != "_"]
    assert len(calls) > 10
    for name in calls:
        of_trio = inspect.signature(getattr(AdminClient, name))
        assert of_trio == inspect.signature(getattr(blocking.AdminClient, name))
        assert of_trio == inspect.signature(getattr(for_asyncio.AdminClient, name))


def test_blocking(mock_controller: MockController) -> None:
    with blocking.AdminClient(bootstrap_controllers=mock_controller.bootstrap) as admin:
        found = assert_type(admin.describe_cluster(), ClusterDescription)
        assert found.cluster_id == mock_controller.cluster_id
        with pytest.raises(AdminError, match="CONTROLLER_ID_NOT_REGISTERED"):
            assert_type(admin.request(REQUEST, UnregisterControllerResponse), UnregisterControllerResponse)
    # Whoever goes on after the end gets a new connection.
    assert admin.describe_cluster() == found
    admin.close()


def test_on_asyncio(mock_controller: MockController) -> None:
    async def main() -> None:
        async with for_asyncio.AdminClient(bootstrap_controllers=mock_controller.bootstrap) as admin:
            found, quorum = await asyncio.gather(admin.describe_cluster(), admin.describe_metadata_quorum())
            assert assert_type(found, ClusterDescription).controller_id == quorum.leader_id
            with pytest.raises(AdminError, match="CONTROLLER_ID_NOT_REGISTERED"):
                assert_type(await admin.request(REQUEST, UnregisterControllerResponse), UnregisterControllerResponse)

    asyncio.run(main())


@pytest.mark.parametrize("client", [blocking.AdminClient, for_asyncio.AdminClient])
def test_a_wrong_address_is_told_at_once(client: Callable[..., object]) -> None:
    with pytest.raises(ConfigError, match=r"bootstrap\.servers: "):
        client(bootstrap_servers="nowhere")


def test_threads_share_a_client(mock_controller: MockController) -> None:
    found: list[object] = []
    with blocking.AdminClient(bootstrap_controllers=mock_controller.bootstrap) as admin:
        threads = [threading.Thread(target=lambda: found.append(admin.describe_cluster())) for _ in range(5)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    assert found == [found[0]] * 5
    assert len({request.peer for request in mock_controller.received}) == 1


def silent(then: Callable[[], object]) -> ScriptedNode:
    """A node that never answers a question about its cluster, and calls ``then`` when one has come."""

    def wait(_: Request) -> Answer:
        then()
        return SILENCE

    return ScriptedNode(handlers={60: wait})


def test_a_cancelled_call_ends() -> None:
    """It is given up in its thread too, and closes its connection: another call needs a new one."""

    async def main() -> None:
        loop = asyncio.get_running_loop()
        asked = asyncio.Event()
        node = silent(lambda: loop.call_soon_threadsafe(asked.set))
        with tcp_nodes(node) as addresses:
            async with for_asyncio.AdminClient(bootstrap_controllers=str(addresses[0])) as admin:
                for _ in range(2):
                    call = asyncio.create_task(admin.describe_cluster())
                    await asked.wait()
                    asked.clear()
                    call.cancel()
                    with pytest.raises(asyncio.CancelledError):
                        await call
        assert node.connections == 2, node.keys()

    asyncio.run(main())


def test_ctrl_c_ends_a_call_that_blocks(make_mock_controller: MakeMockController) -> None:
    """In a process of its own: a signal that came late would end the tests."""
    mock = make_mock_controller()
    fault = mock.fault("DescribeCluster", hold=True, times=None)
    program = f"""
from kafkaproto.client.blocking import AdminClient
with AdminClient(bootstrap_controllers={mock.bootstrap!r}) as admin:
    for _ in range(2):
        try:
            admin.describe_cluster()
        except KeyboardInterrupt:
            print("ended", flush=True)
"""
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True) as process:
        for calls in (1, 2):
            fault.wait(hits=calls)
            process.send_signal(signal.SIGINT)
            assert process.stdout is not None
            assert process.stdout.readline() == "ended\n"
        assert process.wait(30) == 0
    assert len({request.peer for request in mock.received}) == 2


def test_a_program_that_forgets_to_close_ends_all_the_same(mock_controller: MockController) -> None:
    program = f"""
from kafkaproto.client.blocking import AdminClient
print(AdminClient(bootstrap_controllers={mock_controller.bootstrap!r}).describe_cluster().cluster_id)
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0
    assert done.stdout == f"{mock_controller.cluster_id}\n"
    assert done.stderr == ""
