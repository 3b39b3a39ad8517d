"""Finds properties that contradict each other, and so stop a node from starting although each value is valid."""

from __future__ import annotations

from collections.abc import Iterator

from kafkaproto.config.node_rules import RULES, find_contradictions
from kafkaproto.config.node_rules.node_config import NodeConfig
from kafkaproto.config.node_rules.quorum import check_voter_hosts
from kafkaproto.protocol.releases import RELEASES
from kafkaproto.tools.kafka.node_properties import NodeProperties


def find_conflicts(properties: NodeProperties, oldest_release: str = RELEASES[-1]) -> Iterator[str]:
    """Yield each contradiction under the rules of the newest release, as a line that names the properties.

    ``oldest_release`` is the oldest release that the node may run. A rule is skipped if it needs a placeholder that
    cannot be resolved here.
    """
    rules = []
    for rule in RULES:
        # Kafka's own tool does not check the voters' hosts, so they are rejected here only if even the oldest release
        # could not start with them.
        if rule.function is check_voter_hosts and not rule.applies_to(oldest_release):
            continue
        rules.append(rule)

    config = NodeConfig(properties.resolve_available(), RELEASES[-1])
    for violation in find_contradictions(config, rules):
        yield f"{violation.config}: {violation.rule}"
