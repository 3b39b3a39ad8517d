"""Finds the value and the source of each config, as a real node reports them.

A value is dynamic, static or the default. A dynamic broker config counts only if a running node would apply it. A node
does not apply any of these:

* A value that violates a rule of its config.
* A read-only config.
* A config without a listener prefix that can be changed only per listener.
* A per-broker config that is set as the default of all brokers.

Values are not compared with each other. A real node may also keep an old value because it fails to apply the new one,
which is not simulated.

The module is imported at the first request for configs, because the definitions take time to read.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kafkaproto.common.constants import ConfigSource
from kafkaproto.config.builtin import (
    broker_fallbacks,
    broker_synonym,
    cluster_wide_at_listeners,
    definitions,
    only_at_listeners,
    synonyms,
    update_mode,
)
from kafkaproto.config.definitions import ConfigDef, ConfigError, ConfigKey, text_of
from kafkaproto.config.values import ConfigType, parse_value
from kafkaproto.kraft.controller_rules.configs.rules import release_of_definitions
from kafkaproto.kraft.controller_rules.release_changes import (
    CLIENT_METRICS_DEFAULTS,
    GROUP_CONFIG_SYNONYMS,
    WRITABLE_THROTTLE_RATES,
)
from kafkaproto.protocol.releases import RELEASES, is_since
from kafkaproto.schema.config_facts import listener_suffix
from mockcontroller.decisions.configs.throttle_rates import THROTTLE_RATES

# The update modes of broker configs that restrict dynamic changes.
READ_ONLY = "read-only"
PER_BROKER = "per-broker"

_LISTENER_CONFIG = re.compile(r"listener\.name\.[^.]*\.(?P<suffix>.*)")
_RETENTION_MS = "retention.ms"
_UNLIMITED_RETENTION = "-1"


class Candidate(NamedTuple):
    """A config's value from one source. In a list of candidates, the first takes precedence.

    ``name`` is the name under which the value was set. It may be a synonym of the config's name.
    """

    name: str
    value: str | None
    source: ConfigSource


class Entry(NamedTuple):
    """A config with its effective value and all its candidates. ``key`` is ``None`` if it has no definition."""

    name: str
    key: ConfigKey | None
    value: str | None
    candidates: list[Candidate]
    read_only: bool = False

    @property
    def source(self) -> ConfigSource:
        """The source of the effective value."""
        return self.candidates[0].source if self.candidates else ConfigSource.DEFAULT_CONFIG

    @property
    def sensitive(self) -> bool:
        """Whether the value may be a secret. As in Kafka, that includes every config without a definition."""
        return self.key is None or self.key.is_sensitive

    @property
    def type(self) -> int:
        """The wire code of the config's type, or 0 if the type is unknown."""
        if self.key is None:
            return 0
        return list(ConfigType).index(self.key.type) + 1


class _RawEntry(Entry):
    """A subscription's config as Kafka 4.0 and earlier describe it: without a type or synonyms."""

    source = ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG
    sensitive = False


