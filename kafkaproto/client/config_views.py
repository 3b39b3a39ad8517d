"""The resources, configs and changes that the config calls take and return."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, fields
from operator import attrgetter

from kafkaproto.common.constants import ConfigOperation, ConfigResourceType, ConfigSource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult

_get_config_fields = attrgetter("name", "value", "config_source", "is_sensitive", "read_only")


@dataclass(frozen=True, slots=True)
class Resource:
    """An entity that has configs or loggers, such as a topic or a broker.

    The name of a broker is its id, or empty for the defaults of all brokers.
    """

    type: ConfigResourceType
    name: str


class _RedactedRepr:
    """A mixin for the config dataclasses, whose repr hides a value that may be secret."""

    __slots__ = ()

    def __repr__(self) -> str:
        from kafkaproto.schema.secrets import HIDDEN, has_url_password, is_open

        # Every subclass is a dataclass, which the type checker can't know.
        values = {field.name: getattr(self, field.name) for field in fields(self)}  # type: ignore[arg-type]
        if values["value"] is not None:
            may_be_secret = values.get("is_sensitive") or not is_open(values["name"])
            if may_be_secret or has_url_password(values["value"]):
                values["value"] = HIDDEN

        arguments = ", ".join(f"{name}={value!r}" for name, value in values.items())
        return f"{type(self).__name__}({arguments})"


@dataclass(frozen=True, slots=True, repr=False)
class Synonym(_RedactedRepr):
    """The value of a config from one source. The first of a config's synonyms is in effect."""

    name: str
    value: str | None
    source: ConfigSource


@dataclass(frozen=True, slots=True, repr=False)
class ConfigEntry(_RedactedRepr):
    """A config as the server returns it. The server omits the value of a sensitive config."""

    name: str
    value: str | None
    source: ConfigSource
    is_sensitive: bool
    is_read_only: bool
    synonyms: tuple[Synonym, ...]


@dataclass(frozen=True, slots=True, repr=False)
class ConfigChange(_RedactedRepr):
    """A change of a config. ``value`` is ``None`` only for DELETE."""

    name: str
    value: str | None
    operation: ConfigOperation = ConfigOperation.SET


class EntryConverter:
    """Converts the configs of a response.

    Resources have most of their configs in common, and building an entry is slow. So equal entries are one object.
    """

    def __init__(self) -> None:
        self._entries: dict[tuple[object, ...], ConfigEntry] = {}

    def convert(self, configs: Iterable[DescribeConfigsResourceResult]) -> list[ConfigEntry]:
        """Return the entries of one resource, ordered by name."""
        entries = []
        for config in configs:
            key = _get_config_fields(config)
            for synonym in config.synonyms:
                key += (synonym.name, synonym.value, synonym.source)
            entry = self._entries.get(key)
            if entry is None:
                entry = self._entries[key] = _convert_config(config)
            entries.append(entry)
        entries.sort(key=attrgetter("name"))
        return entries


def _convert_config(config: DescribeConfigsResourceResult) -> ConfigEntry:
    return ConfigEntry(
        name=config.name,
        value=config.value,
        source=ConfigSource(config.config_source),
        is_sensitive=config.is_sensitive,
        is_read_only=config.read_only,
        synonyms=tuple(
            Synonym(synonym.name, synonym.value, ConfigSource(synonym.source)) for synonym in config.synonyms
        ),
    )
