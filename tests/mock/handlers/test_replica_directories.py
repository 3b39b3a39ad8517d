"""AssignReplicasToDirs, and the partitions of a log directory that goes offline.

The expected results are those of a real 4.4.0 controller: docs/dev/kafka-behaviour.md, §12.
Numbers in the calls of ``cluster`` are broker ids. Its topic is "t", and the first replica leads at the start.
"""

import uuid

import pytest

from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import (
    AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse,
    ConfigRecord,
)
from kafkaproto.messages.assign_replicas_to_dirs_request import DirectoryData, PartitionData, TopicData
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS, UNFENCED, draw_uuid
from tests.support.mocks.config_requests import TOPIC
from tests.support.mocks.controller_harness import running_controller

from .partitions import (
    Cluster,
    build_change,
)

HEALTHY_DIRECTORY = uuid.UUID(int=1001)
FAILING_DIRECTORY = uuid.UUID(int=1002)


async def assign_directory(cluster, directory_id, *, index):
    """Assign broker 1's replica of a partition to a directory, and return the partition's error code."""
    topic = TopicData(topic_id=cluster.partition().topic_id, partitions=[PartitionData(partition_index=index)])
    directory = DirectoryData(id=directory_id, topics=[topic])
    request = AssignReplicasToDirsRequest(broker_id=1, broker_epoch=cluster.epochs[1], directories=[directory])
    response = await cluster.peer.send(AssignReplicasToDirsResponse, request)
    return response.directories[0].topics[0].partitions[0].error_code


@pytest.fixture
async def jbod_cluster():
    """Two partitions on brokers 1 and 2. Their leader, broker 1, has two log directories."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, log_dirs=[HEALTHY_DIRECTORY, FAILING_DIRECTORY])
        await cluster.start(2)
        await cluster.create([1, 2], [1, 2])
        cluster.take_records()
        yield cluster


async def test_only_a_new_directory_assignment_writes_a_record(jbod_cluster):
    assert await assign_directory(jbod_cluster, HEALTHY_DIRECTORY, index=0) == ErrorCode.NONE
    assert await assign_directory(jbod_cluster, FAILING_DIRECTORY, index=1) == ErrorCode.NONE
    assert [list(fields) for _, fields in jbod_cluster.take_records()] == [["partition_id", "directories"]] * 2

    assert await assign_directory(jbod_cluster, FAILING_DIRECTORY, index=1) == ErrorCode.NONE
    assert jbod_cluster.take_records() == []


async def test_directory_assignment_of_an_unknown_partition_is_rejected(jbod_cluster):
    assert await assign_directory(jbod_cluster, HEALTHY_DIRECTORY, index=9) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    assert jbod_cluster.take_records() == []


async def test_offline_directory_moves_only_the_partitions_assigned_to_it(jbod_cluster):
    await assign_directory(jbod_cluster, HEALTHY_DIRECTORY, index=0)
    await assign_directory(jbod_cluster, FAILING_DIRECTORY, index=1)
    jbod_cluster.take_records()

    assert await jbod_cluster.send_heartbeat(1, offline_log_dirs=[FAILING_DIRECTORY]) == UNFENCED
    assert jbod_cluster.take_records() == [
        build_change(partition_id=1, isr=[2], leader=2),
        ("BrokerRegistrationChange", {"log_dirs": [HEALTHY_DIRECTORY]}),
    ]


@pytest.mark.parametrize(("release", "eligible_replicas"), [("4.2", []), ("4.3", [2])])
async def test_directory_assignment_clears_the_elr_before_4_3(release, eligible_replicas):
    """Broker 2 is an eligible leader replica, because it left the ISR while that fell below the minimum."""
    directory = draw_uuid()
    async with running_controller(CLUSTER_OPTIONS, release=release) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, log_dirs=[directory, draw_uuid()])
        await cluster.start(2)
        await cluster.create([1, 2])
        config = ConfigRecord(resource_type=TOPIC, resource_name="t", name="min.insync.replicas", value="2")
        await peer.controller.append(PendingBatch.data(config))
        assert await cluster.alter_isr(1) == ErrorCode.NONE
        assert cluster.partition().eligible_leader_replicas == [2]

        await assign_directory(cluster, directory, index=0)

        assert (cluster.partition().eligible_leader_replicas or []) == eligible_replicas
