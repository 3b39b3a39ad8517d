"""N2: the mock changes partitions as a real 4.4.0 controller does when brokers come and go (kafka-behaviour, §12).

``tests/golden/test_nodes.py`` replays whole recordings, and ``tests/differential/test_partitions.py`` compares the mock
with a real controller.
"""

import uuid
from contextlib import asynccontextmanager

import pytest
import trio

from kafkaproto.messages import (
    AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse,
    ConfigRecord,
    CreatePartitionsRequest,
    CreatePartitionsResponse,
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
    UnregisterBrokerRequest,
    UnregisterBrokerResponse,
)
from kafkaproto.messages.assign_replicas_to_dirs_request import DirectoryData, PartitionData, TopicData
from kafkaproto.messages.create_partitions_request import CreatePartitionsAssignment, CreatePartitionsTopic
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.log import PendingBatch
from tests.unit.controller.harness import running_controller

from .broker_requests import CLUSTER_OPTIONS, SHUT_DOWN, UNFENCED, draw_uuid
from .config_requests import BROKER, SET, TOPIC, alter_configs
from .partitions import Cluster
from .topic_requests import build_topic, create_topics

SESSION_S = 9
ENDLESS_SESSION_MS = 1_000_000
NO_LEADER = -1
RECOVERED = 0
RECOVERING = 1
PREFERRED_ELECTION = 0
UNCLEAN_ELECTION = 1
HEALTHY_DIRECTORY = uuid.UUID(int=1001)
FAILING_DIRECTORY = uuid.UUID(int=1002)

FENCE_RECORD = ("BrokerRegistrationChange", {"fenced": 1})
UNFENCE_RECORD = ("BrokerRegistrationChange", {"fenced": -1})
SHUTDOWN_RECORD = ("BrokerRegistrationChange", {"in_controlled_shutdown": 1})


def build_change(partition_id=0, **fields):
    """Return a PartitionChangeRecord in the form of `Cluster.take_records`."""
    return "PartitionChange", {"partition_id": partition_id, **fields}


@asynccontextmanager
async def run_cluster(*, brokers, replicas, **options):
    """Run a controller with these brokers and one partition. The records of that setup are already taken."""
    async with running_controller(CLUSTER_OPTIONS, **options) as peer:
        cluster = Cluster(peer)
        await cluster.start(*brokers)
        await cluster.create(replicas)
        cluster.take_records()
        yield cluster


async def expire_all_sessions_but(cluster, broker_id):
    await trio.sleep(SESSION_S - 1)
    await cluster.send_heartbeat(broker_id)
    await trio.sleep(1.1)


async def move_leadership_to_second_replica(cluster):
    """Make broker 2 lead the replicas [1, 2], with broker 1 unfenced and in sync."""
    await cluster.send_heartbeat(1, want_fence=True)
    await cluster.send_heartbeat(1)
    assert await cluster.alter_isr(2, 1) == ErrorCode.NONE


async def lose_only_in_sync_replica(cluster):
    """Leave the replicas [1, 2] without a leader, with broker 2 unfenced but out of sync."""
    await cluster.alter_isr(1)
    await cluster.send_heartbeat(1, want_fence=True)


async def assign_directory(cluster, directory_id, *, index):
    """Assign broker 1's replica of a partition to a directory, and return the partition's error code."""
    topic = TopicData(topic_id=cluster.partition().topic_id, partitions=[PartitionData(partition_index=index)])
    directory = DirectoryData(id=directory_id, topics=[topic])
    request = AssignReplicasToDirsRequest(broker_id=1, broker_epoch=cluster.epochs[1], directories=[directory])
    response = await cluster.peer.send(AssignReplicasToDirsResponse, request)
    return response.directories[0].topics[0].partitions[0].error_code


async def create_partitions(cluster, *, count, assignments=(), name="t", validate_only=False):
    """Raise a topic's number of partitions to ``count``, and return the error code."""
    entries = [CreatePartitionsAssignment(broker_ids=replicas) for replicas in assignments]
    topic = CreatePartitionsTopic(name=name, count=count, assignments=entries or None)
    request = CreatePartitionsRequest(topics=[topic], timeout_ms=1000, validate_only=validate_only)
    response = await cluster.peer.send(CreatePartitionsResponse, request, version=3)
    return response.results[0].error_code


async def test_expired_session_moves_leadership_before_the_broker_is_fenced(autojump_clock):
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await expire_all_sessions_but(cluster, broker_id=2)

        assert cluster.take_records() == [build_change(isr=[2], leader=2), FENCE_RECORD]


