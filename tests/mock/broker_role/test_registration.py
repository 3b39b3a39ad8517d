"""Tests how the mock registers its own brokers and adds them to ISRs."""

import uuid

import trio.testing

from kafkaproto.kraft.controller_rules.features import range_map
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.messages import PartitionRecord, TopicRecord
from kafkaproto.protocol.releases import release_facts
from mockcontroller import running_cluster
from mockcontroller.state.raft import Raft
from tests.support.mocks.controller_harness import running_controller


def test_each_broker_registers_its_own_release():
    with running_cluster(nodes="1=4.4,2=4.0", broker_listen="127.0.0.1:0") as mock:
        brokers = mock.cluster.state.committed.brokers
        assert range_map(brokers[1].features) == release_facts("4.4").feature_ranges()
        assert range_map(brokers[2].features) == release_facts("4.0").feature_ranges()


async def test_broker_registers_again_only_after_its_release_has_changed():
    raft = Raft()
    raft.broker_state.endpoints[7] = (Endpoint("PLAINTEXT", "broker.example", 9092),)
    raft.broker_state.releases[7] = release_facts("4.0")
    async with running_controller(raft=raft, metadata_version="4.0") as peer:
        state = peer.controller.state
        await peer.controller.register_brokers()
        old_registration = state.committed.brokers[7]
        await peer.controller.register_brokers()
        assert state.committed.brokers[7] == old_registration

        raft.broker_state.releases[7] = release_facts("4.2")
        await peer.controller.register_brokers()
        await trio.testing.wait_all_tasks_blocked()
        new_registration = state.committed.brokers[7]
        assert range_map(new_registration.features) == release_facts("4.2").feature_ranges()
        assert new_registration.epoch > old_registration.epoch
        assert not new_registration.fenced


async def test_lagging_broker_joins_an_isr_only_after_it_has_caught_up():
    raft = Raft()
    raft.broker_state.endpoints = dict.fromkeys((7, 8), (Endpoint("PLAINTEXT", "broker.example", 9092),))
    raft.broker_state.lagging.add(8)
    async with running_controller(raft=raft) as peer:
        controller = peer.controller
        await controller.register_brokers()
        topic = TopicRecord(name="t", topic_id=uuid.UUID(int=1234))
        partition = PartitionRecord(topic_id=topic.topic_id, partition_id=0, replicas=[7, 8], isr=[7], leader=7)
        await controller.append(PendingBatch.data(topic, partition))
        await controller.register_brokers()
        assert not controller.state.committed.brokers[8].fenced
        assert controller.state.committed.topics.find("t").partitions[0].isr == [7]

        raft.broker_state.lagging.clear()
        await controller.register_brokers()
        assert controller.state.committed.topics.find("t").partitions[0].isr == [7, 8]
