"""--real-brokers with real Kafka and a real client library."""

import pytest
import trio
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from mockcontroller import arunning
from tests.unit.docs.console import ROOT, Session
from tests.unit.docs.pages import Reader

pytestmark = pytest.mark.interop
TIMEOUT_S = 60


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


def test_documentation(tmp_path, kafka_tools):
    kafka_tools("4.4.0")
    with Session(tmp_path) as session:
        Reader(tmp_path, session).read((ROOT / "docs/real-brokers.md").read_text("utf-8"))


def test_secured_cluster(make_mock_cluster, kafka_tools):
    kafka_tools("4.4.0")
    password = 'wönder "land\\'
    cluster = make_mock_cluster(
        nodes="1=4.4,2=4.4,4=4.4", real_brokers=2, topic="orders", tls="auto", authorizer="standard",
        sasl_user=["alice=wonderland", f"bob@example.org={password}"], super_users="User:alice",
    )  # fmt: skip
    alice = {
        "bootstrap.servers": cluster.bootstrap_server, "security.protocol": "SASL_SSL", "sasl.username": "alice",
        "sasl.password": "wonderland", "sasl.mechanism": "SCRAM-SHA-512", "ssl.ca.location": cluster.ca_file,
    }  # fmt: skip
    admin = AdminClient(alice)
    brokers = admin.list_topics(timeout=TIMEOUT_S).brokers
    assert sorted(brokers) == [3, 5]
    assert {f"{broker.host}:{broker.port}" for broker in brokers.values()} == set(cluster.bootstrap_server.split(","))
    cluster.elect(2)
    # The mock's own broker listener refers clients to the real brokers.
    produce_and_consume({**alice, "bootstrap.servers": str(cluster.cluster.addresses("broker")[1])})
    topics = admin.list_topics(timeout=TIMEOUT_S).topics
    for name in ("__consumer_offsets", "__transaction_state"):
        assert sorted(topics[name].partitions[0].isrs) == [3, 5]

    bob = AdminClient(
        {**alice, "sasl.mechanism": "PLAIN", "sasl.username": "bob@example.org", "sasl.password": password}
    )
    assert bob.list_topics(timeout=TIMEOUT_S).topics == {}
    with pytest.raises(KafkaException) as caught:
        bob.create_topics([NewTopic("denied", 1, 1)])["denied"].result()
    assert caught.value.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED

    for operation in (cluster.reset, cluster.fork):
        with pytest.raises(ValueError, match="with real brokers cannot be"):
            operation()
    assert cluster.received


async def test_oldest_release_with_client_certificates(kafka_tools):
    tools = kafka_tools("3.9.1")
    async with arunning(
        real_brokers=1, release="3.9", quorum="static", tls="auto", override="ssl.client.auth=required",
        authorizer="standard", super_users="User:CN=mock-controller,OU=mock-controller,O=mock-controller",
    ) as mock:  # fmt: skip
        arguments = "cluster-id", "--bootstrap-server", mock.bootstrap_server, "--config", mock.client_properties
        assert mock.cluster_id in (await trio.to_thread.run_sync(tools.cluster, *arguments)).stdout
        log = trio.Path(mock.cluster.ready_facts["broker_logs"]["1"])
        assert "Kafka version: 3.9." in await log.read_text()
    assert not await log.parent.exists()
