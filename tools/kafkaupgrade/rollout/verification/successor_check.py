"""Compares the first offsets of followers before a stop can elect them.

A run compares all followers before its first stop and after the last restart, and those of each broker before its stop.
A known loss is judged again before each stop, step, hold and completion, until it is repaired or accepted.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import chain

import trio

from kafkaproto.client import ClientError
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.rollout.cluster.partition_requests import PartitionState, read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError
from kafkaupgrade.rollout.events import EventKind
from kafkaupgrade.rollout.verification.check import StoppingNode
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.first_offsets import MAX_CONCURRENT_BROKERS, FirstOffsets
from kafkaupgrade.rollout.verification.known_losses import BrokerLosses, identify_replica, settle_older_losses
from kafkaupgrade.rollout.verification.offset_survey import survey_followers
from kafkaupgrade.rollout.verification.replica_repair import build_loss_report


async def check_known_losses(context: RunContext, facts: ClusterFacts) -> None:
    """Raise ``StepError`` if a loss that a run has found remains. Raises ``ClientError`` too."""
    await _check_brokers(context, facts, {})


async def check_all_followers(context: RunContext, facts: ClusterFacts) -> dict[int, list[str]]:
    """Return why replicas could not be judged, by broker.

    Raises ``StepError`` if any follower lacks records, or a known loss remains. Raises ``ClientError`` too.
    """
    try:
        states = await read_partitions(context.access, facts)
    except ClientError as error:
        await check_known_losses(context, facts)
        return {node_id: [str(error)] for node_id in facts.brokers}
    survey = await survey_followers(context.access, facts, states)
    try:
        gaps = await _check_brokers(context, facts, survey.ahead)
    except StepError:
        settle_older_losses(context)
        raise
    settle_older_losses(context)
    for node_id, unknown in survey.unread.items():
        gaps.setdefault(node_id, []).append(unknown.reason)
    return gaps


def announce_gaps(context: RunContext, gaps: Mapping[int, Sequence[str]]) -> None:
    """Emit a notice on the replicas that could not be judged, if there are any."""
    if causes := dict.fromkeys(reason.rstrip(".") for reason in chain.from_iterable(gaps.values())):
        context.emit(EventKind.NOTICE, f"Not all first offsets were compared: {'; '.join(causes)}.")


async def check_successors(node: StoppingNode) -> list[str]:
    """Return the gaps of the replicas that may lead once this node stops. Raises ``StepError`` or ``ClientError``."""
    followed_by_id: dict[int, list[PartitionState]] = {}
    for state in await node.read_partitions():
        if state.leader == node.node_id:
            for follower_id in set(state.isr) - {node.node_id}:
                followed_by_id.setdefault(follower_id, []).append(state)
    gaps = await _check_brokers(node.context, node.facts, followed_by_id, stopping_id=node.node_id)
    return list(dict.fromkeys(chain.from_iterable(gaps.values())))


async def _check_brokers(
    context: RunContext,
    facts: ClusterFacts,
    followed_by_id: Mapping[int, Sequence[PartitionState]],
    stopping_id: int | None = None,
) -> dict[int, list[str]]:
    """Judge these replicas and all known losses, and return why some could not be judged, by broker."""
    # The verification of a pending node judges its losses, and its repeated restart may be their repair.
    damaged_ids = {replica.node_id for replica in context.state.losses.open}.difference(context.state.begun_ids)
    limiter = trio.CapacityLimiter(MAX_CONCURRENT_BROKERS)

    async def check(broker_id: int) -> list[str]:
        try:
            async with limiter:
                return await _check_broker(context, facts, broker_id, followed_by_id.get(broker_id, ()))
        except StepError as failure:
            if stopping_id is not None and broker_id in followed_by_id:
                failure.seen.insert(0, f"Node {stopping_id} was not stopped, since that could elect node {broker_id}.")
            raise

    broker_ids = sorted(damaged_ids.union(followed_by_id))
    return dict(zip(broker_ids, await run_for_each(check, broker_ids), strict=True))


async def _check_broker(
    context: RunContext, facts: ClusterFacts, node_id: int, followed: Sequence[PartitionState]
) -> list[str]:
    states_by_key = {state.key: state for state in followed}
    if known := context.state.losses.select_open(node_id):
        for state in await read_partitions(context.access, facts, {replica.topic for replica in known}):
            if node_id in state.replicas and identify_replica(node_id, state) in known:
                states_by_key[state.key] = state
    states = list(states_by_key.values())
    losses = BrokerLosses(context, node_id, states)
    comparison = await FirstOffsets(context.access, facts, node_id, losses.starts).compare(states)

    is_changed = any(node.node_id == node_id for node in context.state.changes)
    if trims := losses.record(comparison, older_keys=() if is_changed else states_by_key):
        raise build_loss_report(context, facts, node_id, trims)
    return [unknown.reason for unknown in (comparison.unread | comparison.doubts).values()]
