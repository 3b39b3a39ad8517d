"""Tests moves of leaders and coordinators, pauses, rolls, and restarts with changes, on real brokers.

The tests of a class share a cluster, and leave its brokers running and in sync.
"""

import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http import HTTPStatus
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from kafkaproto.messages import (
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    DescribeTransactionsRequest,
    DescribeTransactionsResponse,
    FetchRequest,
    FetchResponse,
    ListOffsetsRequest,
    ListOffsetsResponse,
)
from kafkaproto.messages.fetch_request import FetchPartition, FetchTopic
from kafkaproto.messages.list_offsets_request import ListOffsetsPartition, ListOffsetsTopic
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running
from mockcontroller.node.cluster import RealBrokerError
from mockcontroller.real_kafka.quorum_member import send_request
from tests.support.mocks.control_port import ControlPortClient, control_port
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST

TIMEOUT_S = 60
TWO_BROKERS = {"real_brokers": 2, "topic": "orders:1:2", "broker_session_timeout_ms": 6000}
SLOTS = "max.incremental.fetch.session.cache.slots"
OLD_RELEASE = "4.0"


@pytest.fixture(scope="module", autouse=True)
def _require_kafka(kafka_tools):
    kafka_tools(NEWEST)


def address_of(mock, broker_id):
    return Address.parse(mock.bootstrap_server.split(",")[broker_id - 1])


def registration_of(mock, broker_id):
    return mock.cluster.state.committed.brokers[broker_id]


def list_offset(mock, broker_id):
    """Return a broker's result for the end of the partition."""
    topic = ListOffsetsTopic(name="orders", partitions=[ListOffsetsPartition(partition_index=0, timestamp=-1)])
    request = ListOffsetsRequest(replica_id=-1, topics=[topic])
    return send_request(address_of(mock, broker_id), request, 6, ListOffsetsResponse).topics[0].partitions[0]


def describe_group(mock, broker_id):
    request = DescribeGroupsRequest(groups=["billing"])
    return send_request(address_of(mock, broker_id), request, 5, DescribeGroupsResponse).groups[0].error_code


def describe_transaction(mock, broker_id):
    request = DescribeTransactionsRequest(transactional_ids=["relay"])
    response = send_request(address_of(mock, broker_id), request, 0, DescribeTransactionsResponse)
    return response.transaction_states[0].error_code


def fetch(mock, broker_id, session_id=0, epoch=0):
    """Send a full Fetch for epoch 0, and otherwise an incremental one without partitions."""
    topics = [] if epoch else [FetchTopic(topic="orders", partitions=[FetchPartition(partition_max_bytes=1000)])]
    request = FetchRequest(session_id=session_id, session_epoch=epoch, topics=topics)
    return send_request(address_of(mock, broker_id), request, 12, FetchResponse)


def produce(mock, value):
    producer = Producer({"bootstrap.servers": mock.bootstrap_server})
    producer.produce("orders", value)
    assert producer.flush(TIMEOUT_S) == 0


def read_last(mock):
    with closing(Consumer({"bootstrap.servers": mock.bootstrap_server, "group.id": "reader"})) as consumer:
        _, end_offset = consumer.get_watermark_offsets(TopicPartition("orders", 0), TIMEOUT_S)
        consumer.assign([TopicPartition("orders", 0, end_offset - 1)])
        return consumer.poll(TIMEOUT_S).value()


