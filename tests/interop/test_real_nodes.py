"""The same tests pass on mock nodes and on real ones. test_real_node_processes.py has what only real ones do."""

import socket

import pytest
from confluent_kafka import Producer

from kafkaproto.client import AdminError
from kafkaproto.client.blocking import AdminClient
from mockcontroller import MockOnlyError, running_cluster
from tests.support.browser import wait_for_text
from tests.support.live_page import click_action, list_enabled_actions
from tests.support.mocks.control_port import TIMEOUT_S, control_port
from tests.support.mocks.layouts import describe_quorum
from tests.support.mocks.requests import send
from tests.support.releases import NEWEST, NEWEST_RELEASE

CONTROLLERS = [f"{node_id}={NEWEST_RELEASE}/roles=controller" for node_id in (2, 1, 3)]
BROKER = f"11={NEWEST_RELEASE}/roles=broker"


@pytest.fixture(scope="module", params=["mock", "real"])
def side(request, kafka_tools):
    kafka_tools(NEWEST)
    return {"real_nodes": request.param == "real", "behaviour": "vanilla"}


@pytest.fixture(scope="class")
def shared_cluster(side):
    options = {"register": ["9990=4.0", "9991=4.1", "9992=4.2"], "topic": ["orders:2", "bills:3:1"]}
    with running_cluster(nodes=[*CONTROLLERS, BROKER], override="num.partitions=4", **options, **side) as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    shared_cluster.clear()
    yield shared_cluster
    shared_cluster.check_faults()


class TestOneCluster:
    """These tests share a cluster, and leave its nodes running."""

    def test_every_node_has_the_initial_state_at_the_start(self, cluster):
        assert cluster.active_id == 2
        assert list(cluster.registrations) == [1, 2, 3, 9990, 9991, 9992]
        assert cluster.received == []
        for address in cluster.controller_addresses.values():
            response = send(str(address), "DescribeCluster", 1, endpoint_type=2)
            assert {node.broker_id for node in response.brokers} == set(cluster.registrations)
        topics = send(cluster.bootstrap_server, "Metadata", 12, topics=None).topics
        leaders = {topic.name: [partition.leader_id for partition in topic.partitions] for topic in topics}
        assert leaders == {"orders": [11, 11], "bills": [11, 11, 11]}
        assert "NoOpRecord" not in {record.NAME for record in cluster.records}

    def test_write_is_visible_as_soon_as_its_client_has_the_response(self, cluster):
        assert send(cluster.active.bootstrap, "UnregisterController", 0, controller_id=9990).error_code == 0
        assert 9990 not in cluster.registrations
        assert cluster.records[-1] == cluster.wait_for("UnregisterControllerRecord", timeout=0)
        assert [(request.api, request.node_id) for request in cluster.received] == [("UnregisterController", 2)]
        assert cluster.active.received == cluster.received

    def test_property_reaches_the_controller(self, cluster):
        with AdminClient(bootstrap_servers=cluster.bootstrap_server) as admin:
            admin.create_topics("defaults")
        topic_id = cluster.wait_for("TopicRecord").topic_id
        assert sum(record.NAME == "PartitionRecord" and record.topic_id == topic_id for record in cluster.records) == 4

    def test_fault_rejects_a_request_at_the_client_connection(self, cluster):
        cluster.fault("UnregisterController", error="NOT_CONTROLLER")
        assert send(cluster.bootstrap_server, "UnregisterController", 0, controller_id=9991).error_code == 41
        assert 9991 in cluster.registrations

    @pytest.mark.parametrize(("fault", "stale_id"), [("Envelope", 9991), ("UnregisterController node=2", 9992)])
    def test_broker_repeats_a_write_whose_response_is_lost(self, cluster, fault, stale_id):
        cluster.fault(fault, drop="after")
        assert send(cluster.bootstrap_server, "UnregisterController", 0, controller_id=stale_id).error_code == 136
        assert [(request.api, request.node_id) for request in cluster.received] == [("UnregisterController", 11)]

    def test_fault_without_selectors_hits_no_traffic_between_nodes(self, cluster):
        fault = cluster.fault(drop="before", times=None, optional=True)
        cluster.stop(3)
        cluster.start(3)
        fault.remove()
        assert fault.hits == 0

    def test_paused_leader_is_replaced(self, cluster):
        leader_id = cluster.active_id
        cluster.pause(leader_id)
        cluster.wait_for(lambda: cluster.active_id not in (-1, leader_id))
        cluster.resume(leader_id)
        assert leader_id in cluster.nodes

    def test_resign_returns_another_leader(self, cluster):
        leader_id = cluster.active_id
        assert cluster.resign() == cluster.active_id != leader_id
        assert set(cluster.nodes) == {1, 2, 3, 11}

    def test_killed_leader_refuses_connections_and_registers_again(self, cluster):
        leader = cluster.active
        incarnation_id = cluster.registrations[leader.node_id].incarnation_id
        assert cluster.kill(leader.node_id) == -1
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((leader.host, leader.port))
        with pytest.raises(ValueError, match=f"cannot kill: node {leader.node_id} is down"):
            cluster.kill(leader.node_id)

        cluster.wait_for(lambda: cluster.active_id != -1)
        cluster.start(leader.node_id)
        assert cluster.registrations[leader.node_id].incarnation_id != incarnation_id

    def test_added_node_observes_and_keeps_its_address_with_another_disk(self, cluster):
        first = cluster.add(f"4={NEWEST_RELEASE}/roles=controller")
        first_directory_id = cluster.wait_for(lambda: describe_quorum(cluster)[1].get(4))
        with pytest.raises(ValueError, match="cannot add: node 4 is running"):
            cluster.add(f"4={NEWEST_RELEASE}/roles=controller")
        cluster.kill(4)
        cluster.delete(4)
        assert 4 in cluster.registrations

        assert cluster.add(f"4={NEWEST_RELEASE}/roles=controller").bootstrap == first.bootstrap
        with AdminClient(bootstrap_controllers=cluster.bootstrap) as admin:
            observers = admin.describe_metadata_quorum().observers
        assert {observer.directory_id for observer in observers if observer.replica_id == 4} > {first_directory_id}


