"""A node's ``server.properties``, as far as formatting needs it: roles, id, directories, listeners, quorum."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from kafkaproto.client.quorum_info import RaftEndpoint
from kafkaproto.config.node_listeners import ADVERTISED, LISTENERS, controller_listeners
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.server_properties import BROKER, CONTROLLER, ServerProperties
from kafkaproto.config.static import check_kafka_encoding
from kafkaproto.config.values import ConfigError
from kafkaproto.tools.kafka.controller_properties import parse_endpoints, read_properties, reporting_errors, require
from kafkaproto.tools.runner import ToolError

ANY_ADDRESS = ("0.0.0.0", "::")

_DEFAULT_LOG_DIR = "/tmp/kafka-logs"


@dataclass(frozen=True, slots=True)
class NodeProperties:
    """A validated ``server.properties``. ``metadata_dir`` may be one of ``log_dirs``; ``texts`` has all entries."""

    file: str
    texts: Mapping[str, str] = field(repr=False)  # any of them may be a secret
    node_id: int
    roles: frozenset[str]
    log_dirs: tuple[Path, ...]
    metadata_dir: Path

    @classmethod
    def from_file(cls, path: str) -> NodeProperties:
        """Raises ``ToolError``, which says what is missing or invalid."""
        texts = ResolvedProperties(read_properties(Path(path)))
        node = ServerProperties(texts)
        with reporting_errors(path, texts):
            check_kafka_encoding(Path(path))
            require(texts, "process.roles", path)
            if CONTROLLER in node.roles:
                require(texts, LISTENERS, path)
            if node.node_id is None:
                raise ToolError(f"{path}: node.id is missing")
            require(texts, "controller.listener.names", path)
            if not any(texts.get(f"controller.quorum.{key}", "").strip() for key in ("voters", "bootstrap.servers")):
                raise ToolError(
                    f"{path}: the quorum can't be found: controller.quorum.bootstrap.servers (dynamic) or "
                    "controller.quorum.voters (static) must be set"
                )
            log_dirs = tuple(dict.fromkeys(map(Path, node.log_dirs or [_DEFAULT_LOG_DIR])))
            return cls(path, texts, node.node_id, node.roles, log_dirs, Path(node.metadata_log_dir or log_dirs[0]))

    def resolve_available(self) -> dict[str, str | None]:
        """Each value, or ``None`` if its provider or secret is available only when the node starts."""
        values: dict[str, str | None] = dict.fromkeys(self.texts)
        for name in values:
            with suppress(ConfigError):
                values[name] = self.texts[name]
        return values

    def hide_absorbed_values(self, line: str) -> str:
        """A directory's name may include the next line of the file, which may be a secret."""
        from kafkaproto.config.joined_lines import hide_absorbed_values

        return hide_absorbed_values(line, ResolvedProperties(self.texts).raw)

    @property
    def folders(self) -> tuple[Path, ...]:
        """All directories to format."""
        return tuple(dict.fromkeys((*self.log_dirs, self.metadata_dir)))

    @property
    def is_controller(self) -> bool:
        return CONTROLLER in self.roles

    @property
    def is_broker(self) -> bool:
        return BROKER in self.roles

    @property
    def has_static_voters(self) -> bool:
        """Whether controller.quorum.voters names the voters."""
        return bool(self.texts.get("controller.quorum.voters", "").strip())

    @property
    def allows_unstable_versions(self) -> bool:
        """Whether ``unstable.feature.versions.enable`` is set, which is an internal config of Kafka."""
        return self.texts.get("unstable.feature.versions.enable", "").strip().lower() == "true"

    @property
    def controller_listener(self) -> str:
        """The name of the first controller listener."""
        return controller_listeners(self.texts)[0]

    def controller_endpoint(self) -> RaftEndpoint:
        """The advertised controller endpoint, or else the one it listens on. Raises ``ToolError``."""
        name = self.controller_listener
        listeners = parse_endpoints(self.texts, LISTENERS, self.file)
        advertised = parse_endpoints(self.texts, ADVERTISED, self.file)
        listeners.update(advertised)
        if name not in listeners:
            raise ToolError(f"{self.file}: the controller listener {name} is not among listeners")
        found = listeners[name]
        if found.host not in ANY_ADDRESS:
            return found
        if name in advertised:
            raise ToolError(f"{self.file}: advertised.listeners: {name} needs a routable host, not {found.host}")
        return replace(found, host="localhost")