class TestBehindTheProxy:
    @pytest.fixture(scope="class")
    @staticmethod
    def mock():
        with running(**TWO_BROKERS, proxy_brokers=True, release=OLD_RELEASE, broker_rack="east") as mock:
            yield mock

    def test_a_held_request_is_rejected_after_its_leader_has_moved(self, mock):
        old_id = mock.find_leader("orders")
        held = mock.fault("ListOffsets hold")
        with ThreadPoolExecutor() as pool:
            result = pool.submit(list_offset, mock, old_id)
            held.wait()
            new_id = mock.move_leader("orders")
            held.release()
            assert result.result().error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert mock.find_leader("orders") == new_id != old_id
        assert fetch(mock, new_id).responses[0].partitions[0].error_code == ErrorCode.NONE

    @pytest.mark.parametrize(
        ("key", "describe", "loaded_code"),
        [
            ({"group": "billing"}, describe_group, ErrorCode.NONE),
            ({"transactional_id": "relay"}, describe_transaction, ErrorCode.TRANSACTIONAL_ID_NOT_FOUND),
        ],
        ids=["group", "transaction"],
    )
    def test_both_brokers_have_applied_a_move_of_the_coordinator_on_return(self, mock, key, describe, loaded_code):
        old_id = mock.find_coordinator(**key)
        assert describe(mock, old_id) == loaded_code
        for _ in range(4):
            new_id = mock.move_coordinator(**key)
            assert describe(mock, old_id) == ErrorCode.NOT_COORDINATOR
            assert describe(mock, new_id) == loaded_code
            old_id = new_id

    def test_moves_trigger_no_fault_and_are_no_requests_of_a_client(self, mock):
        mock.clear()
        fault = mock.fault("drop=before times=always optional")
        mock.move_leader("orders")
        mock.move_coordinator(group="billing")
        fault.remove()
        assert fault.hits == 0
        assert [request for request in mock.received if request.node_id != mock.node_id] == []

    @pytest.mark.parametrize(
        ("arguments", "message"),
        [
            (("orders", 0, 3), "broker 3 is not an in-sync replica of orders-0"),
            (("orders", 0, "1"), "to: expected a broker id"),
            (("orders", 1), "has no partition 1"),
            (("order",), "there is no topic 'order'"),
        ],
    )
    def test_an_impossible_move_is_rejected(self, mock, arguments, message):
        with pytest.raises(ValueError, match=message):
            mock.move_leader(*arguments)

    def test_a_paused_broker_is_fenced_and_loses_its_coordinators(self, mock):
        mock.move_coordinator(group="billing", to=2)
        mock.move_leader("orders", to=1)
        mock.pause(2)
        with pytest.raises(TimeoutError, match="orders-0 on broker 2"):
            mock.wait_until_in_sync(0)
        with pytest.raises(ValueError, match="no other in-sync replica"):
            mock.move_leader("orders")
        with pytest.raises(ValueError, match="broker 2 is paused"):
            mock.roll()

        assert mock.find_coordinator(group="billing") == 1
        assert registration_of(mock, 2).fenced
        mock.resume(2)
        mock.wait_until_in_sync(TIMEOUT_S)
        assert mock.move_coordinator(group="billing") == 2

    def test_a_failed_start_changes_nothing(self, mock):
        servers = mock.bootstrap_server
        marker = Path(mock.cluster.ready_facts["broker_logs"]["2"]).parent / "data" / ".marker"
        marker.touch()
        mock.pause(2)
        mock.kill(2)
        changes = {"new_port": True, "new_log_directory": True}
        with pytest.raises(ValueError, match="which is finalized"):
            mock.start(2, **changes, release="3.9")
        with pytest.raises(ValueError, match=r"log\.dirs: the mock sets"):
            mock.start(2, **changes, properties={"log.dirs": "data"})
        with pytest.raises(RealBrokerError, match=r"num\.io\.threads"):
            mock.start(2, **changes, release=NEWEST, properties={"num.io.threads": "many", "broker.rack": "west"})
        with ThreadPoolExecutor() as pool:
            start = pool.submit(mock.start, 2, **changes, properties={"broker.rack": "west"})
            mock.wait_for(lambda: mock.cluster.real_brokers[2].status == "starting")
            mock.kill(2)
            with pytest.raises(RealBrokerError, match="killed while it started"):
                start.result()

        mock.start(2)
        mock.wait_until_in_sync(TIMEOUT_S)
        assert marker.exists()
        assert mock.bootstrap_server == servers
        assert registration_of(mock, 2).rack == "east"
        assert mock.cluster.real_brokers[2].process.version.startswith(OLD_RELEASE)

    def test_a_broker_returns_as_another_machine(self, mock):
        produce(mock, b"replicated")
        old_address = address_of(mock, 1)
        old = registration_of(mock, 1)
        mock.pause(1)
        mock.wait_for(lambda: registration_of(mock, 1).fenced)
        mock.stop(1)

        mock.start(1, new_port=True, new_log_directory=True, release=NEWEST, properties={"broker.rack": "west"})
        mock.wait_until_in_sync(TIMEOUT_S)

        new = registration_of(mock, 1)
        assert address_of(mock, 1) != old_address
        assert address_of(mock, 1).port in [endpoint.port for endpoint in new.endpoints]
        assert new.log_dirs != old.log_dirs
        assert new.rack == "west"
        assert f"Kafka version: {NEWEST}" in mock.cluster.real_brokers[1].process.log()
        mock.move_leader("orders", to=1)
        assert read_last(mock) == b"replicated"

    def test_a_restart_turns_on_fetch_sessions(self, mock):
        mock.move_leader("orders", to=2)
        assert fetch(mock, 2).session_id == 0
        mock.kill(2)
        mock.start(2, properties={SLOTS: 1000})
        mock.wait_until_in_sync(TIMEOUT_S)
        mock.move_leader("orders", to=2)

        session_id = fetch(mock, 2).session_id
        assert session_id != 0
        mock.fault("Fetch delay=0.01")
        assert fetch(mock, 2, session_id, epoch=1).session_id == session_id
        mock.fault("Fetch error=FETCH_SESSION_ID_NOT_FOUND")
        assert fetch(mock, 2, session_id, epoch=2).error_code == ErrorCode.FETCH_SESSION_ID_NOT_FOUND
        mock.fault("Fetch drop=after")
        with pytest.raises(EOFError):
            fetch(mock, 2, session_id, epoch=2)
        assert fetch(mock, 2, session_id, epoch=2).error_code == ErrorCode.INVALID_FETCH_SESSION_EPOCH


