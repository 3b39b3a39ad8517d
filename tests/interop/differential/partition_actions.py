"""The random changes of topics and partitions in a history. Value lists repeat the more likely values."""

import random
from collections.abc import Iterable

from kafkaproto.common.constants import ConfigOperation, ConfigResourceType
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.messages import (
    AlterPartitionReassignmentsRequest,
    AlterPartitionRequest,
    AssignReplicasToDirsRequest,
    CreatePartitionsRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    ElectLeadersRequest,
    IncrementalAlterConfigsRequest,
    PartitionRecord,
    alter_partition_request,
    assign_replicas_to_dirs_request,
)
from kafkaproto.messages.alter_partition_reassignments_request import ReassignablePartition, ReassignableTopic
from kafkaproto.messages.base import Message
from kafkaproto.messages.create_partitions_request import CreatePartitionsAssignment, CreatePartitionsTopic
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig
from kafkaproto.messages.elect_leaders_request import TopicPartitions
from kafkaproto.messages.incremental_alter_configs_request import AlterableConfig, AlterConfigsResource
from mockcontroller.decisions.partitions.change_builder import NO_LEADER
from mockcontroller.decisions.partitions.events import LOST_DIRECTORY
from tests.interop.differential.simulated_cluster import SimulatedCluster
from tests.support.differential.steps import View

PREFERRED_ELECTION = 0
UNCLEAN_ELECTION = 1
LEADER_RECOVERED = 0


