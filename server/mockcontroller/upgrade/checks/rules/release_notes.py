"""The rule that mentions Kafka's upgrade notes to the clusters that they can affect.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator

from mockcontroller.decisions import release_changes as changes
from mockcontroller.upgrade.checks.config_hazards import list_prefixes
from mockcontroller.upgrade.checks.findings import Finding, Severity, rule
from mockcontroller.upgrade.facts.situation import Situation
from mockcontroller.upgrade.facts.unknown import Unknown
from mockcontroller.upgrade.text.wording import format_names


@rule(source="Kafka's upgrade notes")
def release_notes_are_heeded(situation: Situation) -> Iterator[Finding]:
    """Some changes concern Java, plugins and clients, which cannot be checked from outside a node."""
    for notice in changes.NOTICES:
        if not situation.crosses(notice.release):
            continue
        if not notice.config:
            yield Finding(Severity.WARNING, f"From Kafka {notice.release} on, {notice.text}.")
            continue

        node_ids = _find_nodes_with_setting(situation, notice.config)
        if node_ids:
            nodes = format_names("node", node_ids)
            text = f"{notice.config} is set on {nodes}. From {notice.release} on, {notice.text}."
            yield Finding(Severity.WARNING, text)


def _find_nodes_with_setting(situation: Situation, name: str) -> list[int]:
    """Return the ids of the nodes whose file is known to set the config, for any listener."""
    node_ids = []
    for member in situation.members.values():
        properties = member.config.next
        if not isinstance(properties, Unknown) and list_prefixes(properties, name):
            node_ids.append(member.node_id)
    return node_ids
