"""Tests unmodified Kafka controllers that join the mock's quorum.

Covers N3, D3 and L1 of docs/dev/requirements.md.
"""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path

from kafkaproto.messages import CreateTopicsRequest, DescribeQuorumRequest, RemoveRaftVoterRequest, VotersRecord
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.messages.describe_quorum_request import PartitionData, TopicData
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import MockController, running, running_cluster
from mockcontroller.real_kafka.process import reserve_port
from mockcontroller.real_kafka.quorum_member import JoiningNode, find_quorum
from mockcontroller.testing.plugin import GetKafkaTools
from tests.support.mocks.blocking_client import Client
from tests.support.real_kafka.feature_requests import open_client, try_upgrade
from tests.support.real_kafka.metadata_versions import MV_4_2_IV1
from tests.support.real_kafka.nodes import RealController, RealNode, Voter, describe_cluster, leads_quorum, wait_until
from tests.support.releases import NEWEST

MOCK_ID = 3000
"""The id that a mock has by default."""
REAL_ID = 3001
BROKER_ID = 1
RESTART_COUNT = 3
NO_ERROR = ""
"""The error message that `try_upgrade` returns for a successful upgrade."""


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
    for _ in range(RESTART_COUNT):
        with running(data_dir=data_dir) as restarted:
            wait_for_leader(restarted, REAL_ID)
            assert not leads_quorum(restarted.host, restarted.port)
            assert leads_quorum(leader.host, leader.port)


def check_copy_leads_a_separate_quorum(data_dir: Path, leader: RealNode) -> None:
    with running(from_=data_dir, node_id=REAL_ID) as rehearsal:
        assert leads_quorum(rehearsal.host, rehearsal.port)
    assert leads_quorum(leader.host, leader.port)


def join_as_voter(mock: MockController, nodes: ExitStack) -> RealNode:
    """Start a real controller, which ``nodes`` stops, and wait until it has added itself to the mock's voters."""
    auto_join = {"controller.quorum.auto.join.enable": "true"}
    controller = JoiningNode(NEWEST, "controller", find_quorum(mock.bootstrap), REAL_ID, properties=auto_join)
    nodes.enter_context(controller)
    wait_until(lambda: len(get_voters_record(mock).voters) == 2, "the real controller is the second voter")
    return controller


def hand_over_leadership(mock: MockController, successor: RealNode) -> None:
    """Remove the mock from the voters, and wait until it and the broker follow the successor."""
    remove_from_voters(mock)
    wait_until(lambda: leads_quorum(successor.host, successor.port), "the real controller leads")
    wait_until(lambda: BROKER_ID in list_observer_ids(successor), "the broker follows it")
    wait_for_leader(mock, successor.node_id)


def test_n3_real_controller_takes_over_for_good_and_without_warnings(kafka_tools, tmp_path):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with ExitStack() as nodes:
        with running(data_dir=tmp_path, broker_listen="127.0.0.1:0") as mock:
            real = join_as_voter(mock, nodes)
            broker = nodes.enter_context(JoiningNode(NEWEST, "broker", find_quorum(mock.bootstrap), BROKER_ID))
            hand_over_leadership(mock, successor=real)
            check_broker_listener_forwards(mock)

        check_restarted_mock_never_leads(tmp_path, leader=real)
        check_copy_leads_a_separate_quorum(tmp_path, leader=real)
        assert broker.complaints() == []
        # Kafka logs every controller activation as a warning.
        assert [line for line in real.complaints() if "Performing controller activation" not in line] == []


def is_decommissioned(mock: MockController) -> bool:
    """Return whether the real controller's registration has the marker (docs/reference/decommissioning.md)."""
    return DECOMMISSION_MARKER in [feature.name for feature in mock.registrations[REAL_ID].features]


def try_upgrade_to_4_2(mock: MockController) -> str:
    """Request the upgrade, and return the error message, which names the controller that blocks it."""
    return try_upgrade(mock, "metadata.version", level=MV_4_2_IV1)


def test_d3_decommissioned_controller_blocks_the_upgrade_again_after_its_restart(kafka_tools: GetKafkaTools) -> None:
    kafka_tools("4.0.2")  # Skips the test if this release cannot run.
    with running(release="4.2", metadata_version="3.9-IV0") as mock, Client(mock.port) as admin:
        with JoiningNode("4.0.2", "controller", find_quorum(mock.bootstrap), REAL_ID) as old_controller:
            first_incarnation = mock.registrations[REAL_ID].incarnation_id
            assert f"{REAL_ID} " in try_upgrade_to_4_2(mock)

            old_controller.stop()
            assert admin.unregister_controller(REAL_ID) == ErrorCode.NONE
            assert is_decommissioned(mock)

            old_controller.restart()
            wait_until(lambda: mock.registrations[REAL_ID].incarnation_id != first_incarnation, "it registers again")
            assert not is_decommissioned(mock)
            assert f"{REAL_ID} " in try_upgrade_to_4_2(mock)

        assert admin.unregister_controller(REAL_ID) == ErrorCode.NONE
        assert try_upgrade_to_4_2(mock) == NO_ERROR


def test_real_voter_completes_a_missing_majority() -> None:
    real = Voter(REAL_ID, reserve_port(), directory_id="")
    absent = Voter(REAL_ID + 1, reserve_port(), directory_id="")
    with running(
        quorum="static",
        voters=[MOCK_ID, real.node_id, absent.node_id],
        absent_voters="down",
        register=[f"{voter.node_id}=4.4@{voter.address}" for voter in (real, absent)],
    ) as mock:
        assert not leads_quorum(mock.host, mock.port)
        voters = [Voter(MOCK_ID, mock.port, directory_id=""), real, absent]
        with RealController(NEWEST, REAL_ID, "static", voters=voters, cluster_id=mock.cluster_id) as controller:
            assert describe_cluster(controller.host, controller.port).active_id == MOCK_ID
            assert REAL_ID in mock.registrations


def test_stopped_mock_leader_gets_a_successor_with_the_vote_of_a_real_controller(kafka_tools):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    auto_join = {"controller.quorum.auto.join.enable": "true"}
    with (
        running_cluster(nodes="1=4.4,2=4.4,3=4.4") as cluster,
        JoiningNode(NEWEST, "controller", find_quorum(cluster.bootstrap), REAL_ID, properties=auto_join),
    ):
        cluster.wait_for(lambda: len(get_voters_record(cluster).voters) == 4)
        cluster.stop(1)
        cluster.wait_for(lambda: cluster.active_id in (2, 3, REAL_ID))
