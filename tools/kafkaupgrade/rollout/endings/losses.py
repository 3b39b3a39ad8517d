"""Words the losses of a rollout: those that the operator has accepted, and those that a rollback must not spread."""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.common.wording import format_names
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey
from kafkaupgrade.rollout.state.losses import Replica
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.rejected_retentions import list_rejected_retentions
from kafkaupgrade.text.document import Item
from kafkaupgrade.text.phrases import format_all_nodes


def list_accepted_losses(state: State) -> list[dict[str, object]]:
    """Return the JSON of each replica whose loss was accepted."""
    replicas = sorted(state.losses.accepted)
    return [{"nodeId": replica.node_id, "topic": replica.topic, "partition": replica.partition} for replica in replicas]


def describe_accepted_losses(state: State) -> list[Item]:
    """Return one item for each broker. No partition is left out, since this is the only record of what was lost."""
    items = []
    accepted = state.losses.accepted
    for node_id in sorted({replica.node_id for replica in accepted}):
        replicas = [replica for replica in accepted if replica.node_id == node_id]
        if trimmed := [replica for replica in replicas if accepted[replica]]:
            text = f"Node {node_id} has lost the oldest records of {_format_partitions(trimmed)}."
            items.append(Item(f"{text} Without a repair, the other replicas delete them too once that broker leads."))
        if truncated := [replica for replica in replicas if not accepted[replica]]:
            items.append(Item(f"Node {node_id} has lost records of {_format_partitions(truncated)}."))
    return items


def _format_partitions(replicas: Iterable[Replica]) -> str:
    keys = sorted({PartitionKey(replica.topic, replica.partition) for replica in replicas})
    return format_names("partition", keys, limit=len(keys))


def list_damaged_ids(state: State) -> list[int]:
    """Return the brokers whose election would delete records, as far as the runs know."""
    return sorted({replica.node_id for replica in state.losses.open}.union(list_rejected_retentions(state)))


def warn_of_election(state: State) -> list[Item]:
    """Return the caution that precedes a rollback while such a broker is known."""
    if not (node_ids := list_damaged_ids(state)):
        return []
    nodes = format_all_nodes(node_ids)
    return [Item(f"Repair {nodes} before you stop any other broker. That stop could otherwise delete records.")]