async def test_last_in_sync_replica_stays_eligible_and_leads_when_it_returns(autojump_clock):
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await expire_all_sessions_but(cluster, broker_id=2)
        cluster.take_records()

        await trio.sleep(SESSION_S)
        offline = build_change(isr=[], leader=NO_LEADER, eligible_leader_replicas=[2], last_known_elr=[2])
        assert cluster.take_records() == [offline, FENCE_RECORD]

        # Broker 1 is not eligible, so its return elects no leader.
        assert await cluster.send_heartbeat(1) == UNFENCED
        assert cluster.take_records() == [UNFENCE_RECORD]

        assert await cluster.send_heartbeat(2) == UNFENCED
        broker_record, (_, changed_fields) = cluster.take_records()
        assert broker_record == UNFENCE_RECORD
        assert changed_fields["isr"] == [2]
        assert changed_fields["leader"] == 2
        partition = cluster.partition()
        assert partition.leader_epoch == 3
        assert partition.partition_epoch == 3
        assert partition.eligible_leader_replicas is None


async def test_controlled_shutdown_waits_until_every_broker_has_read_the_new_leader():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        assert await cluster.send_heartbeat(1, want_shut_down=True) == UNFENCED
        assert cluster.take_records() == [SHUTDOWN_RECORD, build_change(isr=[2], leader=2)]
        change_offset = len(cluster.peer.records) - 1

        await cluster.send_heartbeat(2, offset=change_offset)
        await cluster.send_heartbeat(3, offset=change_offset - 1)
        assert await cluster.send_heartbeat(1, want_shut_down=True) == UNFENCED

        await cluster.send_heartbeat(3, offset=change_offset)
        assert await cluster.send_heartbeat(1, want_shut_down=True) == SHUT_DOWN
        assert cluster.take_records() == [FENCE_RECORD]


async def test_broker_that_leads_nothing_shuts_down_at_once():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        assert await cluster.send_heartbeat(3, want_shut_down=True) == SHUT_DOWN


async def test_brokers_that_shut_down_are_fenced_again_when_their_sessions_expire(autojump_clock):
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        # Broker 1 leads, so its shutdown completes only after the others have read the new leader.
        await cluster.send_heartbeat(1, want_shut_down=True)
        await cluster.send_heartbeat(2)
        await cluster.send_heartbeat(3)
        assert await cluster.send_heartbeat(1, want_shut_down=True) == SHUT_DOWN
        await cluster.send_heartbeat(3, want_shut_down=True)
        cluster.take_records()

        await expire_all_sessions_but(cluster, broker_id=2)

        assert cluster.take_records() == [FENCE_RECORD, FENCE_RECORD]


@pytest.mark.parametrize(
    ("reports_previous_epoch", "records_before_registration", "recovery_state"),
    [
        pytest.param(True, [], RECOVERED, id="clean shutdown"),
        pytest.param(False, ["PartitionChange"], RECOVERING, id="crash"),
    ],
)
async def test_returning_leader_must_recover_only_after_a_crash(
    reports_previous_epoch, records_before_registration, recovery_state, autojump_clock
):
    """A broker that does not report its previous epoch may have lost records, so it stops being eligible."""
    async with running_controller(CLUSTER_OPTIONS) as peer:
        cluster = Cluster(peer)
        directories = [draw_uuid()]
        await cluster.start(1, log_dirs=directories)
        await cluster.create([1])
        await trio.sleep(SESSION_S + 0.1)
        cluster.take_records()
        previous_epoch = cluster.epochs[1] if reports_previous_epoch else -1

        await cluster.start(1, log_dirs=directories, previous_broker_epoch=previous_epoch)

        names = [name for name, _ in cluster.take_records()]
        assert names == [*records_before_registration, "RegisterBroker", "BrokerRegistrationChange", "PartitionChange"]
        partition = cluster.partition()
        assert partition.leader == 1
        assert partition.isr == [1]
        assert partition.leader_recovery_state == recovery_state


async def test_unregistering_a_broker_moves_its_leaderships():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await cluster.peer.send(UnregisterBrokerResponse, UnregisterBrokerRequest(broker_id=1))

        assert cluster.take_records() == [build_change(isr=[2], leader=2), ("UnregisterBroker", {})]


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


