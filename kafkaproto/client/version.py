"""The client software version for ApiVersions."""

from __future__ import annotations

import re
from functools import cache

FALLBACK = "dev"


@cache
def software_version() -> str:
    """The version of the installed distribution, or ``dev`` if it isn't installed."""
    from importlib import metadata

    try:
        version = metadata.version("kafkaproto")
    except metadata.PackageNotFoundError:
        return FALLBACK
    # Kafka takes only letters, digits, "-" and "." (KIP-511), and returns INVALID_REQUEST for others. A local version
    # has a plus sign.
    return re.sub(r"[^a-zA-Z0-9.-]", "-", version).strip("-.") or FALLBACK
