"""Tests the blocking and asyncio clients, which run the trio client in a thread.

See L3 in docs/dev/requirements.md.
"""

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
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.frames import Request
from mockcontroller import MockController
from mockcontroller.testing.plugin import MakeMockController
from tests.support.client.scripted import (
    SILENCE,
    ScriptedNode,
    ScriptedResponse,
    build_cluster_response,
    serve_over_tcp,
)

UNREGISTERED_ID = 9990
REQUEST = UnregisterControllerRequest(controller_id=UNREGISTERED_ID)


def test_signatures_match_the_trio_client() -> None:
    async_methods = inspect.getmembers(AdminClient, inspect.iscoroutinefunction)
    calls = [name for name, _ in async_methods if not name.startswith("_")]
    assert len(calls) > 10, "the inspection missed the admin calls"
    for name in calls:
        trio_signature = inspect.signature(getattr(AdminClient, name))
        assert trio_signature == inspect.signature(getattr(blocking.AdminClient, name))
        assert trio_signature == inspect.signature(getattr(for_asyncio.AdminClient, name))


def test_blocking_client_returns_results_and_raises_errors(mock_controller: MockController) -> None:
    with blocking.AdminClient(bootstrap_controllers=mock_controller.bootstrap) as admin:
        description = assert_type(admin.describe_cluster(), ClusterDescription)
        assert description.cluster_id == mock_controller.cluster_id
        with pytest.raises(AdminError, match="CONTROLLER_ID_NOT_REGISTERED"):
            assert_type(admin.request(REQUEST, UnregisterControllerResponse), UnregisterControllerResponse)


def test_closed_blocking_client_reconnects_on_its_next_call(mock_controller: MockController) -> None:
    with blocking.AdminClient(bootstrap_controllers=mock_controller.bootstrap) as admin:
        description = admin.describe_cluster()
    assert admin.describe_cluster() == description
    admin.close()


def test_asyncio_client_returns_results_and_raises_errors(mock_controller: MockController) -> None:
    async def main() -> None:
        async with for_asyncio.AdminClient(bootstrap_controllers=mock_controller.bootstrap) as admin:
            description, quorum = await asyncio.gather(admin.describe_cluster(), admin.describe_metadata_quorum())
            assert assert_type(description, ClusterDescription).controller_id == quorum.leader_id
            with pytest.raises(AdminError, match="CONTROLLER_ID_NOT_REGISTERED"):
                assert_type(await admin.request(REQUEST, UnregisterControllerResponse), UnregisterControllerResponse)

    asyncio.run(main())


@pytest.mark.parametrize("client", [blocking.AdminClient, for_asyncio.AdminClient])
def test_constructor_rejects_an_invalid_address(client: Callable[..., object]) -> None:
    with pytest.raises(ConfigError, match=r"bootstrap\.servers: "):
        client(bootstrap_servers="nowhere")


def test_threads_share_a_client_and_its_connection(mock_controller: MockController) -> None:
    descriptions: list[object] = []
    with blocking.AdminClient(bootstrap_controllers=mock_controller.bootstrap) as admin:
        threads = [threading.Thread(target=lambda: descriptions.append(admin.describe_cluster())) for _ in range(5)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    assert descriptions == [descriptions[0]] * 5
    assert len({request.peer for request in mock_controller.received}) == 1


def test_cancelled_asyncio_call_closes_its_connection() -> None:
    async def main() -> None:
        loop = asyncio.get_running_loop()
        request_received = asyncio.Event()

        def ignore_first_request(_: Request) -> ScriptedResponse:
            loop.call_soon_threadsafe(request_received.set)
            node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(1, (1, addresses[0]))
            return SILENCE

        node = ScriptedNode(handlers={ApiKey.DESCRIBE_CLUSTER: ignore_first_request})
        with serve_over_tcp(node) as addresses:
            async with for_asyncio.AdminClient(bootstrap_controllers=str(addresses[0])) as admin:
                call = asyncio.create_task(admin.describe_cluster())
                await request_received.wait()
                call.cancel()
                with pytest.raises(asyncio.CancelledError):
                    await call
                assert (await admin.describe_cluster()).controller_id == 1
        assert node.connections == 2, node.keys()

    asyncio.run(main())


@pytest.mark.extended
def test_ctrl_c_ends_a_blocking_call(make_mock_controller: MakeMockController) -> None:
    """The client runs in a subprocess, because a late signal would interrupt pytest."""
    mock = make_mock_controller()
    fault = mock.fault("DescribeCluster", hold=True, times=None)
    program = f"""
import signal
from kafkaproto.client.blocking import AdminClient
# A shell starts a background job with SIGINT ignored, and subprocesses inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)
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
        assert process.wait(timeout=30) == 0
    # Each interrupted call closed its connection.
    assert len({request.peer for request in mock.received}) == 2


@pytest.mark.extended
def test_program_exits_cleanly_without_closing_its_client(mock_controller: MockController) -> None:
    program = f"""
from kafkaproto.client.blocking import AdminClient
print(AdminClient(bootstrap_controllers={mock_controller.bootstrap!r}).describe_cluster().cluster_id)
"""
    process = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60, check=False)
    assert process.returncode == 0
    assert process.stdout == f"{mock_controller.cluster_id}\n"
    assert process.stderr == ""
