"""Tests that a running cluster gains and loses nodes."""

import pytest

from kafkaproto.client import ClientConfig
from kafkaproto.client.blocking import AdminClient
from mockcontroller import running_cluster
from tests.support.adjacent_ports import reserve_adjacent_addresses
from tests.support.mocks.control_port import control_port
from tests.support.mocks.layouts import describe_quorum, separate_roles
from tests.support.mocks.requests import send

THREE_NODES = "1=4.4,2=4.4,3=4.4"


@pytest.fixture
def cluster(make_mock_cluster):
    return make_mock_cluster(nodes=separate_roles(), topic="orders:3:3")


def test_added_controller_registers_and_observes(cluster):
    node = cluster.add("4=4.4/roles=controller")

    assert node.bootstrap in cluster.bootstrap.split(",")
    assert list(cluster.registrations) == [1, 2, 3, 4]
    voters, observers = describe_quorum(cluster)
    assert list(voters) == [1, 2, 3]
    assert 4 in observers
    assert send(node.bootstrap, "DescribeCluster", 1, endpoint_type=2).controller_id == 1
    assert [request.api for request in node.received] == ["DescribeCluster"]


@pytest.mark.parametrize("nodes", [THREE_NODES, separate_roles()])
def test_added_broker_serves_and_takes_replicas(make_mock_cluster, nodes):
    cluster = make_mock_cluster(nodes=nodes)
    node = cluster.add("14=4.4/roles=broker/broker-rack=d")

    assert node.bootstrap_server in cluster.bootstrap_server.split(",")
    assert 14 not in cluster.registrations
    topic = {"name": "new", "num_partitions": -1, "replication_factor": -1}
    topic["assignments"] = [{"partition_index": 0, "broker_ids": [14]}]
    assert send(node.bootstrap_server, "CreateTopics", 7, topics=[topic]).topics[0].error_code == 0
    brokers = send(node.bootstrap_server, "Metadata", 12).brokers
    assert (14, "d") in [(broker.node_id, broker.rack) for broker in brokers]


def test_added_node_has_the_options_and_the_security_of_the_cluster(make_mock_cluster):
    options = {"tls": "auto", "sasl_user": "alice=secret", "override": "min.insync.replicas=2", "num_partitions": 5}
    cluster = make_mock_cluster(nodes=THREE_NODES, **options)
    node = cluster.add("11=4.4/roles=broker")

    with pytest.raises(OSError, match=r"closed|reset"):
        send(node.bootstrap_server, "Metadata", 12)
    config = ClientConfig.from_file(cluster.client_properties)
    with AdminClient(bootstrap_servers=node.bootstrap_server, config=config) as admin:
        assert admin.describe_cluster().cluster_id == cluster.cluster_id
    added, first = (cluster.cluster.nodes[node_id].config for node_id in (11, 1))
    assert (added.configs, added.values["num_partitions"]) == (first.configs, 5)


def test_deleted_node_leaves_its_registration_and_its_voter(cluster):
    address = cluster.nodes[3].bootstrap
    cluster.stop(3)
    cluster.delete(3)

    assert address not in cluster.bootstrap.split(",")
    assert list(cluster.registrations) == [1, 2, 3]
    assert list(describe_quorum(cluster)[0]) == [1, 2, 3]
    with pytest.raises(ValueError, match="cannot start: node 3 is not in the cluster"):
        cluster.start(3)


def test_controller_with_a_replaced_disk_keeps_its_address_but_is_no_voter(cluster):
    address = cluster.nodes[3].bootstrap
    cluster.stop(3)
    cluster.delete(3)

    assert cluster.add("3=4.4/roles=controller").bootstrap == address

    voters, observers = describe_quorum(cluster)
    assert voters[3] != observers[3]
    cluster.kill(2)
    with pytest.raises(ValueError, match="no majority"):
        cluster.elect(1)


@pytest.mark.parametrize(("has_new_leader", "error_code"), [(False, 0), (True, 7)])
def test_old_directory_id_becomes_a_dead_voter_under_the_leader_that_has_seen_it(cluster, has_new_leader, error_code):
    voter = {"cluster_id": None, "voter_id": 3, "voter_directory_id": describe_quorum(cluster)[0][3]}
    cluster.stop(3)
    cluster.delete(3)
    node = cluster.add("3=4.4/roles=controller")
    assert send(cluster.active.bootstrap, "RemoveRaftVoter", 0, **voter).error_code == 0
    if has_new_leader:
        cluster.elect(2)

    listeners = [{"name": "CONTROLLER", "host": node.host, "port": node.port}]
    assert send(cluster.active.bootstrap, "AddRaftVoter", 0, listeners=listeners, **voter).error_code == error_code

    with pytest.raises(ValueError, match="can't lead"):
        cluster.elect(3)


def test_broker_with_a_replaced_disk_registers_another_directory(cluster):
    old_directories = cluster.backend.committed.brokers[13].log_dirs
    cluster.stop(13)
    cluster.delete(13)
    assert cluster.backend.committed.brokers[13].fenced

    cluster.add("13=4.4/roles=broker")

    broker = cluster.backend.committed.brokers[13]
    assert not broker.fenced
    assert broker.log_dirs != old_directories


def test_controller_of_a_static_quorum_observes_until_the_others_list_it(make_mock_cluster):
    cluster = make_mock_cluster(nodes=THREE_NODES, quorum="static")
    cluster.add("4=4.4")

    assert cluster.backend.plan.get_node(4).static_voters == (1, 2, 3, 4)
    voters, observers = describe_quorum(cluster)
    assert (list(voters), list(observers)) == ([1, 2, 3], [4])