async def test_repeated_isr_change_writes_one_record():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2, 3]) as cluster:
        assert await cluster.alter_isr(1, 2) == ErrorCode.NONE
        assert await cluster.alter_isr(1, 2) == ErrorCode.NONE

        assert cluster.take_records() == [build_change(isr=[1, 2])]


@pytest.mark.parametrize(
    ("isr", "fields", "expected_error"),
    [
        pytest.param([1, 2], {"sender": 9}, ErrorCode.STALE_BROKER_EPOCH, id="unknown sender"),
        pytest.param([1, 2], {"sender": 2}, ErrorCode.INVALID_REQUEST, id="sender is a follower"),
        pytest.param([1, 2], {"leader_epoch": 1}, ErrorCode.NOT_CONTROLLER, id="future leader epoch"),
        pytest.param([1, 2], {"leader_epoch": -1}, ErrorCode.FENCED_LEADER_EPOCH, id="old leader epoch"),
        pytest.param([1, 2], {"partition_epoch": 0}, ErrorCode.INVALID_UPDATE_VERSION, id="old partition epoch"),
        pytest.param([2, 3], {}, ErrorCode.INVALID_REQUEST, id="ISR without the leader"),
        pytest.param([1, 2], {"leader_recovery_state": RECOVERING}, ErrorCode.INVALID_REQUEST, id="recovering again"),
    ],
)
async def test_invalid_isr_change_is_rejected(isr, fields, expected_error):
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2, 3]) as cluster:
        await cluster.alter_isr(1, 2)

        assert await cluster.alter_isr(*isr, **fields) == expected_error


async def test_fenced_broker_cannot_join_the_isr():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2, 3]) as cluster:
        await cluster.send_heartbeat(3, want_fence=True)

        assert await cluster.alter_isr(1, 2, 3) == ErrorCode.INELIGIBLE_REPLICA


@pytest.mark.parametrize(
    ("replicas", "keep_replication_factor", "expected_error"),
    [
        pytest.param(None, False, ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, id="nothing to cancel"),
        pytest.param([3, 9], False, ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="unknown broker"),
        pytest.param([3], True, ErrorCode.INVALID_REPLICATION_FACTOR, id="other replication factor"),
    ],
)
async def test_invalid_reassignment_is_rejected(replicas, keep_replication_factor, expected_error):
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        assert await cluster.reassign(replicas, keep_replication_factor=keep_replication_factor) == expected_error


async def test_reassignment_in_progress_lists_the_new_replicas_first():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        assert await cluster.reassign([3, 2]) == ErrorCode.NONE

        request = ListPartitionReassignmentsRequest(topics=None)
        response = await cluster.peer.send(ListPartitionReassignmentsResponse, request)

        (reassignment,) = response.topics[0].partitions
        assert reassignment.replicas == [3, 2, 1]
        assert reassignment.adding_replicas == [3]
        assert reassignment.removing_replicas == [1]


async def test_reassignment_removes_the_old_leader_once_the_new_replica_is_in_sync():
    async with run_cluster(brokers=[1, 2, 3], replicas=[1, 2]) as cluster:
        await cluster.reassign([3, 2])

        assert await cluster.alter_isr(1, 2, 3) == ErrorCode.NEW_LEADER_ELECTED

        partition = cluster.partition()
        assert partition.replicas == [3, 2]
        assert partition.isr == [2, 3]
        assert partition.leader == 3
        assert partition.adding_replicas == []


async def test_cancelled_reassignment_restores_the_old_replicas_in_id_order():
    async with run_cluster(brokers=[1, 2, 3], replicas=[3, 2]) as cluster:
        assert await cluster.reassign([1]) == ErrorCode.NONE

        assert await cluster.reassign(None) == ErrorCode.NONE

        assert cluster.partition().replicas == [2, 3]


@pytest.mark.parametrize(
    ("election_type", "expected_error"),
    [
        (PREFERRED_ELECTION, ErrorCode.ELECTION_NOT_NEEDED),
        (UNCLEAN_ELECTION, ErrorCode.ELECTION_NOT_NEEDED),
        pytest.param(7, ErrorCode.INVALID_REQUEST, id="unknown type"),
    ],
)
async def test_election_for_a_healthy_partition_is_rejected(election_type, expected_error):
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        assert await cluster.elect(election_type) == expected_error


async def test_preferred_election_fails_while_the_first_replica_is_fenced():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await cluster.send_heartbeat(1, want_fence=True)

        assert await cluster.elect(PREFERRED_ELECTION) == ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE


