"""Tests the real brokers that a mock starts with ``--real-brokers`` (docs/guides/testing/real-brokers.md)."""

import pytest
import trio
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from kafkaproto.client import ClientConfig, Connection
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.config.static import read_properties
from kafkaproto.messages import FindCoordinatorRequest, FindCoordinatorResponse
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import release_of
from mockcontroller import arunning, running_cluster
from mockcontroller.node.real_brokers import probe as broker_probe
from tests.support.docs.console import Session
from tests.support.docs.pages import Reader
from tests.support.paths import ROOT
from tests.support.real_kafka.nodes import wait_until
from tests.support.releases import NEWEST

TIMEOUT_S = 60
SECURITY = {
    "plaintext": {},
    "sasl": {"tls": "auto", "sasl_user": "alice=wonderland", "authorizer": "standard", "super_users": "User:alice"},
    "client certificates": {"tls": "auto", "override": "ssl.client.auth=required"},
}
BOB_PASSWORD = 'wönder "land\\'
"""A password with characters that need escaping in a broker's config."""
# Brokers get the lowest ids that no controller has.
CONTROLLER_IDS = [1, 2, 4]
BROKER_IDS = [3, 5]
SINGLE_BROKER_ID = 1
"""The broker of a mock that has the default node id, 3000."""
# The key types of FindCoordinator.
GROUP_KEY = 0
TRANSACTION_KEY = 1
COORDINATOR_TOPICS = {GROUP_KEY: "__consumer_offsets", TRANSACTION_KEY: "__transaction_state"}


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


@pytest.mark.parametrize("page", ["setups.md", "broker-faults.md"])
def test_documented_examples_work(tmp_path, kafka_tools, page):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    # The sections are alternatives, whose servers use the same ports.
    for section in (ROOT / "docs/guides/testing" / page).read_text("utf-8").split("\n## "):
        with Session(tmp_path) as session:
            Reader(tmp_path, session).read(section)


@pytest.fixture(scope="module")
def cluster(kafka_tools):
    """A cluster with SASL_SSL. Alice is a super user, and Bob has no permissions."""
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    with running_cluster(
        nodes=",".join(f"{node_id}=4.4" for node_id in CONTROLLER_IDS),
        real_brokers=len(BROKER_IDS),
        topic="orders",
        tls="auto",
        authorizer="standard",
        sasl_user=["alice=wonderland", f"bob@example.org={BOB_PASSWORD}"],
        super_users="User:alice",
    ) as cluster:
        yield cluster


@pytest.fixture
def alice_settings(cluster):
    return {
        "bootstrap.servers": cluster.bootstrap_server,
        "security.protocol": "SASL_SSL",
        "sasl.username": "alice",
        "sasl.password": "wonderland",
        "sasl.mechanism": "SCRAM-SHA-512",
        "ssl.ca.location": cluster.ca_file,
    }


def test_brokers_get_the_lowest_free_ids(cluster, alice_settings):
    admin = AdminClient(alice_settings)
    brokers = admin.list_topics(timeout=TIMEOUT_S).brokers
    assert sorted(brokers) == BROKER_IDS
    assert {f"{broker.host}:{broker.port}" for broker in brokers.values()} == set(cluster.bootstrap_server.split(","))


def test_clients_of_a_former_leader_get_internal_topics_on_both_real_brokers(cluster, alice_settings):
    former_leader_id, new_leader_id, _ = CONTROLLER_IDS
    cluster.elect(new_leader_id)
    mock_listener = cluster.cluster.addresses("broker")[former_leader_id]

    produce_and_consume({**alice_settings, "bootstrap.servers": str(mock_listener)})

    admin = AdminClient(alice_settings)
    topics = admin.list_topics(timeout=TIMEOUT_S).topics
    for name in COORDINATOR_TOPICS.values():
        assert sorted(topics[name].partitions[0].isrs) == BROKER_IDS


