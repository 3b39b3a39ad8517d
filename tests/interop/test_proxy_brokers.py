"""--proxy-brokers with real Kafka and real client libraries."""

import subprocess
import sys
from http import HTTPStatus

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from kafkaproto.protocol.addresses import parse_addresses
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.embedded.retained_records import MAX_RETAINED_BYTES
from mockcontroller.real_kafka.process import free_port
from tests.unit.control.harness import control_port

pytestmark = pytest.mark.interop
TIMEOUT_S = 60
CONTROLLER_ID = 3000

OLD_PRODUCER = """
import sys, kafka
producer = kafka.KafkaProducer(
    bootstrap_servers=sys.argv[1], api_version=(0, 10, 0), retries=5, enable_idempotence=False,
    security_protocol="SASL_PLAINTEXT", sasl_mechanism="PLAIN", sasl_plain_username="alice", sasl_plain_password="x",
)
print(producer.send("orders", b"a").get().offset)
producer.close()
"""


@pytest.fixture
def mock(proxied_mock):
    proxied_mock.clear()
    yield proxied_mock
    proxied_mock.check_faults()
    assert not proxied_mock.cluster.faults, "a test must remove its faults"


def build_settings(mock, **settings):
    return {"bootstrap.servers": mock.bootstrap_server, "log_level": 0, **settings}


def create_topic(settings, name):
    admin = AdminClient(settings)
    topic = NewTopic(name, num_partitions=1, replication_factor=1)
    creations = admin.create_topics([topic], request_timeout=TIMEOUT_S)
    creations[name].result()


def produce(settings, topic, values):
    """The error name of each delivery, or ``None``."""
    errors = []
    producer = Producer(settings)
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error and error.name()))
    assert producer.flush(TIMEOUT_S) == 0
    return errors


def consume(settings, topic, count):
    consumer = Consumer({**settings, "group.id": "reader"})
    consumer.assign([TopicPartition(topic, partition=0, offset=0)])
    values = [message.value() for message in consumer.consume(count, TIMEOUT_S)]
    consumer.close()
    return values


def list_requests(mock, api):
    return [request for request in mock.received if request.api == api]


@pytest.mark.parametrize(
    ("name", "selector"), [("at-proxy", "delay=0.01"), ("at-controller", f"node={CONTROLLER_ID} delay=0.01")]
)
def test_a_forwarded_request_triggers_and_is_recorded_once(mock, name, selector):
    fault = mock.fault(f"CreateTopics times=always {selector}")
    create_topic(build_settings(mock), name)
    fault.remove()
    assert fault.hits == 1
    assert [request.node_id for request in list_requests(mock, "CreateTopics")] == [1]
    assert [request.node_id for request in list_requests(mock, "Envelope")] == [CONTROLLER_ID]


def test_commit_applies_to_the_forwarded_request(mock):
    fault = mock.fault("CreateTopics commit=fail")
    create_topic(build_settings(mock), "retried")
    fault.remove()
    assert fault.hits == 1
    assert len(list_requests(mock, "CreateTopics")) == 1
    assert len(list_requests(mock, "Envelope")) == 2


def test_a_fetch_fault_holds_consumers_but_not_the_metadata_replication(mock):
    fault = mock.fault("Fetch hold times=always")
    create_topic(build_settings(mock), "replicated")
    assert produce(build_settings(mock), "replicated", [b"a"]) == [None]
    assert fault.hits == 0
    consumer = Consumer(build_settings(mock, **{"group.id": "reader"}))
    consumer.assign([TopicPartition("replicated", partition=0, offset=0)])
    fault.wait()
    assert consumer.poll(0) is None
    fault.remove()
    assert consumer.poll(TIMEOUT_S).value() == b"a"
    consumer.close()
    assert {request.node_id for request in list_requests(mock, "Fetch")} == {1}


