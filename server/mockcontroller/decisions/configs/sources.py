"""Finds the value of each config and where it comes from, as a real node reports it.

A value was set, or the node was started with it, or it is the default. What was set for brokers counts only if a
running node would take it. These don't count:

* A value that breaks a rule of its config.
* A config that can't be changed while the node runs.
* A config that only a listener has.
* In the default of all brokers: a config that each broker has for itself.

Values are not compared with each other. A real node may also keep an old value because it can't put the new one to
work. That is left out here.

The module is imported at the first request for configs, because the definitions take time to read.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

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
from kafkaproto.constants import ConfigSource
from kafkaproto.protocol.releases import RELEASES, is_since
from kafkaproto.schema.config_facts import listener_suffix
from mockcontroller.decisions.configs.rules import release_of_definitions
from mockcontroller.decisions.configs.throttle_rates import THROTTLE_RATES
from mockcontroller.decisions.release_changes import (
    CLIENT_METRICS_DEFAULTS,
    GROUP_CONFIG_SYNONYMS,
    WRITABLE_THROTTLE_RATES,
)

READ_ONLY, PER_BROKER = "read-only", "per-broker"
_AT_LISTENER = re.compile(r"listener\.name\.[^.]*\.(.*)")
_RETENTION = "retention.ms"
_FOR_EVER = -1


class Candidate(NamedTuple):
    """A value that a config could have. Of several candidates the first one counts.

    ``name`` is the name under which the value was given. It may be a synonym of the config's name.
    """

    name: str
    value: str | None
    source: ConfigSource


class Entry(NamedTuple):
    """One config: the value in force, and all that it could have. ``key`` is ``None`` if it has no definition."""

    name: str
    key: ConfigKey | None
    value: str | None
    candidates: list[Candidate]
    read_only: bool = False

    @property
    def source(self) -> ConfigSource:
        """Where the value in force comes from."""
        return self.candidates[0].source if self.candidates else ConfigSource.DEFAULT_CONFIG

    @property
    def sensitive(self) -> bool:
        """As in Kafka, a config without a definition counts as sensitive, since its value may be a secret."""
        return self.key is None or self.key.is_sensitive

    @property
    def type(self) -> int:
        """Kafka's number for the type, or 0 if the type is not known."""
        return 0 if self.key is None else list(ConfigType).index(self.key.type) + 1


class _RawEntry(Entry):
    """A subscription's config as Kafka 4.0 and earlier describe it: without a type or synonyms."""

    source = ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG
    sensitive = False


