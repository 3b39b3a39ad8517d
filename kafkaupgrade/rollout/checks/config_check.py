"""Reads a node's configs before and after its restart, stops at a loss or harm, and reports each other change once."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress

import trio

from kafkaproto.client import ClientError
from kafkaupgrade.checks.start_replay import StartResult, simulate_start
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import UnknownFactError, require
from kafkaupgrade.inspection import waiting
from kafkaupgrade.planning.restart_steps import SNAPSHOT_INTERVAL_CONFIG
from kafkaupgrade.rollout.actions import SNAPSHOTS_PERMIT, list_edited_configs
from kafkaupgrade.rollout.checks.coverage import Coverage
from kafkaupgrade.rollout.checks.gates import RoundCheck, pass_start_gate
from kafkaupgrade.rollout.cluster.config_comparison import (
    Cause,
    Change,
    compare_settings,
    list_announced,
    list_hidden,
    list_values,
)
from kafkaupgrade.rollout.cluster.config_harms import find_harms
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.state.records import Origin, PendingRestart, Setting
from kafkaupgrade.text.document import Item, Section
from kafkaupgrade.text.wording import format_names


class ConfigCheck:
    """The comparisons of one run."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._reported: set[str] = set()
        self._changes: dict[int, list[Change]] = {}
        self._settings: dict[int, Mapping[str, Setting]] = {}

    def summarize(self, pending: PendingRestart) -> str:
        """Return a sentence on the last comparison of this node, if there was one."""
        if pending.settings is None:
            return ""
        if changes := self._changes[pending.node_id]:
            return f"Changed configs: {len(changes)}."
        return "No config that it shows has changed."

    def get_settings(self, node_id: int) -> Mapping[str, Setting] | None:
        """Return the configs of a restarted node at its last comparison, if there was one."""
        return self._settings.get(node_id)

    def note_coverage(self, pending: PendingRestart, coverage: Coverage) -> None:
        """Note what the comparison of this node has covered."""
        if pending.settings is None:
            coverage.add_gap("configs", "the node did not describe any before its restart")
            return
        coverage.add("configs")
        if hidden_names := list_hidden(pending.settings):
            coverage.add_gap(f"the values of {format_names('config', hidden_names)}", "Kafka hides them")

    def list_expected(self, pending: PendingRestart, settings: Mapping[str, Setting] | None = None) -> set[str]:
        """Return the configs whose changes the operator or the plan has named, given the node's present ones."""
        names = self._context.acceptances.changed_configs.union(list_edited_configs(pending.planned))
        if SNAPSHOTS_PERMIT in self._context.state.used_permits:
            # The operator was told to undo the edit that forces a snapshot, which takes effect at this restart.
            names.add(SNAPSHOT_INTERVAL_CONFIG)
        settings = settings or self.get_settings(pending.node_id)
        if pending.evidence is not None and settings is not None:
            names |= list_announced(pending.evidence.announced_configs, settings)
        return names

    async def confirm_first_changes(self, pending: PendingRestart) -> None:
        """Ask the operator at a terminal whether to go on, if the first restart has changed values that are set."""
        context = self._context
        if context.confirm_changes is None or context.state.restarted or context.options.dry_run:
            return
        expected_names = self.list_expected(pending)
        changes = self._changes.get(pending.node_id, [])
        texts = [change.text for change in changes if change.cause is Cause.FILE and change.name not in expected_names]
        if not texts:
            return
        with context.clock.pause():
            is_approved = await trio.to_thread.run_sync(context.confirm_changes, abandon_on_cancel=True)
        if not is_approved:
            message = f"The changed configs of node {pending.node_id} were not approved."
            remedy = f"Correct COMMAND, restore the values, restart the node, and {RESUME}."
            raise StepError(message, texts, remedy=remedy)

    async def read(self, facts: ClusterFacts, node_id: int) -> dict[str, Setting] | None:
        """Return a node's configs, or ``None`` if this access does not show them. Raises ``StepError``."""
        member = self._context.find_member(facts, node_id)
        try:
            return None if member is None else await self._context.access.read_settings(facts, member)
        except ClientError as error:
            raise StepError(f"The configs of node {node_id} cannot be read.", [str(error)], node_id=node_id) from None

    async def compare(self, facts: ClusterFacts, pending: PendingRestart, on_round: RoundCheck) -> None:
        """Raise ``StepError`` at a loss or harm of the restarted node that neither the plan nor an option names."""
        try:
            await self.compare_once(facts, pending)
        except StepError:
            # A controller fetches the log before it applies it, and the gate explains a node that has just crashed.
            await trio.sleep(waiting.ROUND_PAUSE_S)
            facts = await pass_start_gate(self._context, pending, on_round=on_round)
            await self.compare_once(facts, pending)

    async def compare_early(self, facts: ClusterFacts, pending: PendingRestart) -> None:
        """Raise ``StepError`` at a loss or harm of a broker that serves. It may delete records while its gate waits."""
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
            self._judge(facts, pending, settings)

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

        self._changes[node_id] = self._judge(facts, pending, settings)
        self._settings[node_id] = settings
        self._report(node_id, self._changes[node_id], list_hidden(pending.settings))

    def _judge(self, facts: ClusterFacts, pending: PendingRestart, settings: Mapping[str, Setting]) -> list[Change]:
        """Return the changes. Raises ``StepError`` if any is a loss or does harm, and is not expected."""
        assert pending.settings is not None
        node_id = pending.node_id
        changes = compare_settings(pending.settings, settings, facts, node_id)
        expected_names = self.list_expected(pending, settings)
        unexpected = [change for change in changes if change.name not in expected_names]
        losses = [change for change in unexpected if change.is_loss]
        names = [loss.name for loss in losses]
        seen = [loss.text for loss in losses]

        # COMMAND has caused neither a new default nor a change of a dynamic value.
        suspect_names = {change.name for change in unexpected if change.cause is Cause.FILE and not change.is_loss}
        for harm in find_harms(list_values(pending.settings), list_values(settings)):
            causes = [name for name in harm.names if name in suspect_names]
            # Whoever expects the value in effect also expects the removal of its synonym.
            set_names = [
                name for name in harm.names if name in settings and settings[name].origin is not Origin.DEFAULT
            ]
            if causes and expected_names.isdisjoint(set_names[:1]):
                names += causes
                seen.append(harm.text)
        if not names:
            return changes

        repair = "Restore the values"
        is_dynamic_loss = any(pending.settings[loss.name].origin is Origin.DYNAMIC for loss in losses)
        if is_dynamic_loss:
            causes, repair = _explain_dropped_configs(self._context, facts, node_id)
            seen[:0] = causes
        remedy = (
            f"Act now: node {node_id} is still running. If a broker now has a shorter retention, stop it "
            "at once, since it deletes records, and as a leader also those of the other replicas. "
            f"{repair}, restart it, and only then {RESUME}."
        )
        problem = "has lost configs in its restart" if losses else "has harmful configs after its restart"
        message = f"Node {node_id} {problem}."
        accept = [f"change={','.join(dict.fromkeys(names))}"]
        raise StepError(
            message, seen, node_id=node_id, remedy=remedy, condition="If the changes are intended", accept=accept
        )

    def _report(self, node_id: int, changes: list[Change], hidden_names: list[str]) -> None:
        new_defaults = self._select_new(change.text for change in changes if change.cause is Cause.RELEASE)
        set_values = self._select_new(change.text for change in changes if change.cause is not Cause.RELEASE)
        hidden_names = self._select_new(hidden_names)
        sections = [
            Section("Defaults and configs of the release", list(map(Item, new_defaults))),
            Section("Values that are set", list(map(Item, set_values))),
            Section(
                "Not compared, since Kafka hides their values", [Item(", ".join(hidden_names))] if hidden_names else []
            ),
        ]
        if sections := [section for section in sections if section.items]:
            message = "Compared its configs. These lines are not repeated for later nodes:"
            fields = {"changes": [*set_values, *new_defaults], "newDefaults": new_defaults, "notCompared": hidden_names}
            self._context.publish(Event(EventKind.COMPARED, message, node_id, fields, sections))

    def _select_new(self, lines: Iterable[str]) -> list[str]:
        new_lines = [line for line in lines if line not in self._reported]
        self._reported.update(new_lines)
        return new_lines


def _explain_dropped_configs(context: RunContext, facts: ClusterFacts, node_id: int) -> tuple[list[str], str]:
    """Return why a restarted node has dropped dynamic values that are still stored, and how to repair that."""
    member = context.find_member(facts, node_id)
    result = StartResult()
    if member is not None:
        with suppress(UnknownFactError):
            file = require("the static configs", member.config.current)
            release = require("the release", member.release)
            result = simulate_start(member, file, release, require("the dynamic configs", facts.dynamic_configs))

    causes = [f"Kafka drops all dynamic configs if {rejection.problem}." for rejection in result.rejections]
    if not result.fix:
        return causes, (
            "A node drops all its dynamic configs if one does not fit its file or its snapshot, or if it cannot load a "
            "config provider. Correct what its log names"
        )
    return causes, f"Set {facts.get_config_file(node_id).format_settings(result.fix)} in its file"
