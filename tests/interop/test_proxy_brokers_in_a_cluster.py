"""Tests ``--proxy-brokers`` with two real brokers that replicate a topic.

docs/reference/faults.md describes the syntax of faults.
"""

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, ConfigResource

from kafkaproto.protocol.addresses import parse_addresses
from kafkaproto.records import Record, encode_batch
from mockcontroller import running_cluster
from mockcontroller.real_kafka.process import reserve_port
from tests.support.mocks.requests import send
from tests.support.real_kafka.proxy_clients import TIMEOUT_S, build_settings, list_requests
from tests.support.releases import NEWEST

CONTROLLER_ID = 3000
"""The id that a mock has by default."""
BROKER_ID = 1
"""Real brokers get the lowest free ids."""
SECOND_BROKER_ID = 2
NEXT_LEADER_ID = 3001


@pytest.fixture(scope="module")
def first_port():
    """The port that is requested for the first proxy."""
    return reserve_port()


@pytest.fixture(scope="module")
def cluster(kafka_tools, first_port):
    """Three controllers and two proxied brokers. The topic has two partitions, each with a replica on both."""
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with running_cluster(
        nodes=f"{CONTROLLER_ID}=4.4,{NEXT_LEADER_ID}=4.4,3002=4.4",
        real_brokers=2,
        proxy_brokers=True,
        broker_listen=f"127.0.0.1:{first_port}",
        topic="orders:2:2",
        override="min.insync.replicas=2",
    ) as cluster:
        yield cluster


@pytest.fixture
def admin(cluster):
    return AdminClient(build_settings(cluster))


def test_each_broker_advertises_its_own_proxy(cluster, admin, first_port):
    addresses = parse_addresses(cluster.bootstrap_server)
    metadata = admin.list_topics(timeout=TIMEOUT_S)
    assert addresses[0].port == first_port
    brokers = [metadata.brokers[BROKER_ID], metadata.brokers[SECOND_BROKER_ID]]
    assert [(broker.host, broker.port) for broker in brokers] == list(addresses)


def test_injected_leader_error_has_the_hint_of_the_real_broker(cluster):
    servers = dict(zip((BROKER_ID, SECOND_BROKER_ID), cluster.bootstrap_server.split(","), strict=True))
    leader_id = cluster.find_leader("orders", 0)
    leader_server = servers.pop(leader_id)
    (other_server,) = servers.values()
    topics = [{"name": "orders", "partition_data": [{"index": 0, "records": encode_batch([Record(b"v")])}]}]

    def produce():
        response = send(other_server, "Produce", version=10, acks=1, topic_data=topics)
        (result,) = response.responses[0].partition_responses
        return result.error_code, result.current_leader, response.node_endpoints

    real = produce()
    fault = cluster.fault("Produce error=NOT_LEADER_OR_FOLLOWER")
    assert produce() == real
    assert fault.hits == 1
    _, leader, (endpoint,) = real
    assert leader.leader_id == leader_id
    assert f"{endpoint.host}:{endpoint.port}" == leader_server


def test_replication_bypasses_the_proxies(cluster, admin):
    """Writes that need both replicas succeed while the proxies drop every Fetch, even across a controller election."""
    resource = ConfigResource("topic", "orders")
    configs = admin.describe_configs([resource])[resource].result()
    assert configs["min.insync.replicas"].value == "2"

    dropped_fetches = cluster.fault("Fetch drop=before times=always optional")
    election = cluster.fault(f"Produce node={SECOND_BROKER_ID} elect={NEXT_LEADER_ID}")
    producer = Producer(build_settings(cluster, acks="all", **{"enable.idempotence": True}))
    errors = []
    for partition in (0, 1):
        producer.produce("orders", b"a", partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(TIMEOUT_S) == 0
    assert errors == [None, None]
    assert dropped_fetches.hits == 0
    assert election.hits == 1
    assert cluster.active_id == NEXT_LEADER_ID
    assert {request.node_id for request in list_requests(cluster, "Produce")} == {BROKER_ID, SECOND_BROKER_ID}
    assert not list_requests(cluster.nodes[CONTROLLER_ID], "Produce")
