"""Provides a Node.js that is new enough for @platformatic/kafka 2."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

_MAJOR = 22
_MIN_MINOR = 22
"""From ``engines`` in that library's ``package.json``."""


def find_node(directory: Path) -> Path | None:
    """Return the ``node`` on ``PATH`` if it is new enough, or else the one that `install_node` put in a directory."""
    for node in (shutil.which("node"), shutil.which("node", path=_locate_environment(directory) / "bin")):
        if node is not None and _read_version(node) >= (_MAJOR, _MIN_MINOR):
            return Path(node)
    return None


def install_node(directory: Path) -> Path:
    """Return the path of ``node``. If `find_node` has none, first install conda-forge's build in a directory."""
    if node := find_node(directory):
        return node
    minimum = f"{_MAJOR}.{_MIN_MINOR}"
    if shutil.which("micromamba") is None:
        raise SystemExit(f"expected node {minimum} or later on PATH, or micromamba to install it from conda-forge")
    environment = _locate_environment(directory)
    create = ["micromamba", "create", "--yes", "--quiet", "--override-channels", "--channel=conda-forge"]
    subprocess.run([*create, "--prefix", environment, f"nodejs>={minimum},<{_MAJOR + 1}"], check=True)
    return environment / "bin/node"


def _locate_environment(directory: Path) -> Path:
    return directory / f"nodejs-{_MAJOR}"


def _read_version(node: str) -> tuple[int, ...]:
    output = subprocess.check_output([node, "--version"], text=True)
    return tuple(map(int, re.findall(r"\d+", output)))
