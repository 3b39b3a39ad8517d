"""Regression tests as the authors of clients write them: each has at most 20 lines, and needs no support code."""

import os
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.support.programs import require_program
from tests.support.releases import NEWEST


@pytest.fixture(autouse=True)
def _require_kafka(kafka_tools):
    kafka_tools(NEWEST)


def test_a_consumer_survives_a_restart_of_the_follower_in_its_rack(make_mock_controller):
    selector = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"
    properties = [selector, "1:broker.rack=a", "2:broker.rack=b"]
    mock = make_mock_controller(real_brokers=2, proxy_brokers=True, topic="orders:1:2", real_broker_property=properties)
    mock.move_leader("orders", to=1)
    servers = {"bootstrap.servers": mock.bootstrap_server}
    producer = Producer(servers)
    with closing(Consumer({**servers, "group.id": "billing", "client.rack": "b"})) as consumer:
        consumer.assign([TopicPartition("orders", 0, 0)])
        producer.produce("orders", b"before")
        assert consumer.poll(60).value() == b"before"
        mock.wait_for(lambda: any(request.api == "Fetch" and request.node_id == 2 for request in mock.received))
        mock.stop(2)
        mock.start(2)
        mock.wait_until_in_sync()
        producer.produce("orders", b"after")
        assert consumer.poll(60).value() == b"after"


def test_a_producer_follows_a_broker_to_its_new_address(make_mock_controller):
    mock = make_mock_controller(real_brokers=2, topic="orders:1:1")
    old_servers = mock.bootstrap_server
    producer = Producer({"bootstrap.servers": old_servers})
    offsets = []
    producer.produce("orders", b"before", on_delivery=lambda _, record: offsets.append(record.offset()))
    producer.flush(60)

    leader = mock.find_leader("orders")
    mock.stop(leader)
    mock.start(leader, new_port=True)

    producer.produce("orders", b"after", on_delivery=lambda _, record: offsets.append(record.offset()))
    producer.flush(60)
    assert offsets == [0, 1]
    assert mock.bootstrap_server != old_servers


def test_a_go_client_follows_a_moved_coordinator(tmp_path):
    require_program("go")
    shutil.copy(Path(__file__).with_name("moved_coordinator_test.go"), tmp_path)
    subprocess.run(["go", "mod", "init", "example.com/regression"], cwd=tmp_path, check=True)
    subprocess.run(["go", "get", "github.com/twmb/franz-go/pkg/kadm@v1.17.1"], cwd=tmp_path, check=True)
    env = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    result = subprocess.run(["go", "test", "-v"], cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
    assert "--- PASS: TestCommitsFollowAMovedCoordinator" in result.stdout, result.stdout + result.stderr
