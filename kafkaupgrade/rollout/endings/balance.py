"""Finds the partitions that their preferred replicas do not lead, as after restarts that gave back no leadership."""

from __future__ import annotations

from typing import NamedTuple

from kafkaproto.client import ClientError
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.command_options import PLACEHOLDER
from kafkaupgrade.rollout.cluster.partition_requests import read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.text import remedies


class Imbalance(NamedTuple):
    """How many partitions an election would move, to which brokers, and Kafka's command for that."""

    partition_count: int
    broker_ids: list[int]
    command: str | None
    """``None`` if the leaders are balanced."""


async def find_imbalance(context: RunContext) -> Imbalance | Unknown:
    """Return the imbalance in the latest facts."""
    facts = context.last_facts
    assert facts is not None
    try:
        partitions = await read_partitions(context.access, facts)
    except ClientError as error:
        return Unknown(str(error))
    preferred_ids = [
        state.replicas[0]
        for state in partitions
        if state.replicas[0] != state.leader and state.replicas[0] in state.isr
    ]
    command = _format_election(context, facts) if preferred_ids else None
    return Imbalance(len(preferred_ids), sorted(set(preferred_ids)), command)


def _format_election(context: RunContext, facts: ClusterFacts) -> str:
    inputs = context.inputs
    addresses = [str(broker.address) for broker in facts.brokers.values() if broker.address is not None]
    bootstrap_servers = inputs.bootstrap_servers or next(iter(addresses), PLACEHOLDER)
    return remedies.elect_leaders(bootstrap_servers, inputs.broker_config_file or inputs.config_file)