class NodeConfigs:
    """The configs of one node. ``own`` are those set for this node, and ``defaults`` those set for all brokers.

    The node was started with ``static``.
    """

    def __init__(
        self, broker: ConfigDef, own: Mapping[str, str], defaults: Mapping[str, str], static: Mapping[str, str]
    ) -> None:
        self._broker = broker
        self._release = release_of_definitions(broker)
        self._set = own, defaults
        self._defaults = dict(_taken(broker, defaults, for_all=True))
        self._values = (
            (dict(_taken(broker, own)), ConfigSource.DYNAMIC_BROKER_CONFIG),
            (self._defaults, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
            (static, ConfigSource.STATIC_BROKER_CONFIG),
        )

    def entries(self) -> Iterator[Entry]:
        """All configs by name, also those without a definition. Internal configs are left out, unless they were set."""
        found = {name for values, _ in self._values for name in values}
        found |= {name for name, key in self._broker.keys.items() if not key.internal_config}
        for name in sorted(found):
            yield self._entry(name, self.in_force(name), self.candidates(name))

    def default_entries(self) -> Iterator[Entry]:
        """The cluster-wide dynamic broker configs."""
        for name, value in sorted(self._defaults.items()):
            yield self._entry(name, value, [Candidate(name, value, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG)])

    def topic_entries(self, topic: ConfigDef, own: Mapping[str, str]) -> Iterator[Entry]:
        """The configs of a topic that has ``own``. Internal configs are left out, unless they were set."""
        for name, key in sorted(topic.keys.items()):
            if name in own or not key.internal_config:
                mine = _parsed(topic, key, own[name]) if name in own else None
                found = [] if mine is None else [Candidate(name, mine, ConfigSource.DYNAMIC_TOPIC_CONFIG)]
                synonym = broker_synonym(name, release=self._release)
                found += self.candidates(synonym) if synonym else []
                yield Entry(name, key, self._of_topic(key) if mine is None else mine, found)

    def group_entries(self, own: Mapping[str, str]) -> Iterator[Entry]:
        """The configs of a group that has ``own``. Internal configs are left out, unless they were set."""
        groups = definitions("group", self._release)
        for name, key in sorted(groups.keys.items()):
            if name in own or not key.internal_config:
                synonym = broker_synonym(name, "group")
                value = self.in_force(synonym) if synonym else key.default_text
                if synonym and self._broker.keys[synonym].type is ConfigType.LIST and key.type is not ConfigType.LIST:
                    # The node has several to choose from. A group that names none gets the first.
                    value = (value or "").partition(",")[0]
                found = [Candidate(name, value, ConfigSource.DEFAULT_CONFIG)]
                if not is_since(self._release, GROUP_CONFIG_SYNONYMS):
                    found = [] if name in own else found
                elif synonym:
                    found = self.candidates(synonym)
                if name in own:
                    value = _parsed(groups, key, own[name])
                    found.insert(0, Candidate(name, value, ConfigSource.DYNAMIC_GROUP_CONFIG))
                yield Entry(name, key, value, found)

    def new_topic_entries(self, topic: ConfigDef, own: Mapping[str, str]) -> Iterator[Entry]:
        """The same for the response to the topic's creation, for which Kafka finds values in another way.

        Everything counts that was set for brokers, and the default is that of the topic's own config.
        """
        sources = (
            (self._set[0], ConfigSource.DYNAMIC_BROKER_CONFIG),
            (self._set[1], ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
            self._values[-1],
        )
        for name, key in sorted(topic.keys.items()):
            if name in own or not key.internal_config:
                synonym = broker_synonym(name, release=self._release)
                names = {synonym: 1, **broker_fallbacks(name)} if synonym else {}
                found = [Candidate(name, own[name], ConfigSource.DYNAMIC_TOPIC_CONFIG)] if name in own else []
                found += [
                    Candidate(entry, _times(values[entry], unit), source)
                    for values, source in sources
                    for entry, unit in names.items()
                    if entry in values
                ]
                yield Entry(name, key, found[0].value if found else key.default_text, found)

    def candidates(self, name: str) -> list[Candidate]:
        """The candidate values of a broker config, including its synonyms.

        In order of precedence, with the default last.
        """
        suffix = listener_suffix(name)
        names = (name, suffix) if suffix else synonyms(name)
        found = [
            Candidate(name, values[name], source) for values, source in self._values for name in names if name in values
        ]
        for config_name in names:
            key = self._broker.keys.get(config_name)
            if key is not None and key.default_text is not None:
                found.append(Candidate(config_name, key.default_text, ConfigSource.DEFAULT_CONFIG))
        # As in Kafka, synonyms that come before the config's own name are left out.
        return found[next((place for place, candidate in enumerate(found) if candidate.name == name), len(found)) :]

    def in_force(self, name: str) -> str | None:
        """The value of a broker config. ``None`` if it has none."""
        key = self._broker.keys.get(name)
        for values, _ in self._values:
            if name in values:
                return values[name] if key is None or key.internal_config else _parsed(self._broker, key, values[name])
        return None if key is None else key.default_text

    def _entry(self, name: str, value: str | None, candidates: list[Candidate]) -> Entry:
        read_only = update_mode(name, self._release) == READ_ONLY and not _is_users(self._broker, name)
        if name in THROTTLE_RATES.keys:
            read_only = not is_since(self._release, WRITABLE_THROTTLE_RATES)
        key = self._broker.key_of(name) or THROTTLE_RATES.key_of(name)
        return Entry(name, key, value, candidates, read_only)

    def _of_topic(self, key: ConfigKey) -> str | None:
        synonym = broker_synonym(key.name, release=self._release)
        if synonym is None:
            return key.default_text
        for name, unit in {synonym: 1, **broker_fallbacks(key.name)}.items():
            value = self.in_force(name)
            if value is not None:
                value = _times(value, unit)
                # A node makes -1 of every negative number.
                return str(_FOR_EVER) if key.name == _RETENTION and value.startswith("-") else value
        return key.default_text


def metrics_entries(own: Mapping[str, str], release: str = RELEASES[-1]) -> Iterator[Entry]:
    """The configs of a subscription to client metrics that has ``own``."""
    if not is_since(release, CLIENT_METRICS_DEFAULTS):
        for name, text in sorted(own.items()):
            yield _RawEntry(name, None, text, [])
        return
    metrics = definitions("client_metrics", release)
    for name, key in sorted(metrics.keys.items()):
        value = _parsed(metrics, key, own[name]) if name in own else key.default_text
        found = [Candidate(name, value, ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG)] if name in own else []
        yield Entry(name, key, value, found)


def _taken(broker: ConfigDef, values: Mapping[str, str], *, for_all: bool = False) -> Iterator[tuple[str, str]]:
    """Of values that were set, those that a running node takes."""
    return (
        (name, value)
        for name, value in values.items()
        if check_dynamic_value(broker, name, value, for_all=for_all) is None
    )


def check_dynamic_value(broker: ConfigDef, name: str, value: str, *, for_all: bool = False) -> str | None:
    """Why a running node doesn't take the value, if it was set for that node, or ``for_all`` brokers."""
    mode = update_mode(name, release_of_definitions(broker))
    if name in broker.keys and not _is_users(broker, name):
        if mode == READ_ONLY:
            return "can't be changed while a broker runs"
        if only_at_listeners(name):
            return "can be changed only for one listener, with the prefix listener.name.NAME."
    if for_all and (mode == PER_BROKER or _is_a_listeners_own(name)):
        return "each broker has its own"
    violations = broker.violations(name, value, None) or THROTTLE_RATES.violations(name, value, None)
    if violations:
        return "; ".join(str(violation) for violation in violations)
    return "an entry appears twice" if _has_repeats(broker, name, value) else None


def _has_repeats(broker: ConfigDef, name: str, value: str) -> bool:
    """Whether the value is a list with repeated entries. A running node takes no such list."""
    key = broker.key_of(name)
    return key is not None and parse_value(name, key.type, value) != broker.parse(name, value)


def _is_users(broker: ConfigDef, name: str) -> bool:
    """Whether the config was defined by the user, not by Kafka. Such configs may always be altered."""
    return name in broker.keys and name not in definitions("broker", release_of_definitions(broker)).keys


def _is_a_listeners_own(name: str) -> bool:
    found = _AT_LISTENER.fullmatch(name)
    return found is not None and not cluster_wide_at_listeners(found[1])


def _parsed(configs: ConfigDef, key: ConfigKey, text: str) -> str | None:
    """The value as Kafka writes it, after it has read the text.

    A static value may be unparsable, and is then kept unchanged.
    """
    if key.is_sensitive:
        return text
    try:
        return text_of(configs.parse(key.name, text))
    except ConfigError:
        return text


def _times(value: str, unit: int) -> str:
    """The value times ``unit``. A non-numeric value counts as 0."""
    if unit == 1:
        return value
    try:
        number = parse_value("", ConfigType.INT, value)
    except ConfigError:
        number = 0
    return str(int(str(number)) * unit)
