"""The controller that ``add-controller`` adds, from its ``server.properties`` and ``meta.properties``."""

from __future__ import annotations

import uuid
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from kafkaproto.client.quorum_info import RaftEndpoint
from kafkaproto.config.node_listeners import (
    ADVERTISED,
    LISTENERS,
    OF_CONTROLLERS,
    addresses,
    controller_listeners,
    split_list,
)
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.server_properties import CONTROLLER, ServerProperties
from kafkaproto.config.values import ConfigError
from kafkaproto.tools.runner import ToolError
from kafkaproto.uuids import uuid_from_text

_META_PROPERTIES = "meta.properties"


@dataclass(frozen=True, slots=True)
class NewController:
    """The controller's id, the id of its metadata directory, and its advertised controller listeners."""

    node_id: int
    directory_id: uuid.UUID
    endpoints: tuple[RaftEndpoint, ...]

    @classmethod
    def from_file(cls, path: str) -> NewController:
        """Raises ``ToolError``, which names the file and what is missing or invalid."""
        server = ResolvedProperties(read_properties(Path(path)))
        with reporting_errors(path, server):
            return cls._from_properties(server, path)

    @classmethod
    def _from_properties(cls, server: Mapping[str, str], path: str) -> NewController:
        node = ServerProperties(server)
        node_id = node.node_id
        if node_id is None:
            raise ToolError(f"{path}: node.id or broker.id is missing")
        require(server, "process.roles", path)
        if CONTROLLER not in node.roles:
            raise ToolError(f"{path}: process.roles has no controller; expected a controller's file")
        if node.metadata_log_dir is None:
            raise ToolError(f"{path}: metadata.log.dir or log.dirs or log.dir is missing")
        meta_path = Path(node.metadata_log_dir) / _META_PROPERTIES
        meta = read_properties(meta_path)
        if "directory.id" not in meta:
            raise ToolError(
                f"{meta_path}: directory.id is missing; a directory formatted by Kafka 3.7 or later has one"
            )
        try:
            directory_id = uuid_from_text(meta["directory.id"].strip())
        except ValueError as error:
            raise ToolError(f"{meta_path}: directory.id: {error}") from None
        require(server, LISTENERS, path)
        listeners = {**parse_endpoints(server, LISTENERS, path), **parse_endpoints(server, ADVERTISED, path)}
        require(server, OF_CONTROLLERS, path)
        names = controller_listeners(server)
        if missing := [name for name in names if name not in listeners]:
            raise ToolError(f"{path}: controller.listener.names has {', '.join(missing)}, which is not among listeners")
        endpoints = tuple(listeners[name] for name in names)
        for endpoint in endpoints:
            if endpoint.port == 0:
                raise ToolError(
                    f"{path}: listener {endpoint.listener} has port 0; advertised.listeners must give the real port"
                )
        return cls(node_id, directory_id, endpoints)


@contextmanager
def reporting_errors(path: str, properties: Mapping[str, str]) -> Iterator[None]:
    """Raise errors about a properties file as ``ToolError``, without resolved or absorbed values."""
    try:
        yield
    except (ConfigError, ToolError) as error:
        text = f"{path}: {error}" if isinstance(error, ConfigError) else str(error)
        raise ToolError(_hide_secrets(text, properties)) from None


def _hide_secrets(text: str, properties: Mapping[str, str]) -> str:
    """Remove the values that config providers resolved, and those on a line that was joined to another."""
    from kafkaproto.config.joined_lines import hide_absorbed_values

    if isinstance(properties, ResolvedProperties):
        return hide_absorbed_values(properties.redact(text), properties.raw)
    return hide_absorbed_values(text, properties)


def require(properties: Mapping[str, str], name: str, path: str) -> None:
    """Raise ``ToolError`` if the property is missing or empty."""
    if not split_list(properties.get(name, "")):
        raise ToolError(f"{path}: {name} is missing")


def read_properties(path: Path) -> Mapping[str, str]:
    """The entries of a properties file. Raises ``ToolError``, whose text has no values."""
    from kafkaproto.config import static

    try:
        return static.read_properties(path)
    except OSError as error:
        raise ToolError(f"{path}: {error.strerror or error}") from None
    except ConfigError as error:
        raise ToolError(f"{path}: not a properties file: {error.rule}") from None


def parse_int(text: str, where: str) -> int:
    """Raises ``ToolError``, which names the place given by ``where``."""
    try:
        return int(text)
    except ValueError:
        raise ToolError(f"{where}: {text!r} is not a number") from None


def parse_endpoints(properties: Mapping[str, str], setting: str, path: str) -> dict[str, RaftEndpoint]:
    """The listeners that the setting names, by name. Raises ``ToolError``."""
    import socket

    try:
        found = addresses(properties, setting)
    except ConfigError as error:
        raise ToolError(f"{path}: {error}") from None
    # A node advertises its canonical host name for a listener without a host.
    return {name: RaftEndpoint(name, host or socket.getfqdn(), port) for name, (host, port) in found.items()}