def test_quorum_without_a_majority_elects_a_leader_once_a_voter_returns(side, make_mock_cluster):
    cluster = make_mock_cluster(nodes=CONTROLLERS, quorum="static", killed=[1, 3], **side)
    assert (cluster.active_id, list(cluster.nodes)) == (-1, [2])
    cluster.start(1)
    assert cluster.active_id in (1, 2)


def test_node_restarts_on_a_later_release_with_another_rack(side, kafka_tools, make_mock_controller):
    kafka_tools("4.2.1")
    options = {"roles": "broker,controller", "broker_session_timeout_ms": 3000}
    mock = make_mock_controller(release="4.2", metadata_version="3.9", **options, **side)
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin, pytest.raises(AdminError):
        admin.update_features({"metadata.version": 33})

    mock.stop(3000)
    mock.start(3000, release=NEWEST_RELEASE, properties={"broker.rack": "b"})

    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        assert [node.rack for node in admin.describe_cluster().nodes] == ["b"]
        assert admin.update_features({"metadata.version": 33}) == {"metadata.version": None}


def test_control_port_has_the_same_routes(side):
    with control_port() as port:
        cluster = port.start_cluster(release=NEWEST_RELEASE, metadata_version="4.0", register=["9990=4.0"], **side)
        assert set(cluster) - {"real_nodes"} == {"id", "bootstrap_controller", "cluster_id", "node_id"}
        upgrade = port.request("GET", "/clusters/1/upgrade").body
        assert upgrade["blocked"]
        assert "9990" in str(upgrade["obstacles"])

        assert port.request("POST", "/clusters/1/nodes", {"node": f"4={NEWEST_RELEASE}"}).status == 201
        assert port.request("POST", "/clusters/1/nodes/4/pause", {}).status == 200
        state = port.request("GET", "/clusters/1/state").body
        assert [(node["id"], node["paused"]) for node in state["nodes"]] == [(3000, False), (4, True)]
        assert (state["active_id"], state["voters"]) == (3000, [3000])

        after_reset = port.request("POST", "/clusters/1/reset", {}).body
        assert after_reset["bootstrap_controller"] == cluster["bootstrap_controller"]
        records = port.request("GET", "/clusters/1/records?type=RegisterControllerRecord").body
        assert {record["data"]["controllerId"] for record in records} == {3000, 9990}