def test_user_without_acls_is_denied(alice_settings):
    bob_credentials = {"sasl.mechanism": "PLAIN", "sasl.username": "bob@example.org", "sasl.password": BOB_PASSWORD}
    admin = AdminClient(alice_settings | bob_credentials)
    assert admin.list_topics(timeout=TIMEOUT_S).topics == {}
    creations = admin.create_topics([NewTopic("denied", num_partitions=1, replication_factor=1)])
    with pytest.raises(KafkaException) as caught:
        creations["denied"].result()
    assert caught.value.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED


def test_reset_and_fork_are_rejected(cluster):
    wait_until(lambda: bool(cluster.received), "a request of a broker is recorded")
    for operation in (cluster.reset, cluster.fork):
        with pytest.raises(ValueError, match="with real brokers cannot be"):
            operation()
    assert cluster.received, "a rejected reset must not clear the recorded requests"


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
        log = trio.Path(mock.cluster.ready_facts["broker_logs"][str(SINGLE_BROKER_ID)])
        assert "Kafka version: 3.9." in await log.read_text()
    assert not await log.parent.exists(), "the broker's directory is deleted when the mock stops"


def read_client_config(mock, security):
    """Read the client properties that a secured mock generates. A plaintext client needs none."""
    if security == "plaintext":
        return ClientConfig.from_properties({})
    return ClientConfig.from_properties(read_properties(mock.client_properties))


async def connect_to_broker_listener(mock, config):
    (address,) = mock.cluster.addresses("broker").values()
    return await open_connection(open_stream, address, config, lambda stream: Connection(stream, address, config))


async def find_coordinator(connection, key_type):
    request = FindCoordinatorRequest(key_type=key_type, coordinator_keys=["key"])
    response = await connection.request(request, FindCoordinatorResponse)
    (coordinator,) = response.coordinators
    return coordinator


@pytest.mark.parametrize("security", SECURITY)
async def test_broker_listener_of_the_mock_names_the_real_broker_as_coordinator(kafka_tools, security):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    async with arunning(real_brokers=1, broker_listen="127.0.0.1:0", **SECURITY[security]) as mock:
        connection = await connect_to_broker_listener(mock, read_client_config(mock, security))
        for key_type, topic in COORDINATOR_TOPICS.items():
            # The first lookup creates the internal topic.
            first_lookup = await find_coordinator(connection, key_type)
            assert first_lookup.error_code == ErrorCode.COORDINATOR_NOT_AVAILABLE
            await mock.wait_for(lambda topic=topic: mock.cluster.state.committed.topics.find(topic))
            coordinator = await find_coordinator(connection, key_type)
            assert f"{coordinator.host}:{coordinator.port}" == mock.bootstrap_server
        await connection.aclose()


@pytest.mark.parametrize(("version", "security"), [(NEWEST, "plaintext"), (NEWEST, "sasl"), ("3.9.1", "plaintext")])
async def test_probe_finds_whether_a_broker_has_applied_a_metadata_offset(kafka_tools, monkeypatch, version, security):
    kafka_tools(version)  # Skips the test if this release cannot run.
    # A slow machine must not fail the probe.
    monkeypatch.setattr(broker_probe, "_TIMEOUT_S", TIMEOUT_S)
    async with arunning(
        real_brokers=1, release=release_of(version), quorum="static", topic="orders:3", **SECURITY[security]
    ) as mock:
        image = mock.cluster.state.committed
        settings = mock.cluster.plan.real_brokers.client_properties
        broker = image.brokers[SINGLE_BROKER_ID]
        # A broker's epoch is the offset of its registration record.
        offset_after_registration = broker.epoch + 1
        offset_beyond_the_log = 2**40
        assert await broker_probe.has_applied(settings, broker, offset_after_registration, image.topics)
        assert not await broker_probe.has_applied(settings, broker, offset_beyond_the_log, image.topics)
