"""Tests what confluent-kafka's retries store after a fault of ``--proxy-brokers``."""

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from tests.support.releases import NEWEST


@pytest.fixture
def mock(make_mock_controller, kafka_tools):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    return make_mock_controller(real_brokers=1, proxy_brokers=True, topic="orders")


def read_records(mock, count):
    consumer = Consumer({"bootstrap.servers": mock.bootstrap_server, "group.id": "reader"})
    consumer.assign([TopicPartition("orders", 0, 0)])
    values = [message.value() for message in consumer.consume(count, timeout=60)]
    consumer.close()
    return values


@pytest.mark.parametrize(("idempotent", "stored"), [(False, [b"a", b"a", b"b"]), (True, [b"a", b"b"])])
def test_a_lost_response_duplicates_a_record_only_without_idempotence(mock, idempotent, stored):
    mock.fault("Produce", drop="after")
    producer = Producer({"bootstrap.servers": mock.bootstrap_server, "enable.idempotence": idempotent})
    for value in (b"a", b"b"):
        producer.produce("orders", value)
        assert producer.flush(60) == 0
    assert read_records(mock, len(stored)) == stored


def test_a_consumer_survives_not_coordinator_on_commit(mock):
    producer = Producer({"bootstrap.servers": mock.bootstrap_server})
    producer.produce("orders", b"a")
    producer.flush(60)
    consumer = Consumer({"bootstrap.servers": mock.bootstrap_server, "group.id": "g", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    mock.fault("OffsetCommit", error="NOT_COORDINATOR")
    consumer.commit(consumer.poll(60), asynchronous=False)
    assert consumer.committed([TopicPartition("orders", 0)], 60)[0].offset == 1
    consumer.close()


def test_a_transaction_survives_a_lost_end_txn_response(mock):
    mock.fault("EndTxn", drop="after")
    producer = Producer({"bootstrap.servers": mock.bootstrap_server, "transactional.id": "billing"})
    producer.init_transactions(60)
    for value in (b"first", b"second"):
        producer.begin_transaction()
        producer.produce("orders", value)
        producer.commit_transaction(60)
    assert [request.api for request in mock.received].count("EndTxn") >= 3
    assert read_records(mock, 2) == [b"first", b"second"]
