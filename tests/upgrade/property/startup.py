"""Starts a simulated cluster, and brings it into the state that its spec describes."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from unittest import mock

import trio
import trio.testing

from kafkaproto import messages
from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, ConfigResourceType
from kafkaproto.kraft.controller_rules.decommission import mark_decommissioned
from kafkaproto.messages.create_topics_request import CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.controller_harness import Peer
from tests.upgrade.property.simulation import ALL_BROKERS, SimulatedCluster, read_clock
from tests.upgrade.property.specs import NEVER_RAN, ClusterSpec, Condition, TopicSpec

_FROM_ASSIGNMENTS = -1
"""The partition count and replication factor that CreateTopics requires with explicit assignments."""
_CREATE_TOPICS_VERSION = 7


@asynccontextmanager
async def simulate(spec: ClusterSpec) -> AsyncIterator[SimulatedCluster]:
    """Run the cluster. Meanwhile every TCP connection of this process goes to it."""
    async with trio.open_nursery() as nursery:
        cluster = SimulatedCluster(spec, nursery)
        with mock.patch("trio.open_tcp_stream", cluster.connect):
            await _start_healthy_cluster(cluster)
            await _apply_conditions(cluster)
            yield cluster
        nursery.cancel_scope.cancel()


async def _start_healthy_cluster(cluster: SimulatedCluster) -> None:
    for node in cluster.spec.nodes:
        if node.condition not in NEVER_RAN:
            await cluster.start(node.node_id)
    await _set_min_isr_of_brokers(cluster)
    for topic in cluster.spec.topics:
        await _create_topic(cluster, topic)


async def _set_min_isr_of_brokers(cluster: SimulatedCluster) -> None:
    min_isr_by_resource = {ALL_BROKERS: cluster.spec.min_isr}
    min_isr_by_resource |= {str(node.node_id): node.min_isr for node in cluster.spec.nodes}
    for resource_name, min_isr in min_isr_by_resource.items():
        if min_isr is not None:
            record = messages.ConfigRecord(
                resource_type=int(ConfigResourceType.BROKER),
                resource_name=resource_name,
                name=MIN_INSYNC_REPLICAS,
                value=str(min_isr),
            )
            await cluster.write(record)


async def _create_topic(cluster: SimulatedCluster, spec: TopicSpec) -> None:
    topic = CreatableTopic(name=spec.name, num_partitions=_FROM_ASSIGNMENTS, replication_factor=_FROM_ASSIGNMENTS)
    for index, replicas in enumerate(spec.assignments):
        topic.assignments.append(CreatableReplicaAssignment(partition_index=index, broker_ids=list(replicas)))
    if spec.min_isr is not None:
        topic.configs.append(CreatableTopicConfig(name=MIN_INSYNC_REPLICAS, value=str(spec.min_isr)))
    request = messages.CreateTopicsRequest(topics=[topic])
    response = await Peer(cluster.leader).send(messages.CreateTopicsResponse, request, version=_CREATE_TOPICS_VERSION)
    assert response.topics[0].error_code == ErrorCode.NONE, response


async def _apply_conditions(cluster: SimulatedCluster) -> None:
    """Bring each node into its condition. Nodes go down last, since the other conditions need a leader."""
    await _put_brokers_out_of_sync(cluster)
    await _mark_controllers_decommissioned(cluster)
    await _reformat_controllers(cluster)
    await _start_lag(cluster)
    await _stop_nodes(cluster)
    await _kill_nodes_without_fencing(cluster)


async def _put_brokers_out_of_sync(cluster: SimulatedCluster) -> None:
    for node_id in cluster.spec.list_ids_in(Condition.OUT_OF_SYNC):
        await cluster.stop(node_id)
        await cluster.settle()
        cluster.raft.broker_state.lagging.add(node_id)
        await cluster.start(node_id)
        await cluster.settle()
        if not _is_out_of_sync(cluster, node_id):
            # Its stop cost the majority, so it never left its ISRs. No planner could foresee that it will not rejoin.
            cluster.raft.broker_state.lagging.discard(node_id)


async def _mark_controllers_decommissioned(cluster: SimulatedCluster) -> None:
    for node_id in cluster.spec.list_ids_in(Condition.MARKED):
        config = cluster.leader.config
        marked = mark_decommissioned(cluster.image.registrations[node_id], config.behaviour.encoding, config.facts)
        await cluster.write(marked.record())


async def _reformat_controllers(cluster: SimulatedCluster) -> None:
    for node_id in cluster.spec.list_ids_in(Condition.REFORMATTED):
        await cluster.stop(node_id)
        cluster.raft.replace_directory(node_id)
        await cluster.start(node_id)
        await cluster.settle()


async def _start_lag(cluster: SimulatedCluster) -> None:
    for node_id in cluster.spec.list_ids_in(Condition.LAGGING):
        if node_id == cluster.raft.leader_id:
            cluster.leader.hand_over()
            await cluster.settle()
        # A sole voter leads again, and so cannot lag.
        if node_id != cluster.raft.leader_id:
            cluster.raft.start_lagging(node_id, int(read_clock() * 1000))


def _is_out_of_sync(cluster: SimulatedCluster, node_id: int) -> bool:
    partitions = [partition for topic in cluster.image.topics.all() for partition in topic.partitions.values()]
    return any(node_id in partition.replicas and node_id not in partition.isr for partition in partitions)


async def _stop_nodes(cluster: SimulatedCluster) -> None:
    # Until now the mock has simulated these voters, so that the setup had a majority.
    cluster.raft.dead.update(cluster.spec.list_ids_in(*NEVER_RAN))
    if cluster.leader is not None and not cluster.leader.state.may_lead:
        cluster.raft.vacate()
    for node_id in cluster.spec.list_ids_in(Condition.DOWN):
        await cluster.stop(node_id)
    await cluster.settle()
    if cluster.leader is not None:
        # A lagging node is behind only once there is a newer record.
        await cluster.write(messages.NoOpRecord())


async def _kill_nodes_without_fencing(cluster: SimulatedCluster) -> None:
    """Kill nodes, and replace a lost leader at once, so that no broker session has time to expire."""
    for node_id in cluster.spec.list_ids_in(Condition.JUST_KILLED):
        was_leader = node_id == cluster.raft.leader_id
        await cluster.stop(node_id)
        if was_leader or cluster.leader is None:
            await cluster.elect_any()
