"""Runs random histories of brokers and partitions against a real controller and a mock at the same time.

The brokers are simulated: they register, send heartbeats, report ISRs and directories, stop, and are killed. The
records that each side writes to its log are compared after every step.
"""

from __future__ import annotations

import random
import time
import uuid
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any

import kafkaproto
from kafkaproto.constants import METADATA_PARTITION, ConfigOperation, ConfigResourceType
from kafkaproto.messages import (
    AlterPartitionReassignmentsRequest,
    AlterPartitionRequest,
    AssignReplicasToDirsRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    ElectLeadersRequest,
    IncrementalAlterConfigsRequest,
    PartitionRecord,
    UnregisterBrokerRequest,
    alter_partition_request,
    assign_replicas_to_dirs_request,
)
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.base import Message
from kafkaproto.messages.broker_registration_request import Feature, Listener
from kafkaproto.messages.create_partitions_request import CreatePartitionsAssignment, CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.elect_leaders_request import TopicPartitions
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.records.entries import read_entries
from kafkaproto.records.log import read_log
from mockcontroller.decisions.partitions.change_builder import NO_LEADER
from mockcontroller.metadata.image import Image
from tests.differential import user_steps
from tests.differential.pair import DifferenceError, Pair
from tests.differential.steps import FAR_AHEAD, RANGES, Step, View, build_uuid
from tests.interop.real_kafka import wait_until

SESSION_MS = 2000
BROKER_IDS = (1, 2, 3, 4)
HEARTBEAT_INTERVAL_S = SESSION_MS / 1000 / 5
PREFERRED_ELECTION = 0
UNCLEAN_ELECTION = 1
FENCE = 1
"""The value of ``fenced`` in a BrokerRegistrationChangeRecord that fences the broker."""
_UNORDERED_RECORDS = frozenset(
    {"PartitionChangeRecord", "UserScramCredentialRecord", "RemoveUserScramCredentialRecord", "ClientQuotaRecord"}
)

NormalizedRecord = dict[str, Any]
"""A record's JSON fields, with its type under "record" and its version under "version"."""


@dataclass(slots=True)
class Broker:
    """A simulated broker."""

    broker_id: int
    is_running: bool = False
    start_count: int = 0
    stopped_cleanly: bool = False
    directories: list[uuid.UUID] = field(default_factory=list)


