"""Tests unmodified Kafka brokers that have the mock as their controller.

Covers N1 and N4 of docs/dev/requirements.md.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

from mockcontroller import MockOptions, running
from mockcontroller.real_kafka.quorum_member import join_mock
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController, StartRealNode
from tests.support.real_kafka.broker_clients import BrokerClients, collect_log_warnings, use_broker
from tests.support.real_kafka.kafka_frames import BROKER_ENDPOINT
from tests.support.real_kafka.nodes import CLUSTER_ID, describe_cluster, reserve_port
from tests.support.releases import NEWEST

BROKER_ID = 1


def test_real_broker_serves_clients_without_logging_warnings(
    make_mock_controller: MakeMockController, real_broker: StartRealNode
) -> None:
    """Its heartbeat interval is a quarter of the mock's session timeout."""
    mock = make_mock_controller(broker_session_timeout_ms=6000)
    broker = real_broker(mock, log_retention_ms=1000)
    properties = (broker.folder / "server.properties").read_text()
    assert "log.retention.ms=1000\n" in properties
    assert "broker.heartbeat.interval.ms=1500\n" in properties
    with BrokerClients(NEWEST, broker.bootstrap) as clients:
        use_broker(clients, BROKER_ID, share=True)
    broker.stop()
    assert collect_log_warnings(broker) == set()


def test_broker_restarts_without_warnings_after_the_mock_lost_its_log(kafka_tools: GetKafkaTools) -> None:
    """A mock without a data directory starts with a new log, even under the same cluster id."""
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    options: MockOptions = {
        "cluster_id": CLUSTER_ID,
        "listen": f"127.0.0.1:{reserve_port()}",
        "broker_session_timeout_ms": 2000,
    }
    with running(**options) as mock:
        broker = join_mock(mock, "broker", NEWEST, node_id=BROKER_ID, server_properties={}).start()
        broker.stop()
    try:
        with running(**options):
            broker.restart()
            assert broker.complaints() == []
    finally:
        broker.end(timeout=0)


def test_real_kafka_command_runs_a_broker_and_keeps_its_data(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """N4: the quorum and the directories in the config file are ignored, and the broker gets the mock's voters."""
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    configured_dir = tmp_path / "elsewhere"
    config = tmp_path / "server.properties"
    config.write_text(
        f"node.id=7\nlog.dirs={configured_dir}\nlisteners=SSL://:1\ncontroller.quorum.voters=1@there.example:1\n"
        "log.retention.ms=1000\n"
    )
    data = tmp_path / "data"
    with running(quorum="static") as mock:
        command = [sys.executable, "-m", "mockcontroller.command.real_kafka", NEWEST, "broker"]
        options = ["-C", mock.bootstrap, "--config", str(config), "--data-dir", str(data)]
        with subprocess.Popen([*command, *options], stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout is not None
            ready = json.loads(process.stdout.readline())
            assert ready["event"] == "ready"
            assert ready["node_id"] == 7
            host, port = ready["bootstrap_server"].split(":")
            assert list(describe_cluster(host, int(port), BROKER_ENDPOINT).nodes) == [7]
            process.terminate()
            assert process.stdout.read() == ""
        assert process.returncode == 0
    assert (data / "meta.properties").exists()
    assert not configured_dir.exists()
