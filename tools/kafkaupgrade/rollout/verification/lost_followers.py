"""Finds the followers that a restarted broker leads but has lost, and says how to repair that broker.

A gate blames such followers, and does not let their leader be stopped, since it has the only complete copy.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.client import ClientError
from kafkaproto.common.command_options import format_option
from kafkaproto.common.wording import format_names
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.verification.repair_gates import format_repair_gate
from kafkaupgrade.text.document import Item


async def find_lost_followers(context: RunContext, facts: ClusterFacts, node_id: int) -> dict[PartitionKey, set[int]]:
    """Return the running followers that are out of sync, for each partition that this broker leads.

    A follower that is out of sync with another leader too has a defect of its own, and is left out. That does not
    hold for another leader of the same batch, which may have the same defect as this one.
    """
    running_ids = {member.node_id for member in context.list_members(facts).values() if not member.has_down_role}
    try:
        states = await read_partitions(context.access, facts)
    except ClientError:
        return {}
    lost_ids = {}
    defective_ids: set[int] = set()
    for state in states:
        follower_ids = running_ids.intersection(state.replicas).difference(state.isr)
        if state.leader == node_id:
            lost_ids[state.key] = follower_ids
        elif state.leader not in context.state.pending:
            defective_ids |= follower_ids
    return {key: follower_ids - defective_ids for key, follower_ids in lost_ids.items() if follower_ids - defective_ids}


def describe_repair(context: RunContext, node_id: int, partitions: Iterable[PartitionKey]) -> Item:
    """Return the repair of the leader of these partitions, with a gate that accepts their outage."""
    topics = sorted({key.topic for key in partitions})
    return Item(
        f"If the IP address of node {node_id} has changed, its followers may have cached the old one from DNS. Then "
        "wait until that entry expires, since a restart can bring yet another address. Otherwise check the "
        "certificate, the address and the firewall of its inter-broker listener. Only if that repair needs a "
        f"restart, pass this gate and stop node {node_id}. Until it is back, the partitions that it leads in "
        f"{format_names('topic', topics)} may be offline.",
        [format_repair_gate(context, node_id, format_option("--accept-outage", ",".join(topics)))],
    )
