"""Decides whether the deletion of an invalid dynamic config may be advised, by the value that would then apply.

A deletion can change which records a topic keeps, without showing a value. So it is advised only if the value that
then applies is known, is the same on every broker, and satisfies the constraints.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import NamedTuple

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.builtin import broker_synonym
from kafkaproto.config.effective import find_effective_value, map_fallbacks
from kafkaproto.kraft.controller_rules.configs.findings import Finding
from kafkaproto.kraft.controller_rules.configs.rules import ConfigRules
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.schema.secrets import HIDDEN

FindStaticConfigs = Callable[[int], Mapping[str, str | None] | None]
"""Returns the static configs of a node. ``None`` stands for a value, or for all of them, that is unknown."""


class Replacement(NamedTuple):
    """The value that applies to a config after a deletion. ``text`` is ``None`` if the config then has no value."""

    config: str
    text: str | None

    def __str__(self) -> str:
        if self.text is None:
            return f"{self.config} has no value"
        return f"{self.config}={self.text} applies" if self.text else f"{self.config} is empty"


class Replacements:
    """Finds the values that replace deleted dynamic configs, for the rules of the metadata.version ``level``.

    ``find_static_configs`` supplies the static configs that a broker's registration lacks.
    """

    def __init__(
        self, image: Image, rules: ConfigRules, level: int, find_static_configs: FindStaticConfigs | None
    ) -> None:
        self._image = image
        self._rules = rules
        self._level = level
        self._find_static_configs = find_static_configs
        self._by_topic_config: dict[str, Replacement | None] = {}
        """All topics inherit the same value, and thousands may violate one constraint."""
        self._static_configs_by_node: dict[int, Mapping[str, str | None] | None] = {}

    def find(self, finding: Finding) -> Replacement | None:
        """Return the value that applies once the finding's config is deleted, or ``None`` if that is no remedy."""
        name = finding.violation.config
        key = self._rules.of(finding.resource.type).keys.get(name)
        if key is None or key.is_sensitive or not key.has_default:
            # A config with a listener prefix has no key, but further fallbacks. The advice cannot name a secret, and a
            # config without a default is required.
            return None
        if finding.resource.type != ConfigResourceType.TOPIC:
            return self._find_for_brokers(finding)
        if name not in self._by_topic_config:
            self._by_topic_config[name] = self._find_for_topic(finding)
        return self._by_topic_config[name]

    def _find_for_topic(self, finding: Finding) -> Replacement | None:
        name = finding.violation.config
        text = self._rules.topic.keys[name].default_text
        synonym = broker_synonym(name)
        if synonym is not None:
            inherited = self._find_broker_value(synonym, finding)
            if inherited is None:
                return None
            text = text if inherited.text is None else inherited.text
        if text is not None and self._rules.topic.violations(name, text, self._level):
            return None
        return Replacement(name, text)

    def _find_for_brokers(self, finding: Finding) -> Replacement | None:
        deleted_name = finding.violation.config
        # A fallback, such as log.retention.hours, only provides the value of another config.
        name = next((name for name, fallbacks in map_fallbacks().items() if deleted_name in fallbacks), deleted_name)
        replacement = self._find_broker_value(name, finding)
        if replacement is None or replacement.text is None:
            return replacement
        topic_names = [topic_name for topic_name in self._rules.topic.keys if broker_synonym(topic_name) == name]
        if any(self._rules.topic.violations(topic_name, replacement.text, self._level) for topic_name in topic_names):
            return None
        return replacement

    def _find_broker_value(self, name: str, deleted: Finding) -> Replacement | None:
        """Return the value of a broker config after the deletion, if it is valid and all affected brokers have it."""
        broker_ids: list[int | None] = [*self._image.brokers] if deleted.broker_id is None else [deleted.broker_id]
        values = {self._resolve(name, broker_id, deleted) for broker_id in broker_ids or [None]}
        value = values.pop()
        if values or value is None:
            return None
        if value.text is not None and self._rules.broker.violations(name, value.text, self._level):
            return None
        return value

    def _resolve(self, name: str, broker_id: int | None, deleted: Finding) -> Replacement | None:
        """Return one broker's value after the deletion, or ``None`` if it is unknown.

        A ``broker_id`` of ``None`` stands for a cluster without brokers, which has no static configs.
        """
        owners = [ALL_BROKERS]
        static: Mapping[str, str | None] | None = {}
        if broker_id is not None:
            owners.insert(0, Resource(ConfigResourceType.BROKER, str(broker_id)))
            static = self._read_static_configs(broker_id)

        for source in (name, *map_fallbacks().get(name, ())):
            kept_owners = [owner for owner in owners if (owner, source) != (deleted.resource, deleted.violation.config)]
            layers = [*(self._image.configs.get(owner, {}) for owner in kept_owners), static]
            # Unknown static configs may have any config.
            texts = [None if layer is None else layer[source] for layer in layers if layer is None or source in layer]
            if texts and texts[0] in (None, HIDDEN):
                return None
            key = self._rules.broker.keys.get(source)
            default = None if key is None else key.default_text
            effective = find_effective_value({source: texts[0] if texts else default}, name)
            if effective is not None:
                return Replacement(name, effective.text)
        return Replacement(name, None)

    def _read_static_configs(self, node_id: int) -> Mapping[str, str | None] | None:
        if node_id not in self._static_configs_by_node:
            broker = self._image.brokers.get(node_id)
            configs: Mapping[str, str | None] | None = None
            if broker is not None and broker.static_configs:
                configs = dict(broker.static_configs)
            elif self._find_static_configs is not None:
                configs = self._find_static_configs(node_id)
            self._static_configs_by_node[node_id] = configs
        return self._static_configs_by_node[node_id]