async def test_preferred_election_chooses_the_first_replica():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await move_leadership_to_second_replica(cluster)

        assert await cluster.elect(PREFERRED_ELECTION) == ErrorCode.NONE

        assert cluster.partition().leader == 1


async def test_unclean_election_chooses_an_out_of_sync_replica_that_must_recover():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        await lose_only_in_sync_replica(cluster)
        assert cluster.partition().leader == NO_LEADER

        assert await cluster.elect(UNCLEAN_ELECTION) == ErrorCode.NONE

        assert cluster.partition().leader == 2
        assert cluster.partition().leader_recovery_state == RECOVERING


@pytest.mark.parametrize(("options", "interval_s"), [({}, 300), ({"leader_imbalance_check_interval_seconds": 5}, 5)])
async def test_preferred_replica_leads_again_after_the_check_interval(options, interval_s, autojump_clock):
    options = {**options, "broker_session_timeout_ms": ENDLESS_SESSION_MS}
    async with run_cluster(brokers=[1, 2], replicas=[1, 2], **options) as cluster:
        await move_leadership_to_second_replica(cluster)

        await trio.sleep(interval_s - 1)
        assert cluster.partition().leader == 2

        await trio.sleep(2)
        assert cluster.partition().leader == 1


async def test_leader_stays_if_automatic_rebalancing_is_disabled(autojump_clock):
    options = {"auto_leader_rebalance_enable": False, "broker_session_timeout_ms": ENDLESS_SESSION_MS}
    async with run_cluster(brokers=[1, 2], replicas=[1, 2], **options) as cluster:
        await move_leadership_to_second_replica(cluster)

        # This is more than two default check intervals.
        await trio.sleep(700)

        assert cluster.partition().leader == 2


async def test_periodic_unclean_election_runs_once_the_topic_allows_it(autojump_clock):
    options = {"unclean_leader_election_interval_ms": 5000, "broker_session_timeout_ms": ENDLESS_SESSION_MS}
    async with run_cluster(brokers=[1, 2], replicas=[1, 2], **options) as cluster:
        await lose_only_in_sync_replica(cluster)
        await trio.sleep(6)
        assert cluster.partition().leader == NO_LEADER

        change = ("unclean.leader.election.enable", "true", SET)
        assert await alter_configs(cluster.peer, TOPIC, "t", change) == ErrorCode.NONE
        await trio.sleep(5)

        assert cluster.partition().leader == 2
        assert cluster.partition().isr == [2]


async def test_new_topic_gets_the_default_partition_count_and_replication_factor():
    async with running_controller(CLUSTER_OPTIONS, num_partitions=3, default_replication_factor=2) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)

        assert await create_topics(peer, build_topic("t", partitions=-1, replicas=-1)) == [ErrorCode.NONE]

        assert [cluster.partition(index).replicas for index in range(3)] == [[1, 2], [2, 1], [1, 2]]


@pytest.mark.parametrize(
    ("arguments", "expected_error"),
    [
        pytest.param({"count": 1}, ErrorCode.INVALID_PARTITIONS, id="no increase"),
        pytest.param({"count": 2, "name": "u"}, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, id="unknown topic"),
        pytest.param({"count": 3, "assignments": [[1, 2]]}, ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="few assignments"),
        pytest.param({"count": 2, "assignments": [[1]]}, ErrorCode.INVALID_REPLICA_ASSIGNMENT, id="few replicas"),
        pytest.param({"count": 3, "validate_only": True}, ErrorCode.NONE, id="validate only"),
    ],
)
async def test_invalid_or_validate_only_create_partitions_writes_nothing(arguments, expected_error):
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        assert await create_partitions(cluster, **arguments) == expected_error

        assert cluster.take_records() == []


async def test_added_partitions_alternate_their_first_replica():
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        assert await create_partitions(cluster, count=3) == ErrorCode.NONE

        assert [fields["replicas"] for _, fields in cluster.take_records()] == [[2, 1], [1, 2]]


async def test_non_numeric_default_min_isr_does_not_prevent_an_election():
    """A controller accepts any text as the value of a broker config."""
    async with run_cluster(brokers=[1, 2], replicas=[1, 2]) as cluster:
        assert await alter_configs(cluster.peer, BROKER, "", ("min.insync.replicas", "abc", SET)) == ErrorCode.NONE

        await cluster.send_heartbeat(1, want_fence=True)

        assert cluster.partition().leader == 2