def test_holding_the_replication_makes_the_broker_lag(mock):
    fault = mock.fault(f"Fetch node={CONTROLLER_ID} hold times=always")
    fault.wait()
    create_topic(build_settings(mock), "late")
    admin = AdminClient(build_settings(mock))
    assert "late" not in admin.list_topics(timeout=TIMEOUT_S).topics
    fault.remove()
    assert produce(build_settings(mock), "late", [b"a"]) == [None]


def test_acks_0_records_arrive_in_order(mock):
    create_topic(build_settings(mock), "unacknowledged")
    # The first acknowledged record shows that the broker leads the partition.
    values = [b"%d" % number for number in range(200)]
    assert produce(build_settings(mock), "unacknowledged", values[:1]) == [None]
    produce(build_settings(mock, acks=0, **{"batch.num.messages": 1}), "unacknowledged", values[1:])
    assert consume(build_settings(mock), "unacknowledged", len(values)) == values


def test_a_rejected_produce_request_stores_nothing(mock):
    create_topic(build_settings(mock), "rejected")
    fault = mock.fault("Produce error=TOPIC_AUTHORIZATION_FAILED")
    assert produce(build_settings(mock), "rejected", [b"lost"]) == ["TOPIC_AUTHORIZATION_FAILED"]
    fault.remove()
    assert produce(build_settings(mock), "rejected", [b"kept"]) == [None]
    assert consume(build_settings(mock), "rejected", count=1) == [b"kept"]


def test_the_broker_supplies_its_range_for_an_injected_unsupported_version(mock):
    fault = mock.fault("ApiVersions error=UNSUPPORTED_VERSION", client_id="versions")
    admin = AdminClient(build_settings(mock, **{"client.id": "versions"}))
    assert list(admin.list_topics(timeout=TIMEOUT_S).brokers) == [1]
    fault.remove()
    apis = [request.api for request in mock.received if request.client_id == "versions"]
    assert apis[:2] == ["ApiVersions", "ApiVersions"]


def test_retained_record_data_is_bounded(mock):
    create_topic(build_settings(mock), "large")
    values = [bytes([number]) * 900_000 for number in range(30)]
    assert produce(build_settings(mock, **{"enable.idempotence": True}), "large", values) == [None] * len(values)
    partitions = [request.body.topic_data[0].partition_data[0] for request in list_requests(mock, "Produce")]
    assert partitions[0].records is None
    retained_bytes = sum(len(partition.records or b"") for partition in partitions)
    assert MAX_RETAINED_BYTES / 2 < retained_bytes <= MAX_RETAINED_BYTES
    assert consume(build_settings(mock), "large", len(values)) == values


def test_sasl_clients_keep_their_principal_and_permissions(make_mock_controller, kafka_tools):
    kafka_tools("4.4.0")
    mock = make_mock_controller(
        real_brokers=1,
        proxy_brokers=True,
        topic="orders",
        sasl_user=["alice=wonderland", "bob=builder"],
        authorizer="standard",
        super_users="User:alice",
    )

    check_each_mechanism_keeps_the_principal(mock)
    check_user_without_permission_is_denied(mock)
    check_invalid_password_is_rejected(mock)


def build_sasl_settings(mock, *, user, password, mechanism="PLAIN"):
    sasl = {"sasl.username": user, "sasl.password": password, "sasl.mechanism": mechanism}
    return build_settings(mock, **{"security.protocol": "SASL_PLAINTEXT", **sasl})


def check_each_mechanism_keeps_the_principal(mock):
    fault = mock.fault("Produce principal=User:alice delay=0.01 times=always")
    for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
        settings = build_sasl_settings(mock, user="alice", password="wonderland", mechanism=mechanism)
        assert produce(settings, "orders", [b"a"]) == [None]
    assert fault.hits == 3


def check_user_without_permission_is_denied(mock):
    with pytest.raises(KafkaException) as caught:
        create_topic(build_sasl_settings(mock, user="bob", password="builder"), "denied")
    assert caught.value.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert [request.principal for request in list_requests(mock, "CreateTopics")] == ["User:bob"]


