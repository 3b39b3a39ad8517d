"""A node's id, roles and log directories, as Kafka derives them from ``server.properties``."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.values import ConfigError, whole_number

BROKER, CONTROLLER = "broker", "controller"


@dataclass(frozen=True, slots=True)
class ServerProperties:
    """A view of the parsed file. Each attribute reads only its own keys, and raises ``ConfigError`` if one is invalid.

    An attribute is ``None`` or empty if the file does not set it: the caller decides whether it is required.
    """

    values: Mapping[str, str] = field(repr=False)  # may hold secrets

    @property
    def node_id(self) -> int | None:
        """``node.id``, or its synonym ``broker.id``."""
        for name in ("node.id", "broker.id"):
            if text := self._value(name):
                number = whole_number(text, 32)
                if number is None or number < 0:
                    raise ConfigError(name, f"expected an integer from 0 to {2**31 - 1}")
                return number
        return None

    @property
    def roles(self) -> frozenset[str]:
        """``process.roles``."""
        roles = frozenset(split_list(self._value("process.roles")))
        if not roles <= {BROKER, CONTROLLER}:
            raise ConfigError("process.roles", "expected broker, controller or both")
        return roles

    @property
    def log_dirs(self) -> tuple[str, ...]:
        """``log.dirs``, or else ``log.dir``, as written and without duplicates."""
        return tuple(dict.fromkeys(split_list(self._value("log.dirs") or self._value("log.dir"))))

    @property
    def metadata_log_dir(self) -> str | None:
        """``metadata.log.dir``, or else the first log directory."""
        return self._value("metadata.log.dir") or next(iter(self.log_dirs), None)

    def _value(self, name: str) -> str:
        return self.values.get(name, "").strip()
