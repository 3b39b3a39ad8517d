"""Checks a node's configs and their defaults against the rules of the initial metadata.version, before formatting."""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.errors import KafkaProtoError
from kafkaproto.tools.kafka.node_properties import NodeProperties
from kafkaproto.tools.runner import ToolError, print_error

if TYPE_CHECKING:
    from kafkaproto.config.definitions import ConfigDef, Violation

_NODE_ID = "node.id"
_BROKER_ID = "broker.id"


def definitions(constraints: str | None, tool: str) -> ConfigDef:
    """Return Kafka's broker config definitions, with the per-metadata.version rules of the file ``constraints``.

    Raises ``ToolError``.
    """
    from kafkaproto.config.builtin import broker_configs

    configs = broker_configs()
    if constraints is None:
        return configs

    from kafkaproto.config.constraints import describe_load_error, load_constraints

    try:
        rules = load_constraints(constraints, warn=lambda text: print_error(tool, f"warning: {text}"))
        return rules.broker(configs)
    except (OSError, KafkaProtoError, ValueError) as error:
        raise ToolError(describe_load_error(constraints, error)) from None


def violations(properties: NodeProperties, configs: ConfigDef, metadata_version: int) -> list[Violation]:
    """Return the violations of the node's effective configs, ordered by name and followed by those of synonyms.

    Rules that depend on metadata.version apply only to brokers.
    """
    from kafkaproto.config.effective import find_synonym_violations

    texts = _collect_effective_texts(properties, configs)
    all_violations = []
    for name, text in sorted(texts.items()):
        # As in the controller's config audit, a config without a value violates no constraint.
        is_constrained = properties.is_broker and text is not None
        constraint_level = metadata_version if is_constrained else None
        all_violations += configs.violations(name, text, constraint_level)
    if properties.is_broker:
        all_violations += find_synonym_violations(texts, configs, metadata_version)
    return all_violations


def _collect_effective_texts(properties: NodeProperties, configs: ConfigDef) -> dict[str, str | None]:
    """Return each config's value or default. A config whose value cannot be resolved yet is left out."""
    texts = {name: key.default_text for name, key in configs.keys.items()}
    for name, text in properties.resolve_available().items():
        texts.pop(name, None)
        if text is not None:
            texts[name] = text

    # In Kafka, node.id and broker.id each default to the other.
    for name, synonym in ((_NODE_ID, _BROKER_ID), (_BROKER_ID, _NODE_ID)):
        if name not in properties.texts and synonym in properties.texts:
            texts[name] = properties.texts[synonym]
    return texts


def describe_violation(violation: Violation, properties: NodeProperties, configs: ConfigDef) -> str:
    """Describe a violation in one line, with the value hidden if it may include a secret."""
    from kafkaproto.config.joined_lines import holds_another_setting
    from kafkaproto.config.providers import ResolvedProperties
    from kafkaproto.schema.secrets import HIDDEN

    name = violation.config
    unresolved_texts = ResolvedProperties(properties.texts).raw
    key = configs.key_of(name)

    # A value from a config provider may be a secret, whichever config it is in. So may a line that was joined to it.
    is_resolved = unresolved_texts.get(name) != properties.texts.get(name)
    is_joined = key is not None and holds_another_setting(violation.value, key.type)
    value = HIDDEN if is_resolved or is_joined else violation.value
    origin = "" if name in unresolved_texts else " (the default)"
    return f"{name}={value}{origin}: {violation.rule}"
