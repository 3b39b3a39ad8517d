"""Reads a node's configs before and after its restart, stops at a loss or harm, and reports each other change once.

After a restart between two runs, only a harm or a lost directory stops the run.
The operator may have wanted to remove any other config.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

import trio

from kafkaproto.client import ClientError
from kafkaproto.common.wording import format_names
from kafkaproto.config.precedence import DIRECTORY_CONFIGS
from kafkaupgrade.checks.start_replay import StartResult, simulate_start
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.unknown import UnknownFactError, require
from kafkaupgrade.inspection import waiting
from kafkaupgrade.planning.restart_steps import SNAPSHOT_INTERVAL_CONFIG
from kafkaupgrade.rollout.actions import SNAPSHOTS_PERMIT, list_edited_configs
from kafkaupgrade.rollout.approval.acceptances import LISTENER
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import RESUME, StepError
from kafkaupgrade.rollout.events import Event, EventKind
from kafkaupgrade.rollout.verification.check import Check, RestartedNode, StoppingNode
from kafkaupgrade.rollout.verification.config_comparison import (
    Cause,
    Change,
    compare_settings,
    list_announced,
    list_hidden,
    list_missing_texts,
    list_values,
    record_announcements,
    record_settings,
    recover_texts,
    select_essential,
)
from kafkaupgrade.rollout.verification.config_harms import find_harms
from kafkaupgrade.rollout.verification.config_settings import (
    CONFIGS,
    ConfigRecord,
    Origin,
    Setting,
    decode_settings,
    encode_settings,
)
from kafkaupgrade.rollout.verification.coverage import Limit
from kafkaupgrade.rollout.verification.gates import pass_start_gate
from kafkaupgrade.rollout.verification.rejected_retentions import select_deletions
from kafkaupgrade.text.document import Item, Section

_NEW_PROCESS = "the configs of its new process"


async def read_settings(context: RunContext, facts: ClusterFacts, member: Member) -> dict[str, Setting] | None:
    """Return a node's configs, or ``None`` if this access does not show them. Raises ``ClientError``."""
    configs = await context.access.read_configs(member)
    return None if configs is None else record_settings(configs, facts, member.node_id)


async def _read_or_fail(context: RunContext, facts: ClusterFacts, node_id: int) -> dict[str, Setting] | None:
    member = context.find_member(facts, node_id)
    try:
        return None if member is None else await read_settings(context, facts, member)
    except ClientError as error:
        raise StepError(f"The configs of node {node_id} cannot be read.", [str(error)], node_id=node_id) from None


