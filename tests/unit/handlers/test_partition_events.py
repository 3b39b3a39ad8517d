"""N2: what a real 4.4.0 controller writes about partitions when brokers come and go (kafka-behaviour, §12).

``tests/golden/test_nodes.py`` has whole recordings, ``tests/differential/test_partitions.py`` asks a real controller.
"""

from __future__ import annotations

import uuid

import pytest
import trio
import trio.testing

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
from kafkaproto.messages import assign_replicas_to_dirs_request as assigning
from kafkaproto.messages.create_partitions_request import CreatePartitionsAssignment, CreatePartitionsTopic
from mockcontroller.metadata.log import PendingBatch
from tests.unit.controller.harness import running

from .broker_requests import GOES, HERE, SERVES, some_id
from .config_requests import BROKER, SET, TOPIC, alter
from .partitions import Cluster
from .topic_requests import create, topic

FENCED, UNFENCED = ("BrokerRegistrationChange", {"fenced": 1}), ("BrokerRegistrationChange", {"fenced": -1})
LEAVING = ("BrokerRegistrationChange", {"in_controlled_shutdown": 1})
STAYS = (0, True, False, False)


def changed(**fields: object) -> tuple[str, dict[str, object]]:
    return "PartitionChange", {"partition_id": 0, **fields}


async def test_a_session_ends_and_others_lead(autojump_clock: trio.testing.MockClock) -> None:
    """Changes first, then the fence; the last replica stays eligible, and leads again once it returns."""
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        await cluster.create([1, 2])
        cluster.written()
        await trio.sleep(8)
        await cluster.beat(2)
        await trio.sleep(1.1)
        assert cluster.written() == [changed(isr=[2], leader=2), FENCED]
        await trio.sleep(9)
        last = changed(isr=[], leader=-1, eligible_leader_replicas=[2], last_known_elr=[2])
        assert cluster.written() == [last, FENCED]
        assert await cluster.beat(1) == SERVES
        assert cluster.written() == [UNFENCED]
        assert await cluster.beat(2) == SERVES
        (unfenced, back) = cluster.written()
        assert (unfenced, back[1]["isr"], back[1]["leader"]) == (UNFENCED, [2], 2)
        part = cluster.partition()
        assert (part.leader_epoch, part.partition_epoch, part.eligible_leader_replicas) == (3, 3, None)


async def test_a_stop_waits_until_the_others_know(autojump_clock: trio.testing.MockClock) -> None:
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2, 3)
        await cluster.create([1, 2])
        for one in (1, 2, 3):
            await cluster.beat(one)
        cluster.written()
        assert await cluster.beat(1, want_shut_down=True) == STAYS
        assert cluster.written() == [LEAVING, changed(isr=[2], leader=2)]
        moved = len(peer.records) - 1
        await cluster.beat(2, offset=moved)
        await cluster.beat(3, offset=moved - 1)
        assert await cluster.beat(1, want_shut_down=True) == STAYS
        await cluster.beat(3, offset=moved)
        assert await cluster.beat(1, want_shut_down=True) == GOES
        assert cluster.written() == [FENCED]
        # It leads nothing, and may go at once.
        assert await cluster.beat(3, want_shut_down=True) == GOES
        # As in Kafka the sessions of those that are gone end as well.
        await trio.sleep(8)
        await cluster.beat(2)
        cluster.written()
        await trio.sleep(1.1)
        assert cluster.written() == [FENCED, FENCED]


@pytest.mark.parametrize("clean", [True, False])
async def test_a_return_after_a_crash(clean: bool, autojump_clock: trio.testing.MockClock) -> None:
    """Who doesn't tell the last epoch may have lost something: no eligible replica, and a leader that recovers."""
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        directories = [some_id()]
        await cluster.start(1, log_dirs=directories)
        await cluster.create([1])
        await trio.sleep(9.1)
        cluster.written()
        await cluster.start(1, log_dirs=directories, previous_broker_epoch=cluster.epochs[1] if clean else -1)
        names = [name for name, _ in cluster.written()]
        assert names[:-3] == ([] if clean else ["PartitionChange"])
        assert names[-3:] == ["RegisterBroker", "BrokerRegistrationChange", "PartitionChange"]
        part = cluster.partition()
        assert (part.leader, part.isr, part.leader_recovery_state) == (1, [1], int(not clean))


