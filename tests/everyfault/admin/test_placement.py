"""Tests that every-fault compares replica placement only where the client chose it.

every-fault runs the nodes 3000 to 3002. Node 3000 leads, so it is the one that ``kill`` crashes.
"""

import pytest

from everyfault.cases.outcomes import Outcome
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import every_fault
from tests.everyfault.broker_clients import (
    BROKER_OPTIONS,
    get_server,
    read_metadata,
    wait_until_dead_brokers_are_fenced,
)
from tests.support.mocks.requests import send


def judge_creation(choose_layout):
    """Return the result of a client that creates a topic after a kill.

    ``choose_layout`` gets the sorted ids of the unfenced brokers, and returns the topic's fields for CreateTopics.
    """

    def create(mock):
        read_metadata(mock)
        wait_until_dead_brokers_are_fenced(mock)
        brokers = sorted(broker.node_id for broker in read_metadata(mock).brokers)
        topics = [{"name": "t", **choose_layout(brokers)}]
        response = send(get_server(mock), "CreateTopics", version=7, topics=topics, timeout_ms=9000)
        assert response.topics[0].error_code == ErrorCode.NONE

    (result,) = every_fault(create, faults="kill@Metadata#1", **BROKER_OPTIONS).results
    return result


def test_replicas_that_the_controller_chose_are_not_compared():
    result = judge_creation(lambda _: {"num_partitions": 3, "replication_factor": 2})
    assert result.outcome == Outcome.SAME
    assert result.difference == []


@pytest.mark.extended
def test_different_replication_factor_is_a_false_success():
    result = judge_creation(lambda brokers: {"num_partitions": 1, "replication_factor": len(brokers)})
    assert result.outcome is Outcome.FALSE_SUCCESS
    assert result.difference == ['different: PartitionRecord partition=0 topic="t": replicationFactor is 2, expected 3']


def test_different_explicit_assignment_is_a_false_success():
    # CreateTopics requires both counts to be -1 beside an assignment.
    unset_counts = {"num_partitions": -1, "replication_factor": -1}
    result = judge_creation(lambda brokers: {**unset_counts, "assignments": [{"broker_ids": brokers[:1]}]})
    assert result.outcome is Outcome.FALSE_SUCCESS
    assert "replicas is [3001], expected [3000]" in result.difference[0]
