"""Remembers what a node's file had for each config that a dynamic one overrides. It stops no run.

After its restart, a node shows only its new file. An ending compares that with this record, and so also finds an edit
that no ``--server-properties`` has announced, and one that COMMAND has not made after all.
"""

from __future__ import annotations

from typing import TypedDict

from kafkaproto.schema.secrets import HIDDEN, is_open
from kafkaupgrade.checks.overridden_edits import normalize, read_file_value, select_overrides
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.state.records import State
from kafkaupgrade.rollout.verification.check import Check, StoppingNode
from kafkaupgrade.rollout.verification.config_comparison import record_text


class OverrideRecord(TypedDict):
    """A node's file before its first restart of the rollout."""

    file_values: dict[str, str | None]
    """The results of `record_file_value`, by the name of the dynamic config."""
    sources: dict[str, str]
    """The line that gave each of those values, such as a synonym. It is empty if there was none."""


def record_file_value(member: Member, name: str) -> str | None:
    """Return the value that a node would run with but for a dynamic config, in a form that reveals no secret."""
    text = normalize(name, read_file_value(member.config.current, name).text)
    if text is None:
        return None
    return record_text(name, text) if is_open(name) and text != HIDDEN else HIDDEN


def get_old_file(state: State, node_id: int) -> OverrideRecord:
    """Return the record of a node, whether it is pending or done."""
    owner = state.pending.get(node_id) or state.accounts.get(node_id)
    record: OverrideRecord | None = None if owner is None else owner.evidence.get(OverrideCheck.name)
    return record or OverrideRecord(file_values={}, sources={})


def shows_running_file(member: Member) -> bool:
    """Return whether the node itself has described its static configs."""
    return not member.config.is_from_file and not isinstance(member.config.current, Unknown)


class OverrideCheck(Check[OverrideRecord]):
    """Carries the record of one restart into the node's account."""

    name = "overrides"
    record_type = OverrideRecord
    # `ConfigCheck` reports a node that has not described its configs.
    handles_missing_record = True

    @classmethod
    async def record(cls, node: StoppingNode) -> OverrideRecord | None:
        """Read the overridden values, unless an earlier restart has recorded them."""
        member = node.member
        stored = select_overrides(Situation(node.facts, node.context.goal), member)
        names = sorted(stored.names) if shows_running_file(member) else []
        values = {name: record_file_value(member, name) for name in names}
        sources = {name: read_file_value(member.config.current, name).source for name in names}
        earlier = get_old_file(node.context.state, node.node_id)
        record = OverrideRecord(file_values=values | earlier["file_values"], sources=sources | earlier["sources"])
        return record if record["file_values"] else None

    async def compare(self, facts: ClusterFacts) -> None:
        """Say so if no ending can tell."""
        if isinstance(facts.dynamic_configs, Unknown) and self._node.settings is not None:
            self._coverage.add_gap("whether dynamic configs override its file", facts.dynamic_configs.reason)

    def record_verified(self, _facts: ClusterFacts) -> OverrideRecord | None:
        """Keep the record, since the last node may restart in a later run."""
        return self.before
