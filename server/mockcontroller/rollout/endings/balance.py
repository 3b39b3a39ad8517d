"""Finds the partitions that their preferred replicas do not lead, as after restarts that gave back no leadership."""

from __future__ import annotations

import shlex
from typing import NamedTuple

from kafkaproto.client import ClientError
from mockcontroller.planner.command_options import PLACEHOLDER
from mockcontroller.rollout.cluster.partition_requests import read_partitions
from mockcontroller.rollout.context import RunContext
from mockcontroller.upgrade.facts.cluster import ClusterFacts


class Imbalance(NamedTuple):
    """How many partitions an election would move, to which brokers, and Kafka's command for that."""

    partition_count: int
    broker_ids: list[int]
    command: str | None
    """``None`` if the leaders are balanced."""


async def find_imbalance(context: RunContext) -> Imbalance | None:
    """Return the imbalance in the latest facts, or ``None`` if the partitions cannot be read."""
    facts = context.last_facts
    if facts is None:
        return None
    try:
        partitions = await read_partitions(context.access, facts)
    except ClientError:
        return None
    preferred_ids = [
        state.replicas[0]
        for state in partitions
        if state.replicas[0] != state.leader and state.replicas[0] in state.isr
    ]
    command = _format_election(context, facts) if preferred_ids else None
    return Imbalance(len(preferred_ids), sorted(set(preferred_ids)), command)


def _format_election(context: RunContext, facts: ClusterFacts) -> str:
    """Kafka's tool needs a broker, and has none of the further options of this project's tools."""
    inputs = context.inputs
    addresses = [str(broker.address) for broker in facts.brokers.values() if broker.address is not None]
    command = [
        "kafka-leader-election.sh",
        "--bootstrap-server",
        inputs.bootstrap_servers or next(iter(addresses), PLACEHOLDER),
    ]
    if config_file := inputs.broker_config_file or inputs.config_file:
        command += ["--admin.config", config_file]
    return shlex.join([*command, "--election-type", "preferred", "--all-topic-partitions"])
