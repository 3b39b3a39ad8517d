"""Tests the errors and process lifecycle of --real-brokers.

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

from mockcontroller import every_fault, running
from mockcontroller.node.cluster import RealBrokerError
from mockcontroller.node.plan import Plan
from mockcontroller.node.ports import ListenError
from mockcontroller.options.table import OptionError
from mockcontroller.real_kafka.process import free_port, running_nodes
from tests.unit.control.harness import control_port

COMMAND = [sys.executable, "-m", "mockcontroller", "--listen=127.0.0.1:0", "--real-brokers=1"]


@pytest.fixture
def install_java(tmp_path, monkeypatch):
    """Set up a stub Kafka distribution, and return a function that installs a shell script as its Java."""
    for directory in ("bin", "tmp", "kafka-4.4.0/lib"):
        (tmp_path / directory).mkdir(parents=True)
    for name in ("kafka_2.13", "kafka-tools", "kafka-clients"):
        (tmp_path / f"kafka-4.4.0/lib/{name}-4.4.0.jar").touch()
    monkeypatch.setenv("KAFKAPROTO_CACHE", str(tmp_path))
    monkeypatch.setenv("KAFKAPROTO_NO_CLASS_ARCHIVE", "1")
    monkeypatch.setenv("JAVA_HOME", str(tmp_path))
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "tmp"))

    def install(script):
        java = tmp_path / "bin/java"
        java.write_text(f"#!/bin/sh\n[ $1 = -version ] && exec echo 'version \"17\"'\n{script}\n")
        java.chmod(0o755)

    return install


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"real_brokers": 17}, "at most 16"),
        ({"real_brokers": -1}, "at least 0"),
        ({"real_brokers": 0, "real_broker_property": "a=b"}, "requires --real-brokers"),
        ({"real_broker_property": "a"}, "expected NAME=VALUE"),
        ({"real_broker_property": "node.id=x"}, "invalid node id"),
        ({"real_broker_property": "log.dirs=data"}, "log.dirs: the mock sets"),
        ({"data_dir": "data"}, "cannot be used with --data-dir"),
        ({"from_": "data"}, "cannot be used with --from"),
        ({"static_configs": True}, "cannot be used with --static-configs"),
        ({"advertise": "kafka.invalid:0"}, "would connect to kafka.invalid"),
        ({"authorizer": "standard"}, "connect as User:ANONYMOUS"),
        ({"authorizer": "standard", "tls": "auto", "override": "ssl.client.auth=required"}, "as User:CN=mock-contr"),
        ({"real_brokers": 0, "proxy_brokers": True}, "--proxy-brokers requires --real-brokers"),
        ({"proxy_brokers": True, "tls": "auto"}, "--proxy-brokers: listener .* uses SSL"),
        ({"proxy_brokers": True, "tls": "auto", "sasl_user": "alice=x"}, "--proxy-brokers: listener .* uses SASL_SSL"),
        ({"proxy_brokers": True, "api_versions": "Fetch=4"}, "--api-versions cannot be used with --proxy-brokers"),
        ({"proxy_brokers": True, "real_brokers": 2, "broker_advertise": "kafka:9092"}, "each of --real-brokers"),
        ({"proxy_brokers": True, "real_broker_property": "max.incremental.fetch.session.cache.slots=9"}, "needs 0"),
        ({"sasl_user": "real-broker=x"}, "is reserved"),
        ({"sasl_user": "alice=x", "metadata_version": "3.3"}, "SCRAM requires metadata.version 11"),
    ],
)
def test_invalid_options_are_rejected(options, message):
    with pytest.raises(OptionError, match=message):
        Plan.of({"real_brokers": 1, **options})


def test_every_fault_rejects_real_brokers():
    with pytest.raises(OptionError, match="every-fault forks"):
        every_fault(lambda _: None, real_brokers=1)


@pytest.fixture
def four_brokers():
    """The config of four brokers in a cluster whose controllers have the ids 1, 3 and 4."""
    options = {"real_brokers": 4, "nodes": "1=4.4,3=4.0", "register": "4=4.0", "sasl_user": "alice=wonderland"}
    return Plan.of(options).real_brokers


def test_brokers_get_free_ids_and_the_oldest_release(four_brokers):
    assert four_brokers.version.startswith("4.0.")
    assert four_brokers.node_ids == (2, 5, 6, 7)


def test_offsets_topic_has_at_most_three_replicas(four_brokers):
    assert four_brokers.properties["offsets.topic.replication.factor"] == "3"


def test_repr_of_the_config_hides_passwords(four_brokers):
    assert "wonderland" not in repr(four_brokers)


def test_broker_properties_set_the_first_id_and_other_configs():
    config = Plan.of({"real_brokers": 2, "real_broker_property": ["node.id=0", "num.partitions=7"]}).real_brokers
    assert config.node_ids == (0, 1)
    assert config.properties["num.partitions"] == "7"


def test_taken_proxy_port_is_reported_before_java_is_needed(install_java):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        with (
            pytest.raises(ListenError, match=f"can't listen on {address}"),
            running(real_brokers=1, proxy_brokers=True, broker_listen=address),
        ):
            pass


def test_proxy_ports_are_closed_after_a_failed_start(install_java):
    install_java("exit 1")
    port = free_port()
    with pytest.raises(RealBrokerError), running(real_brokers=1, proxy_brokers=True, broker_listen=f"127.0.0.1:{port}"):
        pass
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", port))


def test_missing_java_fails_the_start(install_java):
    result = subprocess.run(COMMAND, capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode == 1
    assert result.stdout == ""
    assert result.stderr.splitlines()[-1].startswith("mock-controller: cannot start real brokers: java: JAVA_HOME")


def test_control_port_creates_no_cluster_without_java(install_java):
    with control_port() as port:
        assert port.request("POST", "/clusters", {"real_brokers": 1}).status == HTTPStatus.CONFLICT
        assert port.request("GET", "/clusters").body == []


def test_quorum_without_a_leader_fails_the_start(install_java):
    install_java("exit 1")
    with (
        pytest.raises(RealBrokerError, match="no leader"),
        running(real_brokers=1, voters="3000,2", absent_voters="down"),
    ):
        pass


def test_failed_start_stops_the_other_brokers(install_java, tmp_path):
    install_java("grep -q node.id=1 server.properties && exec sleep 100; echo '[main] ERROR disk full'")
    with pytest.raises(RealBrokerError, match=r"broker 2 exited: .*disk full"), running(real_brokers=2):
        pass
    assert [node for node in running_nodes() if node.folder.is_relative_to(tmp_path)] == []
    assert list((tmp_path / "tmp").iterdir()) == []


@pytest.mark.parametrize(("signal_number", "exit_code"), [(signal.SIGKILL, -signal.SIGKILL), (signal.SIGTERM, 0)])
def test_broker_ends_with_the_mock(install_java, tmp_path, signal_number, exit_code):
    fifo = tmp_path / "alive"
    os.mkfifo(fifo)
    install_java(f"exec sleep 100 >{fifo}")
    with subprocess.Popen(COMMAND) as mock, fifo.open("rb") as alive:
        mock.send_signal(signal_number)
        assert mock.wait(30) == exit_code
        readable, _, _ = select.select([alive], [], [], 30)
        assert readable, "the broker still holds the FIFO open"


def test_minimum_isr_that_the_cluster_default_overrides_gets_a_warning(caplog):
    Plan.of({"real_brokers": 2, "real_broker_property": "min.insync.replicas=2"})
    assert "min.insync.replicas has no effect" in caplog.text


@pytest.mark.parametrize(
    "options", [{"override": "min.insync.replicas=2"}, {"release": "4.0"}], ids=["equal default", "no default"]
)
def test_effective_minimum_isr_gets_no_warning(options, caplog):
    Plan.of({"real_brokers": 2, "real_broker_property": "min.insync.replicas=2", **options})
    assert "min.insync.replicas has no effect" not in caplog.text
