"""Installs the client libraries, builds their drivers in ``programs``, and reads their pinned versions."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

DRIVERS_DIRECTORY = Path(__file__).with_name("programs")
_PYTHON_PACKAGES = ("confluent-kafka==2.16.0", "kafka-python==3.0.13", "aiokafka==0.15.0")
_MANIFESTS = {"Go": "go/go.mod", "Node": "node/package.json", "Rust": "rust/Cargo.toml"}


def read_pinned_version(package: str, language: str, manifest: str | None = None) -> str:
    """Return the version of a library that ``install`` installs, or that another manifest in ``programs`` pins."""
    # Matches pip's `name==1.2`, Go's `name v1.2`, npm's `"name": "1.2"` and Cargo's `name = { version = "1.2"`.
    match = re.search(rf"{re.escape(package)}\W+(?:version = \W*)?v?([\d.]+)", _read_manifest(language, manifest))
    assert match is not None, package
    return match[1]


def _read_manifest(language: str, manifest: str | None) -> str:
    if language == "Python":
        return "\n".join(_PYTHON_PACKAGES)
    return (DRIVERS_DIRECTORY / (manifest or _MANIFESTS[language])).read_text("utf-8")


def install_python_packages(directory: Path, requirements: Sequence[str]) -> None:
    """Install packages in a directory for ``PYTHONPATH``, unless the directory exists."""
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    if not directory.exists():
        subprocess.run([*pip, "--target", str(directory), *requirements], check=True)


def install_node_packages(
    directory: Path, node: Path | None = None, variables: Mapping[str, str] | None = None
) -> None:
    """Install the dependencies of a directory's ``package.json``, with that ``node`` or the one on ``PATH``."""
    environment = {**os.environ, **(variables or {})}
    if node is not None:
        environment["PATH"] = os.pathsep.join([str(node.parent), *os.get_exec_path()])
    # npm would otherwise download the headers of Node.js to compile an addon.
    prefix = Path(node or shutil.which("node") or "node").resolve().parent.parent
    if (prefix / "include/node").is_dir():
        environment.setdefault("npm_config_nodedir", str(prefix))
    command = ["npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--loglevel", "error"]
    subprocess.run(command, cwd=directory, env=environment, check=True)


def install_node_requirements(
    directory: Path, requirements: Sequence[str], node: Path | None = None, variables: Mapping[str, str] | None = None
) -> None:
    """Install packages, each given as NAME@VERSION, in a directory's ``node_modules``."""
    directory.mkdir(parents=True, exist_ok=True)
    manifest = {"private": True, "dependencies": dict(requirement.rsplit("@", 1) for requirement in requirements)}
    (directory / "package.json").write_text(json.dumps(manifest), "utf-8")
    install_node_packages(directory, node, variables)


def install(directory: Path) -> Mapping[str, str]:
    """Install and build the clients in a directory, and return the environment variables that they need."""
    directory.mkdir(parents=True, exist_ok=True)
    python_directory = directory / "python"
    node_directory = directory / "node"
    install_python_packages(python_directory, _PYTHON_PACKAGES)
    # Node resolves packages next to the program, so copy the drivers to keep node_modules out of the source tree.
    node_directory.mkdir(exist_ok=True)
    for file in (DRIVERS_DIRECTORY / "node").iterdir():
        (node_directory / file.name).write_bytes(file.read_bytes())
    install_node_packages(node_directory)
    subprocess.run(["go", "build", "-o", str(directory / "go-clients"), "."], cwd=DRIVERS_DIRECTORY / "go", check=True)
    cargo_environment = {**os.environ, "CARGO_TARGET_DIR": str(directory / "rust")}
    subprocess.run(
        ["cargo", "build", "--quiet", "--locked"], cwd=DRIVERS_DIRECTORY / "rust", env=cargo_environment, check=True
    )
    return {"PYTHONPATH": str(python_directory)}
