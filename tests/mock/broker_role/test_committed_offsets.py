"""Tests when mock brokers keep, reject and discard the committed offsets of a group."""

import pytest

from everyfault.admin.cluster_state import Comparison, capture_state
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running_cluster
from tests.mock.embedded.broker_metadata import ANY_PORT, parse_port
from tests.support.differential.steps import View, build_broker_registration, build_heartbeat
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.requests import create_assigned_topic, fetch, send
from tests.support.real_kafka.nodes import wait_until

MAX_METADATA_LENGTH = 4096
"""The default of offset.metadata.max.bytes, which counts characters."""


def commit(server, offset, metadata="", group="g"):
    topics = [{"name": "t", "partitions": [{"committed_offset": offset, "committed_metadata": metadata}]}]
    response = send(server, "OffsetCommit", version=8, group_id=group, topics=topics)
    return response.topics[0].partitions[0].error_code


def request_offsets(server, group="g"):
    return send(server, "OffsetFetch", version=7, group_id=group, topics=None)


def fetch_offsets(server, group="g"):
    response = request_offsets(server, group)
    assert response.error_code == ErrorCode.NONE
    return [partition.committed_offset for topic in response.topics for partition in topic.partitions]


@pytest.fixture
def mock():
    """A cluster whose only broker, 1, has the single partition of the topic ``t``."""
    with running_cluster(nodes="1=4.4", broker_listen=ANY_PORT) as mock:
        create_assigned_topic(mock.bootstrap_server, replicas=[1])
        yield mock


@pytest.fixture
def three_brokers():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen=ANY_PORT, broker_session_timeout_ms=50) as cluster:
        yield cluster


def test_offsets_survive_their_coordinator(three_brokers):
    """The hash of the group id "b" selects broker 3 of three brokers, and broker 1 of the remaining two."""
    server = three_brokers.node(1).bootstrap_server
    create_assigned_topic(server, replicas=[1])
    codes = {
        node_id: commit(three_brokers.node(node_id).bootstrap_server, offset=5, group="b") for node_id in (1, 2, 3)
    }
    assert codes == {1: ErrorCode.NOT_COORDINATOR, 2: ErrorCode.NOT_COORDINATOR, 3: ErrorCode.NONE}
    three_brokers.kill(3)
    wait_until(lambda: send(server, "FindCoordinator", version=3, key="b").node_id == 1, "the group has moved")
    assert fetch_offsets(server, "b") == [5]


def test_offsets_take_part_in_fork_and_reset(mock):
    commit(mock.bootstrap_server, offset=5)
    fork = mock.fork()
    commit(fork.bootstrap_server, offset=6)
    assert fetch_offsets(mock.bootstrap_server) == [5]
    assert fetch_offsets(fork.bootstrap_server) == [6]
    fork.reset()
    mock.reset()
    assert fetch_offsets(mock.bootstrap_server) == []
    assert fetch_offsets(fork.bootstrap_server) == [5]


def test_comparison_of_cluster_states_reports_a_changed_offset(mock):
    commit(mock.bootstrap_server, offset=5)
    expected = capture_state(mock._cluster)
    commit(mock.bootstrap_server, offset=6)
    difference = Comparison(expected, expected).difference(capture_state(mock._cluster), expected)
    assert difference == [
        'unexpected: CommittedOffset group="g" topic="t" partition=0 offset=6',
        'missing: CommittedOffset group="g" topic="t" partition=0 offset=5',
    ]


def test_long_metadata_is_rejected(mock):
    lengths = (MAX_METADATA_LENGTH, MAX_METADATA_LENGTH + 1)
    codes = [commit(mock.bootstrap_server, offset=length, metadata="é" * length) for length in lengths]
    assert codes == [ErrorCode.NONE, ErrorCode.OFFSET_METADATA_TOO_LARGE]
    assert fetch_offsets(mock.bootstrap_server) == [MAX_METADATA_LENGTH]


def join_external_broker(mock, broker_id):
    """Register and unfence a broker, which takes over from the mock's own."""
    view = View(mock.cluster_id)
    with Client(parse_port(mock.bootstrap)) as client:
        registration = client.send(build_broker_registration(broker_id).message(view), version=4)
        view.brokers[broker_id] = registration.broker_epoch
        client.send(build_heartbeat(broker_id).message(view), version=1)


def test_joining_broker_discards_the_offsets_with_a_warning(mock, caplog):
    commit(mock.bootstrap_server, offset=5)
    join_external_broker(mock, broker_id=7)
    wait_until(lambda: "offsets of 1 group(s) are discarded" in caplog.text, "the warning is logged")
    assert request_offsets(mock.bootstrap_server).error_code == ErrorCode.NOT_COORDINATOR
    assert fetch(mock.bootstrap_server, wait_ms=0) == ErrorCode.NOT_LEADER_OR_FOLLOWER
