"""--real-brokers with real Kafka and a real client library."""

import pytest
import trio
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from kafkaproto.client import ClientConfig, Connection
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.config.static import read_properties
from kafkaproto.messages import FindCoordinatorRequest, FindCoordinatorResponse
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning
from mockcontroller.node import broker_probe
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader

pytestmark = pytest.mark.interop
TIMEOUT_S = 60
SECURITY = {
    "plaintext": {},
    "sasl": {"tls": "auto", "sasl_user": "alice=wonderland", "authorizer": "standard", "super_users": "User:alice"},
    "client certificates": {"tls": "auto", "override": "ssl.client.auth=required"},
}


def produce_and_consume(settings):
    producer = Producer({**settings, "transactional.id": "t"})
    producer.init_transactions(TIMEOUT_S)
    producer.begin_transaction()
    producer.produce("orders", b"first")
    producer.commit_transaction(TIMEOUT_S)
    consumer = Consumer({**settings, "group.id": "g", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    assert consumer.poll(TIMEOUT_S).value() == b"first"
    consumer.close()


@pytest.mark.parametrize("page", ["real-brokers.md", "broker-faults.md"])
def test_documented_examples_work(tmp_path, kafka_tools, page):
    kafka_tools("4.4.0")
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read((ROOT / "docs" / page).read_text("utf-8"))


def test_secured_cluster_works_with_real_brokers(make_mock_cluster, kafka_tools):
    kafka_tools("4.4.0")
    password = 'wönder "land\\'
    cluster = make_mock_cluster(
        nodes="1=4.4,2=4.4,4=4.4",
        real_brokers=2,
        topic="orders",
        tls="auto",
        authorizer="standard",
        sasl_user=["alice=wonderland", f"bob@example.org={password}"],
        super_users="User:alice",
    )
    alice = {
        "bootstrap.servers": cluster.bootstrap_server,
        "security.protocol": "SASL_SSL",
        "sasl.username": "alice",
        "sasl.password": "wonderland",
        "sasl.mechanism": "SCRAM-SHA-512",
        "ssl.ca.location": cluster.ca_file,
    }
    admin = AdminClient(alice)
    bob = {**alice, "sasl.mechanism": "PLAIN", "sasl.username": "bob@example.org", "sasl.password": password}

    check_brokers_get_the_lowest_free_ids(cluster, admin)
    cluster.elect(2)
    check_mock_listener_refers_clients_to_real_brokers(cluster, alice)
    check_internal_topics_use_both_brokers(admin)
    check_user_without_acls_is_denied(AdminClient(bob))
    check_reset_and_fork_are_rejected(cluster)


def check_brokers_get_the_lowest_free_ids(cluster, admin):
    brokers = admin.list_topics(timeout=TIMEOUT_S).brokers
    assert sorted(brokers) == [3, 5]
    assert {f"{broker.host}:{broker.port}" for broker in brokers.values()} == set(cluster.bootstrap_server.split(","))


def check_mock_listener_refers_clients_to_real_brokers(cluster, settings):
    addresses_by_node = cluster.cluster.addresses("broker")
    produce_and_consume({**settings, "bootstrap.servers": str(addresses_by_node[1])})


def check_internal_topics_use_both_brokers(admin):
    topics = admin.list_topics(timeout=TIMEOUT_S).topics
    for name in ("__consumer_offsets", "__transaction_state"):
        assert sorted(topics[name].partitions[0].isrs) == [3, 5]


def check_user_without_acls_is_denied(admin):
    assert admin.list_topics(timeout=TIMEOUT_S).topics == {}
    creations = admin.create_topics([NewTopic("denied", num_partitions=1, replication_factor=1)])
    with pytest.raises(KafkaException) as caught:
        creations["denied"].result()
    assert caught.value.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED


def check_reset_and_fork_are_rejected(cluster):
    for operation in (cluster.reset, cluster.fork):
        with pytest.raises(ValueError, match="with real brokers cannot be"):
            operation()
    assert cluster.received


async def test_oldest_release_accepts_client_certificates(kafka_tools):
    tools = kafka_tools("3.9.1")
    async with arunning(
        real_brokers=1,
        release="3.9",
        quorum="static",
        tls="auto",
        override="ssl.client.auth=required",
        authorizer="standard",
        super_users="User:CN=mock-controller,OU=mock-controller,O=mock-controller",
    ) as mock:
        arguments = "cluster-id", "--bootstrap-server", mock.bootstrap_server, "--config", mock.client_properties
        result = await trio.to_thread.run_sync(tools.cluster, *arguments)
        assert mock.cluster_id in result.stdout
        log = trio.Path(mock.cluster.ready_facts["broker_logs"]["1"])
        assert "Kafka version: 3.9." in await log.read_text()
    assert not await log.parent.exists()


@pytest.mark.parametrize("security", SECURITY)
async def test_the_fixed_address_finds_coordinators(kafka_tools, security):
    kafka_tools("4.4.0")
    async with arunning(real_brokers=1, broker_listen="127.0.0.1:0", **SECURITY[security]) as mock:
        properties = {} if security == "plaintext" else read_properties(mock.client_properties)
        config = ClientConfig.from_properties(properties)
        (address,) = mock.cluster.addresses("broker").values()
        connection = await open_connection(
            open_stream, address, config, lambda stream: Connection(stream, address, config)
        )

        async def find_coordinator(key_type):
            request = FindCoordinatorRequest(key_type=key_type, coordinator_keys=["key"])
            (coordinator,) = (await connection.request(request, FindCoordinatorResponse)).coordinators
            return coordinator

        # Key type 0 is a group, and 1 a transaction. The first lookup creates the internal topic.
        for key_type, topic in enumerate(["__consumer_offsets", "__transaction_state"]):
            assert (await find_coordinator(key_type)).error_code == ErrorCode.COORDINATOR_NOT_AVAILABLE
            await mock.wait_for(lambda topic=topic: mock.cluster.state.committed.topics.find(topic))
            coordinator = await find_coordinator(key_type)
            assert f"{coordinator.host}:{coordinator.port}" == mock.bootstrap_server
        await connection.aclose()


@pytest.mark.parametrize(("release", "security"), [("4.4", "plaintext"), ("4.4", "sasl"), ("3.9", "plaintext")])
async def test_a_broker_reports_its_offset_without_a_heartbeat(kafka_tools, monkeypatch, release, security):
    kafka_tools({"4.4": "4.4.0", "3.9": "3.9.1"}[release])
    # A slow machine must not fail the probe.
    monkeypatch.setattr(broker_probe, "_TIMEOUT_S", TIMEOUT_S)
    async with arunning(
        real_brokers=1, release=release, quorum="static", topic="orders:3", **SECURITY[security]
    ) as mock:
        image = mock.cluster.state.committed
        settings = mock.cluster.plan.real_brokers.client_properties
        broker = image.brokers[1]
        assert await broker_probe.has_applied(settings, broker, broker.epoch + 1, image.topics)
        assert not await broker_probe.has_applied(settings, broker, 2**40, image.topics)
