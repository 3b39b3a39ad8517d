"""Whether a release of Kafka starts with a node's configs: each value by its limits, and all of them together.

>>> from kafkaproto.config.node_rules import validate_node
>>> configs = {"process.roles": "controller", "node.id": "1", "controller.listener.names": "CONTROLLER",
...            "listeners": "CONTROLLER://:9093,", "controller.quorum.voters": "1@localhost:9093"}
>>> [[violation.config for violation in validate_node(configs, release).violations] for release in ("4.1", "4.2")]
[[], ['listeners']]
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from kafkaproto.config.definitions import Violation
from kafkaproto.config.node_rules import listeners, lists, numbers, quorum
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, UndecidedError
from kafkaproto.protocol.releases import REGISTERING_RELEASES, is_since

OLDEST_MEASURED = REGISTERING_RELEASES[0]
RULES: tuple[NodeRule, ...] = (*quorum.RULES, *listeners.RULES, *lists.RULES, *numbers.RULES)


class NodeValidation(NamedTuple):
    violations: tuple[Violation, ...]
    undecided: frozenset[str]
    """The configs with an unknown value that might be invalid."""


def validate_node(values: Mapping[str, str | None], release: str, *, is_complete: bool = True) -> NodeValidation:
    """A value of ``None`` is set, but unknown. Unless the configs are complete, each is validated only alone.

    Releases before 3.7 were not measured, and reject nothing here.
    """
    if not is_since(release, OLDEST_MEASURED):
        return NodeValidation((), frozenset())
    config = NodeConfig(values, release)
    violations = list(config.find_invalid_values())
    if is_complete:
        violations += find_contradictions(config)
    return NodeValidation(tuple(violations), frozenset(config.undecided))


def find_contradictions(config: NodeConfig, rules: Iterable[NodeRule] = RULES) -> Iterator[Violation]:
    """Each config's first violation of a rule across settings. A rule that needs an undecided value is skipped."""
    seen = set()
    for rule in rules:
        if not rule.applies_to(config.release):
            continue
        try:
            for name, text in rule.function(config):
                if name not in seen:
                    seen.add(name)
                    yield Violation(name, config.show(name), (text,))
        except UndecidedError:
            continue
