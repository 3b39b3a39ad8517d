"""Release facts, as reported by the release's classes and stored in ``schemas/releases/kafka-x.y.z.json``.

A file is one JSON object with the ``release`` and four lists: ``apis`` (by key), ``metadata_versions`` (by level),
``features`` (in Kafka's order) and ``errors`` (by code). Each entry of a list is on its own line.
"""

from __future__ import annotations

import json
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any, TypedDict

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.kraft.binaries.java import find_java, java_environment
from scripts.import_release.errors import ImportReleaseError

_PROGRAM = Path(__file__).with_name("ReleaseFacts.java")
_QUOTED_ERROR_LINES = 5


class Api(TypedDict):
    """The facts of an API. ``max`` omits unstable versions, and is less than ``min`` if no other version exists."""

    key: int
    name: str
    min: int
    max: int
    max_unstable: int
    listeners: list[str]
    forwardable: bool
    cluster_action: bool


class MetadataLevel(TypedDict):
    """A level of metadata.version. ``release`` is the first release that has it, such as ``4.4``."""

    level: int
    version: str
    release: str
    production: bool
    metadata_changed: bool


class FeatureLevel(TypedDict):
    """A level of a feature, with the metadata.version from which it is the default, and the levels that it needs."""

    level: int
    bootstrap_metadata_version: int
    depends: dict[str, int]


class Feature(TypedDict):
    """A production feature, with the levels that a node of the release supports."""

    name: str
    min: int
    max: int
    levels: list[FeatureLevel]


class ErrorCode(TypedDict):
    """An error code. ``exception`` is the simple name of Kafka's class for it."""

    code: int
    name: str
    retriable: bool
    invalid_metadata: bool
    exception: str | None


class ReleaseFacts(TypedDict):
    """All facts of a release."""

    release: str
    apis: list[Api]
    metadata_versions: list[MetadataLevel]
    features: list[Feature]
    errors: list[ErrorCode]


def query(distribution: KafkaDistribution) -> ReleaseFacts:
    """Query the release's classes in a Java process. Raises like `run_program`."""
    facts: ReleaseFacts = run_program(distribution, _PROGRAM)
    return facts


def run_program(distribution: KafkaDistribution, program: Path) -> Any:
    """Run a Java source file with the release's classes, and return the JSON value that it prints.

    Raises ``KafkaUnavailable`` without Java. Raises ``ImportReleaseError`` without a compiler, which only a JDK has,
    or if a class is not as the Java program expects it.
    """
    command = [str(find_java()), "-cp", distribution.classpath, str(program), distribution.version]
    process = subprocess.run(
        command, stdin=subprocess.DEVNULL, env=java_environment(), capture_output=True, encoding="utf-8", check=False
    )
    if process.returncode:
        heading = f"{program.name} failed on Kafka {distribution.version}; its classes may differ, or this is no JDK:"
        error_lines = process.stderr.strip().splitlines()[:_QUOTED_ERROR_LINES]
        raise ImportReleaseError("\n".join([heading, *error_lines]))
    return json.loads(process.stdout)


def read(file: Path) -> ReleaseFacts | None:
    """Return the facts in a file, or ``None`` if the file does not exist."""
    if not file.exists():
        return None
    facts: ReleaseFacts = json.loads(file.read_text(encoding="utf-8"))
    return facts


def render(facts: Mapping[str, object]) -> str:
    """Return the text of a file of release facts or config facts."""
    lists = []
    for key, rows in facts.items():
        if isinstance(rows, list):
            lines = ",\n".join(map(_dump_compactly, rows))
            lists.append(f'"{key}":[{lines}]')
    release = _dump_compactly(facts["release"])
    return f'{{"release":{release},' + ",\n".join(lists) + "}\n"


def _dump_compactly(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
