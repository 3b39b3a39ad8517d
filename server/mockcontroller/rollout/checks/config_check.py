"""Reads a node's configs before and after its restart, stops at a loss, and reports each other change once."""

from __future__ import annotations

from collections.abc import Iterable

import trio

from kafkaproto.client import ClientError
from mockcontroller.planner import waiting
from mockcontroller.rollout.actions import SNAPSHOTS_PERMIT, list_edited_configs
from mockcontroller.rollout.checks.gates import RoundCheck, pass_start_gate
from mockcontroller.rollout.cluster.config_comparison import Change, compare_settings, list_hidden
from mockcontroller.rollout.context import RunContext
from mockcontroller.rollout.errors import RESUME, StepError
from mockcontroller.rollout.events import Event, EventKind
from mockcontroller.rollout.state.records import PendingRestart, Setting
from mockcontroller.upgrade.facts.cluster import ClusterFacts
from mockcontroller.upgrade.planning.restart_steps import SNAPSHOT_INTERVAL_CONFIG
from mockcontroller.upgrade.text.document import Item, Section


class ConfigCheck:
    """The comparisons of one run."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._reported: set[str] = set()
        self._change_counts: dict[int, int] = {}

    def summarize(self, pending: PendingRestart) -> str:
        """Return a sentence on the last comparison of this node, if there was one."""
        if pending.settings is None:
            return ""
        if count := self._change_counts[pending.node_id]:
            return f"Changed configs: {count}."
        return "No config that it shows has changed."

    async def read(self, facts: ClusterFacts, node_id: int) -> dict[str, Setting] | None:
        """Return a node's configs, or ``None`` if this access does not show them. Raises ``StepError``."""
        member = self._context.find_member(facts, node_id)
        try:
            return None if member is None else await self._context.access.read_settings(facts, member)
        except ClientError as error:
            raise StepError(f"The configs of node {node_id} cannot be read.", [str(error)], node_id=node_id) from None

    async def compare(self, facts: ClusterFacts, pending: PendingRestart, on_round: RoundCheck) -> None:
        """Raise ``StepError`` if the restarted node has lost a config that neither the plan nor an option names."""
        try:
            await self.compare_once(facts, pending)
        except StepError:
            # A controller fetches the log before it applies it, and the gate explains a node that has just crashed.
            await trio.sleep(waiting.ROUND_PAUSE_S)
            facts = await pass_start_gate(self._context, pending, on_round=on_round)
            await self.compare_once(facts, pending)

    async def compare_early(self, facts: ClusterFacts, pending: PendingRestart) -> None:
        """Raise ``StepError`` at a loss of a broker that serves. It may delete records while its gate still waits."""
        context = self._context
        member = context.find_member(facts, pending.node_id)
        if pending.settings is None or member is None or member.broker is None or member.broker.running is not True:
            return
        try:
            settings = await context.access.read_settings(facts, member)
        except ClientError:
            # The gate or `compare` reports that.
            return
        if settings is not None:
            self._reject_losses(compare_settings(pending.settings, settings, facts, pending.node_id), pending)

    async def compare_once(self, facts: ClusterFacts, pending: PendingRestart) -> None:
        """Do the work of `compare`, without allowing for a node that has only just started."""
        node_id = pending.node_id
        if pending.settings is None:
            reason = f"No config was compared, since node {node_id} did not describe any before its restart."
            for message in self._select_new([reason]):
                self._context.emit(EventKind.NOTICE, message, node_id)
            return
        settings = await self.read(facts, node_id)
        if settings is None:
            raise StepError(f"Node {node_id} no longer describes its configs.", node_id=node_id)

        changes = compare_settings(pending.settings, settings, facts, node_id)
        self._reject_losses(changes, pending)
        self._change_counts[node_id] = len(changes)
        self._report(node_id, [change.text for change in changes], list_hidden(pending.settings))

    def _reject_losses(self, changes: Iterable[Change], pending: PendingRestart) -> None:
        node_id = pending.node_id
        expected_names = self._context.acceptances.changed_configs.union(list_edited_configs(pending.planned))
        if SNAPSHOTS_PERMIT in self._context.state.used_permits:
            # The operator was told to undo the edit that forces a snapshot, which takes effect at this restart.
            expected_names.add(SNAPSHOT_INTERVAL_CONFIG)
        losses = [change for change in changes if change.is_loss and change.name not in expected_names]
        if losses:
            accept = [f"change={','.join(loss.name for loss in losses)}"]
            remedy = (
                f"Act now: node {node_id} is still running. If a broker has lost a retention config, stop it "
                "at once, since it deletes records, and as a leader also those of the other replicas. "
                f"Restore the values, restart it, and only then {RESUME}. "
                "If the changes are intended, add:"
            )
            message = f"Node {node_id} has lost configs in its restart."
            raise StepError(message, [loss.text for loss in losses], node_id=node_id, remedy=remedy, accept=accept)

    def _report(self, node_id: int, changes: list[str], hidden_names: list[str]) -> None:
        changes = self._select_new(changes)
        hidden_names = self._select_new(hidden_names)
        items = list(map(Item, changes))
        if hidden_names:
            items.append(Item(f"Not compared, since Kafka hides their values: {', '.join(hidden_names)}."))
        if items:
            message = "Compared its configs. These lines are not repeated for later nodes:"
            fields = {"changes": changes, "notCompared": hidden_names}
            self._context.publish(Event(EventKind.COMPARED, message, node_id, fields, [Section("", items)]))

    def _select_new(self, lines: Iterable[str]) -> list[str]:
        new_lines = [line for line in lines if line not in self._reported]
        self._reported.update(new_lines)
        return new_lines
