"""Where the definitions and facts are that come with this package."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from kafkaproto.errors import SchemaError

BUNDLED_RELEASE = "4.4.0"
"""The Kafka release whose definitions come with this package."""


@cache
def data_directory() -> Path:
    """The directory ``schemas``. It is inside an installed package, and beside the package in a checkout."""
    package = Path(__file__).resolve().parent.parent
    for folder in (package / "schemas", package.parent / "schemas"):
        if (folder / f"kafka-{BUNDLED_RELEASE}").is_dir():
            return folder
    raise SchemaError("the bundled definitions are missing from this installation", file=str(package / "schemas"))


def bundled_directory(overlay: str = "") -> Path:
    """The directory of the bundled definitions, or of one bundled overlay."""
    return data_directory() / "overlays" / overlay if overlay else data_directory() / f"kafka-{BUNDLED_RELEASE}"
