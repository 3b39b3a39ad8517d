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

from .broker_clients import BrokerClients, collect_log_warnings, use_broker
from .feature_requests import open_client, try_upgrade
from .kafka_frames import BROKER_ENDPOINT
from .real_kafka import CLUSTER_ID, RealNode, describe_cluster, free_port, leads_quorum, wait_until

MOCK_ID = 3000
REAL_ID = 3001
BROKER_ID = 1


def test_n1_real_broker_serves_clients_without_logging_warnings(
    make_mock_controller: MakeMockController, real_broker: StartRealNode
) -> None:
    """Its heartbeat interval is derived from the mock's session timeout."""
    mock = make_mock_controller(broker_session_timeout_ms=6000)
    broker = real_broker(mock, log_retention_ms=1000)
    properties = (broker.folder / "server.properties").read_text()
    assert "log.retention.ms=1000\n" in properties
    assert "broker.heartbeat.interval.ms=1500\n" in properties
    with BrokerClients("4.4.0", broker.bootstrap) as clients:
        use_broker(clients, BROKER_ID, share=True)
    broker.stop()
    assert collect_log_warnings(broker) == set()


def test_n1_a_broker_starts_again_though_the_mock_lost_its_log(kafka_tools: GetKafkaTools) -> None:
    """A mock in memory that starts under the same cluster id has another log."""
    kafka_tools("4.4.0")
    options: MockOptions = {
        "cluster_id": CLUSTER_ID,
        "listen": f"127.0.0.1:{free_port()}",
        "broker_session_timeout_ms": 2000,
    }
    with running(**options) as mock:
        broker = join_mock(mock, "broker", "4.4.0", BROKER_ID, {}).start()
        broker.stop()
    try:
        with running(**options):
            broker.restart()
            assert broker.complaints() == []
    finally:
        broker.end(timeout=0)


def get_voters_record(mock: MockController) -> VotersRecord:
    return [record for record in mock.records if isinstance(record, VotersRecord)][-1]


def list_observer_ids(leader: RealNode) -> set[int]:
    topics = [TopicData(topic_name="__cluster_metadata", partitions=[PartitionData()])]
    with open_client(leader.host, leader.port) as client:
        response = client.request(DescribeQuorumRequest(topics=topics), version=2)
    partition = response["topics"][0]["partitions"][0]
    return {observer["replicaId"] for observer in partition["observers"]}


def wait_for_leader(mock: MockController, leader_id: int) -> None:
    """Wait until the mock reports this node as the active controller."""
    wait_until(lambda: describe_cluster(mock.host, mock.port).active_id == leader_id, f"the mock names {leader_id}")


def remove_from_voters(mock: MockController) -> None:
    voter = next(voter for voter in get_voters_record(mock).voters if voter.voter_id == MOCK_ID)
    request = RemoveRaftVoterRequest(cluster_id=None, voter_id=MOCK_ID, voter_directory_id=voter.voter_directory_id)
    with open_client(mock.host, mock.port) as client:
        assert client.request(request, version=0)["errorCode"] == ErrorCode.NONE


def check_broker_listener_forwards(mock: MockController) -> None:
    """L1: a write at the mock's broker listener reaches the new leader."""
    topic = CreatableTopic(name="t", num_partitions=1, replication_factor=1)
    host, _, port = mock.bootstrap_server.rpartition(":")
    with open_client(host, int(port)) as client:
        response = client.request(CreateTopicsRequest(topics=[topic]), version=7)
    assert [result["errorCode"] for result in response["topics"]] == [ErrorCode.NONE]


def check_restarted_mock_never_leads(data_dir: Path, leader: RealNode) -> None:
    for _ in range(3):
        with running(data_dir=data_dir) as restarted:
            wait_for_leader(restarted, REAL_ID)
            assert not leads_quorum(restarted.host, restarted.port)
            assert leads_quorum(leader.host, leader.port)


def check_copy_leads_a_separate_quorum(data_dir: Path, leader: RealNode) -> None:
    with running(from_=data_dir, node_id=REAL_ID) as rehearsal:
        assert leads_quorum(rehearsal.host, rehearsal.port)
    assert leads_quorum(leader.host, leader.port)


def test_n3_a_real_controller_takes_over(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    kafka_tools("4.4.0")
    auto_join = {"controller.quorum.auto.join.enable": "true"}
    with ExitStack() as nodes:
        with running(data_dir=tmp_path, broker_listen="127.0.0.1:0") as mock:
            real = nodes.enter_context(
                JoiningNode("4.4.0", "controller", find_quorum(mock.bootstrap), REAL_ID, properties=auto_join)
            )
            wait_until(lambda: len(get_voters_record(mock).voters) == 2, "the real controller is a voter")
            broker = nodes.enter_context(JoiningNode("4.4.0", "broker", find_quorum(mock.bootstrap), BROKER_ID))

            remove_from_voters(mock)
            wait_until(lambda: leads_quorum(real.host, real.port), "the real controller leads")
            wait_until(lambda: BROKER_ID in list_observer_ids(real), "the broker follows it")
            wait_for_leader(mock, REAL_ID)
            check_broker_listener_forwards(mock)

        check_restarted_mock_never_leads(tmp_path, leader=real)
        check_copy_leads_a_separate_quorum(tmp_path, leader=real)
        assert broker.complaints() == []
        # Kafka logs every controller activation as a warning.
        assert [line for line in real.complaints() if "Performing controller activation" not in line] == []


def test_d3_a_decommissioned_controller_that_comes_back_counts_again(kafka_tools: GetKafkaTools) -> None:
    kafka_tools("4.0.2")
    with running(release="4.2", metadata_version="3.9-IV0") as mock, Client(mock.port) as admin:

        def is_marked() -> bool:
            return DECOMMISSION_MARKER in [feature.name for feature in mock.registrations[REAL_ID].features]

        def upgrade() -> str:
            return try_upgrade(mock, "metadata.version", level=29)

        with JoiningNode("4.0.2", "controller", find_quorum(mock.bootstrap), REAL_ID) as old_controller:
            first_incarnation = mock.registrations[REAL_ID].incarnation_id
            assert f"{REAL_ID} " in upgrade()
            old_controller.stop()
            assert admin.unregister_controller(REAL_ID) == ErrorCode.NONE
            assert is_marked()
            old_controller.restart()
            wait_until(lambda: mock.registrations[REAL_ID].incarnation_id != first_incarnation, "it registers again")
            assert not is_marked()
            assert f"{REAL_ID} " in upgrade()
        assert admin.unregister_controller(REAL_ID) == ErrorCode.NONE
        assert upgrade() == ""


def test_the_command_runs_a_broker_and_keeps_its_data(kafka_tools: GetKafkaTools, tmp_path: Path) -> None:
    """N4: the quorum and the directories in the config file are ignored, and the broker gets the mock's voters."""
    kafka_tools("4.4.0")
    configured_dir = tmp_path / "elsewhere"
    config = tmp_path / "server.properties"
    config.write_text(
        f"node.id=7\nlog.dirs={configured_dir}\nlisteners=SSL://:1\ncontroller.quorum.voters=1@there.example:1\n"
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
    assert not configured_dir.exists()
