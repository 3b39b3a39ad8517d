"""Tests that ``mock-controller`` keeps serving when its file descriptors are closed, full or exhausted."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest

from kafkaproto.common.constants import CONTROLLER_ENDPOINTS
from kafkaproto.messages import (
    DescribeClusterRequest,
    UnregisterControllerRequest,
)
from kafkaproto.protocol.frames import LENGTH_BYTES
from mockcontroller.real_kafka.process import reserve_port
from tests.mock.command.socket_client import SCHEMA_SET, describe_cluster
from tests.support.mocks.controller_process import COMMAND, TIMEOUT_S

DEFAULT_NODE_ID = 3000
DESCRIPTOR_LIMIT = 64


@contextlib.contextmanager
def running_process(command: Sequence[str], *, stdout: int, stderr: int) -> Iterator[subprocess.Popen[str]]:
    """Start a process, and kill it if the test fails."""
    with subprocess.Popen(command, text=True, stdout=stdout, stderr=stderr) as process:
        try:
            yield process
        except BaseException:
            process.kill()
            raise


def wait_until_serving(process: subprocess.Popen[str], port: int) -> None:
    """Poll a process whose ready line cannot be read, until it responds or exits."""
    deadline = time.monotonic() + TIMEOUT_S
    while process.poll() is None:
        assert time.monotonic() < deadline
        with contextlib.suppress(ConnectionRefusedError):
            assert describe_cluster(port).controller_id == DEFAULT_NODE_ID
            return


def read_ready_port(process: subprocess.Popen[str]) -> int:
    assert process.stdout is not None
    ready = json.loads(process.stdout.readline())
    _, _, port = ready["bootstrap_controller"].rpartition(":")
    return int(port)


@pytest.mark.extended
def test_closed_stdout_pipe_is_not_an_error() -> None:
    port = reserve_port()
    reader, writer = os.pipe()
    os.close(reader)
    command = [*COMMAND, "--listen", f"127.0.0.1:{port}", "--log-level", "warning"]
    with running_process(command, stdout=writer, stderr=subprocess.PIPE) as process:
        os.close(writer)
        wait_until_serving(process, port)
        process.terminate()
        _, stderr = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 0
    assert stderr == ""


def send_requests(port: int, times: int) -> None:
    """Send requests on one connection, each after the response to the previous one."""
    request = SCHEMA_SET.encode_request(UnregisterControllerRequest(controller_id=1), version=0, client_id="often")
    with socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S) as client, client.makefile("rb") as stream:
        for _ in range(times):
            client.sendall(request)
            stream.read(int.from_bytes(stream.read(LENGTH_BYTES), "big"))


@pytest.mark.extended
def test_unread_log_blocks_neither_requests_nor_signals() -> None:
    """The stderr pipe is full after about 700 requests."""
    command = [*COMMAND, "--listen", "127.0.0.1:0"]
    with running_process(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        port = read_ready_port(process)
        send_requests(port, times=2_000)
        process.terminate()
        # A late reader still gets every line.
        _, log = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 0
    assert log.count(" often UnregisterController v0 ") == 2_000


def open_full_pipe() -> tuple[int, int]:
    """Return the read and write descriptors of a pipe in which the next write blocks."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with contextlib.suppress(BlockingIOError):
        while os.write(writer, bytes(4096)):
            pass
    os.set_blocking(writer, True)
    return reader, writer


@pytest.mark.extended
def test_full_stdout_pipe_does_not_block_startup() -> None:
    reader, writer = open_full_pipe()
    port = reserve_port()
    with running_process([*COMMAND, "--listen", f"127.0.0.1:{port}"], stdout=writer, stderr=writer) as process:
        os.close(writer)
        wait_until_serving(process, port)
        process.terminate()
        with os.fdopen(reader, encoding="utf-8") as stream:
            assert '{"event": "ready", ' in stream.read()
    assert process.returncode == 0


@pytest.mark.extended
@pytest.mark.parametrize("descriptor", [0, 1, 2], ids=["stdin", "stdout", "stderr"])
def test_missing_standard_stream_is_replaced_by_the_null_device(descriptor: int, tmp_path: Path) -> None:
    """Otherwise output for the stream would go to a client, or into the metadata log."""
    port = reserve_port()
    command = [*COMMAND, "--listen", f"127.0.0.1:{port}", "--data-dir", str(tmp_path / "data")]
    shell_command = ["sh", "-c", f'exec "$@" {descriptor}>&-', "sh", *command]
    with running_process(shell_command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        wait_until_serving(process, port)
        if sys.platform == "linux":  # Other systems have no /proc to show the descriptor's target.
            assert Path(f"/proc/{process.pid}/fd/{descriptor}").readlink() == Path(os.devnull)
        process.terminate()
    assert process.returncode == 0


def test_connections_leave_descriptors_for_lazy_imports() -> None:
    """Clients connect up to the descriptor limit before the first request is sent."""
    command = ["sh", "-c", f'ulimit -n {DESCRIPTOR_LIMIT}; exec "$@"', "sh", *COMMAND, "--listen", "127.0.0.1:0"]
    with (
        running_process(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process,
        contextlib.ExitStack() as stack,
    ):
        port = read_ready_port(process)
        clients = [
            stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_S))
            for _ in range(DESCRIPTOR_LIMIT)
        ]
        # The oldest connections are evicted for the newest.
        assert clients[0].recv(1) == b""
        request = SCHEMA_SET.encode_request(
            DescribeClusterRequest(endpoint_type=CONTROLLER_ENDPOINTS), version=2, correlation_id=1
        )
        clients[-1].sendall(request)
        assert clients[-1].recv(LENGTH_BYTES)
        process.terminate()
        _, log = process.communicate(timeout=TIMEOUT_S)
    assert process.returncode == 0
    assert "connections are open, and the process may not open more files" in log
    assert "ERROR" not in log
