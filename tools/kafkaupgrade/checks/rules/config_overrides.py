"""The rule that an edit of a node's file takes effect.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.kraft.diagnosis.advice import Advice
from kafkaupgrade.checks.findings import Finding, Severity, report_unknown, rule
from kafkaupgrade.checks.overridden_edits import (
    OverriddenEdit,
    describe_edits,
    find_overridden_edits,
    group_by_name,
    read_file_value,
    select_overrides,
)
from kafkaupgrade.facts.situation import Situation
from kafkaupgrade.facts.unknown import Unknown

_ONLY_FILE = Unknown("the node has not described the file that it runs with", inherent=True)
_WAIT = Advice.of(
    "change the dynamic value only once these nodes have restarted, since they would fall back to their old files; "
    "apply then says how"
)


@rule(source="KIP-226; measured on 3.9.2 and 4.4.0")
def file_edits_take_effect(situation: Situation) -> Iterator[Finding]:
    """A dynamic config takes precedence over a node's file, so a restart does not apply an edit of that value."""
    edits: list[OverriddenEdit] = []
    for member in situation.members.values():
        stored = select_overrides(situation, member)
        edits += find_overridden_edits(member, stored)
        for name in sorted(stored.names) if member.config.is_from_file else ():
            value = read_file_value(member.config.next, name)
            if not value.is_default and OverriddenEdit(member.node_id, name, stored, value).is_overridden:
                yield report_unknown(
                    f"any edit of the overridden {name}", _ONLY_FILE, member.node_id, hazard_depends=False
                )

    for group in group_by_name(edits).values():
        text = f"An edit will not take effect. {describe_edits(group)}"
        yield Finding(Severity.WARNING, text, _WAIT, node_ids=tuple(edit.node_id for edit in group))