async def test_unregistered_brokers_lead_nothing() -> None:
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        await cluster.create([1, 2])
        cluster.written()
        await peer.ask(UnregisterBrokerResponse, UnregisterBrokerRequest(broker_id=1))
        assert cluster.written() == [changed(isr=[2], leader=2), ("UnregisterBroker", {})]


async def test_a_lost_directory() -> None:
    here, there = some_id(), some_id()
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, log_dirs=[here, there])
        await cluster.start(2)
        await cluster.create([1, 2], [1, 2])

        async def assign(directory: uuid.UUID, index: int, broker_id: int = 1) -> int:
            place = assigning.TopicData(
                topic_id=cluster.partition().topic_id, partitions=[assigning.PartitionData(partition_index=index)]
            )
            asked = assigning.DirectoryData(id=directory, topics=[place])
            body = AssignReplicasToDirsRequest(
                broker_id=broker_id, broker_epoch=cluster.epochs[broker_id], directories=[asked]
            )
            answer = await peer.ask(AssignReplicasToDirsResponse, body)
            return answer.directories[0].topics[0].partitions[0].error_code

        cluster.written()
        codes = [await assign(*one) for one in ((here, 0), (there, 1), (there, 1), (here, 9))]
        assert codes == [0, 0, 0, 3]
        assert [list(said) for _, said in cluster.written()] == [["partition_id", "directories"]] * 2
        assert await cluster.beat(1, offline_log_dirs=[there]) == SERVES
        assert cluster.written() == [
            ("PartitionChange", {"partition_id": 1, "isr": [2], "leader": 2}),
            ("BrokerRegistrationChange", {"log_dirs": [here]}),
        ]


@pytest.mark.parametrize(("release", "eligible"), [("4.2", []), ("4.3", [2])])
async def test_a_directory_assignment_clears_the_elr_before_4_3(release, eligible):
    async with running({**HERE, "release": release}) as peer:
        cluster, directory = Cluster(peer), some_id()
        await cluster.start(1, log_dirs=[directory, some_id()])
        await cluster.start(2)
        await cluster.create([1, 2])
        config = ConfigRecord(resource_type=2, resource_name="t", name="min.insync.replicas", value="2")
        await peer.controller.append(PendingBatch.data(config))
        assert await cluster.tell_isr(1) == 0
        assert cluster.partition().eligible_leader_replicas == [2]
        topic = assigning.TopicData(topic_id=cluster.partition().topic_id, partitions=[assigning.PartitionData()])
        directories = [assigning.DirectoryData(id=directory, topics=[topic])]
        request = AssignReplicasToDirsRequest(broker_id=1, broker_epoch=cluster.epochs[1], directories=directories)
        await peer.ask(AssignReplicasToDirsResponse, request)
        assert (cluster.partition().eligible_leader_replicas or []) == eligible


async def test_what_a_leader_may_tell() -> None:
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2, 3)
        await cluster.create([1, 2, 3])
        cluster.written()
        assert await cluster.tell_isr(1, 2) == 0
        assert await cluster.tell_isr(1, 2) == 0
        assert cluster.written() == [changed(isr=[1, 2])]
        assert await cluster.tell_isr(1, 2, sender=9) == 77
        assert await cluster.tell_isr(1, 2, sender=2) == 42
        assert await cluster.tell_isr(1, 2, leader_epoch=1) == 41
        assert await cluster.tell_isr(1, 2, leader_epoch=-1) == 74
        assert await cluster.tell_isr(1, 2, partition_epoch=0) == 95
        assert await cluster.tell_isr(2, 3) == 42
        assert await cluster.tell_isr(1, 2, leader_recovery_state=1) == 42
        await cluster.beat(3, want_fence=True)
        assert await cluster.tell_isr(1, 2, 3) == 107


async def test_a_reassignment() -> None:
    """New replicas come first; old ones go once the new ones are in sync. The leader that goes is told so by 108."""
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2, 3)
        await cluster.create([1, 2])
        assert await cluster.reassign(None) == 85
        assert await cluster.reassign([3, 9]) == 39
        assert await cluster.reassign([3], same_number=True) == 38
        assert await cluster.reassign([3, 2]) == 0
        listed = await peer.ask(ListPartitionReassignmentsResponse, ListPartitionReassignmentsRequest(topics=None))
        (moving,) = listed.topics[0].partitions
        assert (moving.replicas, moving.adding_replicas, moving.removing_replicas) == ([3, 2, 1], [3], [1])
        assert await cluster.tell_isr(1, 2, 3) == 108
        part = cluster.partition()
        assert (part.replicas, part.isr, part.leader, part.adding_replicas) == ([3, 2], [2, 3], 3, [])
        assert await cluster.reassign([1]) == 0
        assert await cluster.reassign(None) == 0
        assert cluster.partition().replicas == [2, 3]


