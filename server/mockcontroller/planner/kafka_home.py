"""Finds the jars that ``--kafka-home`` names, and starts their validator."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.protocol.releases import REGISTERING_RELEASES, get_measured_version, is_since
from kafkaproto.tools.runner import ToolError
from mockcontroller.real_kafka.distribution import KafkaDistribution
from mockcontroller.real_kafka.errors import KafkaUnavailable
from mockcontroller.real_kafka.input_validator import InputValidator
from mockcontroller.real_kafka.java import find_java

OPTION = "--kafka-home"
AUTO = "auto"
"""In place of a directory, this downloads the target release."""


def start_validator(home: str | Path, release: str | None) -> InputValidator:
    """Raises ``ToolError``, also if the jars are not of that release."""
    if release is None:
        raise ToolError(f"{OPTION} needs --release-version")
    if not is_since(release, REGISTERING_RELEASES[0]):
        raise ToolError(f"{OPTION} needs a target of {REGISTERING_RELEASES[0]} or later")
    try:
        # Nothing is downloaded without Java.
        find_java()
        validator = InputValidator(_list_jars(home, release))
    except KafkaUnavailable as error:
        raise ToolError(f"{OPTION} {home}: {error}") from None
    if validator.release != release:
        validator.close()
        raise ToolError(f"{OPTION} {home}: this is Kafka {validator.release}, but the target is {release}")
    return validator


def _list_jars(home: str | Path, release: str) -> list[Path]:
    if home == AUTO:
        return list(KafkaDistribution.fetch(get_measured_version(release)).jars)
    root = Path(home)
    if not home or not root.is_dir():
        raise ToolError(f"{OPTION} {home}: no such directory")
    # Those of Kafka's archive, and of this project's cache.
    for directory in (root / "libs", root / "lib", root):
        main_jars = sorted(jar.name for jar in directory.glob("kafka-clients-*.jar") if "-test" not in jar.name)
        if len(main_jars) > 1:
            raise ToolError(f"{OPTION} {home}: {directory} mixes releases: {', '.join(main_jars)}")
        if main_jars:
            return sorted(directory.glob("*.jar"))
    raise ToolError(f"{OPTION} {home}: neither it nor its libs directory has Kafka's jars")
