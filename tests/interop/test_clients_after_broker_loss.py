"""Tests that confluent-kafka's producers and consumers survive the loss of a real broker."""

from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient

from tests.support.releases import NEWEST


@pytest.fixture
def mock(make_mock_controller, kafka_tools):
    kafka_tools(NEWEST)  # Skips the test if this release cannot run.
    return make_mock_controller(real_brokers=3, topic="orders:1:3", override="min.insync.replicas=2")


@pytest.fixture
def producer(mock):
    return Producer({"bootstrap.servers": mock.bootstrap_server, "acks": "all", "enable.idempotence": True})


def join_group(mock):
    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "session.timeout.ms": 6000}
    consumer = Consumer({"bootstrap.servers": mock.bootstrap_server, **settings})
    consumer.subscribe(["orders"])
    return closing(consumer)


def find_leader(client):
    return client.list_topics("orders", timeout=60).topics["orders"].partitions[0].leader


def test_no_record_is_lost_with_its_leader(mock, producer):
    leader_id = find_leader(producer)
    for number in range(1000):
        producer.produce("orders", str(number))
        if number == 300:
            assert producer.flush(60) == 0
        if number == 600:
            mock.kill(leader_id)
    assert producer.flush(60) == 0
    with join_group(mock) as consumer:
        assert [int(record.value()) for record in consumer.consume(1000, 60)] == list(range(1000))


def test_a_group_survives_its_coordinator(mock, producer):
    producer.produce("orders", b"before")
    admin = AdminClient({"bootstrap.servers": mock.bootstrap_server})
    with join_group(mock) as consumer:
        consumer.commit(consumer.poll(60), asynchronous=False)
        group = admin.describe_consumer_groups(["billing"])["billing"].result()
        mock.kill(group.coordinator.id)
    producer.produce("orders", b"after")
    assert producer.flush(60) == 0
    with join_group(mock) as successor:
        assert successor.poll(60).value() == b"after"


def test_a_controlled_shutdown_moves_the_leader_first(mock, producer):
    leader_id = find_leader(producer)
    mock.stop(leader_id)
    assert find_leader(producer) not in (leader_id, -1)
    mock.start(leader_id)