def test_live_page_pauses_and_restarts_a_node_and_offers_only_possible_actions(side, browser):
    with control_port() as port:
        port.start_cluster(nodes=CONTROLLERS, register=["9990=4.0"], **side)
        browser.get(port.url)
        wait_for_text(browser, "#quorum", "Voters that respond: 3 of 3\nStale registrations: 9990")
        elect = [] if side["real_nodes"] else ["Elect"]
        assert list_enabled_actions(browser, 3) == ["Stop", "Kill", "Pause", *elect]

        click_action(browser, 3, "Pause")
        wait_for_text(browser, "#registrations tr", "3 paused, voter")
        click_action(browser, 1, "Stop")
        wait_for_text(browser, "#quorum", "No leader\nVoters that respond: 1 of 3")
        wait_for_text(browser, "#verdict", ": blocked")

        click_action(browser, 3, "Resume")
        click_action(browser, 1, "Start")
        wait_for_text(browser, "#quorum", "Voters that respond: 3 of 3")
        wait_for_text(browser, "#nodes tr", "running, leader")


async def test_trio_test_gets_the_same_handle(side, make_mock_controller):
    mock = await make_mock_controller(**side)
    assert await mock.kill(3000) == -1
    await mock.start(3000)
    assert list(mock.registrations) == [3000]


def test_controller_whose_list_lacks_the_leader_runs_without_registering(side, make_mock_cluster):
    cluster = make_mock_cluster(nodes=CONTROLLERS[0], quorum="static", **side)
    cluster.add(f"4={NEWEST_RELEASE}/static-voters=4+5")
    assert (list(cluster.nodes), list(cluster.registrations)) == ([2, 4], [2])


@pytest.mark.parametrize("version", [NEWEST, "3.9.1"])
def test_traffic_between_real_brokers_is_neither_recorded_nor_hit(kafka_tools, make_mock_cluster, version):
    kafka_tools(version)
    cluster = make_mock_cluster(
        nodes=f"1={version}/roles=broker+controller,2={version}/roles=broker",
        topic="orders:2:2",
        override=["transaction.state.log.num.partitions=2"],
        real_nodes=True,
    )
    fetch_fault = cluster.fault("Fetch", drop="before", times=None, optional=True)
    cluster.fault("Produce", error="NOT_LEADER_OR_FOLLOWER")

    producer = Producer({"bootstrap.servers": cluster.bootstrap_server, "transactional.id": "t", "client.id": "mine"})
    producer.init_transactions(TIMEOUT_S)
    # The second transaction can begin only once the coordinator has sent the markers of the first.
    for _ in range(2):
        producer.begin_transaction()
        for partition in range(2):
            producer.produce("orders", b"order", partition=partition)
        producer.commit_transaction(TIMEOUT_S)

    assert fetch_fault.hits == 0
    assert {request.client_id for request in cluster.received} == {"mine"}


def test_real_nodes_reject_each_call_that_needs_the_mock(newest_kafka, make_mock_cluster):
    cluster = make_mock_cluster(nodes=f"1={NEWEST_RELEASE}", real_nodes=True)
    calls = [
        lambda: cluster.elect(1),
        cluster.fork,
        cluster.roll,
        cluster.hold_commits,
        cluster.fail_commits,
        cluster.active.hold_commits,
        lambda: cluster.cluster,
        lambda: cluster.fault("UnregisterController", commit="hold"),
        lambda: cluster.add(f"2={NEWEST_RELEASE}/patched"),
        lambda: cluster.add(f"2={NEWEST_RELEASE}/api-versions=Vote=none"),
    ]
    for call in calls:
        with pytest.raises(MockOnlyError):
            call()

    cluster.kill(1)
    for changes in (
        {"free_bytes": 0},
        {"properties": {"advertised.listeners": "CONTROLLER://localhost:1"}},
        {"properties": {"controller.quorum.bootstrap.servers": "127.0.0.1:1"}},
        {"properties": {"controller.quorum.voters": "1@127.0.0.1:1"}},
    ):
        with pytest.raises(MockOnlyError):
            cluster.start(1, **changes)
