"""Tests that mock brokers join ISRs and complete reassignments while they are running."""

import pytest

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running_cluster
from mockcontroller.decisions.partitions.events import BATCH_SIZE
from tests.mock.embedded.broker_metadata import ANY_PORT, request_metadata
from tests.support.mocks.requests import create_assigned_topic, reassign
from tests.support.real_kafka.nodes import wait_until


def wait_for_replicas(server, replicas, isr):
    def matches():
        partitions = request_metadata(server, "t").topics[0].partitions
        return all(
            partition.replica_nodes == replicas and sorted(partition.isr_nodes) == isr for partition in partitions
        )

    wait_until(matches, f"the replicas are {replicas}, and {isr} are in sync")


@pytest.fixture
def three_brokers():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen=ANY_PORT, broker_session_timeout_ms=50) as cluster:
        yield cluster


@pytest.mark.extended
def test_restarted_broker_rejoins_every_isr(three_brokers):
    server = three_brokers.node(1).bootstrap_server
    # The ISR changes of this many partitions take three batches.
    create_assigned_topic(server, replicas=[3, 2], count=int(2.5 * BATCH_SIZE))
    three_brokers.kill(3)
    wait_for_replicas(server, replicas=[3, 2], isr=[2])
    three_brokers.start(3)
    wait_for_replicas(server, replicas=[3, 2], isr=[2, 3])


def test_reassignment_completes_once_its_target_runs(three_brokers):
    server = three_brokers.node(1).bootstrap_server
    create_assigned_topic(server, replicas=[1, 2])
    three_brokers.kill(3)
    assert reassign(server, replicas=[2, 3]) == ErrorCode.NONE
    wait_for_replicas(server, replicas=[2, 3, 1], isr=[1, 2])
    three_brokers.start(3)
    wait_for_replicas(server, replicas=[2, 3], isr=[2, 3])


def test_reassignment_back_to_a_running_broker_completes(three_brokers):
    server = three_brokers.node(1).bootstrap_server
    create_assigned_topic(server, replicas=[1, 2])
    reassign(server, replicas=[2, 3])
    wait_for_replicas(server, replicas=[2, 3], isr=[2, 3])

    assert reassign(server, replicas=[1]) == ErrorCode.NONE
    wait_for_replicas(server, replicas=[1], isr=[1])