class History:
    """Applies random steps to both controllers, and compares the records that they write."""

    def __init__(self, pair: Pair, rng: random.Random) -> None:
        self._pair = pair
        self._real_log_dir = pair.real_node.data_folder / METADATA_PARTITION
        self._mock = pair.mock_node
        self._rng = rng
        self._brokers = {broker_id: Broker(broker_id) for broker_id in BROKER_IDS}
        self._real_offset = 0
        self._mock_offset = 0
        self._last_heartbeat_time = 0.0
        self._topic_count = 0
        self._has_deleted_topics = False
        self.steps: list[str] = []
        # Skip the bootstrap records.
        self._read_new_records()

    def run(self, steps: int) -> None:
        """Start three brokers, and take this many random steps."""
        weights = {
            self._create_topic: 5,
            self._configure: 3,
            self._add_partition: 2,
            self._alter_isr: 10,
            self._start_reassignment: 6,
            self._cancel_reassignment: 2,
            self._elect: 4,
            self._assign_directory: 3,
            self._stop: 3,
            self._kill: 3,
            self._start: 9,
            self._fence: 1,
            self._unregister: 1,
            self._delete_topic: 1,
            self._lose_directory: 1,
            self._alter_quotas: 3,
            self._alter_credentials: 3,
        }
        for broker_id in BROKER_IDS[:3]:
            self._start(self._brokers[broker_id])
        for take_step in self._rng.choices(list(weights), list(weights.values()), k=steps):
            may_fail = any(_has_stale_last_known_leader(partition) for _, partition in self._list_partitions())
            try:
                take_step()
            except DifferenceError:
                # A cancelled reassignment can leave a last known leader that is not a replica. Once ISR and ELR are
                # empty, real Kafka fails to look up its directory and resigns. The mock skips that candidate.
                if not (may_fail and "PartitionChangeBuilder.canElectLastKnownLeader" in self._pair.real_node.log()):
                    raise
                self._pair.tally.excluded["rest of a history: the last known leader is not a replica"] += 1
                return

    def compare_placement(self):
        """Take broker 2 through every state. Returns the highest replication factor that each state allows."""
        topics = [
            CreatableTopic(name=f"r{factor}", num_partitions=2, replication_factor=factor) for factor in (1, 2, 3)
        ]
        highest = {}
        for state in self._enter_each_broker_state():
            # Stop the background heartbeats, which would unfence the brokers.
            for broker in self._brokers.values():
                broker.is_running = False
            response = self._send_and_compare(CreateTopicsRequest(topics=topics, validate_only=True), version=7)
            highest[state] = sum(topic["errorCode"] == ErrorCode.NONE for topic in response["topics"])
        return highest

    def _enter_each_broker_state(self) -> Iterator[str]:
        yield "no broker"
        self._start(self._brokers[1])
        yield "absent"
        self._start(self._brokers[2])
        yield "unfenced"
        self._send_heartbeat(2, want_fence=True)
        yield "fenced"

        self._send_heartbeat(2)
        assignment = CreatableReplicaAssignment(partition_index=0, broker_ids=[2])
        topic = CreatableTopic(name="led", num_partitions=-1, replication_factor=-1, assignments=[assignment])
        self._send_and_compare(CreateTopicsRequest(topics=[topic]), version=7)
        yield "leader"

        self._send_heartbeat(2, want_shut_down=True)
        yield "in controlled shutdown"
        self._send_heartbeat(1)
        self._send_heartbeat(2, want_shut_down=True)
        yield "shut down"
        self._send_heartbeat(1, want_fence=True)
        yield "all fenced"
        self._send_heartbeat(1)
        self._send_and_compare(UnregisterBrokerRequest(broker_id=2), version=0)
        yield "unregistered"

    def _create_topic(self) -> None:
        active = self._list_running()
        if not active:
            return
        self._topic_count += 1
        replica_count = self._rng.randint(1, 3)
        assignments = []
        for index in range(self._rng.randint(1, 3)):
            brokers = self._sample(self._list_registered(), replica_count)
            assignments.append(CreatableReplicaAssignment(partition_index=index, broker_ids=brokers))
        configs = {
            "min.insync.replicas": self._rng.choice([None, None, "1", "2", "3"]),
            "unclean.leader.election.enable": self._rng.choice([None, None, None, "true"]),
        }
        topic = CreatableTopic(
            name=f"t{self._topic_count}",
            num_partitions=-1,
            replication_factor=-1,
            assignments=assignments,
            configs=[CreatableTopicConfig(name=name, value=value) for name, value in configs.items() if value],
        )
        self._send_and_compare(CreateTopicsRequest(topics=[topic]), version=7)

    def _configure(self) -> None:
        values = [("unclean.leader.election.enable", "true"), ("unclean.leader.election.enable", "false")]
        if not any(partition.eligible_leader_replicas for _, partition in self._list_partitions()):
            # This change clears the ELR, and a real controller later writes duplicate records for those replicas.
            values += [("min.insync.replicas", "1"), ("min.insync.replicas", "2")] * 2
        name, value = self._rng.choice(values)
        resources = [(ConfigResourceType.TOPIC, topic) for topic in self._list_topics()]
        resources.append((ConfigResourceType.BROKER, ""))
        resource_type, resource = self._rng.choice(resources)
        config = AlterableConfig(name=name, value=value, config_operation=ConfigOperation.SET)
        change = AlterConfigsResource(resource_type=resource_type, resource_name=resource, configs=[config])
        self._send_and_compare(IncrementalAlterConfigsRequest(resources=[change]), version=1)

    def _add_partition(self) -> None:
        replica_counts: dict[str, list[int]] = {}
        for name, partition in self._list_partitions():
            replica_counts.setdefault(name, []).append(len(partition.replicas))
        # A real controller takes the replication factor from an arbitrary partition, so they must all agree.
        uniform_topics = [name for name, counts in replica_counts.items() if len(set(counts)) == 1]
        if not uniform_topics:
            return
        name = self._rng.choice(uniform_topics)
        counts = replica_counts[name]
        assignment = CreatePartitionsAssignment(broker_ids=self._sample(self._list_registered(), counts[0]))
        topic = CreatePartitionsTopic(name=name, count=len(counts) + 1, assignments=[assignment])
        self._send_and_compare(CreatePartitionsRequest(topics=[topic], timeout_ms=30_000), version=3)

    def _alter_isr(self) -> None:
        online = [(name, partition) for name, partition in self._list_partitions() if partition.leader != NO_LEADER]
        if not online:
            return
        name, partition = self._rng.choice(online)
        isr = self._sample(partition.replicas, self._rng.randint(1, len(partition.replicas)))
        if partition.leader not in isr and self._rng.random() < 0.9:
            isr.insert(0, partition.leader)
        epoch_delta = self._rng.choice([0] * 12 + [1, -1])
        recovery_state = self._rng.choice([0, 0, partition.leader_recovery_state])

        def build_request(view: View) -> Message:
            states = [
                alter_partition_request.BrokerState(broker_id=replica, broker_epoch=view.brokers.get(replica, -1))
                for replica in isr
            ]
            change = alter_partition_request.PartitionData(
                partition_index=partition.partition_id,
                leader_epoch=partition.leader_epoch,
                new_isr_with_epochs=states,
                partition_epoch=partition.partition_epoch + epoch_delta,
                leader_recovery_state=recovery_state,
            )
            topic = alter_partition_request.TopicData(topic_id=view.topic_ids[name], partitions=[change])
            return AlterPartitionRequest(
                broker_id=partition.leader, broker_epoch=view.brokers.get(partition.leader, -1), topics=[topic]
            )

        self._send_and_compare(build_request, version=3)

    def _start_reassignment(self) -> None:
        partitions = self._list_partitions()
        if not partitions:
            return
        name, partition = self._rng.choice(partitions)
        target = self._sample(self._list_registered(), self._rng.choice([1, 2, 2, 3, len(partition.replicas)]))
        self._reassign(name, partition.partition_id, target)

    def _cancel_reassignment(self) -> None:
        partitions = self._list_partitions()
        reassigning = [
            (name, partition)
            for name, partition in partitions
            if partition.adding_replicas or partition.removing_replicas
        ]
        if partitions:
            name, partition = self._rng.choice(reassigning or partitions)
            self._reassign(name, partition.partition_id, None)

    def _reassign(self, name: str, index: int, target: list[int] | None) -> None:
        partition = ReassignablePartition(partition_index=index, replicas=target)
        topic = ReassignableTopic(name=name, partitions=[partition])
        may_change_factor = self._rng.random() < 0.8
        request = AlterPartitionReassignmentsRequest(
            topics=[topic], timeout_ms=30_000, allow_replication_factor_change=may_change_factor
        )
        self._send_and_compare(request, version=1)

    def _elect(self) -> None:
        partitions = self._list_partitions()
        chosen = self._rng.sample(partitions, min(len(partitions), 3))
        elections = {
            name: TopicPartitions(topic=name, partitions=[partition.partition_id]) for name, partition in chosen
        }
        elect_all = self._rng.random() < 0.3
        request = ElectLeadersRequest(
            election_type=self._rng.choice([PREFERRED_ELECTION, PREFERRED_ELECTION, UNCLEAN_ELECTION]),
            topic_partitions=None if elect_all else list(elections.values()),
            timeout_ms=30_000,
        )
        self._send_and_compare(request, version=2)

    def _assign_directory(self) -> None:
        running = [self._brokers[broker_id] for broker_id in self._list_running()]
        if not running:
            return
        broker = self._rng.choice(running)
        hosted = [
            (name, partition) for name, partition in self._list_partitions() if broker.broker_id in partition.replicas
        ]
        if not hosted:
            return
        name, partition = self._rng.choice(hosted)
        directory = self._rng.choice([*broker.directories, *broker.directories, uuid.UUID(int=2)])

        def build_request(view: View) -> Message:
            assignment = assign_replicas_to_dirs_request.PartitionData(partition_index=partition.partition_id)
            topic = assign_replicas_to_dirs_request.TopicData(topic_id=view.topic_ids[name], partitions=[assignment])
            return AssignReplicasToDirsRequest(
                broker_id=broker.broker_id,
                broker_epoch=view.brokers[broker.broker_id],
                directories=[assign_replicas_to_dirs_request.DirectoryData(id=directory, topics=[topic])],
            )

        self._send_and_compare(build_request, version=0)

    def _stop(self) -> None:
        running = self._list_running()
        if not running:
            return
        broker = self._brokers[self._rng.choice(running)]
        if self._rng.random() < 0.5:
            # Brokers that lag on the metadata log delay a controlled shutdown.
            for broker_id in running:
                if broker_id != broker.broker_id:
                    self._send_heartbeat(broker_id, offset=0)
            self._send_heartbeat(broker.broker_id, want_shut_down=True)
            self._send_heartbeat(broker.broker_id, want_shut_down=True)
            self._send_heartbeats(without=broker.broker_id)
        for _ in range(3):
            if self._send_heartbeat(broker.broker_id, want_shut_down=True)["shouldShutDown"]:
                break
        broker.is_running = False
        broker.stopped_cleanly = True
        self._wait_for_session_expiry(broker)

    def _kill(self) -> None:
        running = self._list_running()
        if running:
            broker = self._brokers[self._rng.choice(running)]
            broker.is_running = False
            broker.stopped_cleanly = False
            self._wait_for_session_expiry(broker)

    def _start(self, broker: Broker | None = None) -> None:
        stopped = [candidate for candidate in self._brokers.values() if not candidate.is_running]
        if not stopped:
            return
        broker = broker or self._rng.choice(stopped)
        broker_id = broker.broker_id
        broker.start_count += 1
        # Brokers with an odd id have two directories, so that they can lose one.
        broker.directories = [build_uuid(1000 + 10 * broker_id + index) for index in range(1 + broker_id % 2)]
        clean = broker.stopped_cleanly
        start_count = broker.start_count

        def build_request(view: View) -> Message:
            return BrokerRegistrationRequest(
                broker_id=broker_id,
                cluster_id=view.cluster_id,
                incarnation_id=build_uuid(100 * broker_id + start_count),
                listeners=[Listener(name="PLAINTEXT", host="127.0.0.1", port=1)],
                features=[
                    Feature(name=name, min_supported_version=low, max_supported_version=high)
                    for name, (low, high) in RANGES["4.4"].items()
                ],
                log_dirs=broker.directories,
                previous_broker_epoch=view.brokers.get(broker_id, -1) if clean else -1,
            )

        self._send_and_compare(build_request, version=4)
        broker.is_running = True
        self._send_heartbeat(broker_id)

    def _fence(self) -> None:
        running = self._list_running()
        if running:
            broker_id = self._rng.choice(running)
            self._send_heartbeat(broker_id, want_fence=True)
            self._send_heartbeat(broker_id)

    def _unregister(self) -> None:
        stopped = [
            broker.broker_id for broker in self._brokers.values() if not broker.is_running and broker.start_count
        ]
        if stopped:
            self._send_and_compare(UnregisterBrokerRequest(broker_id=self._rng.choice(stopped)), version=0)

    def _delete_topic(self) -> None:
        # A real controller may keep stale references to deleted partitions that had changed, and fail on them later.
        changed = {name for name, partition in self._list_partitions() if partition.partition_epoch}
        unchanged_topics = [name for name in self._list_topics() if name not in changed]
        if unchanged_topics:
            self._has_deleted_topics = True
            name = self._rng.choice(unchanged_topics)
            self._send_and_compare(DeleteTopicsRequest(topic_names=[name], timeout_ms=30_000), version=5)

    def _lose_directory(self) -> None:
        candidates = [broker_id for broker_id in self._list_running() if len(self._brokers[broker_id].directories) > 1]
        # A real controller fails on a directory whose topics were deleted.
        if candidates and not self._has_deleted_topics:
            broker = self._brokers[self._rng.choice(candidates)]
            self._send_heartbeat(broker.broker_id, offline_log_dirs=[broker.directories.pop()])

    def _alter_quotas(self) -> None:
        self._send_and_compare(user_steps.alter_client_quotas(self._rng, 1), version=1)

    def _alter_credentials(self) -> None:
        self._send_and_compare(user_steps.alter_user_scram_credentials(self._rng, 0), version=0)

    def _get_image(self) -> Image:
        # The steps need whole partition records, with their epochs, so they read the mock's private image.
        return self._mock._node.controller.state.committed

    def _list_topics(self) -> list[str]:
        return sorted(self._get_image().topics.names())

    def _list_partitions(self) -> list[tuple[str, PartitionRecord]]:
        topics = self._get_image().topics
        return [
            (name, partition) for topic_id, name in topics.items() for partition in topics.partitions(topic_id).values()
        ]

    def _list_registered(self) -> list[int]:
        return list(self._get_image().brokers)

    def _list_running(self) -> list[int]:
        return [broker.broker_id for broker in self._brokers.values() if broker.is_running]

    def _sample(self, ids: Iterable[int], count: int) -> list[int]:
        known = list(ids)
        return self._rng.sample(known, min(count, len(known)))

    def _send_heartbeat(self, broker_id: int, *, offset: int = FAR_AHEAD, **fields: Any) -> Any:
        def build_request(view: View) -> Message:
            return BrokerHeartbeatRequest(
                broker_id=broker_id,
                broker_epoch=view.brokers[broker_id],
                current_metadata_offset=offset,
                **fields,
            )

        return self._send_and_compare(build_request, version=1)

    def _send_heartbeats(self, without: int | None = None) -> None:
        self._last_heartbeat_time = time.monotonic()
        for broker_id in self._list_running():
            if broker_id != without:
                self._send_heartbeat(broker_id)

    def _wait_for_session_expiry(self, broker: Broker) -> None:
        """Wait until both controllers fence the broker, and keep the other sessions alive meanwhile."""
        records_by_side: list[list[NormalizedRecord]] = [[], []]

        def is_fenced_on_both_sides() -> bool:
            if time.monotonic() - self._last_heartbeat_time > HEARTBEAT_INTERVAL_S:
                self._renew_sessions()
            is_fenced = []
            for records, new_records in zip(records_by_side, self._read_new_records(), strict=True):
                records.extend(new_records)
                is_fenced.append(any(_fences(record, broker.broker_id) for record in records))
            return all(is_fenced)

        wait_until(is_fenced_on_both_sides, f"the session of broker {broker.broker_id} ends")
        self._compare_records(f"the session of broker {broker.broker_id} ends", records_by_side)

    def _renew_sessions(self) -> None:
        """Send heartbeats without comparing records, since a session may have expired on only one side so far."""
        self._last_heartbeat_time = time.monotonic()
        for broker_id in self._list_running():
            for side in self._pair.sides:
                side.send(self._build_heartbeat(broker_id))

    def _build_heartbeat(self, broker_id: int) -> Step:
        return Step(
            version=1,
            message=lambda view: BrokerHeartbeatRequest(
                broker_id=broker_id, broker_epoch=view.brokers[broker_id], current_metadata_offset=FAR_AHEAD
            ),
        )

    def _send_and_compare(self, message: Message | Callable[[View], Message], *, version: int) -> Any:
        """Send any heartbeats that are due and then the request, and compare both sides' responses and new records."""
        if time.monotonic() - self._last_heartbeat_time > HEARTBEAT_INTERVAL_S:
            self._last_heartbeat_time = time.monotonic()
            self._send_heartbeats()
        build_request = message if callable(message) else lambda _view: message
        response = self._pair.compare(Step(version, build_request))
        self._compare_records(self._pair.history[-1], self._read_new_records())
        return response

    def _compare_records(self, step: str, records_by_side: Sequence[Sequence[NormalizedRecord]]) -> None:
        """Add the step to ``steps``, and check that both sides wrote the same records for it."""
        real, mock = (list(_sort_unordered_runs(records)) for records in records_by_side)
        self.steps.append(step)
        assert real == mock, "\n".join(["different records after", *self.steps[-40:], f"real: {real}", f"mock: {mock}"])

    def _read_new_records(self) -> list[list[NormalizedRecord]]:
        """Return the normalized records that the real side and the mock have written since the last call."""
        real_entries: list[Any] = []
        for batch in read_log(self._real_log_dir, self._real_offset, tail=[]):
            if batch.base_offset >= self._real_offset:
                real_entries += read_entries(batch)
                self._real_offset = batch.last_offset + 1

        mock_entries: list[Any] = []
        # This mock has no data directory, so read its log in memory.
        log = self._mock._node.controller.log
        for mock_batch in log.between(self._mock_offset, self._get_image().end_offset):
            mock_entries += mock_batch.records
            self._mock_offset = mock_batch.end_offset

        return [
            _normalize_entries(real_entries, self._pair.real.view),
            _normalize_entries(mock_entries, self._pair.mock.view),
        ]


