"""The controller that ``add-controller`` adds: what its own ``server.properties`` and ``meta.properties`` say."""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from kafkaproto.client.quorum import RaftEndpoint
from kafkaproto.config.node_listeners import (
    ADVERTISED,
    LISTENERS,
    OF_CONTROLLERS,
    addresses,
    controller_listeners,
    split_list,
)
from kafkaproto.config.values import ConfigError
from kafkaproto.tools.runner import ToolError
from kafkaproto.uuids import uuid_from_text

_META_PROPERTIES = "meta.properties"


@dataclass(frozen=True, slots=True)
class NewController:
    """The controller's id, the id of its metadata directory, and its controller listeners as clients are told them."""

    node_id: int
    directory_id: uuid.UUID
    endpoints: tuple[RaftEndpoint, ...]

    @classmethod
    def from_file(cls, path: str) -> NewController:
        """Raises ``ToolError``, which says what is missing or wrong, and in which file."""
        server = read_properties(Path(path))

        def value(*names: str) -> str:
            found = next((server[name].strip() for name in names if server.get(name, "").strip()), None)
            if found is None:
                raise ToolError(f"{path}: {' or '.join(names)} is missing")
            return found

        node_id = parse_int(value("node.id", "broker.id"), f"{path}: node.id")
        if "controller" not in split_list(value("process.roles")):
            raise ToolError(f"{path}: process.roles has no controller, so this is no controller's file")
        # If no metadata directory is named, it is the first log directory.
        folder = Path(split_list(value("metadata.log.dir", "log.dirs", "log.dir"))[0])
        meta_path = folder / _META_PROPERTIES
        meta = read_properties(meta_path)
        if "directory.id" not in meta:
            raise ToolError(
                f"{meta_path}: directory.id is missing; a directory formatted by Kafka 3.7 or later has one"
            )
        try:
            directory_id = uuid_from_text(meta["directory.id"].strip())
        except ValueError as error:
            raise ToolError(f"{meta_path}: directory.id: {error}") from None
        value(LISTENERS)
        listeners = {**parse_endpoints(server, LISTENERS, path), **parse_endpoints(server, ADVERTISED, path)}
        value(OF_CONTROLLERS)
        names = controller_listeners(server)
        endpoints = tuple(listeners[name] for name in names if name in listeners)
        if not endpoints:
            raise ToolError(f"{path}: none of the controller.listener.names ({', '.join(names)}) is among listeners")
        for endpoint in endpoints:
            if endpoint.port == 0:
                raise ToolError(
                    f"{path}: listener {endpoint.listener} has port 0; advertised.listeners must say the real one"
                )
        return cls(node_id, directory_id, endpoints)


def read_properties(path: Path) -> Mapping[str, str]:
    """The entries of a properties file. Raises ``ToolError``, whose text has no values."""
    from kafkaproto.config import static
    from kafkaproto.config.values import ConfigError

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
        raise ToolError(f"{where}: {text!r} is no number") from None


def parse_endpoints(properties: Mapping[str, str], setting: str, path: str) -> dict[str, RaftEndpoint]:
    """The listeners that the setting names, by name. Raises ``ToolError``."""
    import socket

    try:
        found = addresses(properties, setting)
    except ConfigError as error:
        raise ToolError(f"{path}: {error}") from None
    # As in Kafka, clients are told the machine's own name if a listener has no host.
    return {name: RaftEndpoint(name, host or socket.getfqdn(), port) for name, (host, port) in found.items()}
