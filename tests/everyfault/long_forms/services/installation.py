"""Installs each service in a directory of its own, so that several can run at once in separate network namespaces.

Packages and the build are kept apart, so that a changed source is built again without the network.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from kafkaproto.kraft.binaries.java import find_java
from tests.everyfault.long_forms.services.catalog import INSTALL_DIR, Program, Service
from tests.support.clients.installation import DRIVERS_DIRECTORY, install_node_requirements, install_python_packages

_COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"
_COPY_JAR = "org.apache.maven.plugins:maven-dependency-plugin:2.8:copy"
"""Unlike 3.8.1, this version does not read the jar's POM."""
_DEPENDENCY = "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"
_POM = """\
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>billing</artifactId>
  <version>1</version>
  <dependencies>{}</dependencies>
</project>
"""


class Installation:
    """The files of a service, below the directory of all services."""

    def __init__(self, service: Service, parent: Path) -> None:
        self.service = service
        self.directory = parent.resolve() / service.name
        self._program = service.program
        self._source = DRIVERS_DIRECTORY / service.program.source
        self._packages = self.directory / "packages"
        self._build = self.directory / "build"

    def update(self) -> None:
        """Install the packages and build the program, unless they are up to date."""
        versions = " ".join([self._program.framework.version, *self._program.packages])
        _refresh(self._packages, versions, self._install_packages)
        _refresh(self._build, f"{versions} {_hash_sources(self._program)}", self._build_program)

    def build_command(self) -> list[str]:
        """Return the command that starts the service. It may contain ``{work_dir}``."""
        environment = list(self._program.environment)
        main_file = str(self._build / self._source.name)
        match self._program.framework.language:
            case "Python":
                environment.append(f"PYTHONPATH={self._packages}")
                launcher = [sys.executable, main_file]
            case "Java":
                launcher = [str(find_java()), "-cp", f"{self._build}{os.pathsep}{self._packages / '*'}"]
            case "Go":
                launcher = [main_file]
            case "Node":
                launcher = ["node", main_file]
        prefix = ["env", *environment] if environment else []
        arguments = [argument.replace(INSTALL_DIR, str(self._build)) for argument in self._program.arguments]
        return [*prefix, *launcher, *arguments, *self.service.arguments]

    def _install_packages(self) -> None:
        framework = self._program.framework
        match framework.language:
            case "Python":
                install_python_packages(self._packages, self._program.packages)
            case "Java":
                _install_jars(self._packages, self._program.packages)
                if self._program.replacement_jar:
                    _replace_jar(self._packages, self._program.replacement_jar)
            case "Go":
                # The build downloads modules into Go's own cache.
                self._packages.mkdir(parents=True)
            case "Node":
                requirements = [f"{framework.name.lower()}@{framework.version}", *self._program.packages]
                install_node_requirements(self._packages, requirements, variables=self._program.install_environment)

    def _build_program(self) -> None:
        self._build.mkdir()
        for file in _list_sources(self._program):
            shutil.copy(file, self._build)
        match self._program.framework.language:
            case "Java" if sources := sorted(self._build.glob("*.java")):
                javac = find_java().resolve().with_name("javac")
                # By default javac starts the plugins among the jars, and that of Parallel Consumer fails on Java 17.
                paths = ["-cp", str(self._packages / "*"), "--processor-path", str(self._build)]
                subprocess.run([javac, *paths, "-d", self._build, *sources], check=True)
            case "Go":
                options = self._program.framework.go_options
                subprocess.run(["go", "build", *options, "-o", self._build, "."], cwd=self._source, check=True)
            case "Node":
                (self._build / "node_modules").symlink_to("../packages/node_modules")


def _refresh(directory: Path, fingerprint: str, create: Callable[[], None]) -> None:
    """Create a directory anew, unless that was completed with the same fingerprint."""
    stamp = directory / ".fingerprint"
    if stamp.exists() and stamp.read_text("utf-8") == fingerprint:
        return
    if directory.exists():
        shutil.rmtree(directory)
    create()
    stamp.write_text(fingerprint, "utf-8")


def _list_sources(program: Program) -> list[Path]:
    source = DRIVERS_DIRECTORY / program.source
    return sorted(source.iterdir()) if source.is_dir() else [source]


def _hash_sources(program: Program) -> str:
    contents = [(file.name, file.read_bytes()) for file in _list_sources(program)]
    return hashlib.sha256(repr(contents).encode()).hexdigest()


def _install_jars(directory: Path, coordinates: Sequence[str]) -> None:
    directory.mkdir(parents=True)
    dependencies = "".join(_DEPENDENCY.format(*artifact.split(":")) for artifact in coordinates)
    (directory / "pom.xml").write_text(_POM.format(dependencies), "utf-8")
    _run_maven(directory, _COPY_DEPENDENCIES)


def _replace_jar(directory: Path, coordinates: str) -> None:
    _, artifact, _ = coordinates.split(":")
    (installed_jar,) = directory.glob(f"{artifact}-[0-9]*.jar")
    installed_jar.unlink()
    _run_maven(directory, _COPY_JAR, f"-Dartifact={coordinates}")


def _run_maven(directory: Path, goal: str, *options: str) -> None:
    command = ["mvn", "--quiet", "--batch-mode", goal, f"-DoutputDirectory={directory}"]
    subprocess.run([*command, *options], cwd=directory, check=True)
