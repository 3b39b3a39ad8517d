"""The configs of a node as one Kafka release reads them, and the type of the rules that check them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kafkaproto.common.constants import LISTENER_PREFIX, PROCESS_ROLES
from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import NO_DEFAULT, ConfigKey, ConfigType, Violation
from kafkaproto.config.node_listeners import LISTENERS, build_config_prefix, split_list
from kafkaproto.config.values import ConfigValue, text_of
from kafkaproto.protocol.releases import is_since
from kafkaproto.schema.secrets import HIDDEN

_ID_SYNONYMS = {"node.id": "broker.id", "broker.id": "node.id"}
"""If only one of these two configs is set, Kafka uses its value for both."""

_DEFAULT_LISTENER_NAME = "PLAINTEXT"
"""The name of the only listener of a node that does not set ``listeners``."""


class UndecidedError(Exception):
    """A rule cannot be evaluated, because it needs a value that is unknown or invalid.

    Unknown and invalid values are reported separately, so the caller skips the rule.
    """


class NodeConfig:
    """The configs of one node, parsed on demand with the definitions of one release.

    In ``values``, ``None`` means that the config is set but its value is unknown. ``undecided`` collects the names of
    the unknown values that validation needed.
    """

    def __init__(self, values: Mapping[str, str | None], release: str) -> None:
        self.release = release
        self.undecided: set[str] = set()
        self._values = values
        self._definitions = definitions("broker", release)
        self._parsed: dict[str, ConfigValue] = {}

    def is_since(self, release: str) -> bool:
        """Return whether the node's release is the given release or a later one."""
        return is_since(self.release, release)

    def is_defined(self, name: str) -> bool:
        """Return whether the node's release defines this config."""
        return name in self._definitions.keys

    def is_set(self, name: str) -> bool:
        """Return whether the node sets this config explicitly."""
        return name in self._values

    def get(self, name: str) -> Any:
        """Return the parsed value of a config, or else its default.

        Raises ``UndecidedError`` if the value is unknown or invalid, or if a required config is not set.
        """
        if name not in self._parsed:
            self._parsed[name] = self._parse(name)
        return self._parsed[name]

    def get_list(self, name: str) -> list[str]:
        """Return the entries of a list config, even if the release defines the config as a string."""
        return split_list(text_of(self.get(name)) or "")

    def find_first_set(self, *synonyms: str) -> str:
        """Return the name of the first synonym that has a value. The last synonym must have a default."""
        return next(name for name in synonyms if self.get(name) is not None)

    def _parse(self, name: str) -> ConfigValue:
        source = name
        if name not in self._values:
            source = _ID_SYNONYMS.get(name, name)

        if source not in self._values:
            default = self._definitions.keys[name].default_value
            if default is NO_DEFAULT:
                raise UndecidedError(name)
            return default

        text = self._values[source]
        if text is None:
            self.undecided.add(source)
            raise UndecidedError(name)

        key = self.find_key(name)
        if key is None or self._definitions.violations(key.name, text, metadata_version=None):
            raise UndecidedError(name)
        return self._definitions.parse(key.name, text)

    @property
    def is_broker(self) -> bool:
        return "broker" in self.get(PROCESS_ROLES)

    @property
    def is_controller(self) -> bool:
        return "controller" in self.get(PROCESS_ROLES)

    def show(self, name: str) -> str:
        """Return the value of a config as text for a message. Unknown and sensitive values are hidden."""
        if name not in self._values:
            key = self._definitions.key_of(name)
            if key is None or key.default_text is None:
                return "null"
            return key.default_text

        text = self._values[name]
        if text is None or not self._definitions.is_open(name):
            return HIDDEN
        return text

    def find_invalid_values(self) -> Iterator[Violation]:
        """Yield a violation for each value that its config definition rejects.

        An unknown value is added to ``undecided`` if its definition could reject it. Sensitive configs are not checked.
        """
        for name in sorted(self._values):
            key = self.find_key(name)
            if key is None or key.is_sensitive:
                continue

            text = self._values[name]
            if text is None:
                accepts_any_text = key.validator is None and key.type in (ConfigType.STRING, ConfigType.LIST)
                if not accepts_any_text:
                    self.undecided.add(name)
                continue

            for violation in self._definitions.violations(key.name, text, metadata_version=None):
                yield Violation(name, text, violation.rules)

    def list_missing(self) -> list[str]:
        """Return the names of the configs that have neither a value nor a default."""
        missing = []
        for name, key in self._definitions.keys.items():
            synonym = _ID_SYNONYMS.get(name, name)
            has_value = self.is_set(name) or self.is_set(synonym)
            if not has_value and not key.has_default:
                missing.append(name)
        return missing

    def find_key(self, name: str) -> ConfigKey | None:
        """Return the definition that the node uses to parse a config, or ``None`` if the node ignores the config.

        A node parses listener overrides only for its own listeners. The name of a SASL mechanism may follow the
        listener prefix.
        """
        keys = self._definitions.keys
        if not name.startswith(LISTENER_PREFIX):
            return keys.get(name)

        listeners_text = self._values.get(LISTENERS, _DEFAULT_LISTENER_NAME)
        for entry in split_list(listeners_text or ""):
            listener_name, _, _ = entry.partition(":")
            prefix = build_config_prefix(listener_name)
            if name.startswith(prefix):
                after_listener = name.removeprefix(prefix)
                _, _, after_mechanism = after_listener.partition(".")
                return keys.get(after_listener) or keys.get(after_mechanism)
        return None


RuleViolations = Iterable[tuple[str, str]]
"""Pairs of a config name and the requirement that it fails, such as ``("node.id", "must be set")``."""


class NodeRule(NamedTuple):
    """A rule that spans configs. It applies from release ``since`` (inclusive) to release ``before`` (exclusive)."""

    function: Callable[[NodeConfig], RuleViolations]
    since: str | None = None
    before: str | None = None

    def applies_to(self, release: str) -> bool:
        has_begun = self.since is None or is_since(release, self.since)
        has_ended = self.before is not None and is_since(release, self.before)
        return has_begun and not has_ended
