"""Checks a node's configs and their defaults against the rules of the initial metadata.version, before formatting."""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.errors import KafkaProtoError
from kafkaproto.tools.kafka.node_properties import NodeProperties
from kafkaproto.tools.runner import ToolError

if TYPE_CHECKING:
    from kafkaproto.config.definitions import ConfigDef, Violation

_OLD_NODE_ID, _NODE_ID = "broker.id", "node.id"


def definitions(constraints: str | None) -> ConfigDef:
    """Kafka's broker configs, with the rules by metadata.version from the file ``constraints``.

    Raises ``ToolError``.
    """
    from kafkaproto.config.builtin import broker_configs

    configs = broker_configs()
    if constraints is None:
        return configs
    from kafkaproto.config.constraints import load_constraints

    try:
        return load_constraints(constraints).broker(configs)
    except OSError as error:
        raise ToolError(f"{constraints}: {error.strerror or error}") from None
    except (KafkaProtoError, ValueError) as error:
        raise ToolError(f"{constraints}: {error}") from None


def violations(properties: NodeProperties, configs: ConfigDef, metadata_version: int) -> list[Violation]:
    """The violations, by config name. Rules that depend on metadata.version apply only to brokers."""
    from kafkaproto.config.effective import find_synonym_violations

    texts = {name: key.default_text for name, key in configs.keys.items()}
    for name, text in properties.resolve_available().items():
        texts.pop(name, None)
        if text is not None:
            texts[name] = text
    # In Kafka, each of the two is the default of the other.
    for alias, other in ((_NODE_ID, _OLD_NODE_ID), (_OLD_NODE_ID, _NODE_ID)):
        if alias not in properties.texts and other in properties.texts:
            texts[alias] = properties.texts[other]
    found = []
    for name, text in sorted(texts.items()):
        # As in the audit, a config without a value violates no constraint.
        is_constrained = properties.is_broker and text is not None
        found += configs.violations(name, text, metadata_version if is_constrained else None)
    if properties.is_broker:
        found += find_synonym_violations(texts, configs, metadata_version)
    return found


def describe_violation(violation: Violation, properties: NodeProperties, configs: ConfigDef) -> str:
    """One line, without a value that may include a secret."""
    from kafkaproto.config.joined_lines import holds_another_setting
    from kafkaproto.config.providers import ResolvedProperties
    from kafkaproto.secrets import HIDDEN

    name = violation.config
    raw = ResolvedProperties(properties.texts).raw
    key = configs.key_of(name)
    # A resolved value may be a secret, whichever config it is in.
    is_resolved = raw.get(name) != properties.texts.get(name)
    is_joined = key is not None and holds_another_setting(violation.value, key.type)
    value = HIDDEN if is_resolved or is_joined else violation.value
    origin = "" if name in raw else " (the default)"
    return f"{name}={value}{origin}: {violation.rule}"
