"""Reports a broker that has lost its oldest records, and says how to keep the copies of the other replicas.

A broker copies a partition from its leader again only if it has no directory for that. The directory is moved and never
deleted, since it has the only newer records if the leader fails meanwhile.
"""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.common.wording import format_names
from kafkaproto.kraft.diagnosis import remedies
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.inspection.command_options import PLACEHOLDER
from kafkaupgrade.rollout.approval.acceptances import DATA_LOSS, OLDER_LOSS
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.verification.first_offsets import Trim
from kafkaupgrade.rollout.verification.known_losses import identify_replica
from kafkaupgrade.rollout.verification.repair_gates import format_repair_gate
from kafkaupgrade.text.document import Detail, Item

_COMMAND_AS_CAUSE = "If COMMAND has deleted the files, correct it, since it may do the same to each node."


def build_loss_report(context: RunContext, facts: ClusterFacts, node_id: int, losses: Sequence[Trim]) -> StepError:
    """Return the failure for these open losses. Its advice begins with the records that would be deleted first."""
    losses = sorted(losses, key=lambda loss: loss.state.key)
    adopted = [loss for loss in losses if loss.is_adopted]
    repairable = [loss for loss in losses if not loss.is_adopted]
    open_losses = context.state.losses.open
    is_older = all(open_losses[identify_replica(node_id, loss.state)].is_older for loss in losses)

    steps: list[str | Detail] = []
    if adopted:
        headline = f"Node {node_id} has lost its oldest records, and the other replicas have adopted its first offset."
        advice = _describe_rescue(node_id, adopted)
        steps += _list_rescue_steps(adopted)
    elif is_older:
        headline = f"Node {node_id} lacks old records that other replicas have."
        advice = (
            f"The usual cause is a retention that was raised after node {node_id} had applied the earlier value, and "
            "before its leaders had. Accept the loss if you no longer need those records, or else repair the replicas."
        )
        steps.append(_describe_cost_of_election(node_id, losses))
        if context.options.dry_run:
            steps.append("A dry run stores nothing, so the acceptance covers whatever the first real run finds.")
    else:
        headline = f"Node {node_id} has lost its oldest records, and Kafka itself can elect it within minutes."
        advice = f"Act now: once Kafka elects node {node_id}, the other replicas delete those records too."
    if repairable:
        steps += ["To repair the replicas, take the next steps."] if is_older else []
        steps += _list_repair_steps(context, facts, node_id, repairable)

    changed_ids = {node.node_id for node in context.state.changes}
    if is_older:
        age = "was measured before that node's restart" if changed_ids else "is older than the rollout"
        headline += f" This loss {age}."
    elif node_id in changed_ids:
        steps.append(_COMMAND_AS_CAUSE)
        if node_id not in context.state.begun_ids:
            steps.append("A retention that was raised since the node's restart can have the same effect.")
    return StepError(
        headline,
        map(_describe_loss, losses),
        node_id=node_id,
        preparation=Item(advice, details=steps),
        remedy=f"Then start node {node_id}, and {RESUME}." if repairable else "",
        condition="To go on, and lose those records on all replicas",
        accept=[f"{OLDER_LOSS if is_older else DATA_LOSS}={node_id}"],
        is_urgent=bool(adopted) or not is_older,
    )


def _describe_loss(loss: Trim) -> str:
    earlier = "it began" if loss.is_adopted else f"that of broker {loss.state.leader} begins"
    return (
        f"Its replica of {loss.state.key} begins at offset {loss.first_offset}, but {earlier} at "
        f"{loss.earlier_offset}. The present retention would keep those records."
    )


def _describe_cost_of_election(node_id: int, losses: Sequence[Trim]) -> Detail:
    entries = [(loss, f"{loss.state.key} ({loss.earlier_offset} to {loss.first_offset - 1})") for loss in losses]
    return Detail(
        f"If node {node_id} is elected, as when a leader stops, the other replicas delete these offsets too:",
        _format_by_topic(entries),
    )


def _describe_rescue(node_id: int, losses: Sequence[Trim]) -> str:
    other_ids = sorted({replica for loss in losses for replica in loss.state.replicas} - {node_id})
    if not other_ids:
        return "No other replica has those records. Restore them from a backup."
    brokers = format_names("broker", other_ids, limit=len(other_ids))
    return (
        f"Act now: copy the segments of {brokers}. Followers adopt the first offset of their leader, and their next "
        "retention check deletes all earlier segments."
    )


def _list_rescue_steps(losses: Sequence[Trim]) -> list[str | Detail]:
    replicated = [loss for loss in losses if len(loss.state.replicas) > 1]
    if not replicated:
        return []
    return [
        Detail(
            "On each of them, copy these directories to a place outside all log directories:",
            _format_by_topic([(loss, str(loss.state.key)) for loss in replicated]),
        ),
        (
            "Kafka no longer serves the missing records, but kafka-dump-log.sh reads them from the copies. "
            "Nothing is lost if the cause is DeleteRecords, or retention since a repair, which look the same."
        ),
    ]


def _list_repair_steps(context: RunContext, facts: ClusterFacts, node_id: int, losses: Sequence[Trim]) -> list[Detail]:
    gate = format_repair_gate(context, node_id)
    leaders = [facts.brokers[leader_id] for leader_id in sorted({loss.state.leader for loss in losses})]
    bootstrap_servers = next((str(leader.address) for leader in leaders if leader.address), PLACEHOLDER)
    topics = list(dict.fromkeys(loss.state.topic for loss in losses))
    config_file = context.inputs.broker_config_file or context.inputs.config_file
    return [
        Detail(f"Pass this gate, and then stop node {node_id}:", [gate]),
        Detail(
            "While it is stopped, ask the in-sync replicas that now lead for their first offsets:",
            [remedies.list_first_offsets(bootstrap_servers, config_file, topics)],
        ),
        Detail(
            f"On node {node_id}, move the directory of each of these partitions out of all log directories, so that "
            "it copies them again. Never delete one. Move it only if its leader's offset is below the one given here. "
            "Otherwise copy the segments of the other replicas at once, before they are deleted.",
            _format_by_topic([(loss, f"{loss.state.key} (below {loss.first_offset})") for loss in losses]),
        ),
    ]


def _format_by_topic(entries: Sequence[tuple[Trim, str]]) -> list[str]:
    """Return one line for each topic. No partition is left out, since the operator must act on each."""
    texts_by_topic: dict[str, list[str]] = {}
    for loss, text in entries:
        texts_by_topic.setdefault(loss.state.topic, []).append(text)
    return [", ".join(texts) for texts in texts_by_topic.values()]
