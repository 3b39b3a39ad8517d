"""Faults on the requests that a real broker forwards, as its clients see them."""

import pytest
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic

pytestmark = pytest.mark.interop
TIMEOUT_S = 60

OUTCOMES = {
    "error=POLICY_VIOLATION": ("POLICY_VIOLATION", False),
    'edit={"topics": {"errorCode": 7}}': ("REQUEST_TIMED_OUT", True),
    "delay=0.01": (None, True),
    "throttle_time_ms=1": (None, True),
    # The broker sends the Envelope again.
    "error=NOT_CONTROLLER": (None, True),
    "commit=fail": (None, True),
    "drop=before": (None, True),
    "drop=after": ("TOPIC_ALREADY_EXISTS", True),
    "drop=within": ("TOPIC_ALREADY_EXISTS", True),
    # The broker cannot read the response.
    "truncate=3": ("UNKNOWN", True),
    "corrupt=12": ("UNKNOWN", True),
}
"""The client's error, and whether the topic was created."""


def create_topic(admin, name):
    """Return the name of the client's error, or ``None`` on success."""
    topic = NewTopic(name, num_partitions=1, replication_factor=1)
    try:
        creations = admin.create_topics([topic], request_timeout=TIMEOUT_S)
        creations[name].result()
    except KafkaException as failure:
        return failure.args[0].name()
    return None


def test_each_action_reaches_the_client(make_mock_controller, kafka_tools):
    kafka_tools("4.4.0")
    mock = make_mock_controller(real_brokers=1)
    admin = AdminClient({"bootstrap.servers": mock.bootstrap_server, "log_level": 0})
    outcomes = {}
    for number, action in enumerate(OUTCOMES):
        name = f"topic-{number}"
        fault = mock.fault(f"CreateTopics {action}")
        error_name = create_topic(admin, name)
        is_created = any(record.NAME == "TopicRecord" and record.name == name for record in mock.records)
        outcomes[action] = (error_name, is_created)
        assert fault.hits == 1, action
    assert outcomes == OUTCOMES
    assert create_topic(admin, "last") is None
