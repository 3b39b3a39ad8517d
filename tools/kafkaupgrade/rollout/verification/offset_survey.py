"""Finds the followers that begin later than their leaders, with one request to each broker.

A full comparison asks each leader of a broker's partitions. For all brokers at once, that would take a request for each
pair of them. So this survey selects the few replicas that need the full comparison.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState
from kafkaupgrade.rollout.cluster.replica_logs import ReplicaLogs
from kafkaupgrade.rollout.verification.concurrency import run_for_each


class Survey(NamedTuple):
    """The result for all brokers, by node id."""

    ahead: dict[int, list[PartitionState]]
    """The followed partitions of which a broker may lack the oldest records."""
    unread: dict[int, Unknown]
    """Why a broker has not returned all its first offsets."""


async def survey_followers(access: ClusterAccess, facts: ClusterFacts, states: Iterable[PartitionState]) -> Survey:
    """Read the first offsets of all replicas of these partitions that have more than one."""
    states_by_id: dict[int, list[PartitionState]] = {}
    for state in states:
        for node_id in state.replicas if len(state.replicas) > 1 else ():
            states_by_id.setdefault(node_id, []).append(state)
    offsets_by_id: dict[int, dict[PartitionKey, int]] = {}
    survey = Survey(ahead={}, unread={})

    async def read(node_id: int) -> None:
        keys = [state.key for state in states_by_id[node_id]]
        offsets = await ReplicaLogs(access, facts, node_id).read_first_offsets(keys)
        offsets_by_id[node_id] = {key: offset for key, offset in offsets.items() if isinstance(offset, int)}
        if reasons := [offset for offset in offsets.values() if isinstance(offset, Unknown)]:
            survey.unread[node_id] = reasons[0]

    def get_offset(node_id: int, state: PartitionState) -> int:
        return offsets_by_id.get(node_id, {}).get(state.key, 0)

    await run_for_each(read, sorted(states_by_id))
    for node_id, replicas in states_by_id.items():
        if ahead := [state for state in replicas if get_offset(node_id, state) > get_offset(state.leader, state)]:
            survey.ahead[node_id] = ahead
    return survey