class ConfigCheck(Check[ConfigRecord]):
    """The comparisons of one restart."""

    name = CONFIGS
    record_type = ConfigRecord
    handles_missing_record = True

    def __init__(self, node: RestartedNode) -> None:
        super().__init__(node)
        self._pending = node.pending
        stored = None if self.before is None else self.before["settings"]
        self._old_settings = None if stored is None else decode_settings(stored)
        self._present_settings: dict[str, Setting] | None = None
        self._changes: list[Change] = []

    @classmethod
    async def record(cls, node: StoppingNode) -> ConfigRecord:
        """Read the configs, and the changes that the operator's file announces."""
        settings = await _read_or_fail(node.context, node.facts, node.node_id)
        if settings is None:
            return ConfigRecord(settings=None, announced_configs={})
        announced = record_announcements(node.member.config, settings)
        return ConfigRecord(settings=encode_settings(settings), announced_configs=announced)

    def record_verified(self, _facts: ClusterFacts) -> ConfigRecord | None:
        """Return the configs of the last comparison, without the many defaults that no rule judges."""
        if self._present_settings is None:
            return None
        return ConfigRecord(settings=encode_settings(select_essential(self._present_settings)), announced_configs={})

    async def compare_early(self, facts: ClusterFacts) -> None:
        """Stop at a loss or harm of a broker that serves. It may delete records while its gate waits."""
        member = self._context.find_member(facts, self._node_id)
        if self._old_settings is None or member is None or member.broker is None or member.broker.running is not True:
            return
        try:
            settings = await read_settings(self._context, facts, member)
        except ClientError:
            # The gate or `compare` reports that.
            return
        if settings is not None:
            self._judge(facts, settings)

    async def compare(self, facts: ClusterFacts) -> None:
        """Stop at a loss or harm that neither the plan nor an option names."""
        try:
            await self.compare_once(facts)
        except StepError:
            # A controller fetches the log before it applies it, and the gate explains a node that has just crashed.
            await trio.sleep(waiting.ROUND_PAUSE_S)
            if self._pending is not None:
                facts = await pass_start_gate(self._context, self._pending, on_round=self._node.on_round)
            await self.compare_once(facts)

    async def compare_once(self, facts: ClusterFacts) -> None:
        """Do the work of `compare`, without allowing for a node that has only just started."""
        context = self._context
        node_id = self._node_id
        if self._old_settings is None:
            await self._note_missing_record(facts)
            return
        settings = await _read_or_fail(context, facts, node_id)
        if settings is None and self._pending is None:
            self._coverage.add_gap(_NEW_PROCESS, "it does not describe them to this run", is_lasting=True)
            return
        if settings is None:
            raise StepError(f"Node {node_id} no longer describes its configs.", node_id=node_id)

        self._changes = self._judge(facts, settings)
        self._node.settings = self._present_settings = settings
        self._node.expected_configs = self._list_expected(settings)
        self._coverage.add(self.name)
        if hidden_names := list_hidden(self._old_settings):
            self._coverage.add_gap(f"the values of {format_names('config', hidden_names)}", Limit.HIDDEN_VALUES.reason)
        if names := list_missing_texts(recover_texts(self._old_settings, settings)):
            reason = "an earlier release of this tool has not recorded the old values"
            self._coverage.add_gap(f"the change of {format_names('config', names)}", reason, is_lasting=True)
        self._report(node_id, self._changes, hidden_names)

    async def _note_missing_record(self, facts: ClusterFacts) -> None:
        """List the configs as not verified, and read them, so that a later process can be compared."""
        context = self._context
        node_id = self._node_id
        self._node.expected_configs = self._list_expected({})
        with suppress(StepError):
            self._present_settings = await _read_or_fail(context, facts, node_id)
        if self._pending is None:
            self._coverage.add_gap(_NEW_PROCESS, "those of the verified one were not recorded", is_lasting=True)
            return
        self._coverage.add_gap(self.name, "the node did not describe any before its restart", is_lasting=True)
        reason = f"No config was compared, since node {node_id} did not describe any before its restart."
        for message in context.select_unreported([reason]):
            context.emit(EventKind.NOTICE, message, node_id)

    async def confirm_first_changes(self) -> None:
        """Ask the operator at a terminal whether to go on, if the first restart has changed values that are set."""
        context = self._context
        if context.confirm_changes is None or context.state.restarted or context.options.dry_run:
            return
        unexpected = [change for change in self._changes if change.name not in self._node.expected_configs]
        texts = [change.text for change in unexpected if change.cause is Cause.FILE]
        if not texts:
            return
        with context.clock.pause():
            is_approved = await trio.to_thread.run_sync(context.confirm_changes, abandon_on_cancel=True)
        if not is_approved:
            message = f"The changed configs of node {self._node_id} were not approved."
            remedy = f"Correct COMMAND, restore the values, restart the node, and {RESUME}."
            raise StepError(message, texts, remedy=remedy)

    def summarize(self) -> str:
        """Return a sentence on the last comparison, if there was one."""
        if self._old_settings is None:
            return ""
        return f"Changed configs: {len(self._changes)}." if self._changes else "No config that it shows has changed."

    def _list_expected(self, settings: Mapping[str, Setting]) -> set[str]:
        """Return the configs whose changes the operator or the plan has named, given the node's present ones."""
        names = set(self._context.acceptances.changed_configs)
        if self._pending is not None:
            names.update(list_edited_configs(self._pending.planned))
        if SNAPSHOTS_PERMIT in self._context.state.used_permits:
            # The operator was told to undo the edit that forces a snapshot, which takes effect at this restart.
            names.add(SNAPSHOT_INTERVAL_CONFIG)
        if self.before is not None:
            names |= list_announced(self.before["announced_configs"], settings)
        return names

    def _judge(self, facts: ClusterFacts, settings: Mapping[str, Setting]) -> list[Change]:
        """Return the changes. Raises ``StepError`` if any is a loss or does harm, and is not expected."""
        assert self._old_settings is not None
        old_settings = recover_texts(self._old_settings, settings)
        node_id = self._node_id
        changes = compare_settings(old_settings, settings, facts, node_id)
        expected_names = self._list_expected(settings)
        unexpected = [change for change in changes if change.name not in expected_names]
        losses = [change for change in unexpected if change.is_loss]
        if self._pending is None:
            losses = [loss for loss in losses if loss.name in DIRECTORY_CONFIGS]
        names = [loss.name for loss in losses]
        seen = [loss.text for loss in losses]

        # COMMAND has caused neither a new default nor a change of a dynamic value.
        suspect_names = {change.name for change in unexpected if change.cause is Cause.FILE} - set(names)
        harms = list(find_harms(list_values(old_settings), list_values(settings)))
        for harm in harms:
            if harm.listener is not None and self._context.acceptances.includes(LISTENER, harm.listener):
                continue
            causes = [name for name in harm.names if name in suspect_names]
            # Whoever expects the value in effect also expects the removal of its synonym.
            set_names = [
                name for name in harm.names if name in settings and settings[name].origin is not Origin.DEFAULT
            ]
            if causes and expected_names.isdisjoint(set_names[:1]):
                names += causes
                seen.append(harm.text)
        self._record_rejected_retention(list(dict.fromkeys(names)) if select_deletions(harms, names) else [])
        if not names:
            return changes

        # Several listeners may take their value from one config.
        seen = list(dict.fromkeys(seen))
        repair = "Restore the values"
        is_dynamic_loss = any(old_settings[loss.name].origin is Origin.DYNAMIC for loss in losses)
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
            message,
            seen,
            node_id=node_id,
            remedy=remedy,
            condition="If the changes are intended",
            accept=accept,
            advises_stop=True,
            is_urgent=True,
        )

    def _record_rejected_retention(self, names: list[str]) -> None:
        """Store or clear the configs for which the gates of a rollback must not let this broker be elected."""
        assert self.before is not None
        if names != self.before.get("rejected_retention", []):
            self.before = {**self.before, "rejected_retention": names}
            self._context.journal.record_evidence(self._node_id, self.name, self.before)

    def _report(self, node_id: int, changes: list[Change], hidden_names: list[str]) -> None:
        new_defaults = self._context.select_unreported(
            change.text for change in changes if change.cause is Cause.RELEASE
        )
        set_values = self._context.select_unreported(
            change.text for change in changes if change.cause is not Cause.RELEASE
        )
        hidden_names = self._context.select_unreported(hidden_names)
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
    causes += [f"Node {node_id}: {doubt.text}" for doubt in result.doubts]
    if not result.fix:
        return causes, (
            "A node drops all its dynamic configs if one does not fit its file or its snapshot, or if it cannot load a "
            "config provider. Correct what its log names"
        )
    return causes, f"Set {facts.get_config_file(node_id).format_settings(result.fix)} in its file"
