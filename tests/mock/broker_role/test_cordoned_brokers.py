"""Tests that a cordoned mock broker gets no new replicas. The results were measured on 4.3.1 and 4.4.0."""

import pytest

from kafkaproto.messages import BrokerRegistrationChangeRecord, RegisterBrokerRecord
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import running_cluster
from mockcontroller.broker_role.replicas import LOG_DIR
from mockcontroller.decisions.broker_records import UNFENCED
from tests.mock.broker_role.cordons import alter_cordon
from tests.support.mocks.config_requests import DELETE
from tests.support.mocks.requests import create_assigned_topic, send


def running_brokers(release="4.4"):
    return running_cluster(nodes=f"1={release},2={release},3={release}", broker_listen="127.0.0.1:0")


def wait_for_cordon(cluster, broker_id, *, is_cordoned):
    cluster.wait_for(lambda: bool(cluster.cluster.state.committed.brokers[broker_id].cordoned_log_dirs) == is_cordoned)


def cordon(cluster, broker_id, value="*"):
    assert alter_cordon(cluster.nodes[broker_id].bootstrap_server, str(broker_id), value) == ErrorCode.NONE
    wait_for_cordon(cluster, broker_id, is_cordoned=True)


def create_topic(cluster, name, **fields):
    topic = {"name": name, "num_partitions": -1, "replication_factor": -1, **fields}
    return send(cluster.active.bootstrap, "CreateTopics", version=7, topics=[topic]).topics[0].error_code


def add_partition(cluster, assignments=None):
    topics = [{"name": "t", "count": 2, "assignments": assignments}]
    response = send(
        cluster.active.bootstrap, "CreatePartitions", version=3, topics=topics, timeout_ms=60_000, validate_only=True
    )
    return response.results[0].error_code


def reassign(cluster, replicas):
    topics = [{"name": "t", "partitions": [{"replicas": replicas}]}]
    response = send(cluster.active.bootstrap, "AlterPartitionReassignments", version=0, topics=topics)
    return response.responses[0].partitions[0].error_code


@pytest.mark.parametrize("value", ["*", LOG_DIR])
def test_new_replicas_avoid_a_cordoned_broker(value):
    with running_brokers() as cluster:
        cordon(cluster, 2, value)
        assert create_topic(cluster, "u", replication_factor=3) == ErrorCode.INVALID_REPLICATION_FACTOR
        assert create_topic(cluster, "u", num_partitions=6, replication_factor=2) == ErrorCode.NONE
        partitions = cluster.cluster.state.committed.topics.find("u").partitions.values()
        assert {replica for partition in partitions for replica in partition.replicas} == {1, 3}


def test_nothing_is_placed_until_one_of_the_brokers_is_uncordoned():
    with running_brokers() as cluster:
        create_assigned_topic(cluster.active.bootstrap, replicas=[1])
        for broker_id in cluster.nodes:
            cordon(cluster, broker_id)
        assert create_topic(cluster, "u") == ErrorCode.INVALID_REPLICATION_FACTOR
        assert add_partition(cluster) == ErrorCode.INVALID_REPLICATION_FACTOR

        assert alter_cordon(cluster.active.bootstrap, "3", None, DELETE) == ErrorCode.NONE
        wait_for_cordon(cluster, 3, is_cordoned=False)
        assert create_topic(cluster, "u") == ErrorCode.NONE
        assert add_partition(cluster) == ErrorCode.NONE


@pytest.mark.parametrize(("release", "code"), [("4.3", ErrorCode.NONE), ("4.4", ErrorCode.INVALID_REPLICA_ASSIGNMENT)])
def test_manual_assignment_to_a_cordoned_broker_is_rejected_from_4_4_on(release, code):
    with running_brokers(release) as cluster:
        create_assigned_topic(cluster.active.bootstrap, replicas=[1])
        cordon(cluster, 1)
        assert create_topic(cluster, "u", assignments=[{"broker_ids": [2, 1]}]) == code
        assert add_partition(cluster, [{"broker_ids": [1]}]) == code
        # Even a replica that the broker has already counts.
        assert reassign(cluster, [1, 2]) == code
        assert reassign(cluster, [2]) == ErrorCode.NONE


def test_restarted_broker_is_cordoned_before_it_is_unfenced():
    with running_brokers() as cluster:
        cordon(cluster, 2)
        cluster.stop(2)
        cluster.start(2)
        cluster.wait_for(lambda: cluster.cluster.state.committed.brokers[2].active)
        assert create_topic(cluster, "u", replication_factor=3) == ErrorCode.INVALID_REPLICATION_FACTOR

        broker_types = RegisterBrokerRecord | BrokerRegistrationChangeRecord
        *_, registration, cordoning, unfencing = (
            record for record in cluster.records if isinstance(record, broker_types) and record.broker_id == 2
        )
        assert cordoning.cordoned_log_dirs == registration.log_dirs
        assert unfencing.fenced == UNFENCED
