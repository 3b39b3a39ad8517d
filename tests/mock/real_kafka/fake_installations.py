"""Builds stand-ins for Java, Maven and a Kafka distribution."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

posix_only = pytest.mark.skipif(os.name != "posix", reason="the stand-ins are shell scripts")


def write_script(path: Path, body: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)
    return path


def write_cached_release(cache: Path, version: str) -> Path:
    """Create empty jars for a release, not in alphabetical order, and return their directory."""
    lib = cache / f"kafka-{version}" / "lib"
    lib.mkdir(parents=True)
    for name in ("kafka_2.13", "kafka-tools", "kafka-clients", "zz", "aa"):
        (lib / f"{name}-{version}.jar").touch()
    return lib
