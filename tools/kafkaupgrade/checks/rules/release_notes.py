"""The rule that mentions Kafka's upgrade notes to the clusters that they can affect.

The docstring of a rule is output: reports quote it as the reason for the rule.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from kafkaupgrade.checks.findings import Finding, rule
from kafkaupgrade.checks.notes.table import NOTICES
from kafkaupgrade.facts.situation import Situation


@rule(source="Kafka's upgrade notes")
def release_notes_are_heeded(situation: Situation) -> Iterator[Finding]:
    """Some changes concern Java, plugins and clients, which cannot be checked from outside a node."""
    for name, notice in NOTICES.items():
        finding = notice.evaluate(situation)
        if finding is not None:
            yield replace(finding, notice=name)
