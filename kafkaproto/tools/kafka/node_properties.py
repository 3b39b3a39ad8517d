"""The parts of a node's ``server.properties`` that formatting needs: roles, id, directories, listeners and quorum."""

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
from kafkaproto.tools.kafka.property_files import parse_endpoints, read_properties, reporting_errors, require
from kafkaproto.tools.runner import ToolError

ANY_ADDRESS = ("0.0.0.0", "::")
"""The wildcard hosts, on which a node can listen but cannot be reached."""

_DEFAULT_LOG_DIR = "/tmp/kafka-logs"

_QUORUM_SETTINGS = ("controller.quorum.voters", "controller.quorum.bootstrap.servers")


@dataclass(frozen=True, slots=True)
class NodeProperties:
    """A validated ``server.properties``.

    ``file`` is its path, and ``texts`` has all of its entries. ``metadata_dir`` may be one of ``log_dirs``.
    """

    file: str
    texts: Mapping[str, str] = field(repr=False)  # any of them may be a secret
    node_id: int
    roles: frozenset[str]
    log_dirs: tuple[Path, ...]
    metadata_dir: Path

    @classmethod
    def from_file(cls, path: str) -> NodeProperties:
        """Read and validate the file. Raises ``ToolError``, which names the missing or invalid property."""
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
            if not any(texts.get(setting, "").strip() for setting in _QUORUM_SETTINGS):
                raise ToolError(
                    f"{path}: the quorum can't be found: controller.quorum.bootstrap.servers (dynamic) or "
                    "controller.quorum.voters (static) must be set"
                )

            log_dir_paths = map(Path, node.log_dirs or [_DEFAULT_LOG_DIR])
            log_dirs = tuple(dict.fromkeys(log_dir_paths))  # without duplicates, in order
            return cls(
                file=path,
                texts=texts,
                node_id=node.node_id,
                roles=node.roles,
                log_dirs=log_dirs,
                metadata_dir=Path(node.metadata_log_dir or log_dirs[0]),
            )

    def resolve_available(self) -> dict[str, str | None]:
        """Return each property's value, or ``None`` if its provider or secret is available only at node startup."""
        values: dict[str, str | None] = dict.fromkeys(self.texts)
        for name in values:
            with suppress(ConfigError):
                values[name] = self.texts[name]
        return values

    def hide_absorbed_values(self, line: str) -> str:
        """Return an output line without the values that a property absorbed from the next line of the file.

        If two lines of the file were joined, a directory's name may include the second one, which may be a secret.
        """
        from kafkaproto.config.joined_lines import hide_absorbed_values

        return hide_absorbed_values(line, ResolvedProperties(self.texts).raw)

    @property
    def directories(self) -> tuple[Path, ...]:
        """The log directories and the metadata directory, without duplicates."""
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
        """Whether Kafka's internal config ``unstable.feature.versions.enable`` is true."""
        return self.texts.get("unstable.feature.versions.enable", "").strip().lower() == "true"

    @property
    def controller_listener(self) -> str:
        """The name of the first controller listener."""
        return controller_listeners(self.texts)[0]

    def get_controller_endpoint(self) -> RaftEndpoint:
        """Return the first controller listener's advertised endpoint, or else its bound one. Raises ``ToolError``.

        A bound wildcard host is replaced by ``localhost``.
        """
        name = self.controller_listener
        bound = parse_endpoints(self.texts, LISTENERS, self.file)
        advertised = parse_endpoints(self.texts, ADVERTISED, self.file)
        endpoints = bound | advertised
        if name not in endpoints:
            raise ToolError(f"{self.file}: the controller listener {name} is not among listeners")

        endpoint = endpoints[name]
        if endpoint.host not in ANY_ADDRESS:
            return endpoint
        if name in advertised:
            raise ToolError(f"{self.file}: advertised.listeners: {name} needs a routable host, not {endpoint.host}")
        return replace(endpoint, host="localhost")