def check_invalid_password_is_rejected(mock):
    errors = []
    intruder = Producer({**build_sasl_settings(mock, user="alice", password="wrong"), "error_cb": errors.append})
    while not errors:
        intruder.poll(TIMEOUT_S)
    assert errors[0].code() == KafkaError._AUTHENTICATION


def test_each_broker_has_its_own_proxy_and_replicates_without_it(make_mock_cluster, kafka_tools):
    kafka_tools("4.4.0")
    port = free_port()
    cluster = make_mock_cluster(
        nodes="3000=4.4,3001=4.4,3002=4.4",
        real_brokers=2,
        proxy_brokers=True,
        broker_listen=f"127.0.0.1:{port}",
        topic="orders:2:2",
        override="min.insync.replicas=2",
    )
    admin = AdminClient(build_settings(cluster))
    check_brokers_advertise_their_proxies(cluster, admin, first_port=port)
    check_replication_bypasses_the_proxies(cluster, admin)


def check_brokers_advertise_their_proxies(cluster, admin, *, first_port):
    addresses = parse_addresses(cluster.bootstrap_server)
    metadata = admin.list_topics(timeout=TIMEOUT_S)
    assert addresses[0].port == first_port
    assert [(metadata.brokers[node].host, metadata.brokers[node].port) for node in (1, 2)] == list(addresses)


def check_replication_bypasses_the_proxies(cluster, admin):
    """Writes that need both replicas succeed while the proxies drop every Fetch, even across a controller election."""
    resource = ConfigResource("topic", "orders")
    configs = admin.describe_configs([resource])[resource].result()
    assert configs["min.insync.replicas"].value == "2"

    fetches = cluster.fault("Fetch drop=before times=always optional")
    second_broker = cluster.fault("Produce node=2 elect=3001")
    producer = Producer(build_settings(cluster, acks="all", **{"enable.idempotence": True}))
    errors = []
    for partition in (0, 1):
        producer.produce("orders", b"a", partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(TIMEOUT_S) == 0
    assert errors == [None, None]
    assert fetches.hits == 0
    assert second_broker.hits == 1
    assert cluster.active_id == 3001
    assert {request.node_id for request in list_requests(cluster, "Produce")} == {1, 2}
    assert not list_requests(cluster.nodes[3000], "Produce")


def test_an_old_client_with_raw_sasl_tokens_reaches_the_oldest_release(make_mock_controller, kafka_tools):
    kafka_tools("3.9.1")
    mock = make_mock_controller(real_brokers=1, proxy_brokers=True, release="3.9", topic="orders", sasl_user="alice=x")
    mock.fault("Produce version=2 principal=User:alice error=NOT_LEADER_OR_FOLLOWER")
    command = [sys.executable, "-c", OLD_PRODUCER, mock.bootstrap_server]
    assert subprocess.check_output(command, text=True, timeout=TIMEOUT_S) == "0\n"
    assert {request.api_version for request in list_requests(mock, "SaslHandshake")} == {0}


def test_the_control_port_shows_proxied_requests_without_passwords(kafka_tools):
    kafka_tools("4.4.0")
    with control_port() as port:
        cluster = port.start_cluster(real_brokers=1, proxy_brokers=True, topic="orders", sasl_user="alice=wonderland")
        path = f"/clusters/{cluster['id']}"
        response = port.request("POST", f"{path}/faults", {"api": "Produce", "error": "INVALID_RECORD"})
        assert response.status == HTTPStatus.CREATED
        settings = {
            "bootstrap.servers": cluster["bootstrap_server"],
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "PLAIN",
            "sasl.username": "alice",
            "sasl.password": "wonderland",
        }
        assert produce(settings, "orders", [b"a"]) == ["INVALID_RECORD"]
        (request,) = port.request("GET", f"{path}/requests?api=Produce").body
        assert request["node"] == 1
        assert request["principal"] == "User:alice"
        assert request["errors"] == {"INVALID_RECORD": ErrorCode.INVALID_RECORD}
        authentications = port.request("GET", f"{path}/requests?api=SaslAuthenticate").body
        assert {request["body"]["authBytes"] for request in authentications} == {"[hidden]"}
