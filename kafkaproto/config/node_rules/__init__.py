"""Checks whether a Kafka release would start with the configs of a node.

Each value is checked against its own limits, and then all values are checked against the rules that span configs.

>>> from kafkaproto.config.node_rules import validate_node
>>> configs = {"process.roles": "controller", "node.id": "1", "controller.listener.names": "CONTROLLER",
...            "listeners": "CONTROLLER://:9093,", "controller.quorum.voters": "1@localhost:9093"}
>>> validate_node(configs, "4.1").violations
()
>>> [violation.config for violation in validate_node(configs, "4.2").violations]
['listeners']
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple

from kafkaproto.config.definitions import Violation
from kafkaproto.config.node_rules import listeners, lists, numbers, quorum
from kafkaproto.config.node_rules.node_config import NodeConfig, NodeRule, UndecidedError
from kafkaproto.protocol.releases import REGISTERING_RELEASES, is_since

OLDEST_MEASURED = REGISTERING_RELEASES[0]
RULES: tuple[NodeRule, ...] = (*quorum.RULES, *listeners.RULES, *lists.RULES, *numbers.RULES)


class NodeValidation(NamedTuple):
    """The result of validating the configs of a node."""

    violations: tuple[Violation, ...]
    undecided: frozenset[str]
    """The names of the configs whose values are unknown and might be invalid."""


_Inputs = tuple[tuple[tuple[str, str | None], ...], str, bool]
"""The values, the release, and whether the values are complete."""
_validations: ContextVar[dict[_Inputs, NodeValidation]] = ContextVar("validations")


@contextmanager
def reuse_validations() -> Iterator[None]:
    """Make `validate_node` validate equal inputs only once within the block.

    The results do not outlast the block, since the values may be secrets.
    """
    token = _validations.set({})
    try:
        yield
    finally:
        _validations.reset(token)


def validate_node(values: Mapping[str, str | None], release: str, *, is_complete: bool = True) -> NodeValidation:
    """Validate the configs of a node as the given release does at startup.

    A value of ``None`` means that the config is set but its value is unknown. Pass ``is_complete=False`` if ``values``
    has only some of the node's configs: the rules that span configs are then skipped.

    Releases before 3.7 were not measured, so no violations are reported for them.
    """
    validations = _validations.get({})
    inputs = (tuple(values.items()), release, is_complete)
    if inputs not in validations:
        validations[inputs] = _apply_rules(values, release, is_complete=is_complete)
    return validations[inputs]


def _apply_rules(values: Mapping[str, str | None], release: str, *, is_complete: bool) -> NodeValidation:
    if not is_since(release, OLDEST_MEASURED):
        return NodeValidation(violations=(), undecided=frozenset())

    config = NodeConfig(values, release)
    violations = list(config.find_invalid_values())
    if is_complete:
        violations += find_contradictions(config)
    return NodeValidation(tuple(violations), frozenset(config.undecided))


def find_contradictions(config: NodeConfig, rules: Iterable[NodeRule] = RULES) -> Iterator[Violation]:
    """Apply the rules that span configs, and yield the first violation of each config."""
    reported_names = set()
    for rule in rules:
        if not rule.applies_to(config.release):
            continue
        try:
            for name, requirement in rule.function(config):
                if name not in reported_names:
                    reported_names.add(name)
                    yield Violation(name, config.show(name), rules=(requirement,))
        except UndecidedError:
            # The rule needs a value that is unknown or invalid, and such values are reported separately.
            continue
