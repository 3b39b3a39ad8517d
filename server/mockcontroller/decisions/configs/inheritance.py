"""Audits the values that topics have in effect: those that they inherit, and those that override a broker config."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from kafkaproto.config.builtin import broker_synonym
from kafkaproto.config.definitions import ConfigKey, Violation
from kafkaproto.config.effective import find_broken_constraint, find_effective_value
from kafkaproto.constants import ConfigResourceType
from mockcontroller.decisions.configs.findings import Finding
from mockcontroller.decisions.configs.rules import ConfigRules
from mockcontroller.metadata.configs import ALL_BROKERS, Resource
from mockcontroller.metadata.image import Image


class _Layer(NamedTuple):
    """One source of a broker's configs."""

    owner: Resource
    configs: Mapping[str, str | None]
    is_static: bool = False


def audit_overrides(topic: Resource, configs: Mapping[str, str], rules: ConfigRules, level: int) -> Iterator[Finding]:
    """A broker config's constraint also applies to a topic's own value, unless that config has constraints itself."""
    for name, text in sorted(configs.items()):
        key, synonym = rules.topic.keys.get(name), broker_synonym(name)
        if key is None or key.mv_validators or synonym is None:
            continue
        rule = find_broken_constraint(rules.broker, synonym, text, level)
        if rule is not None:
            yield Finding(topic, False, Violation(name, text, (f"overrides {synonym}, which {rule}",)))


def audit_inherited(image: Image, topic_names: Collection[str], rules: ConfigRules, level: int) -> Iterator[Finding]:
    """A topic config's constraint applies to the value of each broker, if any topic lacks its own."""
    for name, key in rules.topic.keys.items():
        if key.mv_validator_at(level) is None:
            continue
        topics = (Resource(ConfigResourceType.TOPIC, topic_name) for topic_name in sorted(topic_names))
        inheriting = [topic for topic in topics if name not in image.configs.get(topic, {})]
        synonym = broker_synonym(name)
        if synonym is None:
            yield from _audit_topic_default(key, inheriting, rules, level)
        elif inheriting:
            for layers in _list_layers(image, rules):
                yield from _audit_broker_value(name, synonym, layers, inheriting, rules, level)


def _audit_topic_default(
    key: ConfigKey, inheriting: Sequence[Resource], rules: ConfigRules, level: int
) -> list[Finding]:
    default = key.default_text
    rule = None if default is None else find_broken_constraint(rules.topic, key.name, default, level)
    if default is None or rule is None:
        return []
    return [
        Finding(topic, False, Violation(key.name, default, (f"is the default, and {rule}",))) for topic in inheriting
    ]


def _list_layers(image: Image, rules: ConfigRules) -> Iterator[list[_Layer]]:
    """Each broker's configs, in the order of precedence. Kafka's defaults stand in for those that it did not report."""
    cluster_wide = _Layer(ALL_BROKERS, image.configs.get(ALL_BROKERS, {}))
    defaults = _Layer(ALL_BROKERS, {name: key.default_text for name, key in rules.broker.keys.items()})
    if not image.brokers:
        yield [cluster_wide, defaults]
    for broker_id, broker in image.brokers.items():
        owner = Resource(ConfigResourceType.BROKER, str(broker_id))
        dynamic = _Layer(owner, image.configs.get(owner, {}))
        static = _Layer(owner, dict(broker.static_configs), is_static=True)
        yield [dynamic, cluster_wide, static, defaults]


def _audit_broker_value(
    name: str, synonym: str, layers: Sequence[_Layer], inheriting: Sequence[Resource], rules: ConfigRules, level: int
) -> Iterator[Finding]:
    merged = {key: text for layer in reversed(layers) for key, text in layer.configs.items() if text is not None}
    value = find_effective_value(merged, synonym)
    rule = None if value is None else find_broken_constraint(rules.topic, name, value.text, level)
    if value is None or rule is None:
        return
    layer = next(layer for layer in layers if layer.configs.get(value.source) is not None)
    others = f" and {len(inheriting) - 1} more" if len(inheriting) > 1 else ""
    text = f"is inherited by topic {inheriting[0].name}{others} as {name}, which {rule}"
    violation = Violation(value.source, merged[value.source], (text,))
    if layer is layers[-1]:
        violation = Violation(synonym, value.text, (f"is Kafka's default, and {text}",))
    yield Finding(layer.owner, layer.is_static, violation)
