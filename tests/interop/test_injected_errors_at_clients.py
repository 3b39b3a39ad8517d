"""Real clients handle an error that is injected at a proxied broker like an error of the broker itself.

A fault with ``where`` fails every matching request as a whole. A fault with ``item`` fails only the matching partition.
``times=None`` keeps a fault active until it is removed. See docs/reference/faults.md.
"""

import subprocess
import sys

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType

from mockcontroller.embedded.handle import FaultNotTriggeredError
from tests.support.real_kafka.java_programs import run_java
from tests.support.releases import NEWEST

RELEASE = NEWEST
TIMEOUT_S = 60
BROKER_ID = 1
"""The id that the mock gives to its first real broker."""
VALUES = {0: b"first", 1: bytes(range(256)) * 100, 2: b"third"}
"""The record value of each partition. Partition 1 has every byte value, which exposes any conversion of the records."""

PYTHON_CONSUMER = """
import sys, kafka
consumer = kafka.KafkaConsumer(bootstrap_servers=sys.argv[1], auto_offset_reset="none")
partition = kafka.TopicPartition(sys.argv[2], 1)
consumer.assign([partition])
consumer.seek(partition, 0)
try:
    next(consumer)
except kafka.errors.KafkaError as error:
    print(type(error).__name__)
consumer.close()
"""

# The producer lingers until the flush, so all partitions are in one request.
PYTHON_PRODUCER = """
import sys, kafka
producer = kafka.KafkaProducer(bootstrap_servers=sys.argv[1], linger_ms=30_000, batch_size=100_000)
values = map(bytes.fromhex, sys.argv[3:])
deliveries = [producer.send(sys.argv[2], value, partition=partition) for partition, value in enumerate(values)]
producer.flush()
print(*(delivery.succeeded() for delivery in deliveries))
producer.close()
"""


@pytest.fixture
def mock(proxied_mock):
    """The shared mock, without earlier faults and requests. The test fails if it leaves a fault untriggered."""
    proxied_mock.clear()
    yield proxied_mock
    proxied_mock.check_faults()


@pytest.fixture
def settings(mock):
    return {"bootstrap.servers": mock.bootstrap_server, "log_level": 0}


@pytest.fixture
def topic(settings, request):
    """A topic with one record in each partition."""
    name = f"topic-{request.node.name}".replace("[", "-").removesuffix("]")
    admin = AdminClient(settings)
    new_topic = NewTopic(name, num_partitions=len(VALUES), replication_factor=1)
    creations = admin.create_topics([new_topic], request_timeout=TIMEOUT_S)
    creations[name].result()
    produce_values(settings, name)
    return name


def produce_values(settings, topic):
    """Produce VALUES, and check that each is delivered."""
    errors = {}

    def record_delivery(error, message):
        errors[message.partition()] = error

    producer = Producer({**settings, "compression.type": "gzip"})
    for partition, value in VALUES.items():
        producer.produce(topic, value, partition=partition, on_delivery=record_delivery)
    assert producer.flush(TIMEOUT_S) == 0
    assert errors.keys() == VALUES.keys()
    assert all(error is None for error in errors.values()), errors


def run_kafka_python(program, mock, *arguments):
    """Run a program and return its output words. A subprocess is used, since importing kafka-python raises warnings."""
    command = [sys.executable, "-c", program, mock.bootstrap_server, *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=TIMEOUT_S, check=True).stdout.split()


def test_librdkafka_reports_an_offset_out_of_range_for_each_partition(mock, settings, topic):
    fault = mock.fault("Fetch error=OFFSET_OUT_OF_RANGE times=always")
    with Consumer({**settings, "group.id": topic, "auto.offset.reset": "error"}) as consumer:
        consumer.assign([TopicPartition(topic, partition, offset=0) for partition in VALUES])
        events = consumer.consume(len(VALUES), TIMEOUT_S)
    fault.remove()
    errors = {event.partition(): event.error().code() for event in events}
    assert errors == dict.fromkeys(VALUES, KafkaError._AUTO_OFFSET_RESET)


def test_kafka_python_raises_for_an_offset_out_of_range(mock, topic):
    fault = mock.fault("Fetch error=OFFSET_OUT_OF_RANGE times=always")
    assert run_kafka_python(PYTHON_CONSUMER, mock, topic) == ["OffsetOutOfRangeError"]
    fault.remove()


@pytest.mark.parametrize(
    ("api", "client"), [("Metadata", "producer"), ("Fetch", "consumer"), ("ShareFetch", "share-consumer")]
)
def test_java_raises_for_an_unauthorized_topic(mock, kafka_tools, topic, api, client):
    fault = mock.fault(api, error="TOPIC_AUTHORIZATION_FAILED", where={"topics": [{"name": topic}]}, times=None)
    exceptions = run_java(kafka_tools(RELEASE), "ClientErrors.java", [f"{client} {mock.bootstrap_server} {topic}"])
    fault.remove()
    assert exceptions == ["TopicAuthorizationException"]


