"""Finds the *stranded* partitions of a restarted broker: they have no leader, although it serves and could lead them.

The controller elects a broker when it unfences it, but not for a replica that it places in a directory which the broker
no longer has. The broker's report of the new directory causes no election, while its next start does.
"""

from __future__ import annotations

from kafkaproto.common.wording import format_names
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.partitions import Layout
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.verification.repair_gates import format_repair_gate
from kafkaupgrade.text.document import Item


def list_stranded_topics(context: RunContext, facts: ClusterFacts, node_id: int) -> tuple[str, ...]:
    """Return the topics with such partitions, if a restart is all that this pending broker needs."""
    broker = facts.brokers.get(node_id)
    if node_id not in context.state.pending or broker is None or isinstance(facts.partitions, Unknown):
        return ()
    if broker.fenced or broker.running is not True or broker.is_silent:
        return ()
    layouts = [layout for layout in facts.partitions.unsettled if node_id in layout.replicas - layout.adding]
    # A restart repairs no disk, and would interrupt a replica that is catching up.
    if any(node_id in layout.failed or (layout.has_leader and node_id not in layout.isr) for layout in layouts):
        return ()
    return facts.partitions.list_topics(layout for layout in layouts if _is_stranded(layout, node_id))


def _is_stranded(layout: Layout, node_id: int) -> bool:
    # A sole replica is elected even if it is neither in sync nor eligible.
    return not layout.has_leader and (node_id in layout.complete_copies or layout.replicas == {node_id})


def build_restart_request(
    context: RunContext, node_id: int, topics: tuple[str, ...], restoration: Item | None
) -> StepError:
    """Return the failure that asks for the restart, with a gate that permits it, and any advice for a volume."""
    return StepError(
        f"Node {node_id} needs one more restart.",
        [f"It serves, but has partitions of {format_names('topic', topics)} that have no leader."],
        node_id=node_id,
        preparation=Item(
            "That happens after a change of volumes, so check that it has the intended ones. Then pass this gate, and "
            f"restart node {node_id}.",
            [format_repair_gate(context, node_id, ["--accept-recovering"])],
            details=[] if restoration is None else [restoration.text, *restoration.details],
        ),
        remedy=f"Once it serves, {RESUME}.",
    )
