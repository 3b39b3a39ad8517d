"""Locates the message definitions and release facts that are bundled with this package."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from kafkaproto.errors import SchemaError

BUNDLED_RELEASE = "4.4.0"
"""The Kafka release whose definitions are bundled with this package."""


@cache
def data_directory() -> Path:
    """Return the ``schemas`` directory, which is inside an installed package and beside the package in a checkout."""
    package = Path(__file__).resolve().parent.parent
    for directory in (package / "schemas", package.parent / "schemas"):
        if (directory / f"kafka-{BUNDLED_RELEASE}").is_dir():
            return directory
    raise SchemaError("the bundled definitions are missing from this installation", file=str(package / "schemas"))


def bundled_directory(overlay: str = "") -> Path:
    """Return the directory of the bundled definitions, or of the named bundled overlay."""
    if overlay:
        return data_directory() / "overlays" / overlay
    return data_directory() / f"kafka-{BUNDLED_RELEASE}"