class TestControlPort:
    @pytest.fixture(scope="class")
    @staticmethod
    def cluster():
        """A client whose paths are below that of a cluster with SASL, on the oldest release."""
        with control_port() as port:
            port.start_cluster(
                **TWO_BROKERS, release="3.9", sasl_user="alice=x", real_broker_property="2:broker.rack=b"
            )
            yield ControlPortClient(f"{port.url}/clusters/1")

    @staticmethod
    def list_registrations(cluster):
        return cluster.request("GET", "/state").body["metadata"]["RegisterBrokerRecord"]

    @pytest.mark.parametrize(
        ("path", "key"),
        [
            ("/topics/orders/partitions/0/leader", {}),
            ("/coordinator", {"group": "billing"}),
            ("/coordinator", {"transactional_id": "relay"}),
        ],
        ids=["leader", "group", "transaction"],
    )
    def test_leaders_and_coordinators_are_found_and_moved(self, cluster, path, key):
        query = path + "".join(f"?{name}={value}" for name, value in key.items())
        old = cluster.request("GET", query).body
        new = cluster.request("POST", path, key).body
        assert {old["node_id"], new["node_id"]} == {1, 2}
        assert cluster.request("GET", query).body == new
        assert cluster.request("POST", path, {**key, "to": old["node_id"]}).body == old

    @pytest.mark.parametrize("body", [{}, {"group": "a", "transactional_id": "b"}, {"group": 1}, {"groups": "a"}])
    def test_an_invalid_coordinator_key_is_rejected(self, cluster, body):
        response = cluster.request("POST", "/coordinator", body)
        assert response.status == HTTPStatus.BAD_REQUEST
        assert "group" in response.body["error"]

    def test_a_paused_broker_is_out_of_sync_until_it_resumes(self, cluster):
        assert cluster.request("POST", "/nodes/1/pause").status == HTTPStatus.OK
        assert cluster.request("GET", "/state").body["real_brokers"][0]["status"] == "paused"
        assert cluster.request("GET", "/in-sync").status == HTTPStatus.REQUEST_TIMEOUT
        assert cluster.request("POST", "/nodes/1/resume").status == HTTPStatus.OK
        response = cluster.request("POST", "/nodes/1/resume")
        assert response == (HTTPStatus.CONFLICT, {"error": "cannot resume: broker 1 is running"})
        assert cluster.request("GET", "/in-sync?wait=50").status == HTTPStatus.OK

    def test_a_start_changes_the_port_and_properties(self, cluster):
        old_servers = cluster.request("GET", "").body["bootstrap_server"]
        assert [broker["rack"] for broker in self.list_registrations(cluster)] == [None, "b"]
        cluster.request("POST", "/nodes/2/stop")
        started = cluster.request("POST", "/nodes/2/start", {"new_port": True, "properties": {"broker.rack": None}})
        new_address = cluster.request("GET", "/state").body["real_brokers"][1]["address"]
        assert new_address in started.body["bootstrap_server"].split(",")
        assert new_address not in old_servers.split(",")
        assert [broker["rack"] for broker in self.list_registrations(cluster)] == [None, None]

    def test_a_roll_restarts_each_broker_and_leaves_no_partition_without_a_leader(self, cluster):
        old_epochs = {broker["brokerEpoch"] for broker in self.list_registrations(cluster)}
        first_offset = cluster.request("GET", "/records").body[-1]["offset"] + 1

        assert cluster.request("POST", "/roll").status == HTTPStatus.OK

        assert old_epochs.isdisjoint(broker["brokerEpoch"] for broker in self.list_registrations(cluster))
        assert cluster.request("GET", "/in-sync").status == HTTPStatus.OK
        changes = cluster.request("GET", f"/records?type=PartitionChangeRecord&offset={first_offset}").body
        assert {change["data"].get("leader") for change in changes} - {None, -2} == {1, 2}


