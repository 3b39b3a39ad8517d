"""Tests the lifecycle of the ``mock-controller`` process: its ready line, and its exit on a signal."""

from __future__ import annotations

import signal
import socket
import subprocess
import sys

import pytest

from tests.mock.command.socket_client import describe_cluster
from tests.support.mocks.controller_process import TIMEOUT_S, MockProcess


@pytest.mark.extended
def test_ready_line_is_the_only_one_on_stdout() -> None:
    with MockProcess("--node-id", "7", "--cluster-id", "a-cluster-of-my-own-22") as mock:
        assert list(mock.ready) == ["event", "bootstrap_controller", "cluster_id", "node_id"]
        assert mock.ready == {
            "event": "ready",
            "bootstrap_controller": f"127.0.0.1:{mock.port}",
            "cluster_id": "a-cluster-of-my-own-22",
            "node_id": 7,
        }
        assert mock.port > 0
        # Clients can connect at once, and get the real port.
        response = describe_cluster(mock.port)
        assert [(node.broker_id, node.host, node.port) for node in response.brokers] == [(7, "127.0.0.1", mock.port)]
        result = mock.end()
    assert result.returncode == 0
    assert result.stdout == ""


@pytest.mark.extended
@pytest.mark.parametrize("signal_number", [signal.SIGTERM, signal.SIGINT])
def test_signal_exits_with_0(signal_number: signal.Signals) -> None:
    with MockProcess() as mock:
        result = mock.end(signal_number)
    assert result.returncode == 0
    assert result.stdout == ""
    assert result.stderr == ""


@pytest.mark.extended
def test_signal_exits_while_clients_are_connected() -> None:
    with MockProcess() as mock, socket.create_connection(("127.0.0.1", mock.port), timeout=TIMEOUT_S) as client:
        partial_length_prefix = b"\x00\x00"
        client.sendall(partial_length_prefix)
        assert mock.end().returncode == 0
        assert client.recv(1) == b""


def test_signal_before_the_ready_line_exits_with_0() -> None:
    program = """
import os, signal, sys
from mockcontroller.command import main as cli

build_parser = cli.build_parser

def signal_and_build_parser():
    os.kill(os.getpid(), signal.SIGTERM)
    return build_parser()

cli.build_parser = signal_and_build_parser
sys.exit(cli.main([]))
"""
    result = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )
    assert result.returncode == 0
    assert result.stdout == ""
    assert result.stderr == ""


def start_and_read_cluster_id(*, seed: int) -> str:
    with MockProcess("--seed", str(seed)) as mock:
        return mock.ready["cluster_id"]


@pytest.mark.extended
def test_seed_determines_the_cluster_id() -> None:
    cluster_id = start_and_read_cluster_id(seed=1)
    assert start_and_read_cluster_id(seed=1) == cluster_id
    assert start_and_read_cluster_id(seed=2) != cluster_id


@pytest.mark.extended
def test_without_a_seed_every_start_is_another_cluster() -> None:
    with MockProcess() as first, MockProcess() as second:
        assert first.ready["cluster_id"] != second.ready["cluster_id"]