def test_added_node_has_no_metadata_without_a_leader(make_mock_cluster):
    cluster = make_mock_cluster(nodes=THREE_NODES, killed="2,3")
    node = cluster.add("4=4.4")
    assert (
        send(node.bootstrap, "ApiVersions", 3, client_software_name="a", client_software_version="1").finalized_features
        == []
    )

    cluster.start(2)
    cluster.wait_for(lambda: 4 in cluster.registrations)


def test_held_commits_stay_held_under_an_added_leader(cluster):
    cluster.hold_commits()
    cluster.add("4=4.4/roles=controller")
    assert 4 not in cluster.registrations
    assert cluster.cluster.committer_of(4).holding

    cluster.release_commits()
    cluster.wait_for(lambda: 4 in cluster.registrations)


def test_fault_can_name_an_added_node_but_not_a_deleted_one(cluster):
    cluster.fault("Metadata", hold=True, optional=True)
    node = cluster.add("4=4.4/roles=controller")
    node.fault("DescribeCluster", error="UNKNOWN_SERVER_ERROR")
    assert send(node.bootstrap, "DescribeCluster", 1, endpoint_type=2).error_code == -1

    cluster.kill(4)
    cluster.delete(4)
    with pytest.raises(ValueError, match="4"):
        cluster.fault("DescribeCluster", hold=True, node=4)


def test_added_node_takes_the_next_port_that_no_node_has_had():
    first_address, _ = reserve_adjacent_addresses()
    with running_cluster(nodes="1=4.4,2=4.4", listen=first_address) as cluster:
        second_port = cluster.nodes[2].port
        cluster.kill(2)
        assert second_port < cluster.add("3=4.4").port < second_port + 1000
        cluster.start(2)


def test_reset_restores_exactly_the_first_nodes(cluster):
    addresses = (cluster.bootstrap, cluster.bootstrap_server)
    added = cluster.add("4=4.4/roles=broker+controller")
    for node_id in (2, 11):
        cluster.stop(node_id)
        cluster.delete(node_id)
    cluster.add("11=4.4/roles=controller")

    cluster.reset()

    assert (cluster.bootstrap, cluster.bootstrap_server) == addresses
    assert list(cluster.nodes) == [1, 2, 3, 11, 12, 13]
    assert list(cluster.registrations) == [1, 2, 3]
    with pytest.raises(ConnectionRefusedError):
        send(added.bootstrap, "ApiVersions", 0)
    assert cluster.add("4=4.4").bootstrap == added.bootstrap


def test_fork_has_the_nodes_that_its_original_has_now(cluster):
    cluster.add("4=4.4/roles=controller")
    cluster.stop(3)
    cluster.delete(3)

    forked = cluster.fork()
    forked.add("3=4.4/roles=controller")

    assert sorted(forked.nodes) == [1, 2, 3, 4, 11, 12, 13]
    voters, observers = describe_quorum(forked)
    assert voters[3] != observers[3]


@pytest.mark.parametrize(
    ("options", "entry", "message"),
    [
        ({}, "2=4.4", "cannot add: node 2 is running"),
        ({"killed": "2"}, "2=4.4", "cannot add: node 2 is down"),
        ({}, "4", "expected ID=RELEASE"),
        ({}, "4=4.4,5=4.4", "expected one node"),
        ({}, 4, "expected one node"),
        ({}, "4=9.9", "unknown release"),
        ({}, "4=4.4/roles=observer", "expected broker, controller or both"),
        ({}, "4=4.0", "node 4 cannot start: .* which is finalized"),
        ({"voters": "1,2,3,4"}, "4=4.4", "node 4 is a voter that runs elsewhere"),
        ({"quorum": "static"}, "4=4.4/static-voters=1+2+3", "must have its own id"),
        ({"quorum": "static"}, "4=4.4/roles=broker/static-voters=1+4", "only the broker role"),
    ],
)
def test_node_that_cannot_join_is_rejected_and_changes_nothing(make_mock_cluster, options, entry, message):
    cluster = make_mock_cluster(nodes=THREE_NODES, **options)
    before = (cluster.bootstrap, cluster.records)
    with pytest.raises(ValueError, match=message):
        cluster.add(entry)
    assert (cluster.bootstrap, cluster.records) == before


def test_only_a_node_that_is_down_and_not_the_last_controller_can_be_deleted(make_mock_cluster):
    cluster = make_mock_cluster(nodes="1=4.4,11=4.4/roles=broker")
    with pytest.raises(ValueError, match="cannot delete: node 11 is running"):
        cluster.delete(11)
    cluster.stop(1)
    with pytest.raises(ValueError, match="node 1 is the last controller"):
        cluster.delete(1)


def test_control_port_adds_nodes_to_a_single_one_and_deletes_them():
    with control_port() as port:
        port.start_cluster(node_id=1)
        status, described = port.request("POST", "/clusters/1/nodes", {"node": "2=4.4"})
        assert (status, list(described["nodes"])) == (201, ["1", "2"])
        assert port.request("POST", "/clusters/1/nodes", {"node": "2=4.4"}).status == 409
        for body in ({}, {"node": "3"}, {"id": 3}):
            assert port.request("POST", "/clusters/1/nodes", body).status == 400

        assert port.request("DELETE", "/clusters/1/nodes/2").status == 409
        assert port.request("POST", "/clusters/1/nodes/2/stop").status == 200
        assert port.request("DELETE", "/clusters/1/nodes/2").status == 204
        assert [node["id"] for node in port.request("GET", "/clusters/1/state").body["nodes"]] == [1]


def test_data_directory_takes_no_further_node(tmp_path):
    with control_port("token") as port:
        port = port._replace(token="token")
        port.start_cluster(data_dir=str(tmp_path / "data"))
        status, body = port.request("POST", "/clusters/1/nodes", {"node": "2=4.4"})
    assert status == 409
    assert "belongs to one node" in body["error"]
