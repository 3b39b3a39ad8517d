"""Reads properties files for the tools, and the controller that ``add-controller`` adds from its files."""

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
    """A controller to add: its id, the id of its metadata directory, and its advertised controller listeners."""

    node_id: int
    directory_id: uuid.UUID
    endpoints: tuple[RaftEndpoint, ...]

    @classmethod
    def from_file(cls, path: str) -> NewController:
        """Read the controller from its ``server.properties``, and from the ``meta.properties`` that this points to.

        Raises ``ToolError``, which names the file and the missing or invalid property.
        """
        properties = ResolvedProperties(read_properties(Path(path)))
        with reporting_errors(path, properties):
            return cls._from_properties(properties, path)

    @classmethod
    def _from_properties(cls, properties: Mapping[str, str], path: str) -> NewController:
        node = ServerProperties(properties)
        node_id = node.node_id
        if node_id is None:
            raise ToolError(f"{path}: node.id or broker.id is missing")
        require(properties, "process.roles", path)
        if CONTROLLER not in node.roles:
            raise ToolError(f"{path}: process.roles has no controller; expected a controller's file")
        if node.metadata_log_dir is None:
            raise ToolError(f"{path}: metadata.log.dir or log.dirs or log.dir is missing")

        directory_id = _read_directory_id(Path(node.metadata_log_dir))
        return cls(node_id, directory_id, _parse_controller_endpoints(properties, path))


def _read_directory_id(directory: Path) -> uuid.UUID:
    meta_path = directory / _META_PROPERTIES
    meta_properties = read_properties(meta_path)
    if "directory.id" not in meta_properties:
        raise ToolError(f"{meta_path}: directory.id is missing; a directory formatted by Kafka 3.7 or later has one")
    try:
        return uuid_from_text(meta_properties["directory.id"].strip())
    except ValueError as error:
        raise ToolError(f"{meta_path}: directory.id: {error}") from None


def _parse_controller_endpoints(properties: Mapping[str, str], path: str) -> tuple[RaftEndpoint, ...]:
    """Return the endpoint of each controller listener. An advertised address takes precedence over the bound one."""
    require(properties, LISTENERS, path)
    endpoints_by_name = parse_endpoints(properties, LISTENERS, path) | parse_endpoints(properties, ADVERTISED, path)

    require(properties, OF_CONTROLLERS, path)
    names = controller_listeners(properties)
    missing_names = [name for name in names if name not in endpoints_by_name]
    if missing_names:
        raise ToolError(
            f"{path}: controller.listener.names has {', '.join(missing_names)}, which is not among listeners"
        )

    endpoints = tuple(endpoints_by_name[name] for name in names)
    for endpoint in endpoints:
        if endpoint.port == 0:
            raise ToolError(
                f"{path}: listener {endpoint.listener} has port 0; advertised.listeners must give the real port"
            )
    return endpoints


@contextmanager
def reporting_errors(path: str, properties: Mapping[str, str]) -> Iterator[None]:
    """Turn errors about a properties file into a ``ToolError`` that names the file and quotes no possible secret."""
    try:
        yield
    except (ConfigError, ToolError) as error:
        text = f"{path}: {error}" if isinstance(error, ConfigError) else str(error)
        raise ToolError(_hide_secrets(text, properties)) from None


def _hide_secrets(text: str, properties: Mapping[str, str]) -> str:
    """Hide the values that config providers resolved, and the values on a line that was joined to the previous one."""
    from kafkaproto.config.joined_lines import hide_absorbed_values

    if isinstance(properties, ResolvedProperties):
        return hide_absorbed_values(properties.redact(text), properties.raw)
    return hide_absorbed_values(text, properties)


def require(properties: Mapping[str, str], name: str, path: str) -> None:
    """Raise ``ToolError`` if the property is missing or empty."""
    if not split_list(properties.get(name, "")):
        raise ToolError(f"{path}: {name} is missing")


def read_properties(path: Path) -> Mapping[str, str]:
    """Return the entries of a properties file. Raises ``ToolError``, whose message quotes no value."""
    from kafkaproto.config import static

    try:
        return static.read_properties(path)
    except OSError as error:
        raise ToolError(f"{path}: {error.strerror or error}") from None
    except ConfigError as error:
        raise ToolError(f"{path}: not a properties file: {error.rule}") from None


def parse_int(text: str, where: str) -> int:
    """Parse an integer. Raises ``ToolError``, whose message begins with ``where``, the origin of the text."""
    try:
        return int(text)
    except ValueError:
        raise ToolError(f"{where}: {text!r} is not a number") from None


def parse_endpoints(properties: Mapping[str, str], setting: str, path: str) -> dict[str, RaftEndpoint]:
    """Return the endpoints in a listeners setting, by listener name. Raises ``ToolError``."""
    import socket

    try:
        listeners = addresses(properties, setting)
    except ConfigError as error:
        raise ToolError(f"{path}: {error}") from None
    # A node advertises its canonical host name for a listener without a host.
    return {name: RaftEndpoint(name, host or socket.getfqdn(), port) for name, (host, port) in listeners.items()}
