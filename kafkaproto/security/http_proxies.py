"""Chooses the proxy for a URL from the system properties in ``KAFKA_OPTS``, by Java's rules."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from kafkaproto.config.values import ConfigError, whole_number
from kafkaproto.protocol.addresses import Address
from kafkaproto.security.system_properties import read_system_properties

DEFAULT_PORTS: Final = {"http": 80, "https": 443}

_LOCAL_HOSTS = "localhost|127.*|[::1]|0.0.0.0|[::0]"
_MAX_PORT = 65_535


def find_proxy(scheme: str, host: str) -> Address | None:
    """Return the HTTP proxy, or ``None`` for a direct connection. Raises ``ConfigError``."""
    properties = read_system_properties()
    if _is_exempt(host, properties):
        return None

    prefixes = [f"{scheme}.proxy", "proxy"]
    prefix = next((prefix for prefix in prefixes if properties.get(f"{prefix}Host")), None)
    if prefix is None:
        if properties.get("socksProxyHost"):
            raise ConfigError("KAFKA_OPTS", f"socksProxyHost is not supported; use {scheme}.proxyHost")
        return None

    proxy_host = properties[f"{prefix}Host"]
    if not re.fullmatch(r"[\w-]{1,63}(\.[\w-]{1,63})*\.?|\[?[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*\]?", proxy_host):
        raise ConfigError("KAFKA_OPTS", f"{prefix}Host must be a host name, without a scheme or a port")
    port = _read_port(properties, [prefix, *prefixes]) or DEFAULT_PORTS[scheme]
    return Address(proxy_host.strip("[]"), port)


def _read_port(properties: Mapping[str, str], prefixes: list[str]) -> int:
    """Return the first port that is set, or 0."""
    for prefix in prefixes:
        port = whole_number(properties.get(f"{prefix}Port") or "0", bits=32)
        if port is None or not 0 <= port <= _MAX_PORT:
            raise ConfigError("KAFKA_OPTS", f"{prefix}Port must be a port number")
        if port:
            return port
    return 0


def _is_exempt(host: str, properties: Mapping[str, str]) -> bool:
    """Return whether ``http.nonProxyHosts`` matches the host. It applies to HTTPS too."""
    listed = properties.get("http.nonProxyHosts", _LOCAL_HOSTS)
    # Only an empty list sends requests for the local machine through the proxy.
    if not listed:
        return False
    if ":" in host:
        host = f"[{host}]"
    pattern = "|".join(re.escape(entry).replace(r"\*", ".*") for entry in f"{listed}|{_LOCAL_HOSTS}".split("|"))
    return re.fullmatch(pattern, host, re.IGNORECASE) is not None