class PartitionActions:
    """Draws requests that fit the cluster's current state, and compares them on a real controller and the mock.

    An action does nothing if the cluster has no topic, partition or broker to which it applies.
    """

    def __init__(self, cluster: SimulatedCluster, rng: random.Random) -> None:
        self._cluster = cluster
        self._rng = rng
        self._topic_count = 0
        self.has_deleted_topics = False

    def create_topic(self) -> None:
        if not self._cluster.list_running():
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
        self._cluster.send_and_compare(CreateTopicsRequest(topics=[topic]), version=7)

    def alter_config(self) -> None:
        values = [("unclean.leader.election.enable", "true"), ("unclean.leader.election.enable", "false")]
        if not any(partition.eligible_leader_replicas for _, partition in self.list_partitions()):
            # This change clears the ELR, and a real controller later writes duplicate records for those replicas.
            values += [("min.insync.replicas", "1"), ("min.insync.replicas", "2")] * 2
        name, value = self._rng.choice(values)
        resources = [(ConfigResourceType.TOPIC, topic) for topic in self._list_topics()]
        resources.append((ConfigResourceType.BROKER, ""))
        resource_type, resource = self._rng.choice(resources)
        config = AlterableConfig(name=name, value=value, config_operation=ConfigOperation.SET)
        change = AlterConfigsResource(resource_type=resource_type, resource_name=resource, configs=[config])
        self._cluster.send_and_compare(IncrementalAlterConfigsRequest(resources=[change]), version=1)

    def add_partition(self) -> None:
        replica_counts: dict[str, list[int]] = {}
        for name, partition in self.list_partitions():
            replica_counts.setdefault(name, []).append(len(partition.replicas))
        # A real controller takes the replication factor from an arbitrary partition, so they must all agree.
        uniform_topics = [name for name, counts in replica_counts.items() if len(set(counts)) == 1]
        if not uniform_topics:
            return
        name = self._rng.choice(uniform_topics)
        counts = replica_counts[name]
        assignment = CreatePartitionsAssignment(broker_ids=self._sample(self._list_registered(), counts[0]))
        topic = CreatePartitionsTopic(name=name, count=len(counts) + 1, assignments=[assignment])
        self._cluster.send_and_compare(CreatePartitionsRequest(topics=[topic], timeout_ms=30_000), version=3)

    def alter_isr(self) -> None:
        online = [(name, partition) for name, partition in self.list_partitions() if partition.leader != NO_LEADER]
        if not online:
            return
        name, partition = self._rng.choice(online)
        isr = self._sample(partition.replicas, self._rng.randint(1, len(partition.replicas)))
        if partition.leader not in isr and self._rng.random() < 0.9:
            isr.insert(0, partition.leader)
        # Sometimes the partition epoch is incorrect.
        epoch_delta = self._rng.choice([0] * 12 + [1, -1])
        recovery_state = self._rng.choice([LEADER_RECOVERED, LEADER_RECOVERED, partition.leader_recovery_state])

        def build_request(view: View) -> Message:
            states = [
                alter_partition_request.BrokerState(broker_id=replica, broker_epoch=view.get_broker_epoch(replica))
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
                broker_id=partition.leader, broker_epoch=view.get_broker_epoch(partition.leader), topics=[topic]
            )

        self._cluster.send_and_compare(build_request, version=3)

    def start_reassignment(self) -> None:
        partitions = self.list_partitions()
        if not partitions:
            return
        name, partition = self._rng.choice(partitions)
        target = self._sample(self._list_registered(), self._rng.choice([1, 2, 2, 3, len(partition.replicas)]))
        self._reassign(name, partition.partition_id, target)

    def cancel_reassignment(self) -> None:
        partitions = self.list_partitions()
        reassigning = [
            (name, partition)
            for name, partition in partitions
            if partition.adding_replicas or partition.removing_replicas
        ]
        if partitions:
            name, partition = self._rng.choice(reassigning or partitions)
            self._reassign(name, partition.partition_id, target=None)

    def _reassign(self, name: str, index: int, target: list[int] | None) -> None:
        partition = ReassignablePartition(partition_index=index, replicas=target)
        topic = ReassignableTopic(name=name, partitions=[partition])
        may_change_factor = self._rng.random() < 0.8
        request = AlterPartitionReassignmentsRequest(
            topics=[topic], timeout_ms=30_000, allow_replication_factor_change=may_change_factor
        )
        self._cluster.send_and_compare(request, version=1)

    def elect_leaders(self) -> None:
        partitions = self.list_partitions()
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
        self._cluster.send_and_compare(request, version=2)

    def assign_directory(self) -> None:
        running = [self._cluster.brokers[broker_id] for broker_id in self._cluster.list_running()]
        if not running:
            return
        broker = self._rng.choice(running)
        hosted = [
            (name, partition) for name, partition in self.list_partitions() if broker.broker_id in partition.replicas
        ]
        if not hosted:
            return
        name, partition = self._rng.choice(hosted)
        directory = self._rng.choice([*broker.directories, *broker.directories, LOST_DIRECTORY])

        def build_request(view: View) -> Message:
            assignment = assign_replicas_to_dirs_request.PartitionData(partition_index=partition.partition_id)
            topic = assign_replicas_to_dirs_request.TopicData(topic_id=view.topic_ids[name], partitions=[assignment])
            return AssignReplicasToDirsRequest(
                broker_id=broker.broker_id,
                broker_epoch=view.brokers[broker.broker_id],
                directories=[assign_replicas_to_dirs_request.DirectoryData(id=directory, topics=[topic])],
            )

        self._cluster.send_and_compare(build_request, version=0)

    def delete_topic(self) -> None:
        # A real controller may keep stale references to deleted partitions that had changed, and fail on them later.
        changed = {name for name, partition in self.list_partitions() if partition.partition_epoch > 0}
        unchanged_topics = [name for name in self._list_topics() if name not in changed]
        if unchanged_topics:
            self.has_deleted_topics = True
            name = self._rng.choice(unchanged_topics)
            self._cluster.send_and_compare(DeleteTopicsRequest(topic_names=[name], timeout_ms=30_000), version=5)

    def list_partitions(self) -> list[tuple[str, PartitionRecord]]:
        """Return every partition with the name of its topic."""
        topics = self._get_image().topics
        return [
            (name, partition) for topic_id, name in topics.items() for partition in topics.partitions(topic_id).values()
        ]

    def _get_image(self) -> Image:
        # The actions need whole partition records, with their epochs, so they read the mock's private image.
        return self._cluster.pair.mock_node._node.controller.state.committed

    def _list_topics(self) -> list[str]:
        return sorted(self._get_image().topics.names())

    def _list_registered(self) -> list[int]:
        return list(self._get_image().brokers)

    def _sample(self, ids: Iterable[int], count: int) -> list[int]:
        known = list(ids)
        return self._rng.sample(known, min(count, len(known)))
