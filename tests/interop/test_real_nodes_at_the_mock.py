"""Unmodified Kafka nodes that have the mock as their controller (N1, N3)."""

from __future__ import annotations

import json
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from kafkaproto.messages import CreateTopicsRequest, DescribeQuorumRequest, RemoveRaftVoterRequest, VotersRecord
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import MockController, MockOptions, running
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum, join_mock
from mockcontroller.testing.plugin import GetKafkaTools, MakeMockController, StartRealNode
from tests.unit.storage.client import Client

from .broker_clients import BrokerClients, kinds_of_complaints, use_broker
from .feature_requests import client, update
from .kafka_frames import BROKER_ENDPOINT
from .real_kafka import CLUSTER_ID, RealNode, describe_cluster, free_port, leads_quorum, wait_until

MOCK = 3000
REAL = 3001
BROKER = 1


def test_n1_a_broker_works(make_mock_controller: MakeMockController, real_broker: StartRealNode) -> None:
    """It fetches the log, registers, is unfenced, serves all kinds of clients, and has nothing to complain about.

    Its heartbeats are frequent enough for a mock that fences soon.
    """
    mock = make_mock_controller(broker_session_timeout_ms=6000)
    broker = real_broker(mock, log_retention_ms=1000)
    properties = (broker.folder / "server.properties").read_text()
    assert "log.retention.ms=1000\n" in properties
    assert "broker.heartbeat.interval.ms=1500\n" in properties
    with BrokerClients("4.4.0", broker.bootstrap) as clients:
        use_broker(clients, BROKER, share=True)
    broker.stop()
    assert kinds_of_complaints(broker) == set()


def test_n1_a_broker_starts_again_though_the_mock_lost_its_log(kafka_tools: GetKafkaTools) -> None:
    """A mock in memory that starts under the same cluster id has another log."""
    kafka_tools("4.4.0")
    options: MockOptions = {
        "cluster_id": CLUSTER_ID, "listen": f"127.0.0.1:{free_port()}", "broker_session_timeout_ms": 2000
    }  # fmt: skip
    with running(**options) as mock:
        broker = join_mock(mock, "broker", "4.4.0", BROKER, {}).start()
        broker.stop()
    try:
        with running(**options):
            broker.restart()
            assert broker.complaints() == []
    finally:
        broker.end(timeout=0)


def voters(mock: MockController) -> VotersRecord:
    return [one for one in mock.records if isinstance(one, VotersRecord)][-1]


def followers(leader: RealNode) -> set[int]:
    """Who fetches from a leader."""
    topics = [TopicData(topic_name="__cluster_metadata", partitions=[PartitionData()])]
    with client(leader.host, leader.port) as one:
        answer = one.ask(DescribeQuorumRequest(topics=topics), 2)
    return {one["replicaId"] for one in answer["topics"][0]["partitions"][0]["observers"]}


def names(mock: MockController, leader_id: int) -> None:
    """Wait until the mock says that this node leads."""
    wait_until(lambda: describe_cluster(mock.host, mock.port).active_id == leader_id, f"the mock names {leader_id}")


def test_n3_a_real_controller_takes_over(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """It joins the voters by itself, the mock leaves them, and the broker follows while the mock still runs. What
    clients ask the mock's broker listener is forwarded (L1).

    A mock that starts again on its directory doesn't lead beside it. One that has a copy does.
    """
    kafka_tools("4.4.0")
    join = {"controller.quorum.auto.join.enable": "true"}
    with ExitStack() as nodes:
        with running(data_dir=tmp_path, broker_listen="127.0.0.1:0") as mock:
            real = nodes.enter_context(
                JoiningNode("4.4.0", "controller", find_quorum(mock.bootstrap), REAL, properties=join)
            )
            wait_until(lambda: len(voters(mock).voters) == 2, "the real controller is a voter")
            broker = nodes.enter_context(JoiningNode("4.4.0", "broker", find_quorum(mock.bootstrap), BROKER))
            own = next(one for one in voters(mock).voters if one.voter_id == MOCK)
            request = RemoveRaftVoterRequest(cluster_id=None, voter_id=MOCK, voter_directory_id=own.voter_directory_id)
            with client(mock.host, mock.port) as one:
                assert one.ask(request, 0)["errorCode"] == ErrorCode.NONE
            wait_until(lambda: leads_quorum(real.host, real.port), "the real controller leads")
            wait_until(lambda: BROKER in followers(real), "the broker follows it")
            names(mock, REAL)
            topic = CreatableTopic(name="t", num_partitions=1, replication_factor=1)
            host, _, port = mock.bootstrap_server.rpartition(":")
            with client(host, int(port)) as one:
                created = one.ask(CreateTopicsRequest(topics=[topic]), 7)
            assert [one["errorCode"] for one in created["topics"]] == [ErrorCode.NONE]
        for _ in range(3):
            with running(data_dir=tmp_path) as again:
                names(again, REAL)
                assert not leads_quorum(again.host, again.port)
                assert leads_quorum(real.host, real.port)
        with running(from_=tmp_path, node_id=REAL) as rehearsal:
            assert leads_quorum(rehearsal.host, rehearsal.port)
        assert leads_quorum(real.host, real.port)
        assert broker.complaints() == []
        assert [one for one in real.complaints() if "Performing controller activation" not in one] == []


def test_d3_a_decommissioned_controller_that_comes_back_counts_again(kafka_tools: GetKafkaTools) -> None:
    """What this project is for, with a real controller of 4.0 that was left behind."""
    kafka_tools("4.0.2")
    with running(release="4.2", metadata_version="3.9-IV0") as mock, Client(mock.port) as admin:

        def marked() -> bool:
            return DECOMMISSION_MARKER in [one.name for one in mock.registrations[REAL].features]

        def upgrade() -> str:
            return update(mock, "metadata.version", 29)

        with JoiningNode("4.0.2", "controller", find_quorum(mock.bootstrap), REAL) as old:
            first = mock.registrations[REAL].incarnation_id
            assert f"{REAL} " in upgrade()
            old.stop()
            assert admin.retire(REAL) == 0
            assert marked()
            old.restart()
            wait_until(lambda: mock.registrations[REAL].incarnation_id != first, "it registers anew")
            assert not marked()
            assert f"{REAL} " in upgrade()
        assert admin.retire(REAL) == 0
        assert upgrade() == ""


def test_the_command_runs_a_broker_and_keeps_its_data(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """N4: of a file from elsewhere neither the quorum nor the folders are used. In a static quorum the broker gets the
    list of voters.
    """
    kafka_tools("4.4.0")
    elsewhere = tmp_path / "elsewhere"
    config = tmp_path / "server.properties"
    config.write_text(
        f"node.id=7\nlog.dirs={elsewhere}\nlisteners=SSL://:1\ncontroller.quorum.voters=1@there.example:1\n"
        "log.retention.ms=1000\n"
    )
    data = tmp_path / "data"
    with running(quorum="static") as mock:
        command = [sys.executable, "-m", "mockcontroller.command.real_kafka", "4.4.0", "broker"]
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
    assert not elsewhere.exists()
