"""The environment variables that make every cluster of a run real."""

from __future__ import annotations

from os import PathLike
from pathlib import Path

from kafkaproto.common.command_options import OptionError
from kafkaproto.kraft.binaries.distribution import KafkaDistribution, parse_version
from kafkaproto.protocol.releases import RELEASES, release_number
from mockcontroller.options.table import KAFKA_HOME_VARIABLE, REAL_NODES_VARIABLE, selects_real_nodes


def build_environment(*, real_nodes: bool = False, kafka_home: str | None = None) -> dict[str, str]:
    """Return the variables for these options. Raises `OptionError`."""
    if not (real_nodes or selects_real_nodes({})):
        raise OptionError("--kafka-home requires --real-nodes")
    variables = {REAL_NODES_VARIABLE: "1"}
    if kafka_home is not None:
        variables[KAFKA_HOME_VARIABLE] = str(find_build(kafka_home).directory)
    return variables


def find_build(home: str | PathLike[str]) -> KafkaDistribution:
    """Return the build of ``--kafka-home``. Raises `OptionError`."""
    try:
        build = KafkaDistribution.find_build(Path(home))
    except ValueError as error:
        raise OptionError(f"--kafka-home: {error}") from None
    if parse_version(build.version) < release_number(RELEASES[0]):
        raise OptionError(f"--kafka-home: the build is Kafka {build.version}; expected {RELEASES[0]} or later")
    return build