async def test_elections_on_request() -> None:
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        await cluster.create([1, 2])
        assert [await cluster.elect(0), await cluster.elect(1), await cluster.elect(7)] == [84, 84, 42]
        await cluster.beat(1, want_fence=True)
        assert await cluster.elect(0) == 80
        await cluster.beat(1)
        assert await cluster.tell_isr(2, 1) == 0
        assert await cluster.elect(0) == 0
        assert cluster.partition().leader == 1
        await cluster.tell_isr(1)
        await cluster.beat(1, want_fence=True)
        assert cluster.partition().leader == -1
        assert await cluster.elect(1) == 0
        assert (cluster.partition().leader, cluster.partition().leader_recovery_state) == (2, 1)


@pytest.mark.parametrize(("options", "after_s"), [({}, 300), ({"leader_imbalance_check_interval_seconds": 5}, 5)])
async def test_leadership_is_given_back(
    options: dict[str, int], after_s: int, autojump_clock: trio.testing.MockClock
) -> None:
    async with running({**HERE, **options}, broker_session_timeout_ms=10**6) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        await cluster.create([1, 2])
        await cluster.beat(1, want_fence=True)
        await cluster.beat(1)
        await cluster.tell_isr(2, 1)
        await trio.sleep(after_s - 1)
        assert cluster.partition().leader == 2
        await trio.sleep(2)
        assert cluster.partition().leader == 1


async def test_leadership_is_not_given_back_if_that_is_off(autojump_clock: trio.testing.MockClock) -> None:
    async with running(HERE, broker_session_timeout_ms=10**6, auto_leader_rebalance_enable=False) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        await cluster.create([1, 2])
        await cluster.beat(1, want_fence=True)
        await cluster.beat(1)
        await cluster.tell_isr(2, 1)
        await trio.sleep(700)
        assert cluster.partition().leader == 2


async def test_an_unclean_election_by_time(autojump_clock: trio.testing.MockClock) -> None:
    """Once the topic allows it, at the next turn."""
    options = {"unclean_leader_election_interval_ms": 5000, "broker_session_timeout_ms": 10**6}
    async with running({**HERE, **options}) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        await cluster.create([1, 2])
        await cluster.tell_isr(1)
        await cluster.beat(1, want_fence=True)
        await trio.sleep(6)
        assert cluster.partition().leader == -1
        assert await alter(peer, TOPIC, "t", ("unclean.leader.election.enable", "true", SET)) == 0
        await trio.sleep(5)
        assert (cluster.partition().leader, cluster.partition().isr) == (2, [2])


async def test_defaults_of_new_topics() -> None:
    async with running(HERE, num_partitions=3, default_replication_factor=2) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        assert await create(peer, topic("t", -1, -1)) == [0]
        assert [cluster.partition(index).replicas for index in range(3)] == [[1, 2], [2, 1], [1, 2]]


async def test_more_partitions() -> None:
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        await cluster.create([1, 2])

        async def extend(count: int, *replicas: list[int], name: str = "t", validate_only: bool = False) -> int:
            places = [CreatePartitionsAssignment(broker_ids=one) for one in replicas] or None
            more = CreatePartitionsTopic(name=name, count=count, assignments=places)
            body = CreatePartitionsRequest(topics=[more], timeout_ms=1000, validate_only=validate_only)
            return (await peer.ask(CreatePartitionsResponse, body, 3)).results[0].error_code

        cluster.written()
        assert [await extend(1), await extend(2, name="u")] == [37, 3]
        assert [await extend(3, [1, 2]), await extend(2, [1])] == [39, 39]
        assert await extend(3, validate_only=True) == 0
        assert cluster.written() == []
        assert await extend(3) == 0
        assert [said["replicas"] for _, said in cluster.written()] == [[2, 1], [1, 2]]


async def test_a_default_that_is_no_number_counts_as_none() -> None:
    """A controller takes any text as the value of a broker's config."""
    async with running(HERE) as peer:
        cluster = Cluster(peer)
        await cluster.start(1, 2)
        await cluster.create([1, 2])
        assert await alter(peer, BROKER, "", ("min.insync.replicas", "abc", SET)) == 0
        await cluster.beat(1, want_fence=True)
        assert cluster.partition().leader == 2
