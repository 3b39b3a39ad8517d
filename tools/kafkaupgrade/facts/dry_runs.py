"""Reads what Kafka's response to a dry run says about the nodes.

From 3.7-IV0 on, the leader checks itself, then each registered broker, then each other registered controller. It names
the first node that does not support the level.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from kafkaupgrade.facts.cluster import ClusterFacts, DryRun

_NAMED_NODE = re.compile(
    r"\b(?P<leader>(?:local|active) )?(?P<role>controller|broker) (?P<node_id>\d{1,10})\b", re.IGNORECASE
)


class NamedNode(NamedTuple):
    """The node that a rejection names."""

    node_id: int
    is_broker: bool
    is_leader: bool


def find_named_node(facts: ClusterFacts) -> NamedNode | None:
    """Return the node for which Kafka has rejected the dry run, if there is one."""
    if not isinstance(facts.dry_run, DryRun) or facts.dry_run.rejection is None:
        return None
    match = _NAMED_NODE.search(facts.dry_run.rejection)
    if match is None:
        return None
    is_broker = match["role"].lower() == "broker"
    return NamedNode(int(match["node_id"]), is_broker=is_broker, is_leader=match["leader"] is not None)


def names_controller(facts: ClusterFacts, node_id: int) -> bool:
    """Return whether Kafka has rejected the dry run because of this controller."""
    named = find_named_node(facts)
    return named is not None and not named.is_broker and named.node_id == node_id


def find_accepted_level(facts: ClusterFacts) -> int:
    """Return the metadata.version that Kafka has accepted in a dry run, or 0 if there is none."""
    dry_run = facts.dry_run
    return dry_run.level if isinstance(dry_run, DryRun) and dry_run.rejection is None else 0
