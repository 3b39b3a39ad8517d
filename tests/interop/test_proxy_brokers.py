"""Tests that ``--proxy-brokers`` records and injects faults into a client's requests to a real broker.

docs/reference/faults.md describes the syntax of faults.
"""

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient

from mockcontroller.embedded.retained_records import MAX_RETAINED_BYTES
from tests.support.real_kafka.proxy_clients import (
    DELIVERED,
    TIMEOUT_S,
    build_settings,
    consume,
    create_topic,
    list_requests,
    produce,
)

CONTROLLER_ID = 3000
"""The id that a mock has by default."""
BROKER_ID = 1
"""Real brokers get the lowest free ids."""


@pytest.fixture
def mock(proxied_mock):
    """A mock with one proxied broker, and no recorded requests. The tests share it, so each uses its own topic."""
    proxied_mock.clear()
    yield proxied_mock
    proxied_mock.check_faults()
    assert not proxied_mock.cluster.faults, "a test must remove its faults"


@pytest.mark.parametrize(
    ("topic", "selector"), [("at-proxy", "delay=0.01"), ("at-controller", f"node={CONTROLLER_ID} delay=0.01")]
)
def test_forwarded_request_triggers_a_fault_once_and_is_recorded_once(mock, topic, selector):
    fault = mock.fault(f"CreateTopics times=always {selector}")
    create_topic(build_settings(mock), topic)
    fault.remove()
    assert fault.hits == 1
    assert [request.node_id for request in list_requests(mock, "CreateTopics")] == [BROKER_ID]
    assert [request.node_id for request in list_requests(mock, "Envelope")] == [CONTROLLER_ID]


def test_broker_forwards_a_request_again_after_a_failed_commit(mock):
    fault = mock.fault("CreateTopics commit=fail")
    create_topic(build_settings(mock), "retried")
    fault.remove()
    assert fault.hits == 1
    assert len(list_requests(mock, "CreateTopics")) == 1
    assert len(list_requests(mock, "Envelope")) == 2


def test_a_fetch_fault_holds_consumers_but_not_the_metadata_replication(mock):
    fault = mock.fault("Fetch hold times=always")
    create_topic(build_settings(mock), "replicated")
    assert produce(build_settings(mock), "replicated", [b"a"]) == [DELIVERED]
    assert fault.hits == 0
    consumer = Consumer(build_settings(mock, **{"group.id": "reader"}))
    consumer.assign([TopicPartition("replicated", partition=0, offset=0)])
    fault.wait()
    assert consumer.poll(0) is None
    fault.remove()
    assert consumer.poll(TIMEOUT_S).value() == b"a"
    consumer.close()
    assert {request.node_id for request in list_requests(mock, "Fetch")} == {BROKER_ID}


def test_holding_the_replication_makes_the_broker_lag(mock):
    fault = mock.fault(f"Fetch node={CONTROLLER_ID} hold times=always")
    fault.wait()
    create_topic(build_settings(mock), "late")
    admin = AdminClient(build_settings(mock))
    assert "late" not in admin.list_topics(timeout=TIMEOUT_S).topics
    fault.remove()
    assert produce(build_settings(mock), "late", [b"a"]) == [DELIVERED]


def test_acks_0_records_arrive_in_order(mock):
    create_topic(build_settings(mock), "unacknowledged")
    # The first acknowledged record shows that the broker leads the partition.
    values = [b"%d" % number for number in range(200)]
    assert produce(build_settings(mock), "unacknowledged", values[:1]) == [DELIVERED]
    produce(build_settings(mock, acks=0, **{"batch.num.messages": 1}), "unacknowledged", values[1:])
    assert consume(build_settings(mock), "unacknowledged", len(values)) == values


def test_a_rejected_produce_request_stores_nothing(mock):
    create_topic(build_settings(mock), "rejected")
    fault = mock.fault("Produce error=TOPIC_AUTHORIZATION_FAILED")
    assert produce(build_settings(mock), "rejected", [b"lost"]) == ["TOPIC_AUTHORIZATION_FAILED"]
    fault.remove()
    assert produce(build_settings(mock), "rejected", [b"kept"]) == [DELIVERED]
    assert consume(build_settings(mock), "rejected", count=1) == [b"kept"]


def test_client_retries_api_versions_after_an_injected_unsupported_version(mock):
    fault = mock.fault("ApiVersions error=UNSUPPORTED_VERSION", client_id="versions")
    admin = AdminClient(build_settings(mock, **{"client.id": "versions"}))
    assert list(admin.list_topics(timeout=TIMEOUT_S).brokers) == [BROKER_ID]
    fault.remove()
    apis = [request.api for request in mock.received if request.client_id == "versions"]
    assert apis[:2] == ["ApiVersions", "ApiVersions"]


def test_retained_record_data_is_bounded(mock):
    create_topic(build_settings(mock), "large")
    value_bytes = 900_000  # Below the default limit of 1 MB for a record.
    values = [bytes([number]) * value_bytes for number in range(30)]
    assert len(values) * value_bytes > MAX_RETAINED_BYTES
    assert produce(build_settings(mock, **{"enable.idempotence": True}), "large", values) == [DELIVERED] * len(values)
    partitions = [request.body.topic_data[0].partition_data[0] for request in list_requests(mock, "Produce")]
    assert partitions[0].records is None, "the oldest data is dropped"
    retained_bytes = sum(len(partition.records or b"") for partition in partitions)
    assert MAX_RETAINED_BYTES / 2 < retained_bytes <= MAX_RETAINED_BYTES
    assert consume(build_settings(mock), "large", len(values)) == values
