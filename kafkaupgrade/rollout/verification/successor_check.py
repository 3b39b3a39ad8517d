"""Compares the first offsets of a broker's followers before it stops, since that stop elects them.

A loss is kept in the follower's account, since an election between two runs would hide it. It is judged again before
each stop, step, hold and completion, until it is repaired or accepted.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import trio

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.inspection.log_directories import MAX_CONCURRENT_BROKERS
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS
from kafkaupgrade.rollout.cluster.partition_requests import PartitionState, read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError
from kafkaupgrade.rollout.state.records import NodeAccount, State
from kafkaupgrade.rollout.verification.check import StoppingNode
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.first_offset_records import (
    ACCEPTED_LOSS,
    FIRST_OFFSETS,
    NOT_RECORDED,
    FirstOffsetRecord,
    TopicStarts,
    decode_starts,
    encode_starts,
    mark_loss,
    replace_starts,
)
from kafkaupgrade.rollout.verification.first_offsets import FirstOffsets
from kafkaupgrade.rollout.verification.replica_repair import build_loss_report


def list_brokers_with_losses(state: State) -> list[int]:
    """Return the brokers whose accounts have a loss that is neither repaired nor accepted."""
    return [node_id for node_id in sorted(state.accounts) if _get_known_losses(state, node_id)]


async def check_known_losses(context: RunContext, facts: ClusterFacts) -> None:
    """Raise ``StepError`` if a loss that a run has found remains. Raises ``ClientError`` too."""
    node_ids = list_brokers_with_losses(context.state)
    await run_for_each(lambda node_id: _check_broker(context, facts, node_id, followed=()), node_ids)


async def check_successors(node: StoppingNode) -> list[str]:
    """Return the gaps of the replicas that may lead once this node stops. Raises ``StepError`` or ``ClientError``."""
    followed_by_id: dict[int, list[PartitionState]] = {
        node_id: [] for node_id in list_brokers_with_losses(node.context.state)
    }
    for state in await node.read_partitions():
        if state.leader == node.node_id:
            for follower_id in set(state.isr) - {node.node_id}:
                followed_by_id.setdefault(follower_id, []).append(state)
    limiter = trio.CapacityLimiter(MAX_CONCURRENT_BROKERS)

    async def check(broker_id: int) -> list[str]:
        try:
            async with limiter:
                return await _check_broker(node.context, node.facts, broker_id, followed_by_id[broker_id])
        except StepError as failure:
            if followed_by_id[broker_id]:
                failure.seen.insert(0, f"Node {node.node_id} was not stopped, since that could elect node {broker_id}.")
            raise

    gaps_of_brokers = await run_for_each(check, sorted(followed_by_id))
    return list(dict.fromkeys(gap for gaps in gaps_of_brokers for gap in gaps))


async def _check_broker(
    context: RunContext, facts: ClusterFacts, node_id: int, followed: Sequence[PartitionState]
) -> list[str]:
    """Judge these replicas of a broker and its known losses, and return why some could not be judged."""
    states = {state.key: state for state in followed}
    lost = {}
    if known := _get_known_losses(context.state, node_id):
        of_topics = await read_partitions(context.access, facts, [topic["name"] for topic in known])
        replicas = [state for state in of_topics if node_id in state.replicas]
        lost = decode_starts(known, replicas)
        states |= {state.key: state for state in replicas if state.key in lost}
    comparison = await FirstOffsets(context.access, facts, node_id, lost).compare(list(states.values()))

    is_accepted = context.acceptances.includes(DATA_LOSS, node_id)
    lost = {key: start for key, start in lost.items() if key not in comparison.intact}
    lost |= {key: mark_loss(loss) for key, loss in comparison.losses.items()}
    if known or lost:
        remaining = [] if is_accepted else encode_starts(lost, states.values())
        # Another node of the batch may have stored a loss during the requests.
        topics = replace_starts(_get_known_losses(context.state, node_id), removed=known, added=remaining)
        record = FirstOffsetRecord(topics=topics, gap=NOT_RECORDED, follower_gaps=[])
        account = context.state.accounts.get(node_id, NodeAccount())
        if lost and is_accepted:
            account = account.add_lasting_gaps(f"{FIRST_OFFSETS}: {ACCEPTED_LOSS}")
        context.journal.record_account(node_id, replace(account, evidence={**account.evidence, FIRST_OFFSETS: record}))

    if comparison.losses and not is_accepted:
        raise build_loss_report(context, facts, node_id, list(comparison.losses.values()))
    return [unknown.reason for unknown in (comparison.unread | comparison.doubts).values()]


def _get_known_losses(state: State, node_id: int) -> list[TopicStarts]:
    record: FirstOffsetRecord | None = state.accounts.get(node_id, NodeAccount()).evidence.get(FIRST_OFFSETS)
    return [] if record is None else record["topics"]
