"""Audits the effective values of topics: values that they inherit, and values that override a broker config."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.builtin import broker_synonym
from kafkaproto.config.definitions import ConfigKey, Violation
from kafkaproto.config.effective import find_broken_constraint, find_effective_value
from kafkaproto.kraft.controller_rules.configs.findings import Finding
from kafkaproto.kraft.controller_rules.configs.rules import ConfigRules
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.kraft.metadata.image import Image


class _Layer(NamedTuple):
    """A source of a broker's configs, such as its static configs or the cluster-wide dynamic ones."""

    owner: Resource
    configs: Mapping[str, str | None]
    is_static: bool = False


def audit_overrides(topic: Resource, configs: Mapping[str, str], rules: ConfigRules, level: int) -> Iterator[Finding]:
    """Yield a finding for each value of the topic that violates a constraint of the broker config it overrides.

    A topic config that has constraints of its own is skipped, because those take precedence.
    """
    for name, text in sorted(configs.items()):
        key = rules.topic.keys.get(name)
        synonym = broker_synonym(name)
        if key is None or key.mv_validators or synonym is None:
            continue
        rule = find_broken_constraint(rules.broker, synonym, text, level)
        if rule is not None:
            violation = Violation(name, text, (f"overrides {synonym}, which {rule}",))
            yield Finding(topic, static=False, violation=violation)


def audit_inherited(image: Image, topic_names: Collection[str], rules: ConfigRules, level: int) -> Iterator[Finding]:
    """Yield a finding for each inherited value that violates a constraint of a topic config.

    If any topic lacks its own value, the constraint applies to the value of each broker. For a config without a broker
    synonym, it applies to the default.
    """
    for name, key in rules.topic.keys.items():
        if key.mv_validator_at(level) is None:
            continue
        topics = (Resource(ConfigResourceType.TOPIC, topic_name) for topic_name in sorted(topic_names))
        inheriting_topics = [topic for topic in topics if name not in image.configs.get(topic, {})]
        synonym = broker_synonym(name)
        if synonym is None:
            yield from _audit_topic_default(key, inheriting_topics, rules, level)
        elif inheriting_topics:
            for layers in _iter_broker_layers(image, rules):
                yield from _audit_broker_value(name, synonym, layers, inheriting_topics, rules=rules, level=level)


def _audit_topic_default(
    key: ConfigKey, inheriting_topics: Sequence[Resource], rules: ConfigRules, level: int
) -> list[Finding]:
    """Return a finding for each of the topics if the config's default violates its constraint."""
    default = key.default_text
    if default is None:
        return []
    rule = find_broken_constraint(rules.topic, key.name, default, level)
    if rule is None:
        return []
    violation = Violation(key.name, default, (f"is the default, and {rule}",))
    return [Finding(topic, static=False, violation=violation) for topic in inheriting_topics]


def _iter_broker_layers(image: Image, rules: ConfigRules) -> Iterator[list[_Layer]]:
    """Yield the layers of each broker's configs, in order of precedence.

    The last layer has Kafka's defaults, which apply to the configs that the broker did not report.
    """
    cluster_wide = _Layer(ALL_BROKERS, image.configs.get(ALL_BROKERS, {}))
    defaults = _Layer(ALL_BROKERS, {name: key.default_text for name, key in rules.broker.keys.items()})
    if not image.brokers:
        yield [cluster_wide, defaults]
    for broker_id, broker in image.brokers.items():
        owner = Resource(ConfigResourceType.BROKER, str(broker_id))
        dynamic = _Layer(owner, image.configs.get(owner, {}))
        static = _Layer(owner, dict(broker.static_configs), is_static=True)
        yield [dynamic, cluster_wide, static, defaults]


def _merge_layers(layers: Sequence[_Layer]) -> dict[str, str]:
    """Return the value of each config from the first layer that has one."""
    merged: dict[str, str] = {}
    for layer in reversed(layers):
        for name, text in layer.configs.items():
            if text is not None:
                merged[name] = text
    return merged


def _audit_broker_value(
    topic_config: str,
    broker_config: str,
    layers: Sequence[_Layer],
    inheriting_topics: Sequence[Resource],
    *,
    rules: ConfigRules,
    level: int,
) -> Iterator[Finding]:
    """Yield a finding if one broker's value of ``broker_config`` violates the constraint of ``topic_config``."""
    merged = _merge_layers(layers)
    value = find_effective_value(merged, broker_config)
    if value is None:
        return
    rule = find_broken_constraint(rules.topic, topic_config, value.text, level)
    if rule is None:
        return

    topics = f"topic {inheriting_topics[0].name}"
    if len(inheriting_topics) > 1:
        topics += f" and {len(inheriting_topics) - 1} more"
    explanation = f"is inherited by {topics} as {topic_config}, which {rule}"

    source_layer = next(layer for layer in layers if layer.configs.get(value.source) is not None)
    is_default = source_layer is layers[-1]
    if is_default:
        violation = Violation(broker_config, value.text, (f"is Kafka's default, and {explanation}",))
    else:
        violation = Violation(value.source, merged[value.source], (explanation,))
    yield Finding(source_layer.owner, source_layer.is_static, violation)
