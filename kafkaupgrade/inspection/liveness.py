"""The limit of what the nodes' fetches show about their state: nothing that spans an election."""

from __future__ import annotations

from kafkaupgrade.facts.cluster import Gap
from kafkaupgrade.facts.unknown import Unknown

LEADER_CHANGE = Gap(
    "the state of the nodes", Unknown("the leader changed during each inspection"), affects_stop_safety=True
)
"""The gap of an inspection that spans an election. What it saw before may have ended, the old leader above all."""