def test_a_move_elects_the_only_replica_after_it_has_lost_its_disk():
    with running(real_brokers=1, topic="orders:1:1", broker_session_timeout_ms=3000) as mock:
        for group in ("x" * 2**15, "\ud800"):
            with pytest.raises(ValueError, match="group: "):
                mock.find_coordinator(group=group)
        mock.kill(1)
        # The broker is then unfenced before the controller knows the replica's new directory.
        late_assignment = mock.fault("AssignReplicasToDirs hold")
        mock.start(1, new_log_directory=True)
        late_assignment.wait()
        partition = mock.cluster.state.committed.topics.find("orders").partitions[0]
        late_assignment.release()
        mock.wait_for(lambda: mock.cluster.state.committed.topics.find("orders").partitions[0] != partition)
        with pytest.raises(TimeoutError, match="orders-0 has no leader"):
            mock.wait_until_in_sync(0)

        assert mock.move_leader("orders") == 1
        assert list_offset(mock, 1).error_code == ErrorCode.NONE


def test_a_paused_broker_does_not_outlive_a_killed_mock():
    with subprocess.Popen([sys.executable, "-m", "mockcontroller", "serve"], stdout=subprocess.PIPE) as mock:
        try:
            port = ControlPortClient(json.loads(mock.stdout.readline())["control"])
            directory = Path(port.start_cluster(real_brokers=1)["broker_logs"]["1"]).parent
            assert port.request("POST", "/clusters/1/nodes/1/pause").status == HTTPStatus.OK
        finally:
            mock.kill()
    # The supervisor removes it only after the broker has exited.
    wait_until(lambda: not directory.exists(), "the directory is removed")
