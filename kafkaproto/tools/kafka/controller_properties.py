"""Reads the controller that ``add-controller`` adds from that controller's own files."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from kafkaproto.client.quorum_info import RaftEndpoint
from kafkaproto.common.uuids import uuid_from_text
from kafkaproto.config.node_listeners import (
    ADVERTISED,
    LISTENERS,
    OF_CONTROLLERS,
    controller_listeners,
)
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.server_properties import CONTROLLER, ServerProperties
from kafkaproto.tools.kafka.property_files import parse_endpoints, read_properties, reporting_errors, require
from kafkaproto.tools.runner import ToolError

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
