"""Reads a properties file and its values for a tool, and reports errors as ``ToolError``.

Imports inside functions keep the start of the tools fast.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from kafkaproto.client.quorum_info import RaftEndpoint
from kafkaproto.config.node_listeners import (
    addresses,
    split_list,
)
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.values import ConfigError
from kafkaproto.tools.runner import ToolError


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


def parse_endpoints(properties: Mapping[str, str], setting: str, path: str) -> dict[str, RaftEndpoint]:
    """Return the endpoints in a listeners setting, by listener name. Raises ``ToolError``."""
    import socket

    try:
        listeners = addresses(properties, setting)
    except ConfigError as error:
        raise ToolError(f"{path}: {error}") from None
    # A node advertises its canonical host name for a listener without a host.
    return {name: RaftEndpoint(name, host or socket.getfqdn(), port) for name, (host, port) in listeners.items()}
