"""Finds the jars that ``--kafka-home`` names, and starts their validator."""

from __future__ import annotations

from pathlib import Path

from kafkaproto.kraft.binaries.distribution import KafkaDistribution
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from kafkaproto.kraft.binaries.java import find_java
from kafkaproto.protocol.releases import LAST_TESTED_PATCHES, REGISTERING_RELEASES, is_since
from kafkaproto.tools.runner import ToolError
from kafkaupgrade.inspection.input_validator import InputValidator

OPTION = "--kafka-home"
AUTO = "auto"
"""The value that downloads the recommended patch of the target release instead of naming a directory."""


def start_validator(home: str | Path, release: str | None) -> InputValidator:
    """Start a validator with the jars in ``home``.

    Raises ``ToolError`` if the validator cannot start, or if the jars do not belong to the target ``release``.
    """
    if release is None:
        raise ToolError(f"{OPTION} needs --release-version")
    oldest_release = REGISTERING_RELEASES[0]
    if not is_since(release, oldest_release):
        raise ToolError(f"{OPTION} needs a target of {oldest_release} or later")

    try:
        # Look for Java first, so that no jars are downloaded in vain.
        find_java()
        validator = InputValidator(_list_jars(home, release))
    except KafkaUnavailable as error:
        raise ToolError(f"{OPTION} {home}: {error}") from None

    if validator.release != release:
        validator.close()
        raise ToolError(f"{OPTION} {home}: this is Kafka {validator.release}, but the target is {release}")
    return validator


def _list_jars(home: str | Path, release: str) -> list[Path]:
    """Return the jars in ``home``, or download those of ``release`` if ``home`` is `AUTO`."""
    if home == AUTO:
        return list(KafkaDistribution.fetch(LAST_TESTED_PATCHES[release]).jars)
    root = Path(home)
    if not home or not root.is_dir():
        raise ToolError(f"{OPTION} {home}: no such directory")

    # Kafka's archive has its jars in libs, and this project's cache has them in lib.
    for directory in (root / "libs", root / "lib", root):
        client_jars = sorted(jar.name for jar in directory.glob("kafka-clients-*.jar") if "-test" not in jar.name)
        if len(client_jars) > 1:
            raise ToolError(f"{OPTION} {home}: {directory} mixes releases: {', '.join(client_jars)}")
        if client_jars:
            return sorted(directory.glob("*.jar"))
    raise ToolError(f"{OPTION} {home}: neither it nor its libs directory has Kafka's jars")