class NodeConfigs:
    """Resolves the configs of one node, and the topic and group configs that inherit from them.

    ``broker`` has the definitions. ``own`` has the dynamic configs of this node, ``defaults`` the dynamic configs of
    all brokers, and ``static`` the configs that the node was started with.
    """

    def __init__(
        self, broker: ConfigDef, own: Mapping[str, str], defaults: Mapping[str, str], static: Mapping[str, str]
    ) -> None:
        self._broker = broker
        self._release = release_of_definitions(broker)
        self._applied_defaults = _select_applied(broker, defaults, for_all=True)
        self._applied_layers = (
            (_select_applied(broker, own), ConfigSource.DYNAMIC_BROKER_CONFIG),
            (self._applied_defaults, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
            (static, ConfigSource.STATIC_BROKER_CONFIG),
        )
        """The values that the node applies, with their sources, in order of precedence."""
        self._stored_layers = (
            (own, ConfigSource.DYNAMIC_BROKER_CONFIG),
            (defaults, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
            (static, ConfigSource.STATIC_BROKER_CONFIG),
        )
        """The same layers, including the values that the node does not apply."""

    def iter_entries(self) -> Iterator[Entry]:
        """Yield the node's configs in name order, including those without a definition.

        Internal configs are omitted unless they are set.
        """
        names = {name for name, key in self._broker.keys.items() if not key.internal_config}
        for values, _ in self._applied_layers:
            names.update(values)
        for name in sorted(names):
            yield self._build_entry(name, self.find_effective_value(name), self.list_candidates(name))

    def iter_default_entries(self) -> Iterator[Entry]:
        """Yield the cluster-wide dynamic broker configs."""
        for name, value in sorted(self._applied_defaults.items()):
            yield self._build_entry(name, value, [Candidate(name, value, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG)])

    def iter_topic_entries(self, topic: ConfigDef, own: Mapping[str, str]) -> Iterator[Entry]:
        """Yield the configs of a topic, given the topic definitions and the topic's own values.

        Internal configs are omitted unless they are set.
        """
        for name, key in sorted(topic.keys.items()):
            if key.internal_config and name not in own:
                continue
            synonym = broker_synonym(name, release=self._release)
            candidates = self.list_candidates(synonym) if synonym else []
            value = _normalize_value(topic, key, own[name]) if name in own else None
            if value is None:
                value = self._find_inherited_value(key)
            else:
                candidates.insert(0, Candidate(name, value, ConfigSource.DYNAMIC_TOPIC_CONFIG))
            yield Entry(name, key, value, candidates)

    def iter_group_entries(self, own: Mapping[str, str]) -> Iterator[Entry]:
        """Yield the configs of a group, given the group's own values.

        Internal configs are omitted unless they are set.
        """
        group = definitions("group", self._release)
        reports_synonyms = is_since(self._release, GROUP_CONFIG_SYNONYMS)
        for name, key in sorted(group.keys.items()):
            if key.internal_config and name not in own:
                continue
            synonym = broker_synonym(name, "group")
            value = self._find_group_default(key, synonym)

            candidates: list[Candidate] = []
            if reports_synonyms and synonym:
                candidates = self.list_candidates(synonym)
            elif reports_synonyms or name not in own:
                # A release without synonyms lists only the candidate that is in effect.
                candidates = [Candidate(name, value, ConfigSource.DEFAULT_CONFIG)]

            if name in own:
                value = _normalize_value(group, key, own[name])
                candidates.insert(0, Candidate(name, value, ConfigSource.DYNAMIC_GROUP_CONFIG))
            yield Entry(name, key, value, candidates)

    def _find_group_default(self, key: ConfigKey, synonym: str | None) -> str | None:
        """Return the effective value of a group config for a group that does not set it."""
        if not synonym:
            return key.default_text
        value = self.find_effective_value(synonym)
        broker_lists_choices = self._broker.keys[synonym].type is ConfigType.LIST and key.type is not ConfigType.LIST
        if broker_lists_choices:
            first_choice, _, _ = (value or "").partition(",")
            return first_choice
        return value

    def iter_new_topic_entries(self, topic: ConfigDef, own: Mapping[str, str]) -> Iterator[Entry]:
        """Yield the configs of a topic for the CreateTopics response.

        Kafka resolves them differently than in `iter_topic_entries`: every stored broker value counts, even if the node
        does not apply it, and the default is that of the topic config.
        """
        for name, key in sorted(topic.keys.items()):
            if key.internal_config and name not in own:
                continue
            candidates: list[Candidate] = []
            if name in own:
                candidates.append(Candidate(name, own[name], ConfigSource.DYNAMIC_TOPIC_CONFIG))

            candidates += self._iter_stored_candidates(name)

            value = candidates[0].value if candidates else key.default_text
            yield Entry(name, key, value, candidates)

    def _iter_stored_candidates(self, topic_config: str) -> Iterator[Candidate]:
        """Yield the stored broker values that a topic config inherits, converted to its unit."""
        synonym = broker_synonym(topic_config, release=self._release)
        if not synonym:
            return
        factors = {synonym: 1, **broker_fallbacks(topic_config)}
        for values, source in self._stored_layers:
            for broker_name, factor in factors.items():
                if broker_name in values:
                    yield Candidate(broker_name, _scale(values[broker_name], factor), source)

    def list_candidates(self, name: str) -> list[Candidate]:
        """Return the candidates of a broker config and its synonyms, in order of precedence with the default last."""
        suffix = listener_suffix(name)
        names = (name, suffix) if suffix else synonyms(name)

        candidates: list[Candidate] = []
        for values, source in self._applied_layers:
            candidates += [Candidate(synonym, values[synonym], source) for synonym in names if synonym in values]
        for synonym in names:
            key = self._broker.keys.get(synonym)
            if key is not None and key.default_text is not None:
                candidates.append(Candidate(synonym, key.default_text, ConfigSource.DEFAULT_CONFIG))

        # As in Kafka, synonyms that come before the config's own name are omitted.
        for position, candidate in enumerate(candidates):
            if candidate.name == name:
                return candidates[position:]
        return []

    def find_effective_value(self, name: str) -> str | None:
        """Return the effective value of a broker config, or ``None`` if it has no value."""
        key = self._broker.keys.get(name)
        for values, _ in self._applied_layers:
            if name not in values:
                continue
            if key is None or key.internal_config:
                return values[name]
            return _normalize_value(self._broker, key, values[name])
        return None if key is None else key.default_text

    def _build_entry(self, name: str, value: str | None, candidates: list[Candidate]) -> Entry:
        if name in THROTTLE_RATES.keys:
            read_only = not is_since(self._release, WRITABLE_THROTTLE_RATES)
        else:
            read_only = update_mode(name, self._release) == READ_ONLY and not _is_user_defined(self._broker, name)
        key = self._broker.key_of(name) or THROTTLE_RATES.key_of(name)
        return Entry(name, key, value, candidates, read_only)

    def _find_inherited_value(self, key: ConfigKey) -> str | None:
        """Return the effective value of a topic config for a topic that does not set it."""
        synonym = broker_synonym(key.name, release=self._release)
        if synonym is None:
            return key.default_text

        factors = {synonym: 1, **broker_fallbacks(key.name)}
        for broker_name, factor in factors.items():
            value = self.find_effective_value(broker_name)
            if value is None:
                continue
            value = _scale(value, factor)
            # A real node reports every negative retention as -1.
            if key.name == _RETENTION_MS and value.startswith("-"):
                return _UNLIMITED_RETENTION
            return value
        return key.default_text


def metrics_entries(own: Mapping[str, str], release: str = RELEASES[-1]) -> Iterator[Entry]:
    """Yield the configs of a client metrics subscription, given the subscription's own values."""
    if not is_since(release, CLIENT_METRICS_DEFAULTS):
        for name, text in sorted(own.items()):
            yield _RawEntry(name, key=None, value=text, candidates=[])
        return

    metrics = definitions("client_metrics", release)
    for name, key in sorted(metrics.keys.items()):
        if name in own:
            value = _normalize_value(metrics, key, own[name])
            yield Entry(name, key, value, [Candidate(name, value, ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG)])
        else:
            yield Entry(name, key, key.default_text, candidates=[])


def _select_applied(broker: ConfigDef, values: Mapping[str, str], *, for_all: bool = False) -> Mapping[str, str]:
    """Return the dynamic broker configs that a running node applies."""
    return {
        name: value
        for name, value in values.items()
        if check_dynamic_value(broker, name, value, for_all=for_all) is None
    }


def check_dynamic_value(broker: ConfigDef, name: str, value: str, *, for_all: bool = False) -> str | None:
    """Return why a running node does not apply a dynamic broker config, or ``None`` if it does.

    ``for_all`` means that the value is set as the default of all brokers.
    """
    mode = update_mode(name, release_of_definitions(broker))
    if name in broker.keys and not _is_user_defined(broker, name):
        if mode == READ_ONLY:
            return "can't be changed while a broker runs"
        if only_at_listeners(name):
            return "can be changed only for one listener, with the prefix listener.name.NAME."
    if for_all and (mode == PER_BROKER or _is_per_broker_listener_config(name)):
        return "each broker has its own"

    violations = broker.violations(name, value, metadata_version=None)
    if not violations:
        violations = THROTTLE_RATES.violations(name, value, metadata_version=None)
    if violations:
        return "; ".join(str(violation) for violation in violations)
    if _has_duplicates(broker, name, value):
        return "an entry appears twice"
    return None


def _has_duplicates(broker: ConfigDef, name: str, value: str) -> bool:
    """Return whether the value is a list with duplicate entries."""
    key = broker.key_of(name)
    # ``ConfigDef.parse`` removes duplicates, and ``parse_value`` keeps them.
    return key is not None and parse_value(name, key.type, value) != broker.parse(name, value)


def _is_user_defined(broker: ConfigDef, name: str) -> bool:
    """Return whether the user defined the config, rather than Kafka. Such a config can always be altered."""
    return name in broker.keys and name not in definitions("broker", release_of_definitions(broker)).keys


def _is_per_broker_listener_config(name: str) -> bool:
    """Return whether the name has a listener prefix, and the config can't be set cluster-wide for a listener."""
    match = _LISTENER_CONFIG.fullmatch(name)
    return match is not None and not cluster_wide_at_listeners(match["suffix"])


def _normalize_value(configs: ConfigDef, key: ConfigKey, text: str) -> str | None:
    """Parse the text and format it again, as Kafka does when it describes a config.

    A sensitive value is returned unchanged, and so is a static value that can't be parsed.
    """
    if key.is_sensitive:
        return text
    try:
        return text_of(configs.parse(key.name, text))
    except ConfigError:
        return text


def _scale(value: str, factor: int) -> str:
    """Convert a broker config's value to the unit of a topic config, such as hours to milliseconds.

    A stored value may be invalid. If a conversion is needed, a value that is not a number counts as 0.
    """
    if factor == 1:
        return value
    try:
        number = parse_value("", ConfigType.INT, value)
    except ConfigError:
        return "0"
    assert isinstance(number, int)
    return str(number * factor)
