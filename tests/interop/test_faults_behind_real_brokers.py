"""Injects faults into the requests that a real broker forwards to the mock, and observes the client."""

import json
from typing import NamedTuple

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic

from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks import forwarding_outcomes
from tests.support.mocks.requests import send
from tests.support.releases import NEWEST

TIMEOUT_S = 60
TIMED_OUT_EDIT = json.dumps({"topics": {"errorCode": ErrorCode.REQUEST_TIMED_OUT}})


class Outcome(NamedTuple):
    client_error: str | None
    topic_created: bool


SUCCESS = Outcome(client_error=None, topic_created=True)
OUTCOMES = {
    # The broker passes the response on.
    "error=POLICY_VIOLATION": Outcome("POLICY_VIOLATION", topic_created=False),
    f"edit={TIMED_OUT_EDIT}": Outcome("REQUEST_TIMED_OUT", topic_created=True),
    "delay=0.01": SUCCESS,
    "throttle_time_ms=1": SUCCESS,
    # The first attempt changes nothing, and the broker sends the Envelope again.
    "error=NOT_CONTROLLER": SUCCESS,
    "commit=fail": SUCCESS,
    "drop=before": SUCCESS,
    # The first attempt creates the topic, but its response is lost, and the broker sends the Envelope again.
    "drop=after": Outcome("TOPIC_ALREADY_EXISTS", topic_created=True),
    "drop=within": Outcome("TOPIC_ALREADY_EXISTS", topic_created=True),
    # The broker cannot read a response in which this many bytes are missing or damaged.
    "truncate=3": Outcome("UNKNOWN", topic_created=True),
    "corrupt=12": Outcome("UNKNOWN", topic_created=True),
}
"""The expected outcome of each fault action. docs/reference/faults.md defines the actions."""


def create_topic(admin, name):
    """Create a topic, and return librdkafka's name for the error, or ``None`` on success."""
    topic = NewTopic(name, num_partitions=1, replication_factor=1)
    try:
        creations = admin.create_topics([topic], request_timeout=TIMEOUT_S)
        creations[name].result()
    except KafkaException as failure:
        return failure.args[0].name()
    return None


def test_each_fault_action_has_the_expected_outcome_at_the_client(make_mock_controller, kafka_tools):
    kafka_tools(NEWEST)  # Skips or fails the test if real Kafka cannot run.
    mock = make_mock_controller(real_brokers=1)
    admin = AdminClient({"bootstrap.servers": mock.bootstrap_server, "log_level": 0})
    outcomes = {}
    for number, action in enumerate(OUTCOMES):
        name = f"topic-{number}"
        fault = mock.fault(f"CreateTopics {action}")
        error_name = create_topic(admin, name)
        is_created = any(record.NAME == "TopicRecord" and record.name == name for record in mock.records)
        outcomes[action] = Outcome(error_name, topic_created=is_created)
        assert fault.hits == 1, action
    assert outcomes == OUTCOMES
    assert create_topic(admin, "last") is None, "the broker must still forward requests after the last fault"


def test_a_real_broker_has_the_outcomes_that_the_mock_broker_is_tested_for(make_mock_controller, newest_kafka):
    specs = dict(enumerate(forwarding_outcomes.OUTCOMES, start=9000))
    mock = make_mock_controller(real_brokers=1, register=[f"{controller_id}=4.0" for controller_id in specs])
    outcomes = {}
    for controller_id, spec in specs.items():
        mock.fault(spec)
        try:
            response = send(mock.bootstrap_server, "UnregisterController", version=0, controller_id=controller_id)
            error = response.error_code
        except ConnectionError:
            error = None
        outcomes[spec] = forwarding_outcomes.Outcome(error, forwarding_outcomes.is_unregistered(mock, controller_id))
    assert outcomes == forwarding_outcomes.OUTCOMES