def _has_stale_last_known_leader(partition: PartitionRecord) -> bool:
    return any(broker_id not in partition.replicas for broker_id in partition.last_known_elr or ())


def _normalize_entries(entries: Sequence[Any], view: View) -> list[NormalizedRecord]:
    """Add new topic ids to the view, and return the normalized records without no-ops."""
    for entry in entries:
        if entry.message.NAME == "TopicRecord":
            view.topic_ids[entry.message.name] = entry.message.topic_id
    names = {topic_id: name for name, topic_id in view.topic_ids.items()}
    return [
        _normalize_record(entry.message, entry.version, names)
        for entry in entries
        if entry.message.NAME != "NoOpRecord"
    ]


def _normalize_record(message: Message, version: int, names: dict[uuid.UUID, str]) -> NormalizedRecord:
    """Return a record's fields without the broker epoch, and with the topic's name in place of its id."""
    fields = kafkaproto.to_json(message, version)
    assert isinstance(fields, dict)
    fields.pop("brokerEpoch", None)
    if "topicId" in fields:
        fields["topicId"] = names[message.topic_id]  # type: ignore[attr-defined]
    if message.NAME == "ClientQuotaRecord":
        # Kafka writes the entity's components in hash order.
        entity = fields["entity"]
        assert isinstance(entity, list)
        entity.sort(key=str)
    return {"record": message.NAME, "version": version, **fields}


def _sort_unordered_runs(records: Sequence[NormalizedRecord]) -> Iterator[NormalizedRecord]:
    """Sort consecutive changes of partitions, users and quotas, which Kafka writes in hash order."""
    for unordered, run in groupby(records, lambda record: record["record"] in _UNORDERED_RECORDS):
        group = list(run)
        yield from sorted(group, key=str) if unordered else group


def _fences(record: NormalizedRecord, broker_id: int) -> bool:
    if record["record"] != "BrokerRegistrationChangeRecord":
        return False
    return record["brokerId"] == broker_id and record["fenced"] == FENCE
