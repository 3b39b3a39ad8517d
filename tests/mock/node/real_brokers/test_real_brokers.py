"""Tests how the processes of ``--real-brokers`` start, fail and end.

A script stands in for Java; tests/interop has real Kafka.
"""

import os
import select
import signal
import socket
import subprocess
import sys
from http import HTTPStatus

import pytest

from mockcontroller import running, running_cluster
from mockcontroller.node.cluster import RealBrokerError
from mockcontroller.node.ports import ListenError
from mockcontroller.real_kafka.process import reserve_port, running_nodes
from tests.support.adjacent_ports import reserve_adjacent_addresses
from tests.support.mocks.control_port import control_port
from tests.support.releases import DEFAULT

COMMAND = [sys.executable, "-m", "mockcontroller", "--listen=127.0.0.1:0", "--real-brokers=1"]


@pytest.fixture
def without_java(tmp_path, monkeypatch):
    """Set up a stub Kafka distribution, a JAVA_HOME that has no Java, and ``tmp`` as the temporary directory."""
    for directory in ("bin", "tmp", f"kafka-{DEFAULT}/lib"):
        (tmp_path / directory).mkdir(parents=True)
    for name in ("kafka_2.13", "kafka-tools", "kafka-clients"):
        (tmp_path / f"kafka-{DEFAULT}/lib/{name}-{DEFAULT}.jar").touch()
    monkeypatch.setenv("KAFKAPROTO_CACHE", str(tmp_path))
    monkeypatch.setenv("KAFKAPROTO_NO_CLASS_ARCHIVE", "1")
    monkeypatch.setenv("JAVA_HOME", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "tmp"))


@pytest.fixture
def install_java(without_java, tmp_path):
    """Return a function that installs a shell script as Java."""

    def install(script):
        java = tmp_path / "bin/java"
        java.write_text(f"#!/bin/sh\n[ $1 = -version ] && exec echo 'version \"17\"'\n{script}\n")
        java.chmod(0o755)

    return install


def test_taken_proxy_port_is_reported_before_java_is_needed(without_java):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        with (
            pytest.raises(ListenError, match=f"can't listen on {address}"),
            running(real_brokers=1, proxy_brokers=True, broker_listen=address),
        ):
            pass


def test_later_nodes_skip_the_port_of_a_proxy(install_java):
    """Java starts only once the proxies are bound, so its failure shows that their port was free."""
    install_java("exit 1")
    first, second = reserve_adjacent_addresses()
    with (
        pytest.raises(RealBrokerError),
        running_cluster(nodes="1=4.4,2=4.4", listen=first, broker_listen=second, real_brokers=1, proxy_brokers=True),
    ):
        pass


def test_proxy_ports_are_closed_after_a_failed_start(install_java):
    install_java("exit 1")
    port = reserve_port()
    with pytest.raises(RealBrokerError), running(real_brokers=1, proxy_brokers=True, broker_listen=f"127.0.0.1:{port}"):
        pass
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", port))


@pytest.mark.extended
def test_missing_java_fails_the_start(without_java):
    result = subprocess.run(COMMAND, capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode == 1
    assert result.stdout == ""
    assert result.stderr.splitlines()[-1].startswith("mock-controller: cannot start real brokers: java: JAVA_HOME")


def test_control_port_creates_no_cluster_without_java(without_java):
    with control_port() as port:
        assert port.request("POST", "/clusters", {"real_brokers": 1}).status == HTTPStatus.CONFLICT
        assert port.request("GET", "/clusters").body == []


def test_quorum_without_a_leader_fails_the_start(install_java):
    install_java("exit 1")
    with (
        pytest.raises(RealBrokerError, match="no leader"),
        running(real_brokers=1, node_id=3000, voters="3000,2", absent_voters="down"),
    ):
        pass


def test_failed_start_stops_the_other_brokers(install_java, tmp_path):
    keep_broker_1_running = "grep -q node.id=1 server.properties && exec sleep 100"
    install_java(f"{keep_broker_1_running}; echo '[main] ERROR disk full'")
    with pytest.raises(RealBrokerError, match=r"broker 2 exited: .*disk full"), running(real_brokers=2):
        pass
    assert [node for node in running_nodes() if node.folder.is_relative_to(tmp_path)] == []
    assert list((tmp_path / "tmp").iterdir()) == []


@pytest.mark.extended
@pytest.mark.parametrize(("signal_number", "exit_code"), [(signal.SIGKILL, -signal.SIGKILL), (signal.SIGTERM, 0)])
def test_broker_ends_with_the_mock(install_java, tmp_path, signal_number, exit_code):
    """The broker holds a FIFO open. Opening it waits for the broker's start, and it becomes readable at its exit."""
    fifo = tmp_path / "alive"
    os.mkfifo(fifo)
    install_java(f"exec sleep 100 >{fifo}")
    with subprocess.Popen(COMMAND) as mock, fifo.open("rb") as alive:
        mock.send_signal(signal_number)
        assert mock.wait(30) == exit_code
        readable, _, _ = select.select([alive], [], [], 30)
        assert readable, "the broker still holds the FIFO open"
