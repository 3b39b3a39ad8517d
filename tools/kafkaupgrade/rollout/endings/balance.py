"""Finds the partitions that their preferred replicas do not lead, as after restarts that gave back no leadership.

The printed election leaves out each partition for which a run would not elect the preferred replica itself.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import trio

from kafkaproto.client import ClientError
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.records.files import write_atomically
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.command_options import PLACEHOLDER
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState, read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.endings.gaps import list_compared_ids, list_withheld_ids
from kafkaupgrade.rollout.verification.concurrency import run_for_each
from kafkaupgrade.rollout.verification.first_offsets import MAX_CONCURRENT_BROKERS, FirstOffsets
from kafkaupgrade.rollout.verification.offset_survey import survey_followers


class Imbalance(NamedTuple):
    """The partitions whose preferred replicas are in sync but do not lead, and Kafka's command that elects those."""

    movable: Sequence[PartitionState]
    withheld: Sequence[PartitionKey]
    """The partitions that the command leaves out, since a replica lacks records or may do so."""
    command: str | None
    """``None`` if no partition is movable."""

    @property
    def partition_count(self) -> int:
        """How many partitions an election of all preferred replicas would move."""
        return len(self.movable) + len(self.withheld)


async def find_imbalance(context: RunContext) -> Imbalance | Unknown:
    """Return the imbalance in the latest facts."""
    facts = context.last_facts
    assert facts is not None
    # An earlier ending's file may have a partition whose loss was found since.
    with suppress(OSError):
        _name_partition_file(context).unlink()
    try:
        partitions = await read_partitions(context.access, facts)
    except ClientError as error:
        return Unknown(str(error))
    misplaced = [state for state in partitions if state.replicas[0] != state.leader and state.replicas[0] in state.isr]

    losses = context.state.losses
    unsafe_keys = {PartitionKey(replica.topic, replica.partition) for replica in (*losses.open, *losses.accepted)}
    unsafe_keys |= await _find_doubtful_partitions(context, facts, misplaced)
    movable = [state for state in misplaced if state.key not in unsafe_keys]
    withheld = sorted(state.key for state in misplaced if state.key in unsafe_keys)
    if not movable:
        return Imbalance(movable, withheld, command=None)
    try:
        # An unsafe partition that is balanced now may not be when the operator runs the command.
        partition_file = _write_partition_file(context, movable) if unsafe_keys else None
    except OSError as error:
        return Unknown(f"{_name_partition_file(context)} cannot be written: {error.strerror}")
    return Imbalance(movable, withheld, _format_election(context, facts, partition_file))


async def _find_doubtful_partitions(
    context: RunContext, facts: ClusterFacts, states: Sequence[PartitionState]
) -> set[PartitionKey]:
    """Return the partitions whose preferred replicas lack records, or may."""
    survey = await survey_followers(context.access, facts, states)
    keys: set[PartitionKey] = set()
    limiter = trio.CapacityLimiter(MAX_CONCURRENT_BROKERS)

    async def compare(node_id: int) -> None:
        preferring = [state for state in survey.ahead[node_id] if state.replicas[0] == node_id]
        async with limiter:
            comparison = await FirstOffsets(context.access, facts, node_id, earlier={}).compare(preferring)
        keys.update({state.key for state in preferring} - comparison.intact.keys())

    await run_for_each(compare, list(survey.ahead))
    # An unreadable replica is withheld only if it was readable earlier, or a missing permission would withhold all.
    suspect_ids = survey.unread.keys() & {*list_withheld_ids(context.state), *list_compared_ids(context.state)}
    return keys | {state.key for state in states if state.replicas[0] in suspect_ids}


def _name_partition_file(context: RunContext) -> Path:
    return Path(f"{context.state_file}.election.json")


def _write_partition_file(context: RunContext, states: Sequence[PartitionState]) -> str:
    """Write these partitions in the form that Kafka's tool reads, and return the path. Raises ``OSError``."""
    path = _name_partition_file(context)
    partitions = [{"topic": state.topic, "partition": state.partition} for state in states]
    write_atomically(path, f"{json.dumps({'partitions': partitions})}\n".encode())
    return str(path)


def _format_election(context: RunContext, facts: ClusterFacts, partition_file: str | None) -> str:
    inputs = context.inputs
    addresses = [str(broker.address) for broker in facts.brokers.values() if broker.address is not None]
    bootstrap_servers = inputs.bootstrap_servers or next(iter(addresses), PLACEHOLDER)
    return remedies.elect_leaders(bootstrap_servers, inputs.broker_config_file or inputs.config_file, partition_file)
