"""Says how to undo a rollout so far. A run never rolls back by itself."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kafkaproto.protocol.releases import METADATA_VERSION
from mockcontroller.decisions.features.validation import Update
from mockcontroller.rollout.actions import Hold
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.state.records import RestartedNode, merge_restarts
from mockcontroller.upgrade.facts.cluster import ClusterFacts
from mockcontroller.upgrade.facts.members import find_release_ranges, supports
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.planning.plan_gates import PlanGates
from mockcontroller.upgrade.planning.steps import Restart
from mockcontroller.upgrade.text.document import Item
from mockcontroller.upgrade.text.wording import format_all_nodes


def describe_way_back(context: RunContext) -> tuple[list[Item], list[Restart]]:
    """Return the instructions, and their restarts as entries of a plan."""
    progress = context.state.progress
    nodes = _order_nodes(context)
    has_begun_finalization = Hold.FINALIZATION in progress.passed_holds
    if _has_target_level(context) and (has_begun_finalization or any(node.release for node in nodes)):
        return [Item("The target is finalized, so older binaries no longer start. Repair the nodes instead.")], []

    previous_releases = [node.previous_release for node in nodes if node.release and node.previous_release]
    for release in previous_releases:
        if feature := _find_unsupported(context, release):
            return [Item(f"Kafka {release} cannot run the present {feature}. Repair the nodes instead.")], []

    items = []
    if has_begun_finalization:
        items.append(Item("The target may be finalized. Go back only if kafka-features describe shows the old levels."))
    restarts = _plan_restarts(context, nodes)
    if nodes:
        items.append(Item(_introduce_restarts(nodes), list(_iter_commands(nodes, restarts))))
    else:
        items.append(Item("No restart is on record. Roll back any node that you upgraded earlier, one at a time."))
    if progress.taken_steps:
        items.append(Item("These steps stay in effect:", details=progress.taken_steps))
    if Hold.MIGRATION in progress.passed_holds:
        items.append(Item("Do not restore the configs of the ZooKeeper migration, which may have ended."))
    items.append(Item(f"Afterwards, delete {context.options.state_file}."))
    return items, restarts


def _introduce_restarts(nodes: Sequence[RestartedNode]) -> str:
    names = format_all_nodes([node.node_id for node in nodes])
    order = ", one at a time in this order" if len(nodes) > 1 else ""
    return (
        f"Restore the previous binaries and configs of {names}{order}. If a disk or a host has failed, repair it "
        "first. A node whose process has ended needs no ok-to-stop, and one that COMMAND has left untouched "
        "needs no restart. Run health only once the new process has started, since the old one would pass it."
    )


def _has_target_level(context: RunContext) -> bool:
    facts = context.last_facts
    if facts is None or isinstance(facts.levels, Unknown) or context.goal.level is None:
        return False
    return facts.levels.get(METADATA_VERSION, 0) >= context.goal.level


def _find_unsupported(context: RunContext, release: str) -> str | None:
    """Return a feature that someone has finalized beyond this release."""
    facts = context.last_facts
    if facts is None or isinstance(facts.levels, Unknown):
        return None
    ranges = find_release_ranges(release)
    updates = (Update(feature, level) for feature, level in facts.levels.items())
    return next((update.feature for update in updates if not supports(ranges, update)), None)


def _order_nodes(context: RunContext) -> list[RestartedNode]:
    """Return the touched nodes, latest first. A node that is down precedes all, since no gate passes without it."""
    progress = context.state.progress
    begun = [pending.summarize() for pending in progress.pending]
    nodes = merge_restarts([*progress.unverified, *progress.restarted, *begun])
    latest_first = [node for node in reversed(nodes) if node.node_id not in context.approval.tolerances.gone]
    return sorted(latest_first, key=lambda node: not _is_down(context, context.last_facts, node.node_id))


def _is_down(context: RunContext, facts: ClusterFacts | None, node_id: int) -> bool:
    if facts is None:
        return False
    member = context.find_member(facts, node_id)
    return facts.quorum.has_leader is True if member is None else member.is_down


def _plan_restarts(context: RunContext, nodes: Sequence[RestartedNode]) -> list[Restart]:
    facts = context.last_facts
    if facts is None:
        return [Restart(node.node_id, node.previous_release) for node in nodes]
    approval = context.approval
    gates = PlanGates(facts.connection, approval.expected_ids, approval.tolerances)
    down_ids = {node.node_id for node in nodes if _is_down(context, facts, node.node_id)}
    awaiting_repair = down_ids.union(approval.tolerances.awaiting_repair)
    restarts = []
    for node in nodes:
        awaiting_repair.discard(node.node_id)
        announced = approval.announced.get(node.node_id, [])
        ok_to_stop = gates.format_before_stop(node.node_id, announced, awaiting_repair)
        health = gates.format_after_start(node.node_id, None, awaiting_repair)
        restarts.append(Restart(node.node_id, node.previous_release, ok_to_stop=ok_to_stop, health=health))
    return restarts


def _iter_commands(nodes: Sequence[RestartedNode], restarts: Sequence[Restart]) -> Iterator[str]:
    for node, restart in zip(nodes, restarts, strict=True):
        comment = f"# restart node {node.node_id}"
        if node.release is not None:
            comment += f" with Kafka {node.previous_release}" if node.previous_release else " with its old binaries"
        if node.edited_configs:
            comment += f", and restore {', '.join(sorted(node.edited_configs))}"
        yield from filter(None, [restart.ok_to_stop, comment, restart.health])
