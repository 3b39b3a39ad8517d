"""The client software version for ApiVersions."""

from __future__ import annotations

import re
from functools import cache

FALLBACK = "dev"


@cache
def software_version() -> str:
    """Return the version of the installed distribution, or ``dev`` if it isn't installed."""
    from importlib import metadata

    try:
        version = metadata.version("kafkaproto")
    except metadata.PackageNotFoundError:
        return FALLBACK

    # Kafka accepts only letters, digits, "-" and "." (KIP-511), and returns INVALID_REQUEST for other characters, such
    # as the plus sign of a local version.
    return re.sub(r"[^a-zA-Z0-9.-]", "-", version).strip("-.") or FALLBACK
