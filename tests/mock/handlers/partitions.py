"""Simulates the brokers of one test: sends their requests, and reports the records that the controller writes."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager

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
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.broker_requests import (
    CLUSTER_OPTIONS,
    UNFENCED,
    HeartbeatResult,
    build_broker_registration,
    register_broker,
    send_heartbeat,
)
from tests.support.mocks.controller_harness import Peer, running_controller

from .topic_requests import build_assigned_topic, create_topics

NO_LEADER = -1

# Leader recovery states.
RECOVERED = 0
RECOVERING = 1

# Election types.
PREFERRED_ELECTION = 0
UNCLEAN_ELECTION = 1

UNCHANGED = {"leader": -2, "leader_recovery_state": -1, "fenced": 0, "in_controlled_shutdown": 0, "log_dirs": []}
"""The values, other than null, by which a change record leaves a field as it is."""

_IDENTIFYING_FIELDS = {"topic_id", "broker_id", "broker_epoch"}
_UNREGISTERED_BROKER_EPOCH = 0
"""The epoch that requests give for a broker that the test has not started."""


class Cluster:
    """The brokers at one controller, and their topic ``t``. Methods that take an ``index`` act on that partition."""

    def __init__(self, peer: Peer) -> None:
        self.peer = peer
        self.epochs: dict[int, int] = {}
        """The epoch of each broker's latest registration."""
        self._taken_record_count = len(peer.records)

    async def start(self, *broker_ids: int, **fields: object) -> None:
        """Register the brokers and unfence them. ``fields`` override those of the registration."""
        for broker_id in broker_ids:
            error_code, epoch = await register_broker(self.peer, build_broker_registration(broker_id, **fields))
            assert error_code == ErrorCode.NONE
            self.epochs[broker_id] = epoch
            assert await self.send_heartbeat(broker_id) == UNFENCED

    async def send_heartbeat(self, broker_id: int, **fields: object) -> HeartbeatResult:
        """Send a heartbeat with the broker's current epoch."""
        return await send_heartbeat(self.peer, broker_id, self.epochs[broker_id], **fields)

    async def create(self, *replicas: list[int]) -> None:
        """Create the topic, with one partition for each list of replicas."""
        assert await create_topics(self.peer, build_assigned_topic("t", *replicas)) == [ErrorCode.NONE]

    def partition(self, index: int = 0, topic: str = "t") -> PartitionRecord:
        """Return a partition's committed state."""
        topics = self.peer.controller.state.committed.topics
        topic_id = topics.id_of(topic)
        assert topic_id is not None
        return topics.partitions(topic_id)[index]

    async def alter_isr(self, *isr: int, index: int = 0, sender: int | None = None, **fields: object) -> int:
        """Send AlterPartition, by default from the leader, and return the top-level or else the partition's error."""
        partition = self.partition(index)
        if sender is None:
            sender = partition.leader
        states = [BrokerState(broker_id=broker_id, broker_epoch=self._get_epoch(broker_id)) for broker_id in isr]
        current_epochs = {"leader_epoch": partition.leader_epoch, "partition_epoch": partition.partition_epoch}
        change = PartitionData(partition_index=index, new_isr_with_epochs=states, **(current_epochs | fields))
        body = AlterPartitionRequest(
            broker_id=sender,
            broker_epoch=self._get_epoch(sender),
            topics=[TopicData(topic_id=partition.topic_id, partitions=[change])],
        )
        response = await self.peer.send(AlterPartitionResponse, body, version=3)
        if response.error_code != ErrorCode.NONE:
            return response.error_code
        return response.topics[0].partitions[0].error_code

    async def reassign(
        self, replicas: list[int] | None, *, index: int = 0, keep_replication_factor: bool = False
    ) -> int:
        """Reassign the partition, or with ``None`` cancel that, and return its error code."""
        topic = ReassignableTopic(
            name="t", partitions=[ReassignablePartition(partition_index=index, replicas=replicas)]
        )
        body = AlterPartitionReassignmentsRequest(
            topics=[topic], allow_replication_factor_change=not keep_replication_factor
        )
        response = await self.peer.send(AlterPartitionReassignmentsResponse, body, version=1)
        return response.responses[0].partitions[0].error_code

    async def elect(self, election_type: int, *, index: int = 0) -> int:
        """Send ElectLeaders, and return the top-level or the partition's error."""
        partitions = [TopicPartitions(topic="t", partitions=[index])]
        body = ElectLeadersRequest(election_type=election_type, topic_partitions=partitions, timeout_ms=1000)
        response = await self.peer.send(ElectLeadersResponse, body, version=2)
        if response.error_code != ErrorCode.NONE:
            return response.error_code
        return response.replica_election_results[0].partition_result[0].error_code

    def take_records(self) -> list[tuple[str, dict[str, object]]]:
        """Return the records since the last call, each as its short name and the fields that it changes."""
        records = self.peer.records
        new_records = records[self._taken_record_count :]
        self._taken_record_count = len(records)
        return [(record.NAME.removesuffix("Record"), _select_changed_fields(record)) for record in new_records]

    def _get_epoch(self, broker_id: int) -> int:
        return self.epochs.get(broker_id, _UNREGISTERED_BROKER_EPOCH)


def _select_changed_fields(record: Message) -> dict[str, object]:
    fields = {name: getattr(record, name) for name in record.FIELDS if name not in _IDENTIFYING_FIELDS}
    return {name: value for name, value in fields.items() if value is not None and value != UNCHANGED.get(name)}


def build_change(partition_id: int = 0, **fields: object) -> tuple[str, dict[str, object]]:
    """Return a PartitionChangeRecord in the form of `Cluster.take_records`."""
    return "PartitionChange", {"partition_id": partition_id, **fields}


@asynccontextmanager
async def run_cluster(*, brokers: Iterable[int], replicas: list[int], **options: object) -> AsyncIterator[Cluster]:
    """Run a controller with these brokers and one partition. The records of that setup are already taken."""
    async with running_controller(CLUSTER_OPTIONS, **options) as peer:
        cluster = Cluster(peer)
        await cluster.start(*brokers)
        await cluster.create(replicas)
        cluster.take_records()
        yield cluster
