"""A node's id, roles and log directories, as Kafka derives them from ``server.properties``."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from kafkaproto.config.node_listeners import split_list
from kafkaproto.config.values import ConfigError, whole_number

BROKER = "broker"
CONTROLLER = "controller"


@dataclass(frozen=True, slots=True)
class ServerProperties:
    """A typed view of a parsed ``server.properties`` file.

    Each attribute reads only its own keys, and raises ``ConfigError`` if their values are invalid.

    An attribute is ``None`` or empty if the file does not set it: the caller decides whether it is required.
    """

    values: Mapping[str, str] = field(repr=False)  # may hold secrets

    @property
    def node_id(self) -> int | None:
        """The value of ``node.id``, or else of its synonym ``broker.id``."""
        for name in ("node.id", "broker.id"):
            if text := self._get_stripped(name):
                number = whole_number(text, bits=32)
                if number is None or number < 0:
                    raise ConfigError(name, f"expected an integer from 0 to {2**31 - 1}")
                return number
        return None

    @property
    def roles(self) -> frozenset[str]:
        """The roles in ``process.roles``."""
        roles = frozenset(split_list(self._get_stripped("process.roles")))
        if not roles <= {BROKER, CONTROLLER}:
            raise ConfigError("process.roles", "expected broker, controller or both")
        return roles

    @property
    def log_dirs(self) -> tuple[str, ...]:
        """The directories in ``log.dirs``, or else in ``log.dir``, as written and without duplicates."""
        text = self._get_stripped("log.dirs") or self._get_stripped("log.dir")
        return tuple(dict.fromkeys(split_list(text)))

    @property
    def metadata_log_dir(self) -> str | None:
        """The value of ``metadata.log.dir``, or else the first log directory."""
        return self._get_stripped("metadata.log.dir") or next(iter(self.log_dirs), None)

    def _get_stripped(self, name: str) -> str:
        return self.values.get(name, "").strip()
