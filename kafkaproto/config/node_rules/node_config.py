"""A node's configs as one release of Kafka reads them, and the form of a rule about them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kafkaproto.config.builtin import definitions
from kafkaproto.config.definitions import NO_DEFAULT, ConfigKey, ConfigType, Violation
from kafkaproto.config.node_listeners import LISTENERS, build_config_prefix, split_list
from kafkaproto.config.values import text_of
from kafkaproto.constants import LISTENER_PREFIX, PROCESS_ROLES
from kafkaproto.protocol.releases import is_since
from kafkaproto.secrets import HIDDEN

_ID_SYNONYMS = {"node.id": "broker.id", "broker.id": "node.id"}


class UndecidedError(Exception):
    """A rule needs a value that is unknown, or that is invalid and reported as such."""


class NodeConfig:
    """A value of ``None`` is set, but unknown. ``undecided`` collects those that were needed."""

    def __init__(self, values: Mapping[str, str | None], release: str) -> None:
        self.release = release
        self.undecided: set[str] = set()
        self._values = values
        self._definitions = definitions("broker", release)
        self._parsed: dict[str, Any] = {}

    def is_since(self, release: str) -> bool:
        return is_since(self.release, release)

    def is_defined(self, name: str) -> bool:
        return name in self._definitions.keys

    def is_set(self, name: str) -> bool:
        return name in self._values

    def get(self, name: str) -> Any:
        """The parsed value, or else the default. Raises ``UndecidedError``."""
        if name not in self._parsed:
            self._parsed[name] = self._parse(name)
        return self._parsed[name]

    def get_list(self, name: str) -> list[str]:
        """The entries of a list, also in a release that defines it as a string."""
        return split_list(text_of(self.get(name)) or "")

    def find_first_set(self, *synonyms: str) -> str:
        """The one that counts. The last has a default."""
        return next(name for name in synonyms if self.get(name) is not None)

    def _parse(self, name: str) -> Any:
        source = name if name in self._values else _ID_SYNONYMS.get(name, name)
        if source not in self._values:
            default = self._definitions.keys[name].default_value
            if default is NO_DEFAULT:
                raise UndecidedError(name)
            return default
        text = self._values[source]
        if text is None:
            self.undecided.add(source)
        key = self.find_key(name)
        if text is None or key is None or self._definitions.violations(key.name, text, None):
            raise UndecidedError(name)
        return self._definitions.parse(key.name, text)

    @property
    def is_broker(self) -> bool:
        return "broker" in self.get(PROCESS_ROLES)

    @property
    def is_controller(self) -> bool:
        return "controller" in self.get(PROCESS_ROLES)

    def show(self, name: str) -> str:
        """The value for a message."""
        if name not in self._values:
            key = self._definitions.key_of(name)
            return "null" if key is None or key.default_text is None else key.default_text
        text = self._values[name]
        return text if text is not None and self._definitions.is_open(name) else HIDDEN

    def find_invalid_values(self) -> Iterator[Violation]:
        """The values that their definitions reject."""
        for name in sorted(self._values):
            key = self.find_key(name)
            if key is None or key.is_sensitive:
                continue
            text = self._values[name]
            if text is not None:
                yield from (
                    Violation(name, text, each.rules) for each in self._definitions.violations(key.name, text, None)
                )
            elif key.validator is not None or key.type not in (ConfigType.STRING, ConfigType.LIST):
                self.undecided.add(name)

    def list_missing(self) -> list[str]:
        """The configs that have neither a value nor a default."""
        required = (name for name, key in self._definitions.keys.items() if key.default_value is NO_DEFAULT)
        return [name for name in required if not self.is_set(name) and not self.is_set(_ID_SYNONYMS.get(name, name))]

    def find_key(self, name: str) -> ConfigKey | None:
        """A node parses the overrides of its own listeners only, with or without the name of a SASL mechanism."""
        keys = self._definitions.keys
        if not name.startswith(LISTENER_PREFIX):
            return keys.get(name)
        for entry in split_list(self._values.get(LISTENERS, "PLAINTEXT") or ""):
            prefix = build_config_prefix(entry.partition(":")[0])
            if name.startswith(prefix):
                rest = name.removeprefix(prefix)
                return keys.get(rest) or keys.get(rest.partition(".")[2])
        return None


Objections = Iterable[tuple[str, str]]
"""The name of a config, and what it must be."""


class NodeRule(NamedTuple):
    """A rule across settings. It applies from the release ``since`` on, and no longer from ``before`` on."""

    function: Callable[[NodeConfig], Objections]
    since: str | None = None
    before: str | None = None

    def applies_to(self, release: str) -> bool:
        has_begun = self.since is None or is_since(release, self.since)
        has_ended = self.before is not None and is_since(release, self.before)
        return has_begun and not has_ended
