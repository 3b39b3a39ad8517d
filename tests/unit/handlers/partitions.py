"""Brokers and partitions for one test: requests as brokers send them, and the records that follow."""

from __future__ import annotations

from typing import Any

from kafkaproto.messages import (
    AlterPartitionReassignmentsRequest,
    AlterPartitionReassignmentsResponse,
    AlterPartitionRequest,
    AlterPartitionResponse,
    ElectLeadersRequest,
    ElectLeadersResponse,
    PartitionRecord,
)
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.alter_partition_request import BrokerState, PartitionData, TopicData
from kafkaproto.messages.base import Message
from kafkaproto.messages.elect_leaders_request import TopicPartitions
from tests.unit.controller.harness import Peer

from .broker_requests import beat, register, request
from .topic_requests import assigned, create

UNCHANGED = {"leader": -2, "leader_recovery_state": -1, "fenced": 0, "in_controlled_shutdown": 0, "log_dirs": []}


class Cluster:
    """Brokers by id, and what was written since the last look."""

    def __init__(self, peer: Peer) -> None:
        self.peer = peer
        self.epochs: dict[int, int] = {}
        self._seen = len(peer.records)

    async def start(self, *broker_ids: int, **more: Any) -> None:
        """Register the brokers and unfence them. After a clean stop they tell their last epoch."""
        for one in broker_ids:
            code, epoch = await register(self.peer, request(one, **more))
            assert code == 0
            self.epochs[one] = epoch
            assert await self.beat(one) == (0, True, False, False)

    async def beat(self, broker_id: int, **more: Any) -> tuple[int, bool, bool, bool]:
        """Error code, caught up, fenced, shall shut down."""
        return await beat(self.peer, broker_id, self.epochs[broker_id], **more)

    async def create(self, *replicas: list[int]) -> None:
        """The topic t, with a partition for each list."""
        assert await create(self.peer, assigned("t", *replicas)) == [0]

    def partition(self, index: int = 0, topic: str = "t") -> PartitionRecord:
        """Its state."""
        topics = self.peer.controller.state.committed.topics
        topic_id = topics.id_of(topic)
        assert topic_id is not None
        return topics.partitions(topic_id)[index]

    async def tell_isr(self, *isr: int, index: int = 0, **more: Any) -> int:
        """The leader tells it; the partition's error code, or that of the whole request."""
        part = self.partition(index)
        states = [BrokerState(broker_id=one, broker_epoch=self.epochs.get(one, 0)) for one in isr]
        fields = {"leader_epoch": part.leader_epoch, "partition_epoch": part.partition_epoch, **more}
        sender = fields.pop("sender", part.leader)
        asked = PartitionData(partition_index=index, new_isr_with_epochs=states, **fields)
        body = AlterPartitionRequest(
            broker_id=sender,
            broker_epoch=self.epochs.get(sender, 0),
            topics=[TopicData(topic_id=part.topic_id, partitions=[asked])],
        )
        answer = await self.peer.ask(AlterPartitionResponse, body, 3)
        return answer.error_code or answer.topics[0].partitions[0].error_code

    async def reassign(self, replicas: list[int] | None, *, index: int = 0, same_number: bool = False) -> int:
        asked = ReassignableTopic(
            name="t", partitions=[ReassignablePartition(partition_index=index, replicas=replicas)]
        )
        body = AlterPartitionReassignmentsRequest(topics=[asked], allow_replication_factor_change=not same_number)
        answer = await self.peer.ask(AlterPartitionReassignmentsResponse, body, 1)
        return answer.responses[0].partitions[0].error_code

    async def elect(self, kind: int, *, index: int = 0) -> int:
        body = ElectLeadersRequest(
            election_type=kind, topic_partitions=[TopicPartitions(topic="t", partitions=[index])], timeout_ms=1000
        )
        answer = await self.peer.ask(ElectLeadersResponse, body, 2)
        return answer.error_code or answer.replica_election_results[0].partition_result[0].error_code

    def written(self) -> list[tuple[str, dict[str, Any]]]:
        """The records since the last call, each with what it says about brokers and partitions."""
        new, self._seen = self.peer.records[self._seen :], len(self.peer.records)
        return [(one.NAME.removesuffix("Record"), _said(one)) for one in new]


def _said(record: Message) -> dict[str, Any]:
    left_out = {"topic_id", "broker_id", "broker_epoch"}
    found = {name: getattr(record, name) for name in record.FIELDS if name not in left_out}
    return {name: value for name, value in found.items() if value is not None and value != UNCHANGED.get(name)}
