"""Locates the message definitions and release facts that are bundled with this package."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from kafkaproto.errors import SchemaError


def list_imported_versions(directory: Path) -> list[str]:
    """Return the Kafka versions whose definitions are in a ``schemas`` directory, oldest first.

    An import writes the config facts last, so definitions without them are left over from an unfinished one.
    """
    names = [path.stem.removeprefix("configs-") for path in (directory / "releases").glob("configs-*.json")]
    versions = [name for name in names if all(map(str.isdecimal, name.split(".")))]
    return sorted(versions, key=lambda version: tuple(map(int, version.split("."))))


@cache
def data_directory() -> Path:
    """Return the ``schemas`` directory, which is inside an installed package and beside the package in a checkout."""
    package = Path(__file__).resolve().parent.parent
    for directory in (package / "schemas", package.parent / "schemas"):
        if list_imported_versions(directory):
            return directory
    raise SchemaError("the bundled definitions are missing from this installation", file=str(package / "schemas"))


BUNDLED_RELEASE = list_imported_versions(data_directory())[-1]
"""The newest imported Kafka release, such as ``4.4.0``. Its definitions are bundled, and it is the default release."""


def bundled_directory(overlay: str = "") -> Path:
    """Return the directory of the bundled definitions, or of the named bundled overlay."""
    if overlay:
        return data_directory() / "overlays" / overlay
    return data_directory() / f"kafka-{BUNDLED_RELEASE}"
