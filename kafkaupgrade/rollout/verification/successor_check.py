"""Compares the first offsets of a broker's followers before it stops, since that stop elects them.

A loss is kept in the follower's account, and judged again before each stop until it is repaired or accepted. Otherwise
an election between two runs would hide it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

import trio

from kafkaupgrade.inspection.log_directories import MAX_CONCURRENT_BROKERS
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS
from kafkaupgrade.rollout.cluster.partition_requests import PartitionState, read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.state.records import NodeAccount
from kafkaupgrade.rollout.verification.check import StoppingNode
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.first_offset_records import (
    FIRST_OFFSETS,
    FirstOffsetRecord,
    TopicStarts,
    decode_starts,
    encode_starts,
    mark_loss,
)
from kafkaupgrade.rollout.verification.first_offsets import FirstOffsets
from kafkaupgrade.rollout.verification.replica_repair import build_loss_report


async def check_successors(node: StoppingNode) -> list[str]:
    """Return the gaps of the replicas that may lead once this node stops. Raises ``StepError`` or ``ClientError``."""
    led = [state for state in await node.read_partitions() if state.leader == node.node_id]
    follower_ids = {follower_id for state in led for follower_id in state.isr} - {node.node_id}
    suspect_ids = {node_id for node_id in node.context.state.accounts if _get_known_losses(node.context, node_id)}
    check = partial(_check_broker, node, led, trio.CapacityLimiter(MAX_CONCURRENT_BROKERS))
    gaps_of_brokers = await run_for_each(check, sorted(follower_ids | suspect_ids))
    return list(dict.fromkeys(gap for gaps in gaps_of_brokers for gap in gaps))


async def _check_broker(
    node: StoppingNode, led: Sequence[PartitionState], limiter: trio.CapacityLimiter, broker_id: int
) -> list[str]:
    context = node.context
    states = {state.key: state for state in led if broker_id in state.isr and broker_id != node.node_id}
    lost = {}
    async with limiter:
        if topics := _get_known_losses(context, broker_id):
            of_topics = await read_partitions(context.access, node.facts, [topic["name"] for topic in topics])
            replicas = [state for state in of_topics if broker_id in state.replicas]
            lost = decode_starts(topics, replicas)
            states |= {state.key: state for state in replicas if state.key in lost}
        comparison = await FirstOffsets(context.access, node.facts, broker_id, lost).compare(list(states.values()))

    is_accepted = context.acceptances.includes(DATA_LOSS, broker_id)
    lost = {key: start for key, start in lost.items() if key not in comparison.intact}
    lost |= {key: mark_loss(loss) for key, loss in comparison.losses.items()}
    _store_known_losses(context, broker_id, [] if is_accepted else encode_starts(lost, states.values()))

    gaps = [unknown.reason for unknown in (comparison.unread | comparison.doubts).values()]
    if not comparison.losses:
        return gaps
    if is_accepted:
        return [*gaps, f"a loss of node {broker_id} was accepted"]
    failure = build_loss_report(context, node.facts, broker_id, list(comparison.losses.values()))
    if broker_id != node.node_id:
        failure.seen.insert(0, f"Node {node.node_id} was not stopped, since that could elect node {broker_id}.")
    raise failure


def _get_known_losses(context: RunContext, node_id: int) -> list[TopicStarts]:
    record: FirstOffsetRecord | None = context.state.accounts.get(node_id, NodeAccount()).evidence.get(FIRST_OFFSETS)
    return [] if record is None else record["topics"]


def _store_known_losses(context: RunContext, node_id: int, topics: list[TopicStarts]) -> None:
    if topics != _get_known_losses(context, node_id):
        account = context.state.accounts.get(node_id, NodeAccount())
        record = FirstOffsetRecord(topics=topics, gap=None, follower_gaps=[])
        context.journal.record_account(node_id, replace(account, evidence={**account.evidence, FIRST_OFFSETS: record}))
