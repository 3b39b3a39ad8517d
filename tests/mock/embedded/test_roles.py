"""A cluster of separate controllers and brokers, as its handles and its clients see it."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from kafkaproto.client import ClientError, Resource
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import BROKER_ENDPOINTS, ConfigResourceType
from kafkaproto.messages import (
    AlterPartitionReassignmentsRequest,
    ConfigRecord,
    DescribeClusterRequest,
    UnregisterBrokerRecord,
)
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.base import ZERO_UUID
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.runner import read_config
from mockcontroller import MockCluster, running_cluster
from mockcontroller.embedded.upgrade_view import UpgradeView
from tests.mock.embedded.broker_metadata import parse_port, request_metadata
from tests.support.kraft.metadata_directories import write_cluster_directory
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.layouts import BROKER_IDS, CONTROLLER_IDS, separate_roles
from tests.support.real_kafka.nodes import wait_until

NODES = separate_roles()
QUICK = {"broker_session_timeout_ms": 50, "controller_quorum_fetch_timeout_ms": 50, "controller_socket_timeout_ms": 500}


@pytest.fixture(params=["dynamic", "static"])
def cluster(request) -> Iterator[MockCluster]:
    with running_cluster(nodes=NODES, quorum=request.param, topic="orders:3:3", **QUICK) as cluster:
        yield cluster


def list_broker_ids(cluster: MockCluster, node_id: int = 13) -> list[int]:
    return sorted(broker.node_id for broker in request_metadata(cluster.nodes[node_id].bootstrap_server).brokers)


def list_isrs(cluster: MockCluster, topic: str = "orders") -> list[list[int]]:
    (described,) = request_metadata(cluster.nodes[13].bootstrap_server, topic).topics
    return [sorted(partition.isr_nodes) for partition in described.partitions]


def read_configs(admin: AdminClient, node_id: int) -> dict[str, str | None]:
    entries = admin.describe_configs(Resource(ConfigResourceType.BROKER, str(node_id)))
    return {entry.name: entry.value for entry in entries}


def test_each_address_list_has_only_the_nodes_of_its_role(cluster):
    nodes = cluster.nodes
    assert cluster.bootstrap.split(",") == [nodes[node_id].bootstrap for node_id in CONTROLLER_IDS]
    assert cluster.bootstrap_server.split(",") == [nodes[node_id].bootstrap_server for node_id in BROKER_IDS]
    assert (nodes[1].roles, nodes[11].roles) == ({"controller"}, {"broker"})
    assert nodes[11].bootstrap_server in repr(nodes[11])
    with pytest.raises(LookupError, match="node 11 has only the broker role"):
        _ = nodes[11].bootstrap
    with pytest.raises(LookupError, match="node 1 has only the controller role"):
        _ = nodes[1].bootstrap_server


def test_each_node_is_registered_only_in_its_role(cluster):
    with Client(cluster.nodes[2].port) as client:
        assert list(client.list_controller_ports()) == CONTROLLER_IDS
    with Client(parse_port(cluster.nodes[11].bootstrap_server)) as client:
        response = client.send(DescribeClusterRequest(endpoint_type=BROKER_ENDPOINTS), version=1)
        assert sorted(broker.broker_id for broker in response.brokers) == BROKER_IDS
        assert client.unregister_controller(11) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
    assert list_isrs(cluster) == [BROKER_IDS] * 3


def test_brokers_observe_the_log_and_keep_their_directory_ids(cluster):
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        before = admin.describe_metadata_quorum()
        cluster.stop(11)
        cluster.start(11)
        after = admin.describe_metadata_quorum()
    assert [voter.replica_id for voter in after.voters] == CONTROLLER_IDS
    assert sorted((one.replica_id, one.log_end_offset) for one in after.observers) == [
        (node_id, after.high_watermark) for node_id in BROKER_IDS
    ]
    assert {(one.replica_id, one.directory_id) for one in after.observers} == {
        (one.replica_id, one.directory_id) for one in before.observers
    }
    assert ZERO_UUID not in {one.directory_id for one in after.observers}


@pytest.mark.extended
@pytest.mark.parametrize("action", ["kill", "stop", "pause"])
def test_a_broker_forwards_to_the_successor_of_a_lost_leader(cluster, action):
    getattr(cluster, action)(1)
    wait_until(lambda: cluster.active_id in (2, 3), "another controller leads")
    with AdminClient(bootstrap_servers=cluster.bootstrap_server) as admin:
        admin.alter_configs("orders", {"retention.ms": "5"})
    assert [record.value for record in cluster.records if isinstance(record, ConfigRecord)][-1] == "5"
    assert list_broker_ids(cluster) == BROKER_IDS


@pytest.mark.extended
@pytest.mark.parametrize(("leave", "come_back"), [("kill", "start"), ("stop", "start"), ("pause", "resume")])
def test_a_broker_is_fenced_and_returns_to_the_isr(cluster, leave, come_back):
    getattr(cluster, leave)(11)
    wait_until(lambda: list_isrs(cluster) == [[12, 13]] * 3, "broker 11 is fenced")
    getattr(cluster, come_back)(11)
    wait_until(lambda: list_isrs(cluster) == [BROKER_IDS] * 3, "broker 11 is in sync")
    assert (cluster.active_id, list(cluster.registrations)) == (1, CONTROLLER_IDS)


def test_a_leader_that_started_before_any_broker_completes_reassignments():
    with running_cluster(nodes=NODES, topic="orders") as cluster:
        assert list_isrs(cluster) == [[11]]
        topic = ReassignableTopic(name="orders", partitions=[ReassignablePartition(replicas=[12])])
        with Client(cluster.active.port) as client:
            client.send(AlterPartitionReassignmentsRequest(topics=[topic]), version=0)
        wait_until(lambda: list_isrs(cluster) == [[12]], "the reassignment is complete")


def test_brokers_make_no_majority_and_register_once_it_is_back(cluster):
    for node_id in (11, 3, 2, 1):
        cluster.kill(node_id)
    cluster.start(11)
    cluster.start(1)
    assert cluster.active_id == -1
    cluster.start(2)
    wait_until(lambda: list_isrs(cluster) == [BROKER_IDS] * 3, "all brokers are in sync")
    assert cluster.active_id in (1, 2)


def test_a_broker_cannot_be_elected(cluster):
    with pytest.raises(ValueError, match="node 11 has only the broker role, so it can't lead"):
        cluster.elect(11)


def test_reset_and_fork_keep_the_roles(cluster):
    cluster.elect(2)
    fork = cluster.fork()
    cluster.kill(11)
    cluster.reset()
    for each, leader_id in ((cluster, 1), (fork, 2)):
        assert (each.active_id, list(each.registrations), list_broker_ids(each)) == (
            leader_id,
            CONTROLLER_IDS,
            BROKER_IDS,
        )
    assert set(fork.bootstrap_server.split(",")).isdisjoint(cluster.bootstrap_server.split(","))


def test_a_killed_broker_stays_registered():
    with running_cluster(nodes=NODES, killed="1,11", **QUICK) as cluster:
        wait_until(lambda: list_broker_ids(cluster) == [12, 13], "broker 11 is fenced")
        assert cluster.active_id in (2, 3)
        assert not any(isinstance(record, UnregisterBrokerRecord) for record in cluster.records)


def test_brokers_join_a_copied_cluster_and_describe_it_without_a_leader(tmp_path):
    write_cluster_directory(tmp_path)
    nodes = "13=4.4/roles=broker,1=4.4/roles=controller,2=4.4/roles=controller"
    with running_cluster(nodes=nodes, from_=tmp_path) as cluster:
        assert list_broker_ids(cluster) == [13]
        assert 13 not in cluster.registrations
        cluster.kill(2)
        cluster.stop(1)
        with AdminClient(bootstrap_servers=cluster.bootstrap_server) as admin:
            assert read_configs(admin, 13)["process.roles"] == "broker"


def test_an_old_broker_blocks_a_feature_update_until_it_has_the_new_release():
    with (
        running_cluster(nodes="1=4.4,11=4.3/roles=broker") as cluster,
        AdminClient(bootstrap_controllers=cluster.bootstrap) as admin,
    ):
        update = {"metadata.version": cluster.cluster.plan.nodes[0].facts.latest_production_metadata_version.level}
        with pytest.raises(ClientError, match=r"[Bb]roker 11"):
            admin.update_features(update)
        cluster.stop(11)
        cluster.start(11, release="4.4")
        admin.update_features(update)
        assert cluster.records[-1].feature_level == update["metadata.version"]


def test_the_stale_controller_registration_of_a_running_broker_is_removable(caplog):
    with running_cluster(nodes=NODES, register="11=4.0") as cluster:
        with Client(parse_port(cluster.nodes[11].bootstrap_server)) as client:
            assert client.unregister_controller(11) == ErrorCode.NONE
        assert list(cluster.registrations) == CONTROLLER_IDS
        assert list_broker_ids(cluster) == BROKER_IDS
    assert "is connected while it is being retired" not in caplog.text


def test_nodes_report_the_configs_of_their_roles(cluster):
    with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
        controller = read_configs(admin, 1)
    with AdminClient(bootstrap_servers=cluster.bootstrap_server) as admin:
        broker = read_configs(admin, 11)
    names = ("process.roles", "listeners", "listener.security.protocol.map")
    assert [controller[name] for name in names] == [
        "controller",
        f"CONTROLLER://{cluster.nodes[1].bootstrap}",
        "CONTROLLER:PLAINTEXT",
    ]
    assert [broker[name] for name in names] == [
        "broker",
        f"PLAINTEXT://{cluster.nodes[11].bootstrap_server}",
        "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    ]
    for name in ("controller.listener.names", "controller.quorum.voters", "controller.quorum.bootstrap.servers"):
        assert broker[name] == controller[name]


def test_brokers_are_secured_without_a_listener_option():
    with running_cluster(nodes=NODES, tls="auto", sasl_user="alice=secret") as cluster:
        config = read_config(str(cluster.client_properties), "test")
        with AdminClient(bootstrap_servers=cluster.bootstrap_server, config=config) as admin:
            assert read_configs(admin, 11)["listener.security.protocol.map"] == "CONTROLLER:SASL_SSL,SASL_SSL:SASL_SSL"
        with pytest.raises(ConnectionError):
            request_metadata(cluster.nodes[11].bootstrap_server)


def test_a_fault_hits_only_the_broker_that_it_names():
    with running_cluster(nodes=NODES, fault="Metadata node=12 drop=before") as cluster:
        assert list_broker_ids(cluster, 11) == BROKER_IDS
        with pytest.raises(ConnectionError):
            list_broker_ids(cluster, 12)


def test_the_upgrade_view_takes_no_broker_for_a_running_controller():
    with running_cluster(nodes=NODES, metadata_version="4.0", register="11=4.0") as cluster:
        cluster.pause(12)
        report = UpgradeView(cluster.cluster, release_version=None).render()
    (nodes,) = (section["rows"] for section in report["sections"] if section["title"] == "Nodes")
    assert [row[:4] for row in nodes if row[0] in ("11", "12")] == [
        ("11", "non-voter", "not fetching", "4.0"),
        ("11", "broker", "unfenced", "4.4"),
        ("12", "broker", "paused", "4.4"),
    ]