def test_a_topic_error_is_not_triggered_by_a_request_for_all_topics(mock, settings):
    mock.fault("Metadata error=LEADER_NOT_AVAILABLE")
    assert list(AdminClient(settings).list_topics(timeout=TIMEOUT_S).brokers) == [BROKER_ID]
    with pytest.raises(FaultNotTriggeredError, match="named no item that can carry LEADER_NOT_AVAILABLE"):
        mock.check_faults()


def assert_produced_in_one_request(mock):
    [request] = [request for request in mock.received if request.api == "Produce"]
    [topic_data] = request.json["topicData"]
    assert len(topic_data["partitionData"]) == len(VALUES)


def test_the_other_partitions_of_a_produce_are_written(mock, settings, topic):
    mock.clear()  # Forget the Produce requests of the `topic` fixture.
    fault = mock.fault("Produce", error="INVALID_RECORD", item={"name": topic, "partitionData": [{"index": 0}]})
    successes = run_kafka_python(PYTHON_PRODUCER, mock, topic, *(value.hex() for value in VALUES.values()))
    fault.remove()
    assert successes == ["False", "True", "True"]
    assert_produced_in_one_request(mock)
    with Consumer({**settings, "group.id": topic}) as consumer:
        # The failed partition still has only the fixture's record. The others have a new one at offset 1.
        assert consumer.get_watermark_offsets(TopicPartition(topic, partition=0), TIMEOUT_S) == (0, 1)
        consumer.assign([TopicPartition(topic, partition, offset=1) for partition in VALUES])
        records = consumer.consume(num_messages=2, timeout=TIMEOUT_S)
    assert {record.partition(): record.value() for record in records} == {1: VALUES[1], 2: VALUES[2]}


def test_the_other_partitions_of_a_fetch_are_read(mock, settings, topic):
    item = {"topic": topic, "partitions": [{"partition": 2}]}
    fault = mock.fault("Fetch", error="OFFSET_OUT_OF_RANGE", item=item, times=None)
    with Consumer({**settings, "group.id": topic, "auto.offset.reset": "error", "check.crcs": True}) as consumer:
        consumer.assign([TopicPartition(topic, partition, offset=0) for partition in VALUES])
        events = consumer.consume(len(VALUES), TIMEOUT_S)
    fault.remove()
    outcomes = {event.partition(): event.error().code() if event.error() else event.value() for event in events}
    assert outcomes == {**VALUES, 2: KafkaError._AUTO_OFFSET_RESET}


def test_the_other_partitions_of_an_offset_commit_are_committed(mock, settings, topic):
    item = {"name": topic, "partitions": [{"partitionIndex": 1}]}
    fault = mock.fault("OffsetCommit", error="OFFSET_METADATA_TOO_LARGE", item=item, times=None)
    with Consumer({**settings, "group.id": topic}) as consumer:
        offsets = [TopicPartition(topic, partition, offset=1) for partition in VALUES]
        with pytest.raises(KafkaException, match="OFFSET_METADATA_TOO_LARGE"):
            consumer.commit(offsets=offsets, asynchronous=False)
        committed = consumer.committed(offsets, TIMEOUT_S)
    fault.remove()
    assert [result.partition for result in committed if result.offset == 1] == [0, 2]


def start_share_group_at_earliest(settings, *, group_id):
    earliest = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
    group = ConfigResource(ResourceType.GROUP, group_id, incremental_configs=[earliest])
    admin = AdminClient(settings)
    admin.incremental_alter_configs([group])[group].result()


def assert_share_consumer_gets_each_record_once(settings, topic):
    start_share_group_at_earliest(settings, group_id=topic)
    records = []
    with ShareConsumer({**settings, "group.id": topic}) as consumer:
        consumer.subscribe([topic])
        while len(records) < len(VALUES):
            batch = consumer.poll(TIMEOUT_S)
            assert batch
            records += batch
    assert {record.partition(): record.value() for record in records} == VALUES
    assert [record.delivery_count() for record in records] == [1] * len(VALUES)


def test_a_share_consumer_recovers_from_a_retriable_error_of_one_partition(mock, settings, topic):
    partition = {"name": topic, "partitions": [{"partitionIndex": 1}]}
    fault = mock.fault("ShareFetch", error="NOT_LEADER_OR_FOLLOWER", item=partition)
    assert_share_consumer_gets_each_record_once(settings, topic)
    fault.remove()


def test_a_share_consumer_recovers_from_a_retriable_error_of_all_partitions(mock, settings, topic):
    partition = {"name": topic, "partitions": [{"partitionIndex": 1}]}
    fault = mock.fault("ShareFetch", error="NOT_LEADER_OR_FOLLOWER", where={"topics": [partition]})
    assert_share_consumer_gets_each_record_once(settings, topic)
    fault.remove()
